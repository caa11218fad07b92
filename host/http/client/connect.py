"""Opening connections: happy eyeballs (RFC 8305, by Trio), unix sockets, TLS, and one error for all that fails."""

import ssl
from collections.abc import Awaitable, Callable, Iterable
from dataclasses import dataclass
from typing import Any, NamedTuple

import httpx
import trio

from host.base.tls.https import https_context
from host.http.client.plain_wire import LOST, PlainWire, reason_of
from host.http.client.watched_tls_wire import WatchedTlsWire
from host.http.watched_socket import SocketWatch

SocketOption = tuple[int, int, int | bytes]
Connect = Callable[[str, str, int], Awaitable[trio.SocketStream]]
"""Opens a connection to a scheme, host and port, or raises `OSError`."""
_PORT_MAX = 65_535


class Origin(NamedTuple):
    """Where a connection leads. Connections are shared by requests that agree on all of it."""

    scheme: bytes
    host: bytes
    port: int | None
    sni: str | None = None

    def __str__(self) -> str:
        host = self.host.decode("ascii", "replace")
        return f"{self.scheme.decode('ascii', 'replace')}://{f'[{host}]' if ':' in host else host}:{self.port_number}"

    @property
    def port_number(self) -> int:
        """The port, by default that of the scheme."""
        return self.port or (443 if self.scheme == b"https" else 80)


@dataclass(kw_only=True, eq=False, repr=False)
class Connector:
    """Opens wires, with the settings that all connections of a transport share.

    `verify`, `cert` and `trust_env` mean what they mean to httpx. With `uds` every connection goes to that unix socket,
    whatever the host; TLS and the Host header still speak of the host. `socket_options` are set once connected.
    `connect` opens connections in another way, through a tunnel for one. Wires wait for `watch` while it runs.
    """

    watch: SocketWatch
    verify: ssl.SSLContext | str | bool = True
    cert: Any = None
    trust_env: bool = True
    uds: str | None = None
    local_address: str | None = None
    socket_options: Iterable[SocketOption] = ()
    connect: Connect | None = None

    def __post_init__(self) -> None:
        self.socket_options = tuple(self.socket_options)
        self._context: ssl.SSLContext | None = None

    async def open(self, origin: Origin) -> PlainWire:
        """Connect. The caller sets the deadline.

        Raises:
            httpx.ConnectError: Name lookup, connection or TLS handshake failed; nothing has been sent.

        A cancellation leaves no socket open.
        """
        stream = await self._open_stream(origin)
        if origin.scheme == b"https":
            return await self._handshake(stream, origin)
        return PlainWire(stream, self.watch)

    async def _open_stream(self, origin: Origin) -> trio.SocketStream:
        if origin.port_number > _PORT_MAX:
            # httpx takes any number, and the resolver would wrap it round to another port.
            raise httpx.ConnectError(f"Cannot connect to {origin}: a port is at most {_PORT_MAX}")
        try:
            if self.uds is not None:
                stream = await trio.open_unix_socket(self.uds)
            elif self.connect is not None:
                scheme, host = origin.scheme.decode("ascii"), origin.host.decode("ascii")
                stream = await self.connect(scheme, host, origin.port_number)
            else:
                stream = await trio.open_tcp_stream(
                    origin.host.decode("ascii"), origin.port_number, local_address=self.local_address
                )
        except (OSError, ValueError) as error:  # ValueError: a name that no resolver can be asked for
            where = f"{origin} at {self.uds}" if self.uds is not None else str(origin)
            raise httpx.ConnectError(f"Cannot connect to {where}: {reason_of(error)}") from error
        try:
            for level, option, value in self.socket_options:
                stream.setsockopt(level, option, value)
        except OSError as error:
            stream.socket.close()
            raise httpx.ConnectError(f"Cannot set the socket options for {origin}: {error}") from error
        return stream

    async def _handshake(self, stream: trio.SocketStream, origin: Origin) -> PlainWire:
        close = stream.socket.close
        try:
            context = self._tls_context()
            name = origin.sni or origin.host.decode("ascii")
            wire = WatchedTlsWire(stream, self.watch, context, name)
            close = wire.close
            await wire.shake_hands()
        except (*LOST, ValueError) as error:
            close()
            raise httpx.ConnectError(f"TLS handshake with {origin} failed: {reason_of(error)}") from error
        except BaseException:
            close()
            raise
        return wire

    def _tls_context(self) -> ssl.SSLContext:
        # Made when first needed: loading the roots takes tens of milliseconds, and most clients here stay on loopback.
        if self._context is None:
            self._context = https_context(self.verify, self.cert, trust_env=self.trust_env)
        # Each time, as a context given by the caller may serve a transport that offers HTTP/2 too.
        self._context.set_alpn_protocols(["http/1.1"])
        return self._context
