"""Ranges, puts, deletions and transactions, with etcd's semantics. All checks come before the first write."""

from collections.abc import Iterator
from itertools import islice
from typing import Any, Final

from quartet_raft.core.store.history import record_of
from quartet_raft.core.store.keyspace import Keyspace, lease_owner
from quartet_raft.core.store.records import (
    CREATE,
    DESCEND,
    EQUAL,
    GREATER,
    KEY,
    LEASE,
    LESS,
    MOD,
    NOT_EQUAL,
    UNSORTED,
    VALUE,
    VERSION,
    Compare,
    DeleteRange,
    DeleteResult,
    Operation,
    OperationResult,
    Put,
    PutResult,
    Range,
    RangeResult,
    Record,
    StoreError,
    Txn,
    TxnResult,
)

_FIELDS: Final = {
    KEY: "key",
    VERSION: "version",
    CREATE: "create_revision",
    MOD: "mod_revision",
    VALUE: "value",
    LEASE: "lease",
}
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
    records = list(keys.records(compare.key, compare.end))
    if not records and compare.target == VALUE:
        return False
    wanted: Any = compare.value if compare.target in (KEY, VALUE) else compare.number
    for record in records or [_MISSING]:
        found = getattr(record, _FIELDS[compare.target]) if compare.target in _FIELDS else wanted
        outcomes = {EQUAL: found == wanted, NOT_EQUAL: found != wanted, GREATER: found > wanted, LESS: found < wanted}
        if not outcomes.get(compare.result, True):
            return False
    return True


def _check(keys: Keyspace, operations: list[Operation], *, is_txn: bool) -> None:
    puts = {one.key: _value_to_put(keys, one) for one in operations if type(one) is Put}
    for revision in [one.revision for one in operations if type(one) is Range and one.revision]:
        if revision > keys.revision:
            raise StoreError("future-revision")
        # etcd takes a negative revision for the present one, except when it checks a transaction.
        if revision < keys.history.compacted and (revision > 0 or is_txn):
            raise StoreError("compacted")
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
        return _range(keys, operation)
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


def _range(keys: Keyspace, wanted: Range) -> RangeResult:
    count = keys.count(wanted.key, wanted.end, wanted.revision)
    if wanted.count_only:
        return RangeResult(keys.written_revision, (), False, count)
    found = keys.records(wanted.key, wanted.end, wanted.revision)
    bounds = (wanted.min_mod_revision, wanted.max_mod_revision, wanted.min_create_revision, wanted.max_create_revision)
    if any(bounds):
        found = (
            record
            for record in found
            if _is_between(record.mod_revision, *bounds[:2]) and _is_between(record.create_revision, *bounds[2:])
        )
    limit = min(wanted.limit, count) if wanted.limit > 0 else count
    # etcd cuts before it sorts when a sort target comes without an order and without a filter.
    is_cut_first = wanted.sort_order == UNSORTED and not any(bounds)
    is_in_order = wanted.sort_target == KEY and wanted.sort_order != DESCEND
    records = list(islice(found, limit + 1) if is_cut_first or is_in_order else found)
    if not is_in_order:
        field = _FIELDS.get(wanted.sort_target, "key")
        records.sort(key=lambda record: getattr(record, field), reverse=wanted.sort_order == DESCEND)
    kept = [record._replace(value=b"") for record in records[:limit]] if wanted.keys_only else records[:limit]
    return RangeResult(keys.written_revision, tuple(kept), len(records) > limit, count)


def _is_between(number: int, low: int, high: int) -> bool:
    return (not low or number >= low) and (not high or number <= high)
