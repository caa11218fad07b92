"""The clients' ways into the deployment: through nginx, to a host, or to one of its workers."""

import re
import ssl
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager
from dataclasses import dataclass, field
from functools import partial
from typing import Final

import httpx
import trio
from trio_websocket import WebSocketConnection, wrap_client_stream
from wsproto.utilities import LocalProtocolError

from host.api import TrioTransport
from tests.plugins.liveboard.conftest import Client
from tests.soak.cluster.deployment import WORKERS, Deployment
from tests.soak.site import CLIENT_LIMITS, CLIENT_TIMEOUT_S, Site
from tests.soak.visitors import Tally

SPARE_CONNECTIONS_MAX: Final = 200
_CLOSE_PATIENCE_S: Final = 1.0
_REQUEST_ID: Final = re.compile(rb"x-request-id: (\w+)-")
"""The first part of a request's id is the same for all requests of a worker."""


@dataclass(frozen=True)
class Route:
    """A way to the site. `dial` opens a connection, and `tls` is set where the server speaks TLS."""

    name: str
    port: int
    dial: Callable[[], Awaitable[trio.SocketStream]]
    tls: ssl.SSLContext | None = None

    @property
    def url(self) -> str:
        return f"{'https' if self.tls else 'http'}://127.0.0.1:{self.port}"

    def transport(self) -> TrioTransport:
        return TrioTransport(limits=CLIENT_LIMITS, verify=self.tls or False, connect=lambda *_: self.dial())


@dataclass(frozen=True)
class Failure:
    """A request that got no answer, or one that says "try later". The times are those of Trio's clock."""

    began_s: float
    ended_s: float
    what: str


@dataclass
class Front(Site):
    """The site behind nginx. `failures` has the failed requests of all its visitors."""

    deployment: Deployment
    tally: Tally
    failures: list[Failure] = field(default_factory=list)

    def __post_init__(self) -> None:
        self.nginx = route_to("nginx", self.deployment.nginx.port, self.deployment.tls)
        self.url = self.nginx.url
        self._http = self._new_client()
        self.is_running.set()

    def client_of(self, route: Route, failures: list[Failure] | None = None) -> httpx.AsyncClient:
        """An administrator's client, which notes its failed requests in `failures`."""
        transport = _Judging(route.transport(), self.tally, [] if failures is None else failures)
        headers = {"authorization": f"Bearer {self.deployment.admin_token}"}
        return httpx.AsyncClient(base_url=route.url, transport=transport, headers=headers, timeout=CLIENT_TIMEOUT_S)

    def _new_client(self) -> httpx.AsyncClient:
        return self.client_of(self.nginx, self.failures)


class Drawer(Client):
    """A client of Liveboard that always takes one route."""

    def __init__(self, route: Route, name: str) -> None:
        super().__init__(name)
        self._route = route

    @asynccontextmanager
    async def connected_raw(self, url: str, room: str) -> AsyncIterator[WebSocketConnection]:
        route, path = self._route, f"/api/liveboard/rooms/{room}/socket"
        stream: trio.abc.Stream = await route.dial()
        if route.tls is not None:
            stream = trio.SSLStream(stream, route.tls, server_hostname="127.0.0.1", https_compatible=True)
        is_leaving = False
        try:
            async with trio.open_nursery() as nursery:
                self.socket = await wrap_client_stream(
                    nursery,
                    stream,
                    f"127.0.0.1:{route.port}",
                    path,
                    subprotocols=["liveboard.v1"],
                    max_message_size=2**24,
                    message_queue_size=1000,
                )
                yield self.socket
                is_leaving = True
                with trio.move_on_after(_CLOSE_PATIENCE_S):
                    await self.socket.aclose()
                nursery.cancel_scope.cancel()
        except* LocalProtocolError:
            # trio-websocket answers a ping that crosses its own close, which wsproto forbids.
            if not is_leaving:
                raise
        finally:
            await trio.aclose_forcefully(stream)


def route_to(name: str, port: int, tls: ssl.SSLContext | None = None) -> Route:
    """The route to whichever process accepts on a port."""
    return Route(name, port, partial(trio.open_tcp_stream, "127.0.0.1", port), tls)


class Workers:
    """Connections to chosen workers of a host, although the kernel decides which worker accepts.

    A connection that reaches another worker stays open for later. The host then lets the less busy worker accept first.
    """

    def __init__(self, name: str, port: int) -> None:
        self._name = name
        self._port = port
        self._spare: dict[str, list[trio.SocketStream]] = {}

    @property
    def routes(self) -> list[Route]:
        """A route to each worker that `find` has found."""
        return [Route(f"{self._name}, worker {mark}", self._port, partial(self._dial, mark)) for mark in self._spare]

    async def find(self) -> None:
        """Connect until each worker has accepted."""
        await self._connect_until(lambda: len(self._spare) == WORKERS)

    def close(self) -> None:
        """Close the connections that nobody has taken."""
        for streams in self._spare.values():
            while streams:
                streams.pop().socket.close()

    async def _dial(self, mark: str) -> trio.SocketStream:
        await self._connect_until(lambda: bool(self._spare[mark]))
        return self._spare[mark].pop()

    async def _connect_until(self, is_done: Callable[[], bool]) -> None:
        while not is_done():
            if sum(map(len, self._spare.values())) > SPARE_CONNECTIONS_MAX:
                self.close()
                raise ConnectionError(f"a worker of {self._name} accepts no connection")
            stream = await trio.open_tcp_stream("127.0.0.1", self._port)
            try:
                mark = await _mark_of(stream)
            except BaseException:
                stream.socket.close()
                raise
            self._spare.setdefault(mark, []).append(stream)


async def _mark_of(stream: trio.SocketStream) -> str:
    head = b""
    try:
        await stream.send_all(b"HEAD /livez HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n")
        while not head.endswith(b"\r\n\r\n") and (part := await stream.receive_some()):
            head += part
    except trio.BrokenResourceError as error:
        raise ConnectionError("the worker broke the connection") from error
    if (found := _REQUEST_ID.search(head)) is None:
        raise ConnectionError(f"the worker answered {head!r}")
    return found[1].decode()


class _Judging(httpx.AsyncBaseTransport):
    """Takes a 500 for a breach, and nginx's own 502 or 504 for a lost connection."""

    def __init__(self, inner: TrioTransport, tally: Tally, failures: list[Failure]) -> None:
        self._inner = inner
        self._tally = tally
        self._failures = failures

    async def handle_async_request(self, request: httpx.Request) -> httpx.Response:
        began_s, asked = trio.current_time(), f"{request.method} {request.url.path}"
        try:
            answer = await self._inner.handle_async_request(request)
        except httpx.TransportError as error:
            self._failures.append(Failure(began_s, trio.current_time(), f"{asked}: {error!r}"))
            raise
        status, request_id = answer.status_code, answer.headers.get("x-request-id")
        if status == httpx.codes.INTERNAL_SERVER_ERROR:
            self._tally.breach(f"hosts: {asked} answered 500, request {request_id}")
        if status >= httpx.codes.INTERNAL_SERVER_ERROR:
            self._failures.append(Failure(began_s, trio.current_time(), f"{asked}: {status}, request {request_id}"))
        if status in (httpx.codes.BAD_GATEWAY, httpx.codes.GATEWAY_TIMEOUT) and request_id is None:
            await answer.aclose()
            raise httpx.RemoteProtocolError(f"nginx answered {status}", request=request)
        return answer

    async def aclose(self) -> None:
        await self._inner.aclose()
