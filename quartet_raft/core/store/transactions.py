"""Ranges, puts, deletions and transactions, with etcd's semantics. All checks come before the first write."""

from collections.abc import Iterator
from itertools import chain
from typing import Any, Final

from quartet_raft.core.store.history import record_of
from quartet_raft.core.store.keyspace import Keyspace, lease_owner
from quartet_raft.core.store.ranges import FIELDS, check_revision, read_range
from quartet_raft.core.store.records import (
    EQUAL,
    FROM_KEY,
    GREATER,
    KEY,
    LESS,
    NOT_EQUAL,
    VALUE,
    Compare,
    DeleteRange,
    DeleteResult,
    Operation,
    OperationResult,
    Put,
    PutResult,
    Range,
    Record,
    StoreError,
    Txn,
    TxnResult,
)

_MISSING: Final = Record(b"", b"", 0, 0, 0, 0)


def run(keys: Keyspace, operation: Operation) -> OperationResult:
    """Carry out an operation in one revision. Raises StoreError before it changes anything."""
    if type(operation) is Put:
        keys.must_fit({operation.key: _value_to_put(keys, operation)})
        result: OperationResult = _put(keys, operation)
    else:
        # Every comparison sees the store as it was before the transaction, also one in a nested transaction.
        path: list[bool] = []
        _check(keys, list(_follow(keys, operation, path)), is_txn=type(operation) is Txn)
        result = _run(keys, operation, iter(path))
    keys.commit()
    return result


def _follow(keys: Keyspace, operation: Operation, path: list[bool]) -> Iterator[Operation]:
    """The operations that will be carried out. The outcome of each transaction on the way is added to `path`."""
    if type(operation) is not Txn:
        yield operation
        return
    path.append(all(_holds(keys, compare) for compare in operation.compare))
    for inner in operation.success if path[-1] else operation.failure:
        yield from _follow(keys, inner, path)


def _holds(keys: Keyspace, compare: Compare) -> bool:
    records = keys.records(compare.key, compare.end)
    first = next(records, None)
    if first is None and compare.target == VALUE:
        return False
    wanted: Any = compare.value if compare.target in (KEY, VALUE) else compare.number
    for record in chain([first or _MISSING], records):
        found = getattr(record, FIELDS[compare.target]) if compare.target in FIELDS else wanted
        outcomes = {EQUAL: found == wanted, NOT_EQUAL: found != wanted, GREATER: found > wanted, LESS: found < wanted}
        if not outcomes.get(compare.result, True):
            return False
    return True


def _check(keys: Keyspace, operations: list[Operation], *, is_txn: bool) -> None:
    puts = {one.key: _value_to_put(keys, one) for one in operations if type(one) is Put}
    deleted_from: bytes | None = None
    for one in operations:
        if type(one) is DeleteRange and one.end == FROM_KEY:
            deleted_from = min(one.key, deleted_from or one.key)
        elif type(one) is Put and (one.ignore_value or one.ignore_lease) and deleted_from and one.key >= deleted_from:
            # The key will be gone by then. `check` has refused all other puts into a deleted range.
            raise StoreError("key-not-found")
        elif type(one) is Range:
            check_revision(keys, one.revision, is_txn=is_txn)
    if puts:
        ranges = [one for one in operations if type(one) is DeleteRange]
        deleted = [record.key for one in ranges for record in keys.records(one.key, one.end)]
        keys.must_fit(dict.fromkeys(deleted) | puts)


def _value_to_put(keys: Keyspace, put: Put) -> bytes:
    """The value that the key will have. Raises StoreError if the put needs a key or a lease that is not there."""
    value = keys.value_of(put.key) if put.ignore_value or put.ignore_lease else put.value
    if value is None:
        raise StoreError("key-not-found")
    if put.lease and keys.timers.get(lease_owner(put.lease)) is None:
        raise StoreError("lease-not-found")
    return value if put.ignore_value else put.value


def _run(keys: Keyspace, operation: Operation, path: Iterator[bool]) -> OperationResult:
    if isinstance(operation, Put):
        return _put(keys, operation)
    if isinstance(operation, Range):
        return read_range(keys, operation)
    if isinstance(operation, DeleteRange):
        records = tuple(keys.records(operation.key, operation.end))
        for record in records:
            keys.delete(record.key)
        return DeleteResult(keys.written_revision, len(records), records if operation.prev_kv else ())
    succeeded = next(path)
    results = tuple([_run(keys, inner, path) for inner in (operation.success if succeeded else operation.failure)])
    return TxnResult(keys.written_revision, succeeded, results)


def _put(keys: Keyspace, put: Put) -> PutResult:
    key, value, lease, prev_kv, ignore_value, ignore_lease = put
    previous = None
    if (prev_kv or ignore_value or ignore_lease) and (stamped := keys.values.get(key)):
        previous = record_of(key, stamped)
        value = previous.value if ignore_value else value
        lease = previous.lease if ignore_lease else lease
    keys.put(key, value, lease)
    return PutResult(keys.written_revision, previous if prev_kv else None)
