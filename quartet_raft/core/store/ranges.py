"""Reads a range of keys, in steps if it is large."""

from collections.abc import Iterator
from heapq import merge
from itertools import chain, islice
from typing import Final

from quartet_raft.core.store.keyspace import Keyspace
from quartet_raft.core.store.records import (
    CREATE,
    DESCEND,
    KEY,
    LEASE,
    MOD,
    UNSORTED,
    VALUE,
    VERSION,
    DeferredRange,
    Range,
    RangeResult,
    Record,
    StoreError,
)

STEP_KEYS: Final = 2000
"""The keys that one step looks at, which takes about 3 ms."""
STEP_BYTES: Final = 4 * 1024 * 1024
"""A step also ends after values of this size."""
FIELDS: Final = {
    KEY: "key",
    VERSION: "version",
    CREATE: "create_revision",
    MOD: "mod_revision",
    VALUE: "value",
    LEASE: "lease",
}


def check_revision(keys: Keyspace, revision: int, *, is_txn: bool = False) -> None:
    """Raise StoreError if a range cannot be read at this revision."""
    if revision > keys.revision:
        raise StoreError("future-revision")
    # etcd takes a negative revision for the present one, except when it checks a transaction.
    if revision and revision < keys.history.compacted and (revision > 0 or is_txn):
        raise StoreError("compacted")


def read_range(keys: Keyspace, wanted: Range) -> RangeResult:
    """Read a range at once."""
    return next(step for step in scan(keys, wanted) if step is not None)


def defer_range(keys: Keyspace, wanted: Range) -> DeferredRange:
    """Keep what a range needs, so that it can be read later and in steps. Its revision must have been checked."""
    return DeferredRange(keys.written_revision, scan(keys.view(wanted.key, wanted.end, wanted.revision), wanted))


def scan(keys: Keyspace, wanted: Range) -> Iterator[RangeResult | None]:
    """Yield None after each step, and then the result as of the first step. Raises StoreError in the first step."""
    check_revision(keys, wanted.revision)
    revision, count = keys.written_revision, keys.count(wanted.key, wanted.end, wanted.revision)
    if wanted.count_only:
        yield RangeResult(revision, (), False, count)
        return
    limit = min(wanted.limit, count) if wanted.limit > 0 else count
    bounds = (wanted.min_mod_revision, wanted.max_mod_revision, wanted.min_create_revision, wanted.max_create_revision)
    is_in_order = wanted.sort_target == KEY and wanted.sort_order != DESCEND
    # etcd cuts before it sorts when a sort target comes without an order and without a filter.
    is_cut_first = not any(bounds) and (is_in_order or wanted.sort_order == UNSORTED)
    looked_at = min(limit + 1, count) if is_cut_first else count
    found = islice(keys.records(wanted.key, wanted.end, wanted.revision, is_frozen=looked_at > 1), looked_at)
    name, is_reversed = FIELDS.get(wanted.sort_target, "key"), wanted.sort_order == DESCEND

    def field(record: Record) -> bytes | int:
        return getattr(record, name)  # type: ignore[no-any-return]

    runs: list[list[Record]] = []
    matches = 0
    while run := _next_step(found):
        if runs:
            yield None
        if wanted.keys_only and wanted.sort_target != VALUE:
            run = _without_values(run)
        if any(bounds):
            run = [record for record in run if _is_within(record, *bounds)]
        if not is_in_order:
            run.sort(key=field, reverse=is_reversed)
        matches += len(run)
        runs.append(run[:limit])
        if is_in_order and matches > limit:
            break

    ordered = islice(chain(*runs) if is_in_order else merge(*runs, key=field, reverse=is_reversed), limit)
    records: list[Record] = []
    while run := list(islice(ordered, STEP_KEYS)):
        if records:
            yield None
        records += _without_values(run) if wanted.keys_only else run
    yield RangeResult(revision, tuple(records), matches > limit, count)


def _next_step(records: Iterator[Record]) -> list[Record]:
    step, size = [], 0
    for record in islice(records, STEP_KEYS):
        step.append(record)
        size += len(record.value)
        if size >= STEP_BYTES:
            break
    return step


def _without_values(records: list[Record]) -> list[Record]:
    return [record._replace(value=b"") if record.value else record for record in records]


def _is_within(record: Record, min_mod: int, max_mod: int, min_create: int, max_create: int) -> bool:
    return _is_between(record.mod_revision, min_mod, max_mod) and _is_between(
        record.create_revision, min_create, max_create
    )


def _is_between(number: int, low: int, high: int) -> bool:
    return (not low or number >= low) and (not high or number <= high)
