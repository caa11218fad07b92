"""The client's module `wire` of release 0.1.1.

`TlsWire` takes a `trio.SSLStream` after its handshake. Trio cannot hand that session to today's `WatchedTlsWire`, so
the class forwards to the stream.
"""

import math
import ssl
from typing import Any, ClassVar, Protocol

import trio

from host.http.client.plain_wire import LOST, READ_BYTES, PlainWire, RaggedEof, _poll_for_input, _socket_info, reason_of

__all__ = ["LOST", "READ_BYTES", "NotingStream", "PlainWire", "RaggedEof", "TlsWire", "Wire", "reason_of"]

# Encrypting happens before sending, so a large body goes piece by piece.
_TLS_WRITE_BYTES = 65536


class Wire(Protocol):
    """A connected byte stream. `PlainWire` describes the methods."""

    is_tls: ClassVar[bool]

    def send_now(self, data: bytes | memoryview) -> int: ...
    async def send_some(self, data: bytes | memoryview) -> int: ...
    @property
    def may_have_bytes(self) -> bool: ...
    def receive_now(self) -> bytes | None: ...
    async def receive(self, deadline: float = math.inf) -> bytes: ...
    def is_readable(self) -> bool: ...
    async def has_surplus(self) -> bool: ...
    def close(self) -> None: ...
    def extra_info(self, name: str) -> Any: ...


class TlsWire:
    """TLS by `trio.SSLStream`; the handshake is done."""

    __slots__ = ("_poll", "_stream", "_transport")
    is_tls: ClassVar[bool] = True

    def __init__(self, stream: "trio.SSLStream[NotingStream]") -> None:
        self._stream = stream
        self._transport = stream.transport_stream
        self._poll = _poll_for_input(self._transport.socket)

    def send_now(self, data: bytes | memoryview) -> int:
        return 0

    async def send_some(self, data: bytes | memoryview) -> int:
        piece = data[:_TLS_WRITE_BYTES]
        await self._stream.send_all(piece)
        return len(piece)

    @property
    def may_have_bytes(self) -> bool:
        return False

    def receive_now(self) -> bytes | None:
        return None

    async def receive(self, deadline: float = math.inf) -> bytes:
        try:
            with trio.fail_at(deadline):
                data = await self._stream.receive_some(READ_BYTES)
        except trio.BrokenResourceError as error:
            if isinstance(error.__cause__, ssl.SSLEOFError):
                raise RaggedEof from error
            raise
        # A context with OP_IGNORE_UNEXPECTED_EOF makes a cut stream look like a closed one; but after a close_notify
        # the TLS layer has no reason to read on to the end of the socket.
        if not data and self._transport.has_ended:
            raise RaggedEof
        return bytes(data)

    def is_readable(self) -> bool:
        return bool(self._poll())

    async def has_surplus(self) -> bool:
        """Check for buffered bytes without reading the socket. Any found are lost, so close the wire."""
        self._transport.is_shut = True
        try:
            await self._stream.receive_some(1)
        except _WouldWait:
            return False
        except LOST:
            return True
        finally:
            self._transport.is_shut = False
        return True

    def close(self) -> None:
        self._transport.socket.close()

    def extra_info(self, name: str) -> Any:
        # Trio's stream has the methods of the `ssl.SSLObject` inside it.
        return self._stream if name == "ssl_object" else _socket_info(self._transport.socket, name)


class _WouldWait(Exception):
    """TLS asked for more bytes from a socket that is held shut."""


class NotingStream(trio.abc.Stream):
    """The stream under TLS. Notes the end of the socket, and can be held shut to see what TLS has inside."""

    def __init__(self, stream: trio.SocketStream) -> None:
        self._stream = stream
        self.socket = stream.socket
        self.has_ended = False
        self.is_shut = False

    async def send_all(self, data: bytes | bytearray | memoryview) -> None:
        await self._stream.send_all(data)

    async def wait_send_all_might_not_block(self) -> None:
        await self._stream.wait_send_all_might_not_block()

    async def receive_some(self, max_bytes: int | None = None) -> bytes:
        if self.is_shut:
            raise _WouldWait
        data = await self._stream.receive_some(READ_BYTES)
        if not data:
            self.has_ended = True
        return bytes(data)

    async def aclose(self) -> None:
        self.socket.close()
