"""Plays an operator's years on real processes, with only the steps that the manual names.

`Operator` takes the steps that a seed chooses, `Machine` runs one node, and `judge` checks the group from outside.
Nothing here imports the code of a node, so the same years can run on a release.
"""
