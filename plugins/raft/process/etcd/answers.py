"""Writes the store's results as etcd's gateway does: 64-bit integers in quotes, bytes in base64, zero values left out.

Results can be as large as the store, so they are written in pieces.
"""

import sys
from binascii import b2a_base64
from collections.abc import Awaitable, Callable, Iterable, Iterator, Sequence
from enum import Enum
from typing import Any, Final

import orjson
import trio

from host.api import Response, Send
from plugins.raft.process.etcd.calls import Fields
from plugins.raft.process.etcd.errors import JSON, UNAVAILABLE
from plugins.raft.process.etcd.room import Hold, Room
from quartet_raft.core.store.records import (
    DeferredRange,
    DeleteResult,
    Event,
    OperationResult,
    PutResult,
    RangeResult,
    Record,
    TxnResult,
)

PART_BYTES: Final = 64 * 1024
"""Other tasks run after this much of an answer has been written, which takes about 2 ms."""
_SHORT_BYTES: Final = 4096
"""A longer answer waits for its turn, because thousands may be ready at once."""
PAUSE: Final = b""
"""A piece after which other tasks run."""

_RESPONSE_NAMES: Final = {
    RangeResult: b"range",
    DeferredRange: b"range",
    PutResult: b"put",
    DeleteResult: b"delete_range",
}


async def send_pieces(
    send: Send,
    pieces: Iterable[bytes],
    hold: Hold = lambda _: None,
    take_turn: Callable[[], Awaitable[None]] = trio.lowlevel.checkpoint,
) -> None:
    """Send an answer. A long one goes out in parts, each when the client has taken the one before."""
    part: list[bytes] = []
    size = 0
    has_begun = has_waited = False
    for piece in pieces:
        part.append(piece)
        size += len(piece)
        if size >= _SHORT_BYTES and not has_waited:
            has_waited = True
            hold(2 * size)
            await take_turn()
        if size >= PART_BYTES:
            if not has_begun:
                hold(size)
                await send({"type": "http.response.start", "status": 200, "headers": [JSON]})
                has_begun = True
            await send({"type": "http.response.body", "body": b"".join(part), "more_body": True})
            await take_turn()
            part, size = [], 0
        elif piece == PAUSE:
            await trio.lowlevel.checkpoint()
    if has_begun:
        await send({"type": "http.response.body", "body": b"".join(part)})
    else:
        await Response(200, b"".join(part), [JSON]).send(send)


class Stream:
    """A `calls.Channel` for JSON. Each message is one line and one HTTP chunk, which etcd3gw relies on."""

    is_duplex = False

    def __init__(self, send: Send, room: Room | None = None) -> None:
        self._room = room or Room(sys.maxsize, "")
        self._send = send
        self.has_begun = False
        self.requests: list[Any] = []

    async def receive(self) -> list[Any]:
        """All `requests` at once."""
        found, self.requests = self.requests, []
        return found

    @staticmethod
    def write_event(event: Event) -> bytes:
        """An event for `answer`."""
        return write_event(event, with_previous=True)

    async def answer(self, fields: Fields, events: Sequence[bytes] = ()) -> None:
        """Send one message."""
        listed = (b',"events":[', b",".join(events), b"]") if events else ()
        await self.send(_value(fields)[1:-1], *listed)

    async def send(self, *pieces: bytes) -> None:
        """Send one message with these fields. Waits while the client does not read."""
        with self._room.claim(UNAVAILABLE) as hold:
            hold(2 * sum(map(len, pieces)))
            await self._write(b"".join((b'{"result":{', *pieces, b"}}\n")), is_last=False)
        await trio.lowlevel.checkpoint()

    async def end(self, error: bytes = b"") -> None:
        """End the answer."""
        await self._write(error, is_last=True)

    async def _write(self, body: bytes, *, is_last: bool) -> None:
        if not self.has_begun:
            self.has_begun = True
            await self._send({"type": "http.response.start", "status": 200, "headers": [JSON]})
        await self._send({"type": "http.response.body", "body": body, "more_body": not is_last})


def number(name: bytes, value: int) -> bytes:
    """A further field with a 64-bit integer; nothing for 0."""
    return b',"%b":"%d"' % (name, value) if value else b""


def write_operation(header: bytes, result: OperationResult) -> Iterator[bytes]:
    """The answer to a range, a put, a deletion or a transaction."""
    if isinstance(result, PutResult):
        yield b'{%b,"prev_kv":%b}' % (header, _record(result.previous)) if result.previous else b"{%b}" % header
    elif isinstance(result, RangeResult):
        yield b"{" + header
        yield from _list(b"kvs", map(_record, result.records))
        yield b"%b%b}" % (b',"more":true' if result.more else b"", number(b"count", result.count))
    elif isinstance(result, DeleteResult):
        yield b"{" + header + number(b"deleted", result.deleted)
        yield from _list(b"prev_kvs", map(_record, result.previous))
        yield b"}"
    elif isinstance(result, DeferredRange):
        for step in result.steps:
            yield PAUSE
            if step is not None:
                yield from write_operation(header, step)
    else:
        yield b"{" + header + (b',"succeeded":true' if result.succeeded else b"")
        for place, inner in enumerate(result.results):
            name = _RESPONSE_NAMES.get(type(inner), b"txn")
            yield b'%b{"response_%b":' % (b"," if place else b',"responses":[', name)
            yield from write_operation(_inner_header(inner), inner)
            yield b"}"
        yield b"]}" if result.results else b"}"


def _inner_header(result: OperationResult) -> bytes:
    """The header of an operation in a transaction. As in etcd, that of a nested transaction is empty."""
    if isinstance(result, TxnResult):
        return b'"header":{}'
    return b'"header":{"revision":"%d"}' % result.revision


def write_fields(fields: Fields) -> Iterator[bytes]:
    """Any message whose first field is no list."""
    yield b"{"
    comma = b""
    for name, value in fields.items():
        if isinstance(value, (list, tuple)):
            yield from _list(name.encode(), map(_value, value))
        elif value:
            yield b'%b"%b":%b' % (comma, name.encode(), _value(value))
            comma = b","
    yield b"}"


def _value(value: Any) -> bytes:
    if type(value) is int:
        return b'"%d"' % value
    if type(value) is dict:
        return b"".join(write_fields(value))
    if type(value) is bytes:
        return b'"%b"' % b2a_base64(value, newline=False)
    return orjson.dumps(value.name if isinstance(value, Enum) else value)


def write_event(event: Event, *, with_previous: bool) -> bytes:
    """One event of a watch."""
    previous = b',"prev_kv":' + _record(event.previous) if with_previous and event.previous else b""
    if event.record is not None:
        return b'{"kv":%b%b}' % (_record(event.record), previous)
    key = b2a_base64(event.key, newline=False)
    return b'{"type":"DELETE","kv":{"key":"%b","mod_revision":"%d"}%b}' % (key, event.revision, previous)


def _record(record: Record) -> bytes:
    return b'{"key":"%b","create_revision":"%d","mod_revision":"%d","version":"%d"%b%b}' % (
        b2a_base64(record.key, newline=False),
        record.create_revision,
        record.mod_revision,
        record.version,
        b',"value":"%b"' % b2a_base64(record.value, newline=False) if record.value else b"",
        number(b"lease", record.lease),
    )


def _list(name: bytes, items: Iterable[bytes]) -> Iterator[bytes]:
    """A further field with a list; nothing for an empty one."""
    before = b',"%b":[' % name
    for item in items:
        yield before + item
        before = b","
    if before == b",":
        yield b"]"
