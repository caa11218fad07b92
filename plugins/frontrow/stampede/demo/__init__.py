"""Stampedes and comparisons that visitors may start.

`Demos` lets visitors take turns and limits the size of their runs. A visitor's run and its faults must not take the
connections of real sales, or break them.
"""
