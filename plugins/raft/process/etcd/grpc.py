"""etcd's calls over gRPC: messages with a length before them, and the status in HTTP/2's trailers."""

import struct
from collections.abc import Awaitable, Callable, Sequence
from functools import partial
from time import monotonic
from typing import Any, Final
from urllib.parse import quote

import trio

from host.api import ClientDisconnected, Receive, Response, Scope, Send, UnaryCall
from plugins.raft.process.etcd import errors, protobuf
from plugins.raft.process.etcd.answers import PART_BYTES
from plugins.raft.process.etcd.calls import Asked, Fields
from plugins.raft.process.etcd.errors import INTERNAL, RESOURCE_EXHAUSTED, UNAVAILABLE, UNIMPLEMENTED, EtcdError
from plugins.raft.process.etcd.fields import QUOTED_CHARACTERS_MAX
from plugins.raft.process.etcd.messages import OPEN_BODY_BYTES_MAX, OPERATIONS, REQUEST_BYTES_MAX
from plugins.raft.process.etcd.room import Hold
from plugins.raft.process.etcd.schema import METHODS
from plugins.raft.process.etcd.service import Service
from plugins.raft.process.watch import STEPS_MAX

_PREFIX: Final = struct.Struct(">BI")
_GRPC: Final = (b"content-type", b"application/grpc")
_CONTENT_TYPES: Final = frozenset((_GRPC, (b"content-type", b"application/grpc+proto")))
_NEEDS_LEADER: Final = (b"hasleader", b"true")
_START: Final = {"type": "http.response.start", "status": 200, "headers": (_GRPC,), "trailers": True}
_OK: Final = ((b"grpc-status", b"0"),)
_INSTEAD: Final = {
    "/etcdserverpb.Auth/": "this store has no roles, and its users are those of each node's --users-file",
    "/etcdserverpb.Cluster/": "change the members with `quartet raft member`",
    "": "this store has no such method",
}


def is_grpc(scope: Scope) -> bool:
    """Whether a request is a gRPC call."""
    is_post = scope.get("http_version") == "2" and scope.get("method") == "POST"
    return is_post and not _CONTENT_TYPES.isdisjoint(scope["headers"])


async def serve_grpc(service: Service | None, scope: Scope, receive: Receive, send: Send) -> None:
    """Serve one call. `service` is None while the node does not run yet."""
    await _run(service, _Exchange.serve, scope, receive, send)


def route_unary(service: Service, scope: Scope) -> Callable[[UnaryCall, bytes], None] | None:
    """What takes the small operations with these headers. They get a task only to fail or to send a long answer.

    This path passes no ASGI app, not even the gate. So every guard of an operation belongs in `Service.admit`.
    """
    name, kind, _ = METHODS.get(scope["path"], ("", "", ""))
    if kind not in OPERATIONS or not is_grpc(scope):
        return None
    client = service.client
    header = service.member.binary_header
    meter = service.meters[scope["path"]]
    admit = partial(service.admit, service.calls[name], scope, needs_leader=_NEEDS_LEADER in scope["headers"])

    def tell(began_s: float, call: UnaryCall, result: Any) -> None:
        message = None if isinstance(result, Exception) else protobuf.write_short(header(result.revision), result)
        if message is not None and not call.is_over and call.answer(message):
            meter.durations.add(monotonic() - began_s)
        else:
            finish = partial(_run, service, lambda exchange, _: exchange.finish(message or result))
            meter.hand_over(call, finish, began_s)

    def take(call: UnaryCall, data: bytes) -> None:
        began_s = monotonic()
        try:
            admit()
            if client.has_revisions:
                operation, is_serializable = protobuf.read_operation(kind, data)
                client.submit(operation, is_serializable, call, partial(tell, began_s))
            else:
                call.hand_to()  # A task can wait for the first revision.
        except Exception as error:
            tell(began_s, call, error)

    return take


async def _run(
    service: Service | None, work: Callable[..., Awaitable[None]], scope: Scope, receive: Receive, send: Send
) -> None:
    exchange = _Exchange(receive, send)
    try:
        if service is None:
            raise EtcdError(*errors.NOT_STARTED)
        exchange.service = service
        await work(exchange, scope)
    except* errors.FAILURES as group:
        await exchange.fail(errors.translate(group))


class _Exchange:
    """The messages of one call, in both directions. It is a `calls.Channel`."""

    service: Service
    is_duplex = True
    write_event = staticmethod(protobuf.write_event)

    def __init__(self, receive: Receive, send: Send) -> None:
        self._receive = receive
        self._send = send
        self._unread = bytearray()
        self._hold_request: Hold | None = None
        self._has_begun = self._has_client_ended = False

    async def serve(self, scope: Scope) -> None:
        service = self.service
        if (path := scope["path"]) not in METHODS:
            reason = next(text for prefix, text in _INSTEAD.items() if path.startswith(prefix))
            raise EtcdError(UNIMPLEMENTED, f"{path[:QUOTED_CHARACTERS_MAX]} is not supported: {reason}")
        name, self._request, self._answer = METHODS[path]
        call, needs_leader = service.calls[name], _NEEDS_LEADER in scope["headers"]
        service.admit(call, scope, needs_leader=needs_leader)
        self._bytes_max = OPEN_BODY_BYTES_MAX if call.is_open else REQUEST_BYTES_MAX
        if call.is_stream:
            await call.serve(self, needs_leader=needs_leader)
            await self._end(b"", _OK)
            return
        with service.requests.claim() as self._hold_request:
            found = await self._next_messages()
            if len(found) != 1 or await self._next_messages():
                raise EtcdError(INTERNAL, "grpc: this method takes exactly one request")
            if self._request in OPERATIONS:
                result = await service.operate(len(found[0]), *protobuf.read_operation(self._request, found.pop()))
            else:
                result = await call.serve(Asked(protobuf.read(self._request, found[0]), len(found[0]), scope))
        await self.finish(result)

    async def finish(self, result: Any) -> None:
        """End the call with its message or fields, the result of its operation, or its exception."""
        if isinstance(result, Exception):
            raise result.with_traceback(None) if isinstance(result, errors.FAILURES) else result
        service = self.service
        pieces: list[bytes | protobuf.Piece]
        with service.answers.claim() as hold:
            if isinstance(result, bytes | dict):
                pieces = [protobuf.write(self._answer, result) if isinstance(result, dict) else result]
            else:
                result = await service.read_out(result, hold)
                header = service.member.binary_header(result.revision)
                pieces = await protobuf.write_long(header, result, protobuf.ANSWER_BYTES_MAX, service.client.take_turn)
            await self._write(await self._send_most(pieces, hold))
        await self._end(b"", _OK)

    async def fail(self, error: EtcdError) -> None:
        message = quote(error.message, " :,/").encode()
        status = [(b"grpc-status", b"%d" % error.code), (b"grpc-message", message)]
        # Clients repeat a call by themselves only if its status comes with the first headers.
        await (self._end(b"", status) if self._has_begun else Response(200, b"", [_GRPC, *status]).send(self._send))

    async def receive(self) -> list[Fields]:
        await trio.lowlevel.checkpoint()
        return [protobuf.read(self._request, data) for data in await self._next_messages()]

    async def answer(self, fields: Fields, events: Sequence[bytes] = ()) -> None:
        if sum(map(len, events)) <= PART_BYTES:
            events = (b"".join(events),)
        # After this status, a client opens its stream again.
        with self.service.answers.claim(UNAVAILABLE) as hold:
            await self._write(await self._send_most([protobuf.write(self._answer, fields), *events], hold))

    async def _next_messages(self) -> list[bytes]:
        """Wait for whole messages. Returns none after the last one."""
        while not (found := self._take_messages()) and not self._has_client_ended:
            part = await self._receive()
            if part["type"] == "http.disconnect":
                raise ClientDisconnected
            self._unread += part["body"]
            self._has_client_ended = not part["more_body"]
        if self._unread and not found:
            raise EtcdError(INTERNAL, "grpc: the request ends inside a message")
        return found

    def _take_messages(self) -> list[bytes]:
        found: list[bytes] = []
        while len(self._unread) >= _PREFIX.size and len(found) < STEPS_MAX:
            is_compressed, size = _PREFIX.unpack_from(self._unread)
            if is_compressed:
                raise EtcdError(UNIMPLEMENTED, "grpc: compressed messages are not supported")
            if size > self._bytes_max:
                reason = f"grpc: received message larger than max ({size} vs. {self._bytes_max})"
                raise EtcdError(RESOURCE_EXHAUSTED, reason)
            if self._hold_request is not None:
                self._hold_request(size)
                self._hold_request = None
            if len(self._unread) < (end := _PREFIX.size + size):
                break
            found.append(bytes(self._unread[_PREFIX.size : end]))
            del self._unread[:end]
        return found

    async def _send_most(self, pieces: list[bytes | protobuf.Piece], hold: Hold) -> bytes:
        """Send a long message in parts, each when the client has taken the one before. Returns the last part."""
        hold(sum([len(piece) for piece in pieces if type(piece) is bytes]) + 2 * max(map(len, pieces)))
        part = bytearray(_PREFIX.pack(0, sum(map(len, pieces))))
        for piece in pieces:
            if len(part) >= PART_BYTES:
                await self._write(bytes(part))
                part.clear()
            if type(piece) is not bytes:
                await self.service.client.take_turn()
            part += bytes(piece)
        return bytes(part)

    async def _write(self, body: bytes, *, is_last: bool = False) -> None:
        if not self._has_begun:
            self._has_begun = True
            await self._send(_START)
        await self._send({"type": "http.response.body", "body": body, "more_body": not is_last})

    async def _end(self, body: bytes, status: Sequence[tuple[bytes, bytes]]) -> None:
        await self._write(body, is_last=True)
        await self._send({"type": "http.response.trailers", "headers": status})
