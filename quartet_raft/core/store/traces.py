"""Remembers where keys were deleted in the part of the history that the store has dropped by itself.

A key that still exists shows its last change in its mod revision. A deleted key leaves a trace here. Together they
prove that a range has not changed, so its watch can go on.
"""

import struct
from bisect import bisect_left, bisect_right
from collections.abc import Iterable, Iterator
from operator import attrgetter
from typing import Final, NamedTuple

from quartet_raft.core.store.records import FROM_KEY

TRACES_MAX: Final = 8192
"""Beyond this number, neighbouring traces merge until at most half as many are left."""
TRACED_KEY_BYTES: Final = 256
"""A trace keeps only so much of a key. It then stands for all keys that begin in the same way."""

_HEAD: Final = struct.Struct("<HHqq")
_first_of: Final = attrgetter("first")
_last_of: Final = attrgetter("last")


class Trace(NamedTuple):
    """Keys from `first` up to and including `last` were deleted, and had been put, no later than these revisions."""

    first: bytes
    last: bytes
    deleted: int
    put: int

    @property
    def is_exact(self) -> bool:
        """Whether it stands for a single key."""
        return self.first == self.last and len(self.first) < TRACED_KEY_BYTES


def trace_of(key: bytes, deleted: int, put: int) -> Trace:
    """The trace of one key."""
    kept = key[:TRACED_KEY_BYTES]
    return Trace(kept, kept, deleted, put)


class Traces:
    """Covers the dropped changes from revision `since` on. It may name too many keys, but never too few."""

    def __init__(self, since: int) -> None:
        self.since = since
        """A client has compacted the revisions before this one, or this node knows nothing about them."""
        self._traces: list[Trace] = []
        """In the order of their keys. No two overlap."""

    def __len__(self) -> int:
        return len(self._traces)

    def add(self, added: Iterable[Trace]) -> None:
        """Keep traces of single keys."""
        traces = self._traces
        # In this order, each insertion moves at most `TRACES_MAX` others.
        for trace in sorted(added):
            place = bisect_right(traces, trace.first, key=_first_of)
            if place and traces[place - 1].last >= trace.first:
                old = traces[place - 1]
                traces[place - 1] = Trace(old.first, old.last, max(old.deleted, trace.deleted), max(old.put, trace.put))
            else:
                traces.insert(place, trace)
        if len(traces) > TRACES_MAX:
            self._traces = _thinned(traces, TRACES_MAX // 2)

    def forget_before(self, revision: int) -> None:
        """Follow a client's compaction."""
        self.since = revision
        self._traces = [trace for trace in self._traces if trace.deleted >= revision or trace.put >= revision]

    def within(self, key: bytes, end: bytes) -> list[Trace]:
        """The traces that may concern a range."""
        return self._traces[self.places_of(key, end)]

    def places_of(self, key: bytes, end: bytes) -> slice:
        """Where those traces stand among all."""
        low = bisect_left(self._traces, key[:TRACED_KEY_BYTES], key=_last_of)
        if end == FROM_KEY:
            return slice(low, None)
        return slice(low, bisect_left(self._traces, end or key + b"\0", key=_first_of))

    def copy(self) -> "Traces":
        """The same traces, which later changes leave alone."""
        twin = Traces(self.since)
        twin._traces = list(self._traces)
        return twin

    def encode(self) -> bytes:
        """All traces, without `since`."""
        parts: list[bytes] = []
        for first, last, deleted, put in self._traces:
            parts += (_HEAD.pack(len(first), len(last), deleted, put), first, last)
        return b"".join(parts)

    def load(self, data: bytes) -> None:
        """Take the result of `encode`. Raises struct.error if it is cut short."""
        self._traces = list(_decode(data))


def _decode(data: bytes) -> Iterator[Trace]:
    at = 0
    while at < len(data):
        first_size, last_size, deleted, put = _HEAD.unpack_from(data, at)
        first, last = struct.unpack_from(f"{first_size}s{last_size}s", data, at + _HEAD.size)
        yield Trace(first, last, deleted, put)
        at += _HEAD.size + first_size + last_size


def _thinned(traces: list[Trace], room: int) -> list[Trace]:
    """At most `room` traces that cover the same keys, and some between them.

    The branches of the keys' tree share the room evenly, and a small branch leaves its rest to the larger ones. So only
    crowded prefixes lose detail, and no trace reaches from one prefix into another while there is room for both.
    """
    if len(traces) <= room:
        return traces
    if room == 1:
        return [_merged(traces)]
    branches = _branches(traces)
    if len(branches) > room:
        return [_merged(traces)]
    kept: list[Trace] = []
    for done, branch in enumerate(sorted(branches, key=len)):
        share = (room - len(kept)) // (len(branches) - done)
        kept += _thinned(branch, share)
    return sorted(kept)


def _branches(traces: list[Trace]) -> list[list[Trace]]:
    """Group two or more traces by the first byte in which their keys differ."""
    lowest = traces[0].first
    highest = traces[-1].first
    size = 1
    while lowest[:size] == highest[:size]:
        size += 1
    branches = []
    low = 0
    while low < len(traces):
        high = bisect_right(traces, traces[low].first[:size], low, key=lambda trace: trace.first[:size])
        branches.append(traces[low:high])
        low = high
    return branches


def _merged(traces: list[Trace]) -> Trace:
    deleted = max(trace.deleted for trace in traces)
    put = max(trace.put for trace in traces)
    return Trace(traces[0].first, traces[-1].last, deleted, put)
