"""The host's HTTP client: httpx's API over our own HTTP/1.1 on Trio.

`open_client` makes an `httpx.AsyncClient`; `TrioTransport` serves any other one: `httpx.AsyncClient(transport=...)`.
Redirects, cookies, authentication, hooks, decoding and the rest are httpx's. What is different underneath:

- beneath httpx's objects there is `TrioTransport.call`, for who makes the same request thousands of times a second;
- a request costs a fraction of httpcore's pool, and a cancellation at any point leaves the pool exact;
- there are more clocks (`clocks`), read from `extensions={"timeout": {...}}` too;
- a body that ended early is an error, also over TLS without close_notify;
- a connection that died while idle is replaced without a word where that is safe (`Connection.died_idle`).

Supported request extensions: `timeout`, `sni_hostname`, `target`. Response extensions: `http_version`,
`reason_phrase`, `network_stream` (its `get_extra_info` only). Not here: protocol upgrades, CONNECT, HTTP/2, proxies
and `trace`. HTTP/2 and proxies are served by httpx's own transport, which `open_client` mounts where it is told to.
"""

import ssl
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

import httpx
import trio

from host.base.tls.https import https_context
from host.http.client.body import Reply
from host.http.client.clocks import Clocks, ClockTable, Timer, clock_of
from host.http.client.connect import Connect, Connector, Origin, SocketOption
from host.http.client.connection import Connection
from host.http.client.pool import Pool, PoolLimits
from host.http.client.request import EncodedRequest, RequestTemplate, encode, origin_of
from host.http.watched_socket import SocketWatch

__all__ = ["DEFAULT_CLOCKS", "ClientStatistics", "Clocks", "PoolLimits", "TrioTransport", "clock_of", "open_client"]

# For a service that answers: longer silence than this is a fault. A total is for the caller to set, streams have none.
DEFAULT_CLOCKS = Clocks(connect_s=5.0, write_s=10.0, first_byte_s=30.0, between_chunks_s=30.0, pool_s=5.0)


@dataclass(frozen=True, slots=True)
class ClientStatistics:
    """A transport's current state and cumulative counters.

    `open` = `active` + `idle` connections; those being opened are active. `waiting` requests queue for a connection.
    `retried_total`: requests repeated because their connection had died idle; `dead_total`: idle connections found
    dead before use; `expired_total`: idle connections closed for their age.
    """

    origins: int
    open: int
    active: int
    idle: int
    waiting: int
    requests_total: int
    opened_total: int
    reused_total: int
    retried_total: int
    dead_total: int
    expired_total: int


STREAM_PACE_S = 0.033
"""At full load, a token stream is read 30 times per second. A faster model's chunks then share reads."""


class TrioTransport(httpx.AsyncBaseTransport):
    """An `httpx.AsyncBaseTransport` for HTTP/1.1 on Trio. Any number of tasks of one Trio run may use it at once.

    `clocks` apply to requests that do not bring their own. `verify`, `cert`, `trust_env`, `uds`, `local_address` and
    `socket_options` are those of `httpx.AsyncHTTPTransport`. The transport loads certificates when it first needs them.
    `connect(scheme, host, port)` opens the connections in its place, for example through a proxy's tunnel.
    """

    def __init__(
        self,
        *,
        limits: PoolLimits | None = None,
        clocks: Clocks | None = None,
        verify: ssl.SSLContext | str | bool = True,
        cert: Any = None,
        trust_env: bool = True,
        uds: str | None = None,
        local_address: str | None = None,
        socket_options: Iterable[SocketOption] = (),
        connect: Connect | None = None,
    ) -> None:
        limits = limits or PoolLimits()
        self._clocks = ClockTable(clocks or Clocks())
        self._watch = SocketWatch(STREAM_PACE_S)
        self._connector = Connector(
            verify=verify,
            cert=cert,
            trust_env=trust_env,
            uds=uds,
            local_address=local_address,
            socket_options=socket_options,
            connect=connect,
            watch=self._watch,
        )
        self._pool: Pool[Connection] = Pool(
            limits, lambda origin: Connection(origin, self._pool, limits.header_bytes_max)
        )
        self._requests_total = 0
        self._opened_total = 0
        self._retried_total = 0

    async def handle_async_request(self, request: httpx.Request) -> httpx.Response:
        """Send one request, and return when the response's headers have arrived.

        The response holds a connection until you have read it to its end or closed it. A cancellation closes the
        connection.

        Raises:
            httpx.TransportError: one of httpx's own errors. `clock_of` says which clock has raised a timeout.
        """
        origin = origin_of(request.url, request.extensions.get("sni_hostname"))
        timer = Timer(self._clocks.resolve(request.extensions.get("timeout")))
        reply, connection = await self._send(origin, encode(request), timer)
        try:
            return httpx.Response(
                reply.status,
                headers=reply.headers,
                stream=reply,
                extensions={
                    "http_version": reply.http_version,
                    "reason_phrase": reply.reason,
                    "network_stream": connection,
                },
            )
        except BaseException:
            reply.close()
            raise

    async def call(
        self, template: RequestTemplate, content: bytes, timer: Timer, headers: Sequence[tuple[bytes, bytes]] = ()
    ) -> Reply:
        """Like `handle_async_request`, for a `RequestTemplate`. It needs none of httpx's objects, which halves the
        cost.

        `headers` replace the template's headers of the same names. Pass `Timer(clocks)` as `timer`, because the
        transport's own clocks do not apply.
        """
        reply, _ = await self._send(template.origin, template.fill(content, headers), timer)
        return reply

    async def run_watch(self) -> None:
        """Wait for the sockets of all connections in one task of yours, until it is cancelled.

        With many requests or long streams, a read then costs half as much. The timeout of a read may be noticed
        slightly late. Connections that were opened earlier are not watched.
        """
        async with trio.open_nursery() as nursery:
            nursery.start_soon(self._watch.run_clock)
            await self._watch.run()

    async def aclose(self) -> None:
        """Close every connection, without blocking. Waiting and running requests fail."""
        self._pool.close()

    def close_expired(self) -> None:
        """Close the connections that have been idle for too long. Without traffic, nothing else closes them."""
        self._pool.close_expired(trio.current_time())

    def statistics(self) -> ClientStatistics:
        """The state of the pool, and counts since the transport was made."""
        pool = self._pool
        return ClientStatistics(
            origins=pool.origins,
            open=pool.open,
            active=pool.open - pool.idle,
            idle=pool.idle,
            waiting=pool.waiting,
            requests_total=self._requests_total,
            opened_total=self._opened_total,
            reused_total=pool.reused_total,
            retried_total=self._retried_total,
            dead_total=pool.dead_total,
            expired_total=pool.expired_total,
        )

    async def _send(self, origin: Origin, encoded: EncodedRequest, timer: Timer) -> tuple[Reply, Connection]:
        self._requests_total += 1
        connection = self._pool.take(origin)
        if connection is None:
            connection = await self._queue(origin, timer)
        try:
            await self._exchange(connection, encoded, timer)
            reply = Reply(connection, timer)
        except BaseException:
            connection.abandon()
            raise
        reply.begin()
        return reply, connection

    async def _queue(self, origin: Origin, timer: Timer) -> Connection:
        seconds = timer.clocks.pool_s
        with trio.CancelScope(deadline=timer.deadline(seconds)) as scope:
            connection = await self._pool.acquire(origin)
        if scope.cancelled_caught:
            raise timer.expired(httpx.PoolTimeout, "pool", seconds, "waiting for a connection")
        if connection.is_open and connection.is_dead():
            connection.reset()
        return connection

    async def _exchange(self, connection: Connection, encoded: EncodedRequest, timer: Timer) -> None:
        if connection.is_open and await connection.has_surplus():
            connection.reset()
        if not connection.is_open:
            await self._open(connection, timer)
        try:
            await connection.exchange(encoded, timer)
        except httpx.NetworkError, httpx.RemoteProtocolError:
            if not connection.died_idle(encoded):
                raise
            self._retried_total += 1
            connection.reset()
            await self._open(connection, timer)
            await connection.exchange(encoded, timer)

    async def _open(self, connection: Connection, timer: Timer) -> None:
        self._opened_total += 1
        await connection.open(self._connector, timer)


def _with_context(given: str | httpx.Proxy, trust_env: bool) -> httpx.Proxy:
    """httpx would build its own context for the connection to an https:// proxy."""
    proxy = given if isinstance(given, httpx.Proxy) else httpx.Proxy(given)
    if proxy.url.scheme != "https" or proxy.ssl_context is not None:
        return proxy
    context = https_context(trust_env=trust_env, with_system=True)
    return httpx.Proxy(proxy.url, ssl_context=context, auth=proxy.auth, headers=proxy.headers)


def open_client(
    *,
    limits: PoolLimits | None = None,
    clocks: Clocks = DEFAULT_CLOCKS,
    verify: ssl.SSLContext | str | bool = True,
    cert: Any = None,
    trust_env: bool = True,
    uds: str | None = None,
    local_address: str | None = None,
    proxy: str | httpx.Proxy | None = None,
    http2: Iterable[str] = (),
    mounts: Mapping[str, httpx.AsyncBaseTransport | None] | None = None,
    transport: TrioTransport | None = None,
    **options: Any,
) -> httpx.AsyncClient:
    """An `httpx.AsyncClient` on a `TrioTransport`. Use it with `async with`, or close it with `aclose`.

    It does not read the environment's proxy variables. A `timeout` of the client or of a request tightens `clocks`.

    Args:
        proxy: the URL of a proxy for all requests. They then use httpx's own transport, with its timeouts and limits.
        http2: httpx's mount patterns, such as "https://api.example.org", whose requests use HTTP/2. They also use
            httpx's own transport.
        mounts: as in httpx. They take precedence over `proxy` and `http2`.
        transport: a transport that you made, for example to read its statistics. It has its own limits, clocks and
            certificates.
        options: the other arguments of `httpx.AsyncClient`.
    """
    limits = limits or PoolLimits()
    if proxy is not None:
        proxy = _with_context(proxy, trust_env)

    def others(**more: Any) -> httpx.AsyncHTTPTransport:
        return httpx.AsyncHTTPTransport(
            verify=https_context(verify, cert, trust_env=trust_env),
            trust_env=trust_env,
            local_address=local_address,
            limits=httpx.Limits(
                max_connections=limits.connections_max,
                max_keepalive_connections=limits.idle_max,
                keepalive_expiry=limits.idle_s,
            ),
            **more,
        )

    routed: dict[str, httpx.AsyncBaseTransport | None] = {}
    if proxy is not None:
        routed["all://"] = others(proxy=proxy)
    for pattern in http2:
        routed[pattern] = others(http2=True, proxy=proxy)
    options.setdefault(
        "timeout", httpx.Timeout(connect=clocks.connect_s, read=None, write=clocks.write_s, pool=clocks.pool_s)
    )
    transport = transport or TrioTransport(
        limits=limits,
        clocks=clocks,
        verify=verify,
        cert=cert,
        trust_env=trust_env,
        uds=uds,
        local_address=local_address,
    )
    return httpx.AsyncClient(transport=transport, mounts=routed | dict(mounts or {}), trust_env=trust_env, **options)
