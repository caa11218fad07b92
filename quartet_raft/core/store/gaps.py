"""Takes a watcher across revisions that the store has dropped by itself, if it can prove that none is missed.

The keys of the range, as they were where the history begins, show their last puts. `traces` shows the deletions.
"""

from collections.abc import Iterator
from operator import itemgetter
from typing import Final, NamedTuple

from quartet_raft.core.store.history import STAMP, Change
from quartet_raft.core.store.keyspace import Keyspace
from quartet_raft.core.store.records import StoreError
from quartet_raft.core.store.traces import Trace

STEP_KEYS: Final = 1000
"""The keys that one step looks at, which takes about 1 ms."""


class Interest(NamedTuple):
    """What a watcher needs to learn about its keys."""

    puts: bool = True
    deletions: bool = True


class Crossing(NamedTuple):
    """The watcher gets `changes`, and goes on at `next_revision`."""

    changes: list[Change]
    next_revision: int


def cross(keys: Keyspace, key: bytes, end: bytes, start: int, interest: Interest) -> Iterator[Crossing | None]:
    """Yield None after each step, and then the result. Raises StoreError if a change from `start` on may be lost.

    The changes of `start` itself are rebuilt where that is possible, in the order of their keys. They lack their log
    index and the previous value, which etcd also leaves out once it is compacted.
    etcd's Go client resumes a watch "from now" at the revision that was the latest then, which often wrote its key.
    """
    history = keys.history
    while start >= history.traces.since and history.index_a_stretch():
        yield None
    if start < history.traces.since:
        raise StoreError("compacted")

    # All that follows reads the store as it is in this step.
    kept_from = history.compacted
    traces = history.traces.within(key, end)
    next_revision = history.first_change_of(key, end) or keys.revision + 1
    then = keys.stamped(key, end, kept_from - 1, is_frozen=bool(end))

    puts: list[Change] = []
    for step, (name, stamped) in enumerate(then if interest.puts or not end else (), start=1):
        _, modified, _, _ = STAMP.unpack_from(stamped)
        if modified < start and not end:
            traces = []  # The only key has been there all the time, whatever happened to its neighbours.
        if modified >= start and interest.puts:
            if modified > start:
                raise StoreError("compacted")
            puts.append((start, 0, name, stamped, b""))
        if step % STEP_KEYS == 0:
            yield None
    changes = [*_deletions_at(start, traces, interest), *puts]
    yield Crossing(sorted(changes, key=itemgetter(2)), next_revision)


def _deletions_at(start: int, traces: list[Trace], interest: Interest) -> Iterator[Change]:
    for trace in traces:
        if interest.puts and trace.put >= start:
            raise StoreError("compacted")
        if interest.deletions and trace.deleted >= start:
            is_known = trace.is_exact and trace.put < start == trace.deleted
            if not is_known:
                raise StoreError("compacted")
            yield start, 0, trace.first, b"", b""
