"""Turns etcd's requests (its rpc.proto) into the store's. Readers raise EtcdError and StoreError."""

import secrets
from collections.abc import Callable
from functools import cache
from operator import attrgetter
from typing import Any, Final, NamedTuple

from plugins.raft.process.etcd.errors import INVALID_ARGUMENT, RESOURCE_EXHAUSTED, TOO_LARGE, EtcdError
from plugins.raft.process.etcd.fields import Message, array, described, enum, parse
from plugins.raft.process.etcd.schema import CLASSES
from quartet_raft.core.store.records import (
    ASCEND,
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
    Compact,
    Compare,
    DeleteRange,
    Grant,
    Operation,
    Put,
    Range,
    StoreError,
    Txn,
)

WRITE_BYTES_MAX: Final = 1536 * 1024
"""Keys and values in a request that writes: etcd's --max-request-bytes."""
REQUEST_BYTES_MAX: Final = 2 * 1024 * 1024
"""Keys and values in any request, as in etcd. A log entry of this size also has room for the largest write."""
BODY_BYTES_MAX: Final = 2 * REQUEST_BYTES_MAX
"""Leaves room for base64 and the names of fields."""
OPEN_BODY_BYTES_MAX: Final = 64 * 1024
"""The longest request that is parsed for a client without a login."""
NESTING_MAX: Final = 128
"""Transactions inside each other. etcd's limit on operations allows no more."""
OBJECTS_MAX: Final = 30_000
"""Messages in one transaction. Two full levels of nesting stay below it, and reading it takes about 0.1 s."""
TTL_S_MIN: Final = 2
"""A shorter lease gets this lifetime, as in etcd with its default election timeout."""

NOPUT, NODELETE = range(2)


class WatchCreate(NamedTuple):
    """Start a watch. A `watch_id` of 0 lets the server choose one."""

    key: bytes = b""
    range_end: bytes = b""
    start_revision: int = 0
    progress_notify: bool = False
    filters: frozenset[int] = frozenset()
    prev_kv: bool = False
    watch_id: int = 0
    fragment: bool = False


class WatchCancel(NamedTuple):
    """End a watch."""

    watch_id: int = 0


class WatchProgress(NamedTuple):
    """Ask up to which revision all watches of the stream have been served."""


WatchRequest = WatchCreate | WatchCancel | WatchProgress

_SORT_ORDER: Final = enum(NONE=UNSORTED, ASCEND=ASCEND, DESCEND=DESCEND)
_SORT_TARGET: Final = enum(KEY=KEY, VERSION=VERSION, CREATE=CREATE, MOD=MOD, VALUE=VALUE)
_RELATION: Final = enum(EQUAL=EQUAL, GREATER=GREATER, LESS=LESS, NOT_EQUAL=NOT_EQUAL)
_TARGET: Final = enum(VERSION=VERSION, CREATE=CREATE, MOD=MOD, VALUE=VALUE, LEASE=LEASE)
_FILTER: Final = enum(NOPUT=NOPUT, NODELETE=NODELETE)
_OPERANDS: Final = {VERSION: "version", CREATE: "create_revision", MOD: "mod_revision", LEASE: "lease"}

_RANGE: Final = described("RangeRequest", "Range", sort_order=_SORT_ORDER, sort_target=_SORT_TARGET)
_PUT: Final = described("PutRequest", "Put")
_DELETE: Final = described("DeleteRangeRequest", "Delete")
_COMPARE: Final = described("Compare", "Compare", result=_RELATION, target=_TARGET)
_TXN: Final = described("TxnRequest", "Txn", compare=array, success=array, failure=array)
_COMPACT: Final = described("CompactionRequest", "Compact")
_GRANT: Final = described("LeaseGrantRequest", "Grant")
_WATCH_CREATE: Final = described(
    "WatchCreateRequest", "WatchCreate", filters=lambda value: frozenset(map(_FILTER, array(value)))
)
_WATCH_CANCEL: Final = described("WatchCancelRequest", "WatchCancel")
_WATCH_PROGRESS: Final = described("WatchProgressRequest", "Nothing")
REVOKE: Final = described("LeaseRevokeRequest", "LeaseId")
KEEP_ALIVE: Final = described("LeaseKeepAliveRequest", "LeaseId")
TIME_TO_LIVE: Final = described("LeaseTimeToLiveRequest", "TimeToLive")
LEASES: Final = described("LeaseLeasesRequest", "Nothing")
MEMBER_LIST: Final = described("MemberListRequest", "ListMembers")
STATUS: Final = described("StatusRequest", "Nothing")
AUTHENTICATE: Final = described("AuthenticateRequest", "Login")
WATCH: Final = Message(
    "WatchRequest",
    {
        "create_request": lambda value: WatchCreate(**_WATCH_CREATE.read(value)),
        "cancel_request": lambda value: WatchCancel(**_WATCH_CANCEL.read(value)),
        "progress_request": lambda value: WatchProgress(**_WATCH_PROGRESS.read(value)),
    },
)


def read_range(document: Any) -> tuple[Range, bool]:
    """A range, and whether it may be answered from this node's copy alone."""
    fields = _RANGE.read(document)
    is_serializable = fields.pop("serializable", False)
    return Range(fields.pop("key", b""), fields.pop("range_end", b""), **fields), is_serializable


def read_put(document: Any) -> Put:
    """A put."""
    fields = _PUT.read(document)
    return Put(fields.pop("key", b""), **fields)


def read_delete(document: Any) -> DeleteRange:
    """A deletion."""
    fields = _DELETE.read(document)
    return DeleteRange(fields.pop("key", b""), fields.pop("range_end", b""), **fields)


def parse_transaction(body: bytes) -> Any:
    """The JSON value of a transaction that is not too large to be read."""
    if body.count(b"{") > OBJECTS_MAX:
        raise StoreError("too-many-operations")
    return parse(body)


def read_transaction(document: Any) -> tuple[Txn, bool]:
    """A transaction, and whether it has operations and all of them are serializable ranges."""
    serializable: set[bool] = set()
    return _read_txn(document, 0, serializable), serializable == {True}


def read_watches(documents: list[Any]) -> list[WatchRequest]:
    """The requests of a watch stream, without the empty ones."""
    return [found for one in documents if (found := WATCH.read_one_of(one)) is not None]


def read_compaction(document: Any) -> Compact:
    """A compaction. It is always complete when it is answered, so `physical` changes nothing."""
    return Compact(_COMPACT.read(document).get("revision", 0))


def read_grant(document: Any) -> Grant:
    """A new lease, with a random id unless the client chose one."""
    fields = _GRANT.read(document)
    ttl_s = max(fields.get("TTL", 0), TTL_S_MIN)
    return Grant(fields.get("ID") or 1 + secrets.randbelow((1 << 63) - 1), ttl_s * 1000)


def check_size(operation: Operation, *, is_write: bool) -> None:
    """Refuse an operation whose keys and values are too large."""
    size = _size_of(operation)
    if size > REQUEST_BYTES_MAX:
        raise EtcdError(RESOURCE_EXHAUSTED, f"grpc: received message larger than max ({size} vs. {REQUEST_BYTES_MAX})")
    if is_write and size > WRITE_BYTES_MAX:
        raise EtcdError(*TOO_LARGE)


def _size_of(part: Any) -> int:
    if isinstance(part, tuple):
        return sum(map(_size_of, part))
    return len(part) if isinstance(part, bytes) else 0


_OPERATION: Final = Message(
    "RequestOp",
    {
        "request_range": read_range,
        "request_put": lambda value: (read_put(value), False),
        "request_delete_range": lambda value: (read_delete(value), False),
        # `_read_txn` reads it, because it counts the depth.
        "request_txn": lambda value: (value, None),
    },
)


def _read_txn(document: Any, depth: int, serializable: set[bool]) -> Txn:
    """Read a transaction, and add to `serializable` what each of its operations says."""
    fields = _TXN.read(document)
    if depth > NESTING_MAX or sum(map(len, fields.values())) > OBJECTS_MAX:
        raise StoreError("too-many-operations")
    branches: dict[str, list[Operation]] = {"success": [], "failure": []}
    for name, branch in branches.items():
        for item in fields.get(name, ()):
            found = _OPERATION.read_one_of(item)
            if found is None:
                # This is how etcd refuses an empty operation.
                raise StoreError("key-not-found")
            operation, is_serializable = found
            if is_serializable is None:
                operation = _read_txn(operation, depth + 1, serializable)
            serializable.add(bool(is_serializable))
            branch.append(operation)
    compare = tuple(map(_read_compare, fields.get("compare", ())))
    return Txn(compare, tuple(branches["success"]), tuple(branches["failure"]))


def _read_compare(document: Any) -> Compare:
    if document is None:
        raise EtcdError(INVALID_ARGUMENT, "Compare must be a JSON object")
    fields = _COMPARE.read(document)
    key, end = fields.pop("key", b""), fields.pop("range_end", b"")
    target, result = fields.pop("target", VERSION), fields.pop("result", EQUAL)
    if len(fields) > 1:
        raise EtcdError(INVALID_ARGUMENT, f"Compare takes only one of {', '.join(fields)}")
    # As in etcd, an operand that does not belong to the target counts as zero.
    if target == VALUE:
        return Compare(key, end, target, result, value=fields.get("value", b""))
    return Compare(key, end, target, result, fields.get(_OPERANDS[target], 0))


# --- The same operations from protobuf, whose messages have the right types and only one field of a choice.

_new: Final = tuple.__new__
_put_fields: Final = attrgetter(*Put._fields)
_RANGE_PLACES: Final = {
    field: Range._fields.index(field.name.removeprefix("range_"))
    for field in CLASSES["Range"].DESCRIPTOR.fields
    if field.name != "serializable"
}
_NO_RANGE: Final = Range(b"")


def _range_of(message: Any) -> tuple[Range, bool]:
    fields: list[Any] = list(_NO_RANGE)
    for field, value in message.ListFields():
        if field in _RANGE_PLACES:
            fields[_RANGE_PLACES[field]] = value
    wanted = _new(Range, fields)
    if wanted.sort_order or wanted.sort_target:
        wanted = wanted._replace(**_RANGE.read({"sort_order": wanted.sort_order, "sort_target": wanted.sort_target}))
    return wanted, message.serializable


@cache
def _comparison(target: int, result: int) -> tuple[int, ...]:
    return tuple(_COMPARE.read({"target": target, "result": result}).values())


def _compare_of(message: Any) -> Compare:
    target, result = _comparison(message.target, message.result)
    number, value = (0, message.value) if target == VALUE else (getattr(message, _OPERANDS[target]), b"")
    return _new(Compare, (message.key, message.range_end, target, result, number, value))


def _txn_of(message: Any, objects: list[int]) -> tuple[Txn, bool]:
    """`objects` has the number of messages that the whole request has had so far."""
    compare, success, failure = message.compare, message.success, message.failure
    objects[0] += len(compare) + 2 * (len(success) + len(failure))
    if objects[0] > OBJECTS_MAX:
        raise StoreError("too-many-operations")
    operations, is_serializable = [], bool(success or failure)
    # Iterating over a repeated field ends with an exception, which costs more than a slice.
    for item in success[:] + failure[:]:
        if (name := item.WhichOneof("choice")) is None:
            raise StoreError("key-not-found")
        inner = getattr(item, name)
        operation, is_stale = _INNER[name](inner) if name in _INNER else (_txn_of(inner, objects)[0], False)
        operations.append(operation)
        is_serializable &= is_stale
    branches = tuple(operations[: len(success)]), tuple(operations[len(success) :])
    return _new(Txn, (tuple(map(_compare_of, compare[:])), *branches)), is_serializable


OPERATIONS: Final[dict[str, Callable[[Any], tuple[Operation, bool]]]] = {
    "Range": _range_of,
    "Put": lambda message: (_new(Put, _put_fields(message)), False),
    "Delete": lambda message: (DeleteRange(message.key, message.range_end, message.prev_kv), False),
    "Txn": lambda message: _txn_of(message, [0]),
}
"""By the schema's name of a message: its operation, and whether that is serializable."""
_INNER: Final = {
    "request_range": _range_of,
    "request_put": OPERATIONS["Put"],
    "request_delete_range": OPERATIONS["Delete"],
}
