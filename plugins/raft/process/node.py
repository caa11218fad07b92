"""The node of `quartet raft node`: a replica whose state machine is the store, with HTTP around it."""

import socket
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from ipaddress import ip_address
from typing import Any, Final
from urllib.parse import urlsplit

import trio

from host.api import (
    ASGIApp,
    ClientDisconnected,
    HttpProblem,
    MutualTls,
    Receive,
    Router,
    Scope,
    Send,
    send_problem,
    serve,
)
from plugins.raft.process.client_port import (
    PROBE_CONNECTIONS_MAX,
    ClientPort,
    behind_login,
    only_probes,
    without_foreign_pages,
)
from plugins.raft.process.etcd.errors import EtcdError
from plugins.raft.process.etcd.gateway import Gateway, is_for_gateway, serve_starting
from plugins.raft.process.etcd.grpc import route_unary
from plugins.raft.process.etcd.member import Member
from plugins.raft.process.etcd.metrics import EtcdMetrics
from plugins.raft.process.etcd.operating import Operating
from plugins.raft.process.etcd.room import Room, hold_body
from plugins.raft.process.gate import CALL_GRACE_S, Gate
from plugins.raft.process.http import BODY_BYTES_MAX, RunningApp, listen, waiting_app
from plugins.raft.process.login import Login
from plugins.raft.process.metrics import CertificateExpiries
from plugins.raft.process.probes import add_probes
from plugins.raft.process.short_log import snapshot_before_stop, snapshot_when_quiet
from plugins.raft.process.store_client import StoreClient
from plugins.raft.process.upkeep import run_upkeep
from plugins.raft.process.watch import Feed
from plugins.raft.receipts import ReceiptSessions
from quartet_raft.core.store import Limits, Store
from quartet_raft.network.directory import Address
from quartet_raft.network.members import Members
from quartet_raft.network.options import NodeOptions
from quartet_raft.replica import Replica
from quartet_raft.runner import NodeRunner

WILDCARDS: Final = ("0.0.0.0", "::", "")
DRAIN_S: Final = CALL_GRACE_S + 0.5


class NodeProcess(Replica):
    """A running node. `run` first."""

    def __init__(
        self,
        options: NodeOptions,
        log: Callable[[str], None],
        port: ClientPort | None = None,
        limits: Limits | None = None,
        peer_tls: MutualTls | None = None,
    ) -> None:
        """`peer_tls` is the source of the contexts in `options`. The node renews it, and reports its expiries."""
        self._peer_tls = peer_tls
        self._expiries = CertificateExpiries(peer_tls.expiries if peer_tls else {})
        self._port = port or ClientPort()
        self._limits = limits or Limits()
        self._store = Store()
        super().__init__(options, self._store, log)
        self.machine = ReceiptSessions(self._store)
        self._store.index = lambda: self.machine.applied_index
        self._feed = Feed(self._store)
        self._app: ASGIApp = waiting_app(options.id, lambda: self.waits_for, [self._expiries])
        self._gateway: ASGIApp = serve_starting
        self._drained: trio.Event | None = None
        self.has_group = trio.Event()
        """Set once the node runs as a member of a group."""
        self._gate = Gate(
            self, lambda scope, *ends: (self._gateway if is_for_gateway(scope) else self._app)(scope, *ends)
        )
        self._feed.catch_up = self._gate.catch_up

    async def drain(self) -> None:
        """Prepare a stop: hand the leadership over, send clients elsewhere, and answer the calls that were taken."""
        await self.hand_over()
        if isinstance(self._gateway, Gateway):
            self._gateway.service.locks.stop()
        self._gate.stop()
        async with trio.open_nursery() as nursery:
            if self.runner is not None:
                nursery.start_soon(snapshot_before_stop, self.runner)
            if self._drained is not None:
                with trio.move_on_after(DRAIN_S):
                    await self._drained.wait()

    async def _listen(self, nursery: trio.Nursery) -> dict[str, Any]:
        """As a replica does, and for HTTP."""
        options = self.options
        if self._peer_tls is not None:
            nursery.start_soon(self._peer_tls.run_renewals)
        http = listen(options.http) if options.http is not None else None
        if options.http is not None and http is not None and not self.http_url:
            # A wildcard is no address that a client could be sent to; the one by which peers reach this node is.
            host = options.peers[options.id].host if options.http.host in WILDCARDS else options.http.host
            self.http_url = f"{'https' if self._port.cert else 'http'}://{Address(host, http.getsockname()[1])}"
        try:
            where = await super()._listen(nursery)
        except BaseException:
            if http is not None:
                http.close()
            raise
        if http is not None:
            await nursery.start(self._serve_clients, http)
        where["http"] = self.http_url
        if self._port.probes is not None:
            where["probes"] = await self._listen_for_probes(nursery, self._port.probes)
        return where

    async def _listen_for_probes(self, nursery: trio.Nursery, address: Address) -> str:
        """Serve the probes until the node ends, also during its drain. Returns their URL."""
        listener = listen(address)
        url = f"http://{Address(address.host, listener.getsockname()[1])}"
        app = only_probes(self._serve_http)
        await nursery.start(partial(serve, app, [listener], connections_max=PROBE_CONNECTIONS_MAX))
        return url

    async def _serve_clients(self, listener: socket.socket, *, task_status: trio.TaskStatus[None]) -> None:
        self._drained = trio.Event()
        options = self.options
        assert options.http is not None
        names = (options.http.host, options.peers[options.id].host, urlsplit(self.http_url).hostname or "")
        is_plain_loopback = self._port.cert is None and ip_address(listener.getsockname()[0]).is_loopback
        await serve(
            without_foreign_pages(self._serve_http, names, is_plain_loopback=is_plain_loopback),
            [listener],
            drain=self._gate.stopping,
            certfile=self._port.cert,
            keyfile=self._port.key,
            client_ca=self._port.client_ca,
            expiries=self._expiries.of_client_port,
            grpc=True,
            unary=lambda scope: (
                route_unary(self._gateway.service, scope) if isinstance(self._gateway, Gateway) else None
            ),
            is_ready=self._gate.is_ready,
            task_status=task_status,
        )
        self._drained.set()

    async def _serve_http(self, scope: Scope, receive: Receive, send: Send) -> None:
        with suppress(ClientDisconnected):
            await self._gate(scope, receive, send)

    def _on_started(self, nursery: trio.Nursery, runner: NodeRunner, members: Members) -> None:
        assert self.directory is not None
        assert self.transport is not None
        assert self.health is not None
        port, options = self._port, self.options
        login = Login(port.users, self.directory.group, options.secret, port.token_ttl_s) if port.users else None
        member = Member(runner, self.directory, members, self._store)
        calls = Operating(self, member, has_login=login is not None).calls
        client = StoreClient(self, self._store)
        self._gateway = gateway = Gateway(client, self._feed, member, self.health, login, calls, self._gate.meters)
        etcd_metrics = EtcdMetrics(self, gateway.service)
        router = Router(checks_inputs=True)
        add_probes(router, runner, self._store, self.transport, self.health, [etcd_metrics, self._expiries])
        app = RunningApp(router)
        nursery.start_soon(app.complete, runner, self._store, self._feed, members, self.directory, options)
        limited = partial(_serve_within, gateway.service.requests, gateway.service.answers, app)
        self._app = limited if login is None else behind_login(limited, login)
        self.has_group.set()
        nursery.start_soon(gateway.run)
        nursery.start_soon(etcd_metrics.run)
        nursery.start_soon(self._feed.run)
        nursery.start_soon(self._gate.run)
        nursery.start_soon(snapshot_when_quiet, runner)
        nursery.start_soon(run_upkeep, runner, self._store, self._limits, self.health)


async def _serve_within(
    requests: Room, answers: Room, app: ASGIApp, scope: Scope, receive: Receive, send: Send
) -> None:
    """A read of keys holds its answer. Any other request holds its body, so no write is refused after it happened."""

    async def send_held(message: Any) -> None:
        hold(int(dict(message.get("headers", ())).get(b"content-length", 0)))
        await send(message)

    is_read = scope.get("method") == "GET" and scope["path"].startswith("/kv")
    try:
        with (answers if is_read else requests).claim() as hold:
            await app(scope, hold_body(scope, receive, hold, BODY_BYTES_MAX), send_held if is_read else send)
    except EtcdError:
        reason = "this node holds too many large requests or answers: try again"
        await send_problem(send, HttpProblem(503, reason, type="overloaded", headers={"Retry-After": "1"}))
