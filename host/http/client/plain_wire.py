"""A connection's byte stream over a plain socket. `WatchedTlsWire` adds TLS.

The socket is a `WatchedSocket`, because each call of a `trio.SocketStream` is a checkpoint even when the data is there.
Closing is synchronous, so that a cancelled exchange can always release its socket.
"""

import math
import select
import socket
from collections.abc import Callable
from functools import partial
from typing import Any, ClassVar

import outcome
import trio

from host.base.crashes import first_error
from host.http.watched_socket import SocketWatch, WatchedSocket

# One read; also what a response may hold in memory before its reader takes it.
READ_BYTES = 65536

# What a lost connection looks like, with or without TLS.
LOST = (OSError, trio.BrokenResourceError, trio.ClosedResourceError)


def reason_of(error: BaseException) -> str:
    """The cause of an error of a wire in words: Trio itself says no more than that something failed."""
    cause = first_error(error.__cause__ or error)
    return str(cause) or "the connection was closed"


class RaggedEof(Exception):
    """TLS ended without close_notify: somebody may have cut the stream (RFC 9112 section 9.8)."""


class PlainWire(WatchedSocket):
    """TCP or a unix socket. One task may send while another receives."""

    is_tls: ClassVar[bool] = False

    def __init__(self, stream: trio.SocketStream, watch: SocketWatch) -> None:
        """Takes the socket over from `stream`, which must not be used again."""
        sock = socket.socket(fileno=stream.socket.detach())
        sock.setblocking(False)
        super().__init__(sock)
        self._poll = _poll_for_input(sock)
        self._watch = watch
        watch.add(self)

    def send_now(self, data: bytes | memoryview) -> int:
        """Send what the kernel takes without waiting, and return the number of bytes. Raises `LOST`."""
        try:
            return self.sock.send(data)
        except BlockingIOError:
            return 0

    async def send_some(self, data: bytes | memoryview) -> int:
        """Wait until some bytes are sent, and return their number. Raises `LOST`. If cancelled, close the wire."""
        while True:
            await trio.lowlevel.wait_writable(self.sock)
            if sent := self.send_now(data):
                return sent

    async def receive(self, deadline: float = math.inf) -> bytes:
        """Wait for bytes, and return b"" at the end. A cancellation loses nothing.

        Raises `LOST`, `RaggedEof`, and `trio.TooSlowError` at the deadline.
        """
        while True:
            if not self.may_have_bytes:
                await self.wait_for_news(deadline)
            data = self.receive_now()
            if data is not None:
                return data

    def is_readable(self) -> bool:
        """Whether bytes or the end have arrived. An idle connection is then unusable."""
        return bool(self._poll())

    async def has_surplus(self) -> bool:
        """Whether bytes or the end wait inside TLS, where `is_readable` cannot see them."""
        return False

    def close(self) -> None:
        """Close immediately. Waiting tasks get one of `LOST`. A second call does nothing."""
        if self.sock.fileno() >= 0:
            self._watch.discard(self)
            self.wake(outcome.Error(trio.ClosedResourceError("this connection was closed")))
            trio.lowlevel.notify_closing(self.sock)
            self.sock.close()

    def extra_info(self, name: str) -> Any:
        """httpx's `network_stream.get_extra_info`: client_addr, server_addr, socket or ssl_object, else None."""
        return None if name == "ssl_object" else _socket_info(self.sock, name)


def _poll_for_input(sock: "socket.socket | trio.socket.SocketType") -> Callable[[], object]:
    """A function whose result is true when the socket is readable or closed. It uses `select.poll` if there is one."""
    if not hasattr(select, "poll"):
        return lambda: sock.fileno() < 0 or select.select([sock.fileno()], [], [], 0)[0]
    poll = select.poll()
    poll.register(sock.fileno(), select.POLLIN)
    return partial(poll.poll, 0)


def _socket_info(sock: "socket.socket | trio.socket.SocketType", name: str) -> Any:
    if name == "socket":
        return sock
    if sock.fileno() < 0:
        return None
    if name == "client_addr":
        return sock.getsockname()
    if name == "server_addr":
        return sock.getpeername()
    return None
