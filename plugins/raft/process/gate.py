"""Keeps clients of every encoding away from a node that has not caught up, stops, or differs from the majority."""

from collections.abc import MutableMapping
from contextlib import suppress
from time import monotonic
from typing import Any, Final

import trio

from host.api import ASGIApp, HttpProblem, Receive, Response, Scope, Send, problem_response
from plugins.raft.process.etcd.errors import UNAVAILABLE, EtcdError
from plugins.raft.process.etcd.gateway import is_for_gateway
from plugins.raft.process.etcd.grpc import is_grpc
from plugins.raft.process.etcd.meters import new_meters
from plugins.raft.process.withdrawal import REFUSAL, is_for_operators
from quartet_raft.health import POLL_S
from quartet_raft.replica import Replica
from quartet_raft.requests import NotTaken

STREAM_GRACE_S: Final = 0.1
"""A stopping node ends its streams so long after GOAWAY, so that their clients reopen them elsewhere."""
CALL_GRACE_S: Final = 2.5
"""The time for other calls, such as one that waits for a lock."""
STREAMS_MAX: Final = 8192
"""Open streams and calls that wait for a lock. The engine allows more streams and connections, for other calls."""
_LOCKS: Final = ("/lock", "/Lock", "/campaign", "/Campaign")
_STREAMS: Final = ("/watch", "/Watch", "/observe", "/Observe", "/LeaseKeepAlive")
_SHORT: Final = "/kv/"
"""These calls end soon by themselves, so they are spared the cost of a cancel scope."""
_ADMITTED_LATER: Final = ("/etcdserverpb.KV/", "/v3/kv/")
"""These are short too. `Service.admit` refuses them on a closed node, because gRPC's fast path passes no gate."""


class Gate:
    """An ASGI app in front of all of a node's routes. `run` ends the open streams when the gate closes."""

    def __init__(self, replica: Replica, app: ASGIApp) -> None:
        self._replica = replica
        self._app = app
        self._open: dict[trio.CancelScope, float] = {}
        """The requests that may last, each with its grace."""
        self._has_caught_up = False
        self.stopping = trio.Event()
        self.meters = new_meters()

    def is_ready(self) -> bool:
        """Whether the node has caught up since its start, and its state does not differ."""
        return self._has_caught_up and not self._is_closed

    async def catch_up(self) -> None:
        """Wait until the node has what the group committed before its start. Raises NotTaken."""
        if not self._has_caught_up:
            await self._replica.read(b"", self._replica.options.timeout_s)
            self._has_caught_up = True

    def stop(self) -> None:
        """Set `stopping`, and end the requests that outlast their grace."""
        self.stopping.set()
        for request, grace_s in self._open.items():
            request.relative_deadline = grace_s

    @property
    def _is_closed(self) -> bool:
        return self._replica.runner is not None and self._replica.runner.is_withdrawn

    async def run(self) -> None:
        """Watch the node until cancelled."""
        while True:
            with suppress(NotTaken):
                await self.catch_up()
            await trio.sleep(POLL_S)
            for request in self._open if self._is_closed else ():
                request.cancel(reason=REFUSAL)

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        """Serve or refuse one request, and count it if it is a gRPC call."""
        meter = self.meters.get(scope.get("path", ""))
        if meter is not None and is_grpc(scope):
            await meter.serve(self._serve, monotonic(), scope, receive, send)
        else:
            await self._serve(scope, receive, send)

    async def _serve(self, scope: Scope, receive: Receive, send: Send) -> None:
        path, has_begun = scope.get("path", ""), False
        always_passes = not path or is_for_operators(path) or path.startswith(_ADMITTED_LATER)
        if always_passes or (path.startswith(_SHORT) and not self._is_closed):
            await self._app(scope, receive, send)
            return

        async def send_noted(message: MutableMapping[str, Any]) -> None:
            nonlocal has_begun
            has_begun = True
            await send(message)

        is_stream = path.endswith(_STREAMS)
        if len(self._open) >= STREAMS_MAX and (is_stream or path.endswith(_LOCKS)):
            reason = f"this node has {STREAMS_MAX:,} open streams: close some, or use another node"
            await _refuse(scope, send, "too-many-streams", reason, has_begun=False)
            return
        if not self._is_closed and not (is_stream and self.stopping.is_set()):
            with trio.CancelScope() as request:
                self._open[request] = STREAM_GRACE_S if is_stream else CALL_GRACE_S
                try:
                    await self._app(scope, receive, send_noted)
                    return
                finally:
                    del self._open[request]
        if self._is_closed:
            await _refuse(scope, send, "state-differs", REFUSAL, has_begun=has_begun)
        else:
            await _refuse(scope, send, "stopping", "this node is stopping: use another node", has_begun=has_begun)


async def _refuse(scope: Scope, send: Send, kind: str, reason: str, *, has_begun: bool) -> None:
    status = [(b"grpc-status", b"%d" % UNAVAILABLE), (b"grpc-message", reason.encode())]
    if has_begun:
        # Any other answer is cut off. With a proper end, half a backup would look whole, and a watch finished.
        if is_grpc(scope) or (kind != "stopping" and scope["path"].endswith(_STREAMS)):
            await send({"type": "http.response.body", "body": b""})
        if is_grpc(scope):
            await send({"type": "http.response.trailers", "headers": status})
    elif is_grpc(scope):
        await Response(200, b"", [(b"content-type", b"application/grpc"), *status]).send(send)
    elif is_for_gateway(scope):
        is_stream = scope["path"].endswith(("/watch", "/keepalive", "/observe"))
        await EtcdError(UNAVAILABLE, reason).response(is_stream=is_stream).send(send)
    else:
        await problem_response(HttpProblem(503, reason, type=kind)).send(send)
