"""Takes a watcher across revisions that the store has dropped by itself, if it can prove that none is missed.

The keys of the range, as they were where the history begins, show their last puts. `traces` shows the deletions.
Both come from a `Baseline`, which all watchers share.
"""

from collections.abc import Generator, Iterator
from operator import itemgetter
from typing import Final, NamedTuple

from quartet_raft.core.store.baseline import Baseline, LastPut
from quartet_raft.core.store.history import STAMP, Change
from quartet_raft.core.store.keyspace import Keyspace
from quartet_raft.core.store.records import StoreError
from quartet_raft.core.store.traces import Trace

STEP_KEYS: Final = 1000
"""A step ends once it has indexed so many keys. It finishes their block or stretch, which takes up to 3 ms."""


class Interest(NamedTuple):
    """What a watcher needs to learn about its keys."""

    puts: bool = True
    deletions: bool = True
    previous_values: bool = False


class Crossing(NamedTuple):
    """The watcher gets `changes`, and goes on at `next_revision`."""

    changes: list[Change]
    next_revision: int


def cross(keys: Keyspace, key: bytes, end: bytes, start: int, interest: Interest) -> Iterator[Crossing | None]:
    """Yield None after each step, and then the result. Raises StoreError if a change from `start` on may be lost.

    The changes of `start` itself are rebuilt where that is possible, in the order of their keys. They lack their log
    index and the previous value. So a watcher that needs previous values gets only creations, unless a client has
    compacted at `start`: then etcd has no previous values either.
    etcd's Go client resumes a watch "from now" at the revision that was the latest then, which often wrote its key.
    """
    history = keys.history
    while start >= history.traces.since and not history.has_baseline and history.index_a_stretch():
        yield None
    if start < history.traces.since:
        raise StoreError("compacted")

    # All that follows reads the store as it was when the baseline was made.
    baseline = history.baseline(keys.values, keys.revision)
    needs_previous = interest.previous_values and start != history.requested_compaction
    traces = baseline.traces_from(start, key, end)
    puts: list[LastPut] = []
    if end and interest.puts:
        puts = yield from _puts_in_range(baseline, start, key, end)
    elif not end and (only := baseline.last_put_of(key)):
        if only.revision < start:
            traces = []  # The only key has been there all the time, whatever happened to its neighbours.
        elif interest.puts:
            puts = [only]
    if any(put.revision > start for put in puts):
        raise StoreError("compacted")

    deletions = list(_deletions_at(start, traces, interest))
    if needs_previous and (deletions or not all(map(_is_creation, puts))):
        raise StoreError("compacted")
    changes = deletions + [(start, 0, put.key, put.stamped, b"") for put in puts]
    yield Crossing(sorted(changes, key=itemgetter(2)), baseline.next_change_of(key, end))


def _puts_in_range(baseline: Baseline, start: int, key: bytes, end: bytes) -> Generator[None, None, list[LastPut]]:
    """The last puts from `start` on. It stops at the first that is later, because that one ends the watch."""
    puts: list[LastPut] = []
    indexed = 0
    for look in baseline.look_for_puts(start, key, end):
        if look.puts:
            puts += look.puts
            if any(put.revision > start for put in look.puts):
                break
        indexed += look.indexed
        if indexed >= STEP_KEYS:
            indexed = 0
            yield None
    return puts


def _is_creation(put: LastPut) -> bool:
    created: int = STAMP.unpack_from(put.stamped)[0]
    return created == put.revision


def _deletions_at(start: int, traces: list[Trace], interest: Interest) -> Iterator[Change]:
    for trace in traces:
        if interest.puts and trace.put >= start:
            raise StoreError("compacted")
        if interest.deletions and trace.deleted >= start:
            is_known = trace.is_exact and trace.put < start == trace.deleted
            if not is_known:
                raise StoreError("compacted")
            yield start, 0, trace.first, b"", b""
