"""Counts durations in fixed buckets, for a histogram of Prometheus. Its own client takes a lock for each value."""

from bisect import bisect_left
from collections.abc import Sequence


class Durations:
    """The counts of one histogram, as a "counted_histogram" shows them. One thread may add while another reads."""

    __slots__ = ("bounds_s", "counts", "sum_s")

    def __init__(self, bounds_s: Sequence[float]) -> None:
        self.bounds_s = bounds_s
        self.counts = [0] * (len(bounds_s) + 1)
        """For each bound, the durations up to it and above the one before. The last count has all longer ones."""
        self.sum_s = 0.0

    def add(self, duration_s: float) -> None:
        """Count one duration."""
        self.counts[bisect_left(self.bounds_s, duration_s)] += 1
        self.sum_s += duration_s
