"""Simulates clients, hosts and a database on a faulty network, to check that all boards converge.

Random authors make the operations, and the simulated hosts admit them with the real rules of `core`. The same seed
always gives the same run, so this package must not use tasks, a real clock or unseeded randomness.
"""
