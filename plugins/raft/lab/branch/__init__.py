"""Continues a recording from one of its steps with other faults.

`branch_of` replays up to the step and hands the nodes to a `SimulatedLab`, which runs them in simulated time. The
result is a new recording. The same `BranchRequest` must give the same bytes, so this package uses no real clock, disk
or network, and takes all randomness from the request's seed.
"""
