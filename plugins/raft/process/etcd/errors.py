"""etcd's errors. Clients compare the messages, so they are etcd's, word for word."""

import json
from http import HTTPStatus
from typing import Final

from host.api import HostError, HttpProblem, OutcomeUnknown, Response
from quartet_raft.core.store.records import Reason, StoreError
from quartet_raft.core.store.transactions import COMPARED_KEYS_MAX
from quartet_raft.requests import NotTaken
from quartet_raft.runner import NodeStopped

CANCELED: Final = 1
UNKNOWN: Final = 2
INVALID_ARGUMENT: Final = 3
NOT_FOUND: Final = 5
PERMISSION_DENIED: Final = 7
RESOURCE_EXHAUSTED: Final = 8
FAILED_PRECONDITION: Final = 9
OUT_OF_RANGE: Final = 11
UNIMPLEMENTED: Final = 12
INTERNAL: Final = 13
UNAVAILABLE: Final = 14
UNAUTHENTICATED: Final = 16
CODE_NAMES: Final = (
    *("OK", "Canceled", "Unknown", "InvalidArgument", "DeadlineExceeded", "NotFound", "AlreadyExists"),
    *("PermissionDenied", "ResourceExhausted", "FailedPrecondition", "Aborted", "OutOfRange", "Unimplemented"),
    *("Internal", "Unavailable", "DataLoss", "Unauthenticated"),
)
"""The name of each of gRPC's status codes, by its number."""
_HTTP_STATUSES: Final = {
    UNKNOWN: 500,
    INVALID_ARGUMENT: 400,
    NOT_FOUND: 404,
    PERMISSION_DENIED: 403,
    RESOURCE_EXHAUSTED: 429,
    FAILED_PRECONDITION: 400,
    OUT_OF_RANGE: 400,
    UNIMPLEMENTED: 501,
    INTERNAL: 500,
    UNAVAILABLE: 503,
    UNAUTHENTICATED: 401,
}

NO_LEADER: Final = UNAVAILABLE, "etcdserver: no leader"
NOT_STARTED: Final = UNAVAILABLE, "this node has not started yet"
TOO_LARGE: Final = INVALID_ARGUMENT, "etcdserver: request is too large"
NO_USER: Final = INVALID_ARGUMENT, "etcdserver: user name is empty"
INVALID_TOKEN: Final = UNAUTHENTICATED, "etcdserver: invalid auth token"
WRONG_PASSWORD: Final = INVALID_ARGUMENT, "etcdserver: authentication failed, invalid user ID or password"
NO_LOGIN: Final = FAILED_PRECONDITION, "etcdserver: authentication is not enabled"
TOO_MANY_REQUESTS: Final = RESOURCE_EXHAUSTED, "etcdserver: too many requests"
_OF_STORE: Final[dict[Reason, tuple[int, str]]] = {
    "empty-key": (INVALID_ARGUMENT, "etcdserver: key is not provided"),
    "key-not-found": (INVALID_ARGUMENT, "etcdserver: key not found"),
    "value-provided": (INVALID_ARGUMENT, "etcdserver: value is provided"),
    "lease-provided": (INVALID_ARGUMENT, "etcdserver: lease is provided"),
    "too-many-operations": (INVALID_ARGUMENT, "etcdserver: too many operations in txn request"),
    "too-many-comparisons": (
        INVALID_ARGUMENT,
        f"the comparisons of a transaction look at more than {COMPARED_KEYS_MAX:,} keys: compare smaller ranges",
    ),
    "duplicate-key": (INVALID_ARGUMENT, "etcdserver: duplicate key given in txn request"),
    "compacted": (OUT_OF_RANGE, "etcdserver: mvcc: required revision has been compacted"),
    "future-revision": (OUT_OF_RANGE, "etcdserver: mvcc: required revision is a future revision"),
    "no-space": (RESOURCE_EXHAUSTED, "etcdserver: mvcc: database space exceeded"),
    "lease-not-found": (NOT_FOUND, "etcdserver: requested lease not found"),
    "lease-exists": (FAILED_PRECONDITION, "etcdserver: lease already exists"),
    "ttl-too-large": (OUT_OF_RANGE, "etcdserver: too large lease TTL"),
    "not-upgraded": (
        UNAVAILABLE,
        "etcd's API is not available until the leader has configured the store. If this lasts, upgrade the leader's "
        "node (see /-/manual/raft/node#upgrades)",
    ),
}
_OF_LOGIN: Final = {"no-login": NO_USER, "invalid-token": INVALID_TOKEN, "wrong-password": WRONG_PASSWORD}

JSON: Final = (b"content-type", b"application/json")


class EtcdError(HostError):
    """A call failed. `code` is a gRPC status code; `status` replaces the HTTP status that belongs to it."""

    def __init__(self, code: int, message: str, status: int = 0) -> None:
        super().__init__(message)
        self.code = code
        self.message = message
        self.status = status or _HTTP_STATUSES[code]

    def response(self, *, is_stream: bool = False) -> Response:
        """The answer. The calls that stream, watch and keep-alive, have another form of it."""
        document: dict[str, object] = {"error": self.message, "message": self.message, "code": self.code}
        if is_stream:
            details = {"grpc_code": self.code, "http_code": self.status, "message": self.message}
            document = {"error": details | {"http_status": HTTPStatus(self.status).phrase}}
        return Response(self.status, json.dumps(document, separators=(",", ":")).encode(), [JSON])


FAILURES: Final = (EtcdError, StoreError, NotTaken, OutcomeUnknown, NodeStopped, HttpProblem)
"""The exceptions that `translate` knows."""


def translate(error: Exception) -> EtcdError:
    """etcd's error for one of `FAILURES`, or for the first in a group of them."""
    match error:
        case ExceptionGroup():
            return translate(error.exceptions[0])
        case EtcdError():
            return error
        case StoreError():
            return EtcdError(*_OF_STORE[error.reason])
        case NotTaken():
            return EtcdError(*{"too-large": TOO_LARGE, "overloaded": TOO_MANY_REQUESTS}.get(error.reason, NO_LEADER))
        case OutcomeUnknown():
            return EtcdError(UNAVAILABLE, "etcdserver: request timed out")
        case HttpProblem(status=401):
            return EtcdError(*_OF_LOGIN[error.type])
        case HttpProblem():
            # The body is too large to be read, or its sender has guessed too many passwords.
            return EtcdError(RESOURCE_EXHAUSTED, str(error.detail))
    return EtcdError(UNAVAILABLE, "etcdserver: server stopped")
