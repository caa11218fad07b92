"""The node of `quartet raft node`: a replica whose state machine is the store, with HTTP around it."""

from collections.abc import Callable
from typing import Any, Final

import trio

from host.api import ASGIApp, Receive, Scope, Send, serve
from plugins.raft.process.http import listen, make_app, waiting_app
from plugins.raft.process.store_routes import run_expiry
from plugins.raft.process.watch import Feed
from quartet_raft.core.store import Store
from quartet_raft.network.directory import Address
from quartet_raft.network.members import Members
from quartet_raft.network.options import PROCESS_SETTINGS as PROCESS_SETTINGS
from quartet_raft.network.options import NodeOptions as NodeOptions
from quartet_raft.replica import NotThisGroup as NotThisGroup
from quartet_raft.replica import Replica
from quartet_raft.runner import NodeRunner

WILDCARDS: Final = ("0.0.0.0", "::", "")


class NodeProcess(Replica):
    """A running node. `run` first."""

    def __init__(self, options: NodeOptions, log: Callable[[str], None]) -> None:
        self._feed = Feed()
        self._store = Store(self._feed)
        super().__init__(options, self._store, log)
        self._feed.index = lambda: self.machine.applied_index
        self._app: ASGIApp = waiting_app(options.id)

    async def _listen(self, nursery: trio.Nursery) -> dict[str, Any]:
        """As a replica does, and for HTTP."""
        options = self.options
        http = listen(options.http) if options.http is not None else None
        if options.http is not None and http is not None and not self.http_url:
            # A wildcard is no address that a client could be sent to; the one by which peers reach this node is.
            host = options.peers[options.id].host if options.http.host in WILDCARDS else options.http.host
            self.http_url = f"http://{Address(host, http.getsockname()[1])}"
        try:
            where = await super()._listen(nursery)
        except BaseException:
            if http is not None:
                http.close()
            raise
        if http is not None:
            await nursery.start(serve, self._serve_http, [http])
        return where | {"http": self.http_url}

    async def _serve_http(self, scope: Scope, receive: Receive, send: Send) -> None:
        await self._app(scope, receive, send)

    def _on_started(self, nursery: trio.Nursery, runner: NodeRunner, members: Members) -> None:
        assert self.directory is not None
        assert self.transport is not None
        self._app = make_app(
            runner, self._store, self._feed, members, self.directory, self.transport, self.options, self.health
        )
        nursery.start_soon(run_expiry, runner, self._store)
