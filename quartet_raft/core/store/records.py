"""The store's requests and their results. They follow etcd's v3 API in names and meaning.

A range is `key` and `end`. An empty `end` means that key alone, `FROM_KEY` every key from it on, and any other `end`
the keys from `key` up to, but without, `end`.
"""

import struct
from collections.abc import Iterator, Sequence
from typing import Final, Literal, NamedTuple

FROM_KEY: Final = b"\0"
STAMP: Final = struct.Struct("<qqqq")
"""The store keeps these before each value: create revision, mod revision, version and lease."""

KEY, VERSION, CREATE, MOD, VALUE, LEASE = range(6)
"""The fields of a key that a `Compare` tests or a `Range` sorts by."""
EQUAL, GREATER, LESS, NOT_EQUAL = range(4)
UNSORTED, ASCEND, DESCEND = range(3)

Reason = Literal[
    "empty-key",
    "key-not-found",
    "value-provided",
    "lease-provided",
    "too-many-operations",
    "too-many-comparisons",
    "duplicate-key",
    "compacted",
    "future-revision",
    "no-space",
    "lease-not-found",
    "lease-exists",
    "ttl-too-large",
    "not-upgraded",
]


class StoreError(Exception):
    """The store refused a request and changed nothing."""

    def __init__(self, reason: Reason) -> None:
        super().__init__(reason)
        self.reason = reason


class Record(NamedTuple):
    """A key as the store holds it. `version` counts its writes since `create_revision`. A `lease` of 0 is none."""

    key: bytes
    value: bytes
    create_revision: int
    mod_revision: int
    version: int
    lease: int


class Event(NamedTuple):
    """One change of one key, made by the log entry at `index`. A deletion has no `record`, a creation no `previous`."""

    revision: int
    index: int  # type: ignore[assignment]
    key: bytes
    record: Record | None
    previous: Record | None


class Range(NamedTuple):
    """Read keys, as they were at `revision` if that is positive. A limit or a filter of 0 is none."""

    key: bytes
    end: bytes = b""
    limit: int = 0
    revision: int = 0
    sort_order: int = UNSORTED
    sort_target: int = KEY
    keys_only: bool = False
    count_only: bool = False
    min_mod_revision: int = 0
    max_mod_revision: int = 0
    min_create_revision: int = 0
    max_create_revision: int = 0


class Put(NamedTuple):
    """Write a key. `ignore_value` and `ignore_lease` keep what the key has."""

    key: bytes
    value: bytes = b""
    lease: int = 0
    prev_kv: bool = False
    ignore_value: bool = False
    ignore_lease: bool = False


class DeleteRange(NamedTuple):
    """Delete keys."""

    key: bytes
    end: bytes = b""
    prev_kv: bool = False


class Compare(NamedTuple):
    """Holds if `target` of every key in the range stands in relation `result` to `value` (for VALUE) or `number`."""

    key: bytes
    end: bytes = b""
    target: int = VERSION
    result: int = EQUAL
    number: int = 0
    value: bytes = b""


class Txn(NamedTuple):
    """Carry out `success` if all of `compare` hold, else `failure`. All writes share one revision."""

    compare: tuple[Compare, ...] = ()
    success: "tuple[Range | Put | DeleteRange | Txn, ...]" = ()
    failure: "tuple[Range | Put | DeleteRange | Txn, ...]" = ()


class Compact(NamedTuple):
    """Forget the history before `revision`."""

    revision: int


class Grant(NamedTuple):
    """Create a lease. The caller chooses its `id`, which must not be 0."""

    id: int
    ttl_ms: int


class Revoke(NamedTuple):
    """End a lease and delete its keys."""

    id: int


class KeepAlive(NamedTuple):
    """Give a lease its whole lifetime again."""

    id: int


class TimeToLive(NamedTuple):
    """Read a lease, with its keys if `keys` is set."""

    id: int
    keys: bool = False


class ListLeases(NamedTuple):
    """Read the ids of all leases."""


class RangeResult(NamedTuple):
    """`count` is the number of keys in the range, before filters and limit. `more` says that the limit cut some off."""

    revision: int
    records: Sequence[Record]
    more: bool
    count: int  # type: ignore[assignment]


class DeferredRange(NamedTuple):
    """A range of a transaction that is not read yet. `steps` gives None after each step, and at last its result."""

    revision: int
    steps: Iterator[RangeResult | None]


class PutResult(NamedTuple):
    """`previous` is set only for `prev_kv`."""

    revision: int
    previous: Record | None


class DeleteResult(NamedTuple):
    """`previous` is filled only for `prev_kv`."""

    revision: int
    deleted: int
    previous: Sequence[Record]


class TxnResult(NamedTuple):
    """One result for each operation of the branch that was taken."""

    revision: int
    succeeded: bool
    results: "tuple[RangeResult | DeferredRange | PutResult | DeleteResult | TxnResult, ...]"


class Done(NamedTuple):
    """The result of `Compact` and `Revoke`."""

    revision: int


class LeaseResult(NamedTuple):
    """The result of `Grant`, `KeepAlive` and `TimeToLive`. The lease lives for at least `remaining_ms`."""

    revision: int
    id: int
    ttl_ms: int
    remaining_ms: int
    keys: tuple[bytes, ...] = ()


class LeaseList(NamedTuple):
    """The result of `ListLeases`."""

    revision: int
    ids: tuple[int, ...]


Operation = Range | Put | DeleteRange | Txn
OperationResult = RangeResult | DeferredRange | PutResult | DeleteResult | TxnResult
Request = Operation | Compact | Grant | Revoke | KeepAlive | TimeToLive | ListLeases
Result = OperationResult | Done | LeaseResult | LeaseList
