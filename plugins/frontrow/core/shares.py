"""Divides an amount of money without rounding losses."""

from collections.abc import Sequence
from itertools import accumulate, pairwise


def shares(total: int, weights: Sequence[int]) -> list[int]:
    """A sum in whole parts that are proportional to the weights, and add up to it."""
    if not weights:
        assert not total, "a sum needs at least one part"
        return []
    whole = sum(weights)
    if not whole:
        weights, whole = [1] * len(weights), len(weights)
    marks = [total * done // whole for done in accumulate(weights, initial=0)]
    return [high - low for low, high in pairwise(marks)]
