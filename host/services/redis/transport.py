"""The bytes to and from one Redis server: over a TCP or Unix socket, or over TLS."""

import socket
from contextlib import suppress
from typing import Final, Protocol

import hiredis
import trio

from host.services.redis.calls import ConnectionLost
from host.services.redis.url import RedisAddress

RECEIVE_BYTES: Final = 65536
# What a broken connection raises, whichever of its layers notices first.
BROKEN: Final = (OSError, trio.BrokenResourceError, trio.ClosedResourceError, hiredis.ProtocolError, ConnectionLost)


class Transport(Protocol):
    """Bytes to and from a server. `sends_now` says whether `send_now` and `wait_writable` can be used."""

    sends_now: bool

    def send_now(self, data: bytes | memoryview) -> int:
        """Send without blocking; return the number of bytes written, possibly 0. Raises OSError."""

    async def wait_writable(self) -> None:
        """Wait until `send_now` may take something."""

    async def send_all(self, data: bytes | memoryview) -> None:
        """Send everything. Cancelled, an unknown part of it is sent."""

    async def receive(self) -> bytes:
        """Wait for bytes; b"" is the end of the stream."""

    def shut_down(self) -> None:
        """Make every read and write end as if the server had left, also those of other tasks. `close` is still due."""

    def close(self) -> None:
        """Close at once. May be called again."""


class SocketTransport:
    """A TCP or Unix socket used with no stream between: a command may be written in its caller's own step."""

    sends_now = True

    def __init__(self, stream: trio.SocketStream) -> None:
        self._socket = socket.socket(fileno=stream.socket.detach())
        self._socket.setblocking(False)

    def send_now(self, data: bytes | memoryview) -> int:
        try:
            return self._socket.send(data)
        except BlockingIOError:
            return 0

    async def wait_writable(self) -> None:
        await trio.lowlevel.wait_writable(self._socket)

    async def send_all(self, data: bytes | memoryview) -> None:
        rest = memoryview(data)
        while rest := rest[self.send_now(rest) :]:
            await self.wait_writable()

    async def receive(self) -> bytes:
        while True:
            await trio.lowlevel.wait_readable(self._socket)
            try:
                return self._socket.recv(RECEIVE_BYTES)
            except BlockingIOError:
                continue

    def shut_down(self) -> None:
        with suppress(OSError):
            self._socket.shutdown(socket.SHUT_RDWR)

    def close(self) -> None:
        if self._socket.fileno() != -1:
            trio.lowlevel.notify_closing(self._socket)
            self._socket.close()


class TLSTransport:
    """A TLS stream, which takes bytes only by waiting for all of them to be sent."""

    sends_now = False

    def __init__(self, stream: trio.SocketStream, tls: "trio.SSLStream[trio.SocketStream]") -> None:
        self._stream = stream
        self._tls = tls

    def send_now(self, data: bytes | memoryview) -> int:
        raise AssertionError("TLS cannot send without waiting")

    async def wait_writable(self) -> None:
        await self._tls.wait_send_all_might_not_block()

    async def send_all(self, data: bytes | memoryview) -> None:
        await self._tls.send_all(data)

    async def receive(self) -> bytes:
        return bytes(await self._tls.receive_some(RECEIVE_BYTES))

    def shut_down(self) -> None:
        with suppress(OSError):
            self._stream.socket.shutdown(socket.SHUT_RDWR)

    def close(self) -> None:
        # No close_notify: it would wait for a peer that may be stalled, and RESP says itself where a reply ends.
        self._stream.socket.close()


def describe(error: BaseException) -> str:
    """The reason in an error of a connection, in one line."""
    inner = error.__cause__ if isinstance(error, trio.BrokenResourceError) and error.__cause__ else error
    return str(inner) or type(inner).__name__


async def open_transport(address: RedisAddress) -> Transport:
    """Connect to the first host of `address`. Raises one of `BROKEN`, or UnicodeError for an impossible host name."""
    if address.path is not None:
        return SocketTransport(await trio.open_unix_socket(address.path))
    stream = await trio.open_tcp_stream(address.host, address.port)
    try:
        stream.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
        if not address.uses_tls:
            return SocketTransport(stream)
        name = address.tls_name or address.host
        tls = trio.SSLStream(stream, address.tls_context(), server_hostname=name, https_compatible=True)
        await tls.do_handshake()
        return TLSTransport(stream, tls)
    except BaseException:
        stream.socket.close()
        raise
