"""The clients' ways into the deployment: through nginx, to a host, or to one of its workers."""

import re
import ssl
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import AsyncExitStack, asynccontextmanager
from dataclasses import dataclass, field
from functools import partial
from typing import Final

import httpx
import trio
from trio_websocket import WebSocketConnection, wrap_client_stream

from host.api import TrioTransport
from tests.plugins.liveboard.conftest import Client
from tests.soak.cluster.deployment import WORKERS, Deployment
from tests.soak.site import CLIENT_LIMITS, CLIENT_TIMEOUT_S, Site
from tests.soak.visitors import Tally

CONNECTIONS_PER_SEARCH_MAX: Final = 100
"""The less busy worker of a host accepts first, so a search keeps its connections until the other has its turn."""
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
                with trio.move_on_after(_CLOSE_PATIENCE_S):
                    await self.socket.aclose()
                nursery.cancel_scope.cancel()
        finally:
            await trio.aclose_forcefully(stream)


def route_to(name: str, port: int, tls: ssl.SSLContext | None = None) -> Route:
    """The route to whichever process accepts on a port."""
    return Route(name, port, partial(trio.open_tcp_stream, "127.0.0.1", port), tls)


async def routes_to_workers(name: str, port: int) -> list[Route]:
    """A route to each worker of a host. Raises `OSError` unless all of them accept connections."""
    marks: set[bytes] = set()

    def is_last(mark: bytes) -> bool:
        marks.add(mark)
        return len(marks) == WORKERS

    await (await _search(port, is_last)).aclose()
    return [Route(f"{name}, worker {mark.decode()}", port, partial(_search, port, mark.__eq__)) for mark in marks]


async def _search(port: int, is_wanted: Callable[[bytes], bool]) -> trio.SocketStream:
    """Connect until a worker whose mark is wanted has accepted, and return that connection."""
    async with AsyncExitStack() as others:
        for _ in range(CONNECTIONS_PER_SEARCH_MAX):
            async with AsyncExitStack() as this:
                stream = await this.enter_async_context(await trio.open_tcp_stream("127.0.0.1", port))
                mark = await _mark_of(stream)
                kept = this.pop_all()
            if is_wanted(mark):
                return stream
            others.push_async_exit(kept)
    raise ConnectionError(f"the wanted worker on port {port} accepts no connection")


async def _mark_of(stream: trio.SocketStream) -> bytes:
    head = b""
    try:
        await stream.send_all(b"HEAD /livez HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n")
        while not head.endswith(b"\r\n\r\n") and (part := await stream.receive_some()):
            head += part
    except trio.BrokenResourceError as error:
        raise ConnectionError("the worker broke the connection") from error
    if (found := _REQUEST_ID.search(head)) is None:
        raise ConnectionError(f"the worker answered {head!r}")
    return found[1]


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
