"""Ranges, puts, deletions and transactions, with etcd's semantics. All checks come before the first write."""

import operator
from collections.abc import Callable, Iterable, Iterator
from itertools import chain
from typing import Any, Final

from quartet_raft.core.store.history import STAMP, record_of
from quartet_raft.core.store.keyspace import Keyspace, lease_owner
from quartet_raft.core.store.ranges import FIELDS, Records, check_revision, field_of, read_range
from quartet_raft.core.store.records import (
    EQUAL,
    FROM_KEY,
    GREATER,
    KEY,
    LESS,
    NOT_EQUAL,
    VALUE,
    Compare,
    DeferredRange,
    DeleteRange,
    DeleteResult,
    Operation,
    OperationResult,
    Put,
    PutResult,
    Range,
    RangeResult,
    StoreError,
    Txn,
    TxnResult,
)

COMPARED_KEYS_MAX: Final = 250_000
"""The keys that the comparisons of one transaction look at. Every node does that in one piece, in about 0.5 s."""
COMPARED_KEY_BYTES: Final = 4096
"""A key counts once more for each such part of its value."""
COMPARED_RANGE_KEYS: Final = 200
"""Finding the first key of a range takes as long as looking at this many."""

RangeReader = Callable[[Keyspace, Range], RangeResult | DeferredRange]

_MISSING: Final = b"", STAMP.pack(0, 0, 0, 0)
_new: Final = tuple.__new__
"""Skips the Python function that a record's class calls."""
_UNREAD: Final = RangeResult(0, (), False, 0)
_RELATIONS: Final = {EQUAL: operator.eq, NOT_EQUAL: operator.ne, GREATER: operator.gt, LESS: operator.lt}


class _Path:
    """The way through the branches of a transaction."""

    def __init__(self, keys: Keyspace) -> None:
        self.outcomes: list[bool] = []
        self.operations: list[Operation] = []
        self._keys = keys
        self._compared = 0

    def follow(self, branch: tuple[Operation, ...]) -> None:
        """Add the `operations` that will be carried out, and the outcome of each transaction."""
        for operation in branch:
            if type(operation) is Txn:
                self.outcomes.append(all(map(self._holds, operation.compare)))
                self.follow(operation.success if self.outcomes[-1] else operation.failure)
            else:
                self.operations.append(operation)

    def _holds(self, compare: Compare) -> bool:
        key, end, target, result, number, value = compare
        items: Iterable[tuple[bytes, bytes]]
        if end:
            self._count(COMPARED_RANGE_KEYS)
            rest = self._keys.stamped(key, end)
            items = chain([first], rest) if (first := next(rest, None)) else ()
        else:
            items = ((key, stamped),) if (stamped := self._keys.values.get(key)) else ()
        if not items and target == VALUE:
            return False
        wanted: Any = value if target in (KEY, VALUE) else number
        relation = _RELATIONS.get(result)
        for key, stamped in items or (_MISSING,):
            self._count(1 + (len(stamped) - STAMP.size) // COMPARED_KEY_BYTES)
            if relation and not relation(field_of(target, key, stamped) if target in FIELDS else wanted, wanted):
                return False
        return True

    def _count(self, keys: int) -> None:
        self._compared += keys
        if self._compared > COMPARED_KEYS_MAX:
            raise StoreError("too-many-comparisons")


def run(keys: Keyspace, operation: Operation, read: RangeReader | None = read_range) -> OperationResult:
    """Carry out an operation in one revision. Raises StoreError before it changes anything.

    `read` reads its ranges. None means that nobody wants the result, which then lacks ranges and deleted keys.
    """
    if type(operation) is Put:
        _check_put(keys, operation)
        result: OperationResult = _put(keys, operation)
    else:
        # Every comparison sees the store as it was before the transaction, also one in a nested transaction.
        path = _Path(keys)
        path.follow((operation,))
        _check(keys, path.operations, is_txn=type(operation) is Txn)
        result = _run(keys, operation, iter(path.outcomes), read)
    keys.commit()
    return result


def _check_put(keys: Keyspace, put: Put) -> None:
    value = _value_to_put(keys, put)
    if not keys.has_room_for(len(put.key) + len(value)):
        keys.must_fit({put.key: value})


def _check(keys: Keyspace, operations: list[Operation], *, is_txn: bool) -> None:
    if len(operations) == 1 and type(operations[0]) is Put:
        _check_put(keys, operations[0])
        return
    puts: dict[bytes, bytes] = {}
    deleted_from: bytes | None = None
    for one in operations:
        if type(one) is DeleteRange and one.end == FROM_KEY:
            deleted_from = min(one.key, deleted_from or one.key)
        elif type(one) is Put and (one.ignore_value or one.ignore_lease) and deleted_from and one.key >= deleted_from:
            # The key will be gone by then. `check` has refused all other puts into a deleted range.
            raise StoreError("key-not-found")
        elif type(one) is Put:
            puts[one.key] = _value_to_put(keys, one)
        elif type(one) is Range:
            check_revision(keys, one.revision, is_txn=is_txn)
    if puts:
        deleted = _keys_in_any(keys, [one for one in operations if type(one) is DeleteRange])
        keys.must_fit(dict.fromkeys(deleted) | puts)


def _keys_in_any(keys: Keyspace, ranges: list[DeleteRange]) -> list[bytes]:
    """The keys of ranges that may overlap. Each key is looked at once."""
    found: list[bytes] = []
    for first, end, _ in sorted(ranges):
        if not found or first > found[-1]:
            found += keys.keys_in(first, end)
        elif end:
            found += keys.keys_in(found[-1] + b"\0", end)
    return found


def _value_to_put(keys: Keyspace, put: Put) -> bytes:
    """The value that the key will have. Raises StoreError if the put needs a key or a lease that is not there."""
    if put.lease and keys.timers.get(lease_owner(put.lease)) is None:
        raise StoreError("lease-not-found")
    value = keys.value_of(put.key) if put.ignore_value or put.ignore_lease else put.value
    if value is None:
        raise StoreError("key-not-found")
    return value if put.ignore_value else put.value


def _run(keys: Keyspace, operation: Operation, path: Iterator[bool], read: RangeReader | None) -> OperationResult:
    if isinstance(operation, Put):
        return _put(keys, operation)
    if isinstance(operation, Range):
        return read(keys, operation) if read else _UNREAD
    if isinstance(operation, DeleteRange):
        names, values = keys.delete_range(operation.key, operation.end)
        previous = Records(names, values) if read and operation.prev_kv else Records([], [])
        return DeleteResult(keys.written_revision, len(names), previous)
    succeeded = next(path)
    branch = operation.success if succeeded else operation.failure
    results = tuple([_run(keys, inner, path, read) for inner in branch])
    return _new(TxnResult, (keys.written_revision, succeeded, results))


def _put(keys: Keyspace, put: Put) -> PutResult:
    key, value, lease, prev_kv, ignore_value, ignore_lease = put
    previous = None
    if (prev_kv or ignore_value or ignore_lease) and (stamped := keys.values.get(key)):
        previous = record_of(key, stamped)
        value = previous.value if ignore_value else value
        lease = previous.lease if ignore_lease else lease
    keys.put(key, value, lease)
    return _new(PutResult, (keys.written_revision, previous if prev_kv else None))
