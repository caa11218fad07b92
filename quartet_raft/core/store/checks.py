"""Finds what is wrong with a request in any state of the store. The rules and their order are etcd's."""

from bisect import bisect_left
from typing import Final

from quartet_raft.core.store.commands import OPERATIONS_MAX, Command
from quartet_raft.core.store.records import (
    DeleteRange,
    Grant,
    ListLeases,
    Operation,
    Put,
    Range,
    StoreError,
    TimeToLive,
    Txn,
)

TTL_MS_MAX: Final = 9_000_000_000 * 1000


def is_read(request: Command) -> bool:
    """Whether a request can change nothing, so that it needs no entry in the log."""
    if type(request) is Txn:
        return all(map(is_read, request.success + request.failure))
    return type(request) in (Range, TimeToLive, ListLeases)


def check(request: Command, operations_max: int = OPERATIONS_MAX) -> None:
    """Raise StoreError if no store could carry out this request."""
    if type(request) is Put:
        if not request.key:
            raise StoreError("empty-key")
        if request.ignore_value and request.value:
            raise StoreError("value-provided")
        if request.ignore_lease and request.lease:
            raise StoreError("lease-provided")
    elif type(request) is Range or type(request) is DeleteRange:
        if not request.key:
            raise StoreError("empty-key")
    elif type(request) is Txn:
        _check_txn(request, operations_max)
    elif type(request) is Grant and request.ttl_ms > TTL_MS_MAX:
        raise StoreError("ttl-too-large")


def _check_txn(txn: Txn, operations_max: int) -> None:
    compares, success, failure = txn
    widest = max(len(compares), len(success), len(failure))
    if widest > operations_max:
        raise StoreError("too-many-operations")
    for compare in compares:
        if not compare.key:
            raise StoreError("empty-key")
    for operation in success + failure:
        check(operation, operations_max - widest)
    for branch in (success, failure) if operations_max == OPERATIONS_MAX else ():
        if branch and (len(branch) > 1 or type(branch[0]) is Txn):
            _writes_of(branch)


def _writes_of(branch: tuple[Operation, ...]) -> tuple[set[bytes], list[tuple[bytes, bytes]]]:
    """The keys that a branch may put, and the ranges it may delete. Raises StoreError if it could write a key twice."""
    puts: set[bytes] = set()
    # As in etcd, a range without an upper bound conflicts with nothing.
    deletes = [(one.key, one.end or one.key + b"\0") for one in branch if type(one) is DeleteRange]

    def add(keys: set[bytes]) -> None:
        if puts & keys or _is_any_inside(keys, deletes):
            raise StoreError("duplicate-key")
        puts.update(keys)

    for operation in branch:
        if type(operation) is Txn:
            then_puts, then_deletes = _writes_of(operation.success)
            else_puts, else_deletes = _writes_of(operation.failure)
            add(then_puts | else_puts)
            deletes += then_deletes + else_deletes
    own = [operation.key for operation in branch if type(operation) is Put]
    if len(set(own)) < len(own):
        raise StoreError("duplicate-key")
    add(set(own))
    return puts, deletes


def _is_any_inside(keys: set[bytes], ranges: list[tuple[bytes, bytes]]) -> bool:
    ordered = sorted(keys)
    return bool(ordered) and any(bisect_left(ordered, first) < bisect_left(ordered, end) for first, end in ranges)
