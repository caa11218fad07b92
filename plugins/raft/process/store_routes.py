"""The routes of a node's store: those of `kv_routes`, plus lists, lifetimes, transactions and watches.

GET    /kv?prefix=…&after=…&limit=…   keys in order
GET    /kv/{key}                      PUT {"value", "expected"?, "ttl_s"?}   DELETE
POST   /changes                       {"if": [{"key", "value"}], "writes": [{"key", "value", "ttl_s"?}]}: all or nothing
GET    /watch?prefix=…&after=INDEX    server-sent events, one for each entry that changed something
"""

from collections.abc import Iterable
from contextlib import suppress
from itertools import count, groupby, islice
from math import ceil
from typing import Final, Protocol

import trio
from pydantic import BaseModel, ConfigDict, Field

from host.api import EventStream, HttpProblem, Operation, Request, Response, Router, json_response
from plugins.raft import kv_client, kv_routes
from plugins.raft.kv_client import Answer, Session
from plugins.raft.kv_routes import (
    NODE_PARAMETER,
    NULL_STEP,
    STALE_PARAMETER,
    KvRoutes,
    answer_of,
    check_key,
    expects_no_key,
    node_of,
    refuse_preconditions,
    require_name,
    session_of,
    wants_stale,
)
from plugins.raft.process.http import BODY_BYTES_MAX
from plugins.raft.process.watch import STEPS_MAX, Change, Feed
from quartet_raft.core import kv
from quartet_raft.core.store import TIMED_CHANGES, Changes, Store, Write, encode_changes
from quartet_raft.network.options import VALUE_BYTES_MAX
from quartet_raft.requests import NotTaken

LIST_MAX: Final = 1000
LIST_BYTES_MAX: Final = 8 * 1024 * 1024
CHANGES_MAX: Final = 128

_PREFIX: Final = {"name": "prefix", "in": "query", "schema": {"type": "string"}}
_AFTER: Final = {"name": "after", "in": "query", "schema": {"type": "string"}}
_LIMIT: Final = {"name": "limit", "in": "query", "schema": {"type": "integer"}}


class _Body(BaseModel):
    model_config = ConfigDict(extra="forbid", strict=True, populate_by_name=True)


class PutBody(_Body):
    """A value to write. If given, `expected` must match: null matches a missing key, and "" also an empty value."""

    value: str
    expected: str | None = None
    ttl_s: float | None = Field(None, gt=0, le=1e9)


class Condition(_Body):
    """The key must have this value; null: it must not be there."""

    key: str
    value: str | None


class KeyWrite(_Body):
    """The key gets this value; null deletes it."""

    key: str
    value: str | None
    ttl_s: float | None = Field(None, gt=0, le=1e9)


class ChangesBody(_Body):
    """All writes are made if all conditions hold, else none."""

    conditions: list[Condition] = Field([], alias="if", max_length=CHANGES_MAX)
    writes: list[KeyWrite] = Field(min_length=1, max_length=CHANGES_MAX)


def _ttl_ms(ttl_s: float | None) -> int:
    return 0 if ttl_s is None else ceil(ttl_s * 1000)


def _text(data: bytes) -> str:
    """Keys and values from the etcd API need not be UTF-8."""
    return data.decode("utf-8", "replace")


def _value(text: str) -> bytes:
    value = text.encode()
    if len(value) > VALUE_BYTES_MAX:
        raise HttpProblem(413, f"a value has at most {VALUE_BYTES_MAX:,} bytes, not {len(value):,}", type="too-large")
    return value


def _write_of(wish: KeyWrite) -> Write:
    key = check_key(wish.key)
    if wish.value is not None:
        return Write(require_name(key), _value(wish.value), _ttl_ms(wish.ttl_s))
    if wish.ttl_s is not None:
        raise HttpProblem(422, f"the write of {wish.key!r} deletes the key at once, so it cannot have ttl_s")
    return Write(key, None)


def _cursor_of(key: bytes) -> str:
    """Where a list goes on. That is the key itself, if `/kv` could have written it."""
    text = _text(key)
    return text if text.encode() == key and key[:1] not in (b"", b"\0") else "\0" + key.hex()


def _key_of_cursor(cursor: str) -> bytes:
    with suppress(ValueError):
        if cursor[:1] == "\0":
            return bytes.fromhex(cursor[1:])
    return cursor.encode()


class ProcessStore(kv_routes.Store, Protocol):
    """The backend for commands and reads. All methods raise HttpProblem for client-facing errors."""

    async def change(self, command: bytes, path: str, session: Session | None, node: int | None) -> Answer: ...


class StoreRoutes(KvRoutes):
    """The handlers."""

    def __init__(self, store: ProcessStore, machine: Store, feed: Feed) -> None:
        super().__init__(store, "/kv")
        self._process = store
        self._machine = machine
        self._feed = feed

    def add_to(self, router: Router) -> None:
        """Add all of them to a router."""
        router.add("POST", "/kv/sessions", self.register)
        router.add("GET", "/kv", self.list)
        for template in ("/kv/{key:path}", "/kv/sessions"):
            router.add("GET", template, self.get)
            router.add("PUT", template, self.put)
            router.add("DELETE", template, self.delete)
        router.add("POST", "/changes", self.change)
        router.add("GET", "/watch", self.watch)

    @Operation("PUT", "/kv/{key:path}", "Write a key", request=PutBody, parameters=(NODE_PARAMETER,))
    async def put(self, request: Request) -> Response:
        refuse_preconditions(request)
        key = require_name(self.key_of(request))
        body = await request.json(PutBody, BODY_BYTES_MAX)
        value = _value(body.value)
        if expects_no_key(body):
            command = encode_changes(Changes(((key, None),), (Write(key, value, _ttl_ms(body.ttl_s)),)), TIMED_CHANGES)
        elif body.ttl_s is None:
            expected = None if body.expected is None else _value(body.expected)
            kind: kv.Kind = "put" if expected is None else "swap"
            command = kv.encode_operation(kv.Operation(kind, key, value, expected or b""))
        else:
            conditions = () if body.expected is None else ((key, body.expected.encode() or None),)
            command = encode_changes(Changes(conditions, (Write(key, value, _ttl_ms(body.ttl_s)),)), TIMED_CHANGES)
        answer = await self._process.change(command, self.path_of(key), session_of(request), node_of(request))
        if expects_no_key(body) and kv_client.is_mismatch(answer):
            detail = f"the key exists. To write it without a condition, leave `expected` out ({NULL_STEP})"
            raise HttpProblem(409, detail, type="mismatch", index=answer.index)
        return answer_of(key, answer, body.value)

    @Operation("POST", "/changes", "Write several keys, all or none", request=ChangesBody)
    async def change(self, request: Request) -> Response:
        refuse_preconditions(request)
        body = await request.json(ChangesBody, BODY_BYTES_MAX)
        conditions = tuple(
            (check_key(one.key), None if one.value is None else _value(one.value)) for one in body.conditions
        )
        writes = tuple(_write_of(one) for one in body.writes)
        command = encode_changes(Changes(conditions, writes), TIMED_CHANGES)
        answer = await self._process.change(command, "/changes", session_of(request), None)
        if kv_client.is_mismatch(answer):
            key = answer.output[1:].decode()
            raise HttpProblem(409, f"{key!r} does not have the expected value", type="mismatch", key=key)
        return json_response(answer.place())

    @Operation("GET", "/kv", "List keys in order", parameters=(_PREFIX, _AFTER, _LIMIT, STALE_PARAMETER))
    async def list(self, request: Request) -> Response:
        prefix, cursor = request.query.get("prefix", "").encode(), request.query.get("after", "")
        limit = request.query.get("limit", str(LIST_MAX))
        if not limit.isascii() or not limit.isdigit() or len(limit) > 9 or not 0 < int(limit) <= LIST_MAX:
            raise HttpProblem(422, f"limit is a number from 1 to {LIST_MAX:,}")
        await self._store.read(b"", None, is_stale=wants_stale(request))
        # More entries may have been applied since the read. A watch from its index would repeat their changes.
        index = self._feed.index()
        found: list[dict[str, str]] = []
        size, last = 0, b""
        # `items` cannot begin behind the empty key, and every cursor lies behind it.
        items = (item for item in self._machine.items(prefix, _key_of_cursor(cursor)) if item[0] or not cursor)
        for key, value in islice(items, int(limit) + 1):
            if len(found) == int(limit) or size > LIST_BYTES_MAX:
                return json_response({"items": found, "index": index, "after": _cursor_of(last)})
            found.append({"key": _text(key), "value": _text(value)})
            size, last = size + len(key) + len(value), key
        return json_response({"items": found, "index": index, "after": None})

    @Operation("GET", "/watch", "Follow the changes", parameters=(_PREFIX, _AFTER))
    async def watch(self, request: Request) -> None:
        """Tell of changes after an index: by default, of those from now on."""
        prefix = request.query.get("prefix", "").encode()
        if not (text := request.headers.get("last-event-id") or request.query.get("after")):
            try:
                await self._feed.catch_up()
            except NotTaken as error:
                raise kv_client.problem_of(error) from None
            text = str(self._feed.index())
        if not text.isascii() or not text.isdigit() or len(text) > 18:
            raise HttpProblem(422, f"{text[:40]!r} is not an index")
        index = told = int(text)
        if index > self._feed.index():
            # Either this node is behind, or the index is from another history, such as the one before a restore.
            await self._store.read(b"", None, is_stale=False)
        async with EventStream(request.scope, request.receive, request.send, trio.Event()) as stream:
            while True:
                collected = await self._feed.collect(index, prefix) if index <= self._feed.index() else None
                if collected is None:
                    # What came between is not known here: the watcher must list the keys again.
                    index = told = self._feed.index()
                    await stream.send({"index": index}, event="reset", id=str(index))
                    continue
                changes, last = collected
                await self._send_changes(stream, changes)
                told = changes[-1].index if changes else told
                if told < self._feed.fading()[1] <= last:
                    # An id without data moves the place from which a client resumes, and is no event.
                    await stream.send_encoded(b"id: %d\n\n" % (told := last))
                elif last == index:
                    await self._feed.wait()
                index = last

    async def _send_changes(self, stream: EventStream, changes: Iterable[Change]) -> None:
        steps = count(1)
        for index, group in groupby(changes, lambda change: change.index):
            found = []
            for _, key, value in group:
                found.append({"key": _text(key), "value": None if value is None else _text(value)})
                if next(steps) % STEPS_MAX == 0:
                    await self._feed.take_turn()
            await stream.send({"index": index, "changes": found}, event="changes", id=str(index))
