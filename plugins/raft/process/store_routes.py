"""The routes of a node's store: those of `kv_routes`, plus lists, lifetimes, transactions and watches.

GET    /kv?prefix=…&after=…&limit=…   keys in order
GET    /kv/{key}                      PUT {"value", "expected"?, "ttl_s"?}   DELETE
POST   /changes                       {"if": [{"key", "value"}], "writes": [{"key", "value", "ttl_s"?}]}: all or nothing
GET    /watch?prefix=…&after=INDEX    server-sent events, one for each entry that changed something
"""

import time
from collections.abc import Callable
from itertools import groupby, islice
from typing import Final, Protocol

import trio
from pydantic import BaseModel, ConfigDict, Field

from host.api import EventStream, HttpProblem, OutcomeUnknown, Request, Response, Router, json_response
from plugins.raft import kv_client
from plugins.raft.kv_client import Answer, Session
from plugins.raft.kv_routes import KvRoutes, answer_of, check_key, session_of
from plugins.raft.process.watch import Feed
from quartet_raft.core import kv
from quartet_raft.core.effects import Role
from quartet_raft.core.store import Changes, Store, Write, encode_changes
from quartet_raft.network.options import VALUE_BYTES_MAX
from quartet_raft.requests import NotTaken
from quartet_raft.runner import NodeRunner

BODY_BYTES_MAX: Final = 8 * 1024 * 1024
"""JSON may write a byte as six."""
LIST_MAX: Final = 1000
LIST_BYTES_MAX: Final = 8 * 1024 * 1024
CHANGES_MAX: Final = 128
EXPIRY_S: Final = 0.5
"""How often the leader looks for keys whose lifetime is over."""


class _Body(BaseModel):
    model_config = ConfigDict(extra="forbid", strict=True, populate_by_name=True)


class PutBody(_Body):
    """A value to write. If given, `expected` must match the current value ("" also matches a missing key)."""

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


def _now_ms() -> int:
    return time.time_ns() // 1_000_000


def _ends_ms(ttl_s: float | None) -> int:
    return 0 if ttl_s is None else _now_ms() + round(ttl_s * 1000)


def _value(text: str) -> bytes:
    value = text.encode()
    if len(value) > VALUE_BYTES_MAX:
        raise HttpProblem(413, f"a value has at most {VALUE_BYTES_MAX:,} bytes, not {len(value):,}", type="too-large")
    return value


class ProcessStore(Protocol):
    """The backend for commands and reads. All methods raise HttpProblem for client-facing errors."""

    async def register(self, node: int | None) -> int: ...

    async def change(self, command: bytes, path: str, session: Session | None, node: int | None) -> Answer: ...

    async def write(self, operation: kv.Operation, session: Session | None, node: int | None) -> Answer: ...

    async def read(self, key: bytes, node: int | None, *, is_stale: bool) -> Answer: ...


class StoreRoutes(KvRoutes):
    """The handlers. `all_upgraded` says whether all members know `Changes`."""

    def __init__(self, store: ProcessStore, machine: Store, feed: Feed, all_upgraded: Callable[[], bool]) -> None:
        super().__init__(store, "/kv")
        self._process = store
        self._machine = machine
        self._feed = feed
        self._all_upgraded = all_upgraded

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

    async def put(self, request: Request) -> Response:
        key = self.key_of(request)
        body = await request.json(PutBody, BODY_BYTES_MAX)
        value = _value(body.value)
        if body.ttl_s is None:
            expected = None if body.expected is None else _value(body.expected)
            kind: kv.Kind = "put" if expected is None else "swap"
            command = kv.encode_operation(kv.Operation(kind, key, value, expected or b""))
        else:
            conditions = () if body.expected is None else ((key, body.expected.encode() or None),)
            command = self._changes(Changes(conditions, (Write(key, value, _ends_ms(body.ttl_s)),)))
        answer = await self._process.change(command, self.path_of(key), session_of(request), None)
        if kv_client.is_mismatch(answer):
            raise HttpProblem(409, "the key does not have the expected value", type="mismatch", index=answer.index)
        return answer_of(key, answer, body.value)

    async def change(self, request: Request) -> Response:
        body = await request.json(ChangesBody, BODY_BYTES_MAX)
        conditions = tuple(
            (check_key(one.key), None if one.value is None else _value(one.value)) for one in body.conditions
        )
        writes = tuple(
            Write(check_key(one.key), None if one.value is None else _value(one.value), _ends_ms(one.ttl_s))
            for one in body.writes
        )
        answer = await self._process.change(
            self._changes(Changes(conditions, writes)), "/changes", session_of(request), None
        )
        if kv_client.is_mismatch(answer):
            key = answer.output[1:].decode()
            raise HttpProblem(409, f"{key!r} does not have the expected value", type="mismatch", key=key)
        return json_response({"index": answer.index, "term": answer.term, "node": answer.node, "ms": answer.ms})

    def _changes(self, changes: Changes) -> bytes:
        if not self._all_upgraded():
            text = "ttl_s and /changes need every member upgraded and connected at least once: check /members"
            raise HttpProblem(503, text, type="upgrade")
        return encode_changes(changes)

    async def list(self, request: Request) -> Response:
        prefix, after = (request.query.get(name, "").encode() for name in ("prefix", "after"))
        limit = request.query.get("limit", str(LIST_MAX))
        if not limit.isascii() or not limit.isdigit() or not 0 < int(limit[:9]) <= LIST_MAX:
            raise HttpProblem(422, f"limit is a number from 1 to {LIST_MAX:,}")
        index = (await self._store.read(b"", None, is_stale=request.query.get("stale", "") not in ("", "0"))).index
        found: list[dict[str, str]] = []
        size = 0
        for key, value in islice(self._machine.items(prefix, after), int(limit) + 1):
            if len(found) == int(limit) or size > LIST_BYTES_MAX:
                return json_response({"items": found, "index": index, "after": found[-1]["key"]})
            found.append({"key": key.decode(), "value": value.decode("utf-8", "replace")})
            size += len(value)
        return json_response({"items": found, "index": index, "after": None})

    async def watch(self, request: Request) -> None:
        """Tell of changes after an index: by default, of those from now on."""
        prefix = request.query.get("prefix", "").encode()
        text = request.headers.get("last-event-id") or request.query.get("after") or str(self._feed.index())
        if not text.isascii() or not text.isdigit() or len(text) > 18:
            raise HttpProblem(422, f"{text[:40]!r} is not an index")
        index = int(text)
        async with EventStream(request.scope, request.receive, request.send, trio.Event()) as stream:
            while True:
                changes = self._feed.since(index)
                if changes is None:
                    # What came between is not known here: the watcher must list the keys again.
                    index = self._feed.index()
                    await stream.send({"index": index}, event="reset", id=str(index))
                    continue
                for index, group in groupby(changes, lambda change: change.index):
                    found = [
                        {"key": key.decode(), "value": None if value is None else value.decode("utf-8", "replace")}
                        for _, key, value in group
                        if key.startswith(prefix)
                    ]
                    if found:
                        await stream.send({"index": index, "changes": found}, event="changes", id=str(index))
                if not changes:
                    await self._feed.wait()


async def run_expiry(runner: NodeRunner, machine: Store) -> None:
    """While this node leads, have keys removed whose lifetime is over."""
    while True:
        await trio.sleep(EXPIRY_S)
        while runner.node.role is Role.LEADER and 0 < machine.next_end_ms <= _now_ms():
            command = encode_changes(Changes(now_ms=_now_ms()))
            try:
                await kv_client.write_command(runner, command, None, 5)
            except (NotTaken, OutcomeUnknown):
                break
