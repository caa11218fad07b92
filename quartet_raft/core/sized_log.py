"""A log that knows the size of any range of its entries without adding them up."""

from bisect import bisect_left
from collections.abc import Sequence
from itertools import accumulate

from quartet_raft.core.log import Log
from quartet_raft.core.messages import Entry


class SizedLog(Log):
    """It is a class of its own because released recordings hold the fields of `Log`."""

    __slots__ = ("_totals",)

    def __init__(self, start_index: int, start_term: int, entries: tuple[Entry, ...]) -> None:
        super().__init__(start_index, start_term, entries)
        self._totals = list(accumulate([len(entry.data) for entry in entries], initial=0))
        """A running sum of the sizes, with one item for `start_index` and one for each entry."""

    def bytes_between(self, after: int, last: int) -> int:
        """The size of the entries after `after` up to `last`, as far as the log has them."""
        start, totals = self.start_index, self._totals
        after, last = max(after, start), min(last, self.last_index)
        return totals[last - start] - totals[after - start] if after < last else 0

    def reach_back(self, last: int, bytes_max: int) -> int:
        """The lowest index after which the entries up to `last`, which must be there, have at most `bytes_max`."""
        place = last - self.start_index
        return self.start_index + bisect_left(self._totals, self._totals[place] - bytes_max, 0, place)

    def batch(self, first: int, entries_max: int, bytes_max: int) -> tuple[Entry, ...]:
        """As `Log.batch`, without a look at each entry if all fit."""
        last = first + entries_max - 1
        if self.bytes_between(first - 1, last) <= bytes_max:
            return self.between(first, last)
        return super().batch(first, entries_max, bytes_max)

    def append(self, entry: Entry) -> None:
        """Append one entry."""
        Log.append(self, entry)
        self._totals.append(self._totals[-1] + len(entry.data))

    def extend(self, entries: Sequence[Entry]) -> None:
        """Append several entries at once."""
        Log.extend(self, entries)
        self._totals += accumulate([len(entry.data) for entry in entries], initial=self._totals.pop())

    def truncate(self, first: int) -> None:
        """Remove the entries from `first` on."""
        del self._totals[first - self.start_index :]
        super().truncate(first)

    def compact(self, index: int) -> None:
        """Forget the entries up to `index`."""
        del self._totals[: max(0, index - self.start_index)]
        super().compact(index)

    def reset(self, index: int, term: int) -> None:
        """Forget all entries."""
        self._totals = [0]
        super().reset(index, term)
