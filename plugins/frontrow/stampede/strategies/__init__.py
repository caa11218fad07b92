"""Compares safe and unsafe ways to sell a seat.

`Comparisons` runs each strategy on the same trace of buyers and stores the figures. The unsafe strategies do sell seats
twice, so they must use only the scratch seats of their trial.
"""
