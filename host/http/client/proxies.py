"""The operator's outbound proxy, for all calls to outside services: `HTTPS_PROXY` and `NO_PROXY`.

Requests to `https://` addresses go through a tunnel (CONNECT, RFC 9110 section 9.3.6): the proxy sees the name of the
provider and nothing of what is said. Addresses without TLS are on the operator's own network, and asked directly.
"""

import ipaddress
import os
from base64 import b64encode
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import Any, Final
from urllib.parse import unquote, urlsplit

import httpx
import structlog
import trio

from host.http.client.clocks import Clocks
from host.http.client.pool import PoolLimits
from host.http.client.transport import DEFAULT_CLOCKS, TrioTransport, open_client

VARIABLES: Final = ("https_proxy", "HTTPS_PROXY", "all_proxy", "ALL_PROXY")
"""The first that is set is taken, as curl does."""
_EXCEPTIONS: Final = ("no_proxy", "NO_PROXY")
_HEAD_BYTES_MAX: Final = 64 * 1024

log: structlog.stdlib.BoundLogger = structlog.get_logger("quartet.http")


@dataclass(frozen=True, slots=True)
class Proxy:
    """One HTTP proxy, and which hosts are asked without it. `fault` says why it cannot be used: then they alone are."""

    host: str
    port: int
    authorization: bytes
    is_direct: Callable[[str, int], bool]
    fault: str = ""
    url: str = field(default="", repr=False)
    """For libraries that connect by themselves. It may hold a password."""

    async def connect(self, scheme: str, host: str, port: int) -> trio.SocketStream:
        """Open a connection to a host, through the proxy if it is one of `https`.

        Raises:
            OSError: there is no way there; the message has the proxy's own answer.

        A cancellation leaves no socket open.
        """
        if scheme != "https" or self.is_direct(host, port):
            return await trio.open_tcp_stream(host, port)
        if self.fault:
            log.warning("a server cannot be asked", host=host, reason=self.fault)
            raise OSError(self.fault)
        try:
            stream = await trio.open_tcp_stream(self.host, self.port)
        except OSError as error:
            log.warning("the proxy cannot be reached", proxy=f"{self.host}:{self.port}", reason=str(error))
            raise
        try:
            await self._open_tunnel(stream, f"[{host}]:{port}" if ":" in host else f"{host}:{port}")
        except BaseException as error:
            stream.socket.close()
            if isinstance(error, trio.BrokenResourceError):
                raise OSError("the proxy broke off") from error
            raise
        return stream

    async def _open_tunnel(self, stream: trio.SocketStream, target: str) -> None:
        lines = [f"CONNECT {target} HTTP/1.1\r\nHost: {target}\r\n".encode("ascii"), self.authorization, b"\r\n"]
        await stream.send_all(b"".join(lines))
        head = b""
        # The provider says nothing before it is greeted, so all that comes now is the proxy's.
        while b"\r\n\r\n" not in head:
            data = await stream.receive_some()
            if not data or len(head) > _HEAD_BYTES_MAX:
                raise OSError("the proxy did not answer with HTTP")
            head += data
        status = head.partition(b"\r\n")[0].decode("latin-1").partition(" ")[2]
        if not status.startswith("2"):
            log.warning("the proxy refused a server", proxy=f"{self.host}:{self.port}", host=target, answer=status)
            raise OSError(f"the proxy answered {status}")


def open_outbound_client(**options: Any) -> httpx.AsyncClient:
    """A client that uses the operator's `HTTPS_PROXY` and `NO_PROXY`. Since plugin API 1.8.

    `options` are those of `httpx.AsyncClient`.
    """
    return open_client(transport=outbound_transport(), **options)


def outbound_transport(limits: PoolLimits | None = None, clocks: Clocks = DEFAULT_CLOCKS) -> TrioTransport:
    """The transport of `open_outbound_client`."""
    proxy = proxy_of(os.environ)
    return TrioTransport(limits=limits, clocks=clocks, connect=None if proxy is None else proxy.connect)


def proxy_of(environment: Mapping[str, str]) -> Proxy | None:
    """The proxy that these environment variables name, or None. Use it for a transport of your own.

    Since plugin API 1.8.
    """
    variable = next((name for name in VARIABLES if environment.get(name)), None)
    if variable is None:
        return None
    exceptions = next((environment[name] for name in _EXCEPTIONS if environment.get(name)), "")
    is_direct = directly(exceptions)
    given = environment[variable]
    try:
        url = urlsplit(given if "://" in given else f"http://{given}")
        host, port = url.hostname, url.port or 80
    except ValueError:
        host = None
    if host is None or url.scheme != "http":
        # Not shown: it may hold a password. Asking providers without a proxy is not what was meant.
        return Proxy("", 0, b"", is_direct, f"{variable} must be the address of an HTTP proxy, http://HOST:PORT")
    authorization = b""
    if url.username is not None:
        shown = b64encode(f"{unquote(url.username)}:{unquote(url.password or '')}".encode())
        authorization = b"Proxy-Authorization: Basic %b\r\n" % shown
    return Proxy(host, port, authorization, is_direct, url=url.geturl())


def directly(exceptions: str) -> Callable[[str, int], bool]:
    """Return a function that says whether a host and port need no proxy. `exceptions` is the value of `NO_PROXY`.

    An item is `*`, a domain with all below it, an address, or a network such as 10.0.0.0/8. Each item but `*` may have
    a port. This machine itself never needs a proxy.

    Since plugin API 1.8.
    """
    items = [item.strip().lower() for item in exceptions.split(",") if item.strip()]

    def is_direct(host: str, port: int) -> bool:
        host = host.lower().rstrip(".")
        address = _address(host)
        if host == "localhost" or host.endswith(".localhost") or (address is not None and address.is_loopback):
            return True
        return any(_is_meant(item, host, address, port) for item in items)

    return is_direct


def _is_meant(item: str, host: str, address: ipaddress.IPv4Address | ipaddress.IPv6Address | None, port: int) -> bool:
    if item == "*":
        return True
    name, colon, number = item.rpartition(":")
    if colon and number.isdigit() and (":" not in name or name.startswith("[")):
        if int(number) != port:
            return False
        item = name
    item = item.strip("[]")
    if address is not None:
        try:
            return address in ipaddress.ip_network(item, strict=False)
        except ValueError:
            return False
    domain = item.removeprefix("*").removeprefix(".")
    return host == domain or host.endswith(f".{domain}")


def _address(host: str) -> ipaddress.IPv4Address | ipaddress.IPv6Address | None:
    try:
        return ipaddress.ip_address(host)
    except ValueError:
        return None
