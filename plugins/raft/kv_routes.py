"""The key-value store over HTTP: the same for the lab and for a process of `quartet raft node`.

Reads are linearizable unless `?stale=1`. A session (`Raft-Session`, `Raft-Sequence`) makes a retry safe: number the
commands of a session from 1, one under way at a time, and send one whose outcome is unknown again with its number.
"""

from dataclasses import replace
from typing import Any, Final, Protocol
from urllib.parse import quote, unquote_to_bytes

from pydantic import BaseModel, ConfigDict, Field

from host.api import HttpProblem, Operation, Request, Response, Router, json_response, operations_of, read_flag
from plugins.raft import kv_client
from plugins.raft.kv_client import Answer, Session
from quartet_raft.core import kv

KEY_BYTES_MAX: Final = 256
NULL_STEP: Final = "see /-/manual/operating/upgrades#raft-nodes"
_PRECONDITIONS: Final = ("If-Match", "If-None-Match", "If-Unmodified-Since")


class Store(Protocol):
    """The backend for operations. All methods raise HttpProblem for client-facing errors."""

    async def register(self, node: int | None) -> int: ...

    async def write(self, operation: kv.Operation, session: Session | None, node: int | None) -> Answer: ...

    async def read(self, key: bytes, node: int | None, *, is_stale: bool) -> Answer: ...


class PutRequest(BaseModel):
    """A value to write. If given, `expected` must match the current value ("" also matches a missing key)."""

    model_config = ConfigDict(extra="forbid", strict=True)

    value: str = Field(max_length=1024)
    expected: str | None = Field(None, max_length=1024, description="Leave it out to write without a condition.")


class KeyAnswer(BaseModel):
    """The result of an operation; `index` and `term` give its position in the committed order."""

    key: str
    value: str | None
    index: int
    term: int
    node: int
    ms: float
    is_retry_index: bool = Field(False, description="The write was applied earlier than `index`, which is the retry's.")


class SessionAnswer(BaseModel):
    """A session's number."""

    session: int


_UNAVAILABLE: Final = "Nobody leads a majority now (Retry-After), or the outcome is unknown (type “unknown”)"
NODE_PARAMETER: Final = {"name": "node", "in": "query", "schema": {"type": "integer"}, "description": "Ask this node"}
STALE_PARAMETER: Final = {
    "name": "stale",
    "in": "query",
    "schema": {"type": "boolean"},
    "description": "Allow a stale value",
}
_SESSION: Final = (
    {"name": "Raft-Session", "in": "header", "schema": {"type": "integer"}, "description": "The session"},
    {"name": "Raft-Sequence", "in": "header", "schema": {"type": "integer"}, "description": "The command's number"},
)
_BAD: Final = {422: "Not a key, a node or a session", 429: "Too many requests", 503: _UNAVAILABLE}
_DOWN: Final = {409: "The node is down"}
_CONFLICT: Final = {
    409: "The session is unknown or has used this number, the node is down, or the expected value is not there"
}


def operations(prefix: str, *, admin: bool) -> tuple[Operation, ...]:
    """The descriptions for the API document; `admin` says whether changes are for administrators."""
    return tuple(replace(one, admin=admin and one.admin) for one in operations_of(KvRoutes, prefix=prefix))


class KvRoutes:
    """The handlers, under a prefix. `admit` is called before anything that changes the store, `count` before a read."""

    def __init__(self, store: Store, prefix: str, admit: Any = None, count: Any = None) -> None:
        self._store = store
        self._prefix = prefix
        self._admit = admit
        self._count = count

    def add_to(self, router: Router) -> None:
        """Add all of them to a router."""
        router.include(self, prefix=self._prefix)

    @Operation(
        "POST",
        "/sessions",
        "Open a session",
        parameters=(NODE_PARAMETER,),
        admin=True,
        responses={201: SessionAnswer, **_DOWN, **_BAD},
    )
    async def register(self, request: Request) -> Response:
        self._may(request)
        return json_response({"session": await self._store.register(node_of(request))}, 201)

    @Operation(
        "GET",
        "/{key:path}",
        "Read a key, linearizably",
        parameters=(NODE_PARAMETER, STALE_PARAMETER),
        responses={200: KeyAnswer, 404: "No such key", **_DOWN, **_BAD},
    )
    async def get(self, request: Request) -> Response:
        if self._count is not None:
            self._count(request.scope)
        key = self.key_of(request)
        return answer_of(key, await self._store.read(key, node_of(request), is_stale=wants_stale(request)))

    @Operation(
        "PUT",
        "/{key:path}",
        "Write a key",
        request=PutRequest,
        parameters=(NODE_PARAMETER, *_SESSION),
        admin=True,
        responses={200: KeyAnswer, **_CONFLICT, **_BAD},
    )
    async def put(self, request: Request) -> Response:
        self._may(request)
        refuse_preconditions(request)
        key = require_name(self.key_of(request))
        wish = await request.json(PutRequest, 16 * 1024)
        if expects_no_key(wish):
            detail = 'the lab has no condition for null: send "expected": "" for a missing or empty key'
            raise HttpProblem(422, f"{detail}, or leave the member out ({NULL_STEP})")
        if wish.expected is None:
            operation = kv.Operation("put", key, wish.value.encode())
        else:
            operation = kv.Operation("swap", key, wish.value.encode(), wish.expected.encode())
        answer = await self._store.write(operation, session_of(request), node_of(request))
        return answer_of(key, answer, wish.value)

    @Operation(
        "DELETE",
        "/{key:path}",
        "Delete a key",
        parameters=(NODE_PARAMETER, *_SESSION),
        admin=True,
        responses={200: KeyAnswer, 404: "No such key", **_CONFLICT, **_BAD},
    )
    async def delete(self, request: Request) -> Response:
        self._may(request)
        refuse_preconditions(request)
        key = self.key_of(request)
        answer = await self._store.write(kv.Operation("delete", key), session_of(request), node_of(request))
        return answer_of(key, answer)

    @staticmethod
    def key_of(request: Request) -> bytes:
        """The key in the path. Raises HttpProblem."""
        key = request.params.get("key", "sessions")
        # The server has replaced each byte that is not UTF-8, so different keys would become the same key.
        if "\N{REPLACEMENT CHARACTER}" in key:
            try:
                unquote_to_bytes(request.scope["raw_path"]).decode()
            except UnicodeDecodeError:
                raise HttpProblem(400, "the key in the path is not UTF-8") from None
        return check_key(key)

    @staticmethod
    def path_of(key: bytes) -> str:
        """Where a key is served. Every reserved character is encoded, or a client would be sent to another key."""
        return "/kv/" + ("%2E" * len(key) if key in (b".", b"..") else quote(key, safe=""))

    def _may(self, request: Request) -> None:
        if self._admit is not None:
            self._admit(request)


def answer_of(key: bytes, answer: Answer, value: str | None = None) -> Response:
    if kv_client.is_mismatch(answer):
        raise HttpProblem(409, "the key does not have the expected value", type="mismatch", index=answer.index)
    if kv_client.is_missing(answer):
        raise HttpProblem(404, f"there is no key {key.decode()!r}, as of entry {answer.index}", index=answer.index)
    if value is None and answer.value is not None:
        value = answer.value.decode("utf-8", "replace")
    return json_response({"key": key.decode(), "value": value, **answer.place()})


def expects_no_key(body: BaseModel) -> bool:
    """Whether a PUT has `"expected": null`, which is what a client has read from a missing key."""
    return "expected" in body.model_fields_set and vars(body)["expected"] is None


def refuse_preconditions(request: Request) -> None:
    """Raise HttpProblem 422 for a write that HTTP's own headers make conditional. Keys have no ETag and no date."""
    for name in _PRECONDITIONS:
        if request.headers.get(name.lower()) is not None:
            detail = f"the store does not support the header {name}: put the condition into the body of the request"
            raise HttpProblem(422, detail)


def require_name(key: bytes) -> bytes:
    """A key that gets a value. Raises HttpProblem 422 for the empty key, which clients can still read and delete."""
    if not key:
        raise HttpProblem(422, "the key is empty: give it a name")
    return key


def check_key(text: str) -> bytes:
    """A key as the store has it. Raises HttpProblem 422."""
    key = text.encode()
    if len(key) > KEY_BYTES_MAX:
        raise HttpProblem(422, f"a key has at most {KEY_BYTES_MAX} bytes, not {len(key)}")
    if key[:1] == b"\0":
        raise HttpProblem(422, "a key must not begin with a zero byte")
    return key


def wants_stale(request: Request) -> bool:
    """Whether a read may be stale. An empty value keeps it linearizable."""
    return bool(request.query.get("stale")) and read_flag(request.query, "stale")


def node_of(request: Request) -> int | None:
    text = request.query.get("node", "")
    if not text:
        return None
    if not text.isascii() or not text.isdigit() or len(text) > 9:
        raise HttpProblem(422, f"{text[:40]!r} is not a node number")
    return int(text)


def session_of(request: Request) -> Session | None:
    """The session that a request names. Raises HttpProblem 422."""
    client, sequence = request.headers.get("raft-session"), request.headers.get("raft-sequence")
    if client is None and sequence is None:
        return None
    try:
        session = Session(int(client or ""), int(sequence or ""))
    except ValueError:
        raise HttpProblem(422, "Raft-Session and Raft-Sequence are numbers, and come together") from None
    if not 0 < session.client < 1 << 62 or not 0 < session.sequence < 1 << 62:
        raise HttpProblem(422, "sessions and their commands are numbered from 1")
    return session
