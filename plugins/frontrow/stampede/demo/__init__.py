"""Stampedes and comparisons that leave real work alone: `limits` sizes them, `stand` and `faults` keep them apart."""
