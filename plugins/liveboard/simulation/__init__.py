"""Simulates boards on a faulty network. The same seed always gives the same run."""
