"""Reads a range of keys, in steps if it is large."""

from collections.abc import Iterator, Sequence
from heapq import merge
from itertools import chain, islice
from typing import Any, Final

from quartet_raft.core.store.history import STAMP, record_of
from quartet_raft.core.store.keyspace import Keyspace
from quartet_raft.core.store.records import (
    CREATE,
    DESCEND,
    FROM_KEY,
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
_PAGE_KEYS_MAX: Final = 1000
"""So many keys in their own order are found in about 0.1 ms, and need no steps."""
FIELDS: Final = {
    KEY: "key",
    VERSION: "version",
    CREATE: "create_revision",
    MOD: "mod_revision",
    VALUE: "value",
    LEASE: "lease",
}
_STAMP_PLACES: Final = {CREATE: 0, MOD: 1, VERSION: 2, LEASE: 3}


class Records(Sequence[Record]):
    """Records that are made when they are asked for. Until then they share their keys and values with the store."""

    __slots__ = ("keys", "stamped")

    def __init__(self, keys: list[bytes], stamped: list[bytes]) -> None:
        self.keys, self.stamped = keys, stamped

    def __len__(self) -> int:
        return len(self.keys)

    def __getitem__(self, place: Any) -> Any:
        return (Records if isinstance(place, slice) else record_of)(self.keys[place], self.stamped[place])

    def __iter__(self) -> Iterator[Record]:
        return map(record_of, self.keys, self.stamped, strict=False)

    def __eq__(self, other: object) -> bool:
        return tuple(self) == other

    def __hash__(self) -> int:
        return hash(tuple(self))

    def __repr__(self) -> str:
        return repr(tuple(self))


def field_of(target: int, key: bytes, stamped: bytes) -> Any:
    """The field of a record that a comparison tests or a range sorts by."""
    if target in _STAMP_PLACES:
        return STAMP.unpack_from(stamped)[_STAMP_PLACES[target]]
    return stamped[STAMP.size :] if target == VALUE else key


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


def read_page(keys: Keyspace, wanted: Range) -> RangeResult | None:
    """Read a few keys of the present in their own order. None means that the range needs `scan`."""
    key, end, limit, revision, sort_order = wanted[:5]
    if revision or sort_order == DESCEND or any(wanted[5:]):
        return None
    if end:
        limit = limit if 0 < limit <= _PAGE_KEYS_MAX else _PAGE_KEYS_MAX + 1
        names, stamped, count = keys.values.page(key, None if end == FROM_KEY else end, limit)
        if len(names) > _PAGE_KEYS_MAX:
            return None
    else:
        names, stamped, count = ([key], [value], 1) if (value := keys.values.get(key)) else ([], [], 0)
    return tuple.__new__(RangeResult, (keys.written_revision, Records(names, stamped), count > len(names), count))


def scan(keys: Keyspace, wanted: Range) -> Iterator[RangeResult | None]:
    """Yield None after each step, and then the result as of the first step. Raises StoreError in the first step."""
    check_revision(keys, wanted.revision)
    revision, count = keys.written_revision, keys.count(wanted.key, wanted.end, wanted.revision)
    if wanted.count_only:
        yield RangeResult(revision, Records([], []), False, count)
        return
    limit = min(wanted.limit, count) if wanted.limit > 0 else count
    bounds = (wanted.min_mod_revision, wanted.max_mod_revision, wanted.min_create_revision, wanted.max_create_revision)
    is_in_order = wanted.sort_target == KEY and wanted.sort_order != DESCEND
    # etcd cuts before it sorts when a sort target comes without an order and without a filter.
    is_cut_first = not any(bounds) and (is_in_order or wanted.sort_order == UNSORTED)
    looked_at = min(limit + 1, count) if is_cut_first else count
    found = islice(keys.stamped(wanted.key, wanted.end, wanted.revision, is_frozen=looked_at > 1), looked_at)
    is_reversed = wanted.sort_order == DESCEND

    def field(item: tuple[bytes, bytes]) -> Any:
        return field_of(wanted.sort_target, *item)

    runs: list[list[tuple[bytes, bytes]]] = []
    matches = 0
    while run := _next_step(found):
        if runs:
            yield None
        if any(bounds):
            run = [item for item in run if _is_within(item[1], *bounds)]
        if not is_in_order:
            run.sort(key=field, reverse=is_reversed)
        matches += len(run)
        runs.append(run[:limit])
        if is_in_order and matches > limit:
            break

    ordered = islice(chain(*runs) if is_in_order else merge(*runs, key=field, reverse=is_reversed), limit)
    records = Records([], [])
    while run := list(islice(ordered, STEP_KEYS)):
        if records:
            yield None
        records.keys += [key for key, _ in run]
        records.stamped += [stamped[: STAMP.size] if wanted.keys_only else stamped for _, stamped in run]
    yield RangeResult(revision, records, matches > limit, count)


def _next_step(items: Iterator[tuple[bytes, bytes]]) -> list[tuple[bytes, bytes]]:
    step, size = [], 0
    for item in islice(items, STEP_KEYS):
        step.append(item)
        size += len(item[1])
        if size >= STEP_BYTES:
            break
    return step


def _is_within(stamped: bytes, min_mod: int, max_mod: int, min_create: int, max_create: int) -> bool:
    created, modified, _, _ = STAMP.unpack_from(stamped)
    return _is_between(modified, min_mod, max_mod) and _is_between(created, min_create, max_create)


def _is_between(number: int, low: int, high: int) -> bool:
    return (not low or number >= low) and (not high or number <= high)
