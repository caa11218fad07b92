"""FrontRow's decisions as pure functions and frozen records.

This package finds the best seats, defines the steps of an order, draws the lottery, signs tokens and states the
invariants. It must not use Trio, do I/O, read a clock or draw random numbers. Callers pass times and seeds in.
"""
