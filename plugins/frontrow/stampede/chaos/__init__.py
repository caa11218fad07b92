"""Fault injection during a stampede: `faults` defines the faults, and `trials` runs and judges them."""
