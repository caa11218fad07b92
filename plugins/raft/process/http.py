"""A node's HTTP port: its socket, and its apps before and after the start."""

import socket
from collections.abc import Callable, Sequence
from importlib import import_module
from typing import TYPE_CHECKING, Any, Final

import trio

from host.api import HostError, HttpProblem, Receive, Request, Response, Router, Scope, Send, json_response
from plugins.raft.process.probes import add_waiting_probes
from quartet_raft.network.directory import Address

if TYPE_CHECKING:
    from prometheus_client.registry import Collector

BODY_BYTES_MAX: Final = 8 * 1024 * 1024
"""JSON may write a byte as six."""
LATE_S: Final = 2.0
"""So long after its start, a node imports what its first answers did not need."""
_PROBES: Final = ("/status", "/livez", "/readyz", "/metrics")


class RunningApp:
    """Serves probes at once. The other routes need pydantic, for whose import etcd's clients should not wait."""

    def __init__(self, router: Router) -> None:
        self._router = router
        self._is_wanted = trio.Event()
        self._is_complete = trio.Event()

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        if not self._is_complete.is_set() and not scope.get("path", "").startswith(_PROBES):
            self._is_wanted.set()
            await self._is_complete.wait()
        await self._router(scope, receive, send)

    async def complete(self, *arguments: Any) -> None:
        """Add the routes of `store_app` with these arguments, at their first request or after `LATE_S`."""
        with trio.move_on_after(LATE_S):
            await self._is_wanted.wait()
        store_app = await trio.to_thread.run_sync(import_module, ".store_app", __package__)
        store_app.add_routes(self._router, *arguments)
        self._is_complete.set()


def waiting_app(number: int, reason: Callable[[], str], collectors: Sequence["Collector"]) -> Router:
    """The app of a node that does not run yet: it waits for others, or reads its disk. `reason` may say more."""
    router = Router()

    def problem() -> str:
        return f"node {number} has not started yet" + (f": {why}" if (why := reason()) else "")

    add_waiting_probes(router, number, problem, collectors)

    @router.get("/status")
    async def status(request: Request) -> Response:
        zeros = dict.fromkeys(("term", "leader", "commit", "applied", "last", "durable", "snapshot"), 0)
        nobody: dict[str, list[int]] = {"voters": [], "learners": [], "connected": []}
        return json_response({"id": number, "role": "starting", **zeros, **nobody, "problem": problem(), "note": ""})

    @router.get("/{rest:path}")
    async def anything(request: Request) -> Response:
        raise HttpProblem(503, problem(), type="starting", headers={"Retry-After": "1"})

    for method in ("POST", "PUT", "DELETE"):
        router.add(method, "/{rest:path}", anything)
    return router


def listen(address: Address) -> socket.socket:
    """Listen for HTTP. Raises HostError."""
    try:
        listening = socket.create_server(address, family=socket.AF_INET6 if ":" in address.host else socket.AF_INET)
    except OSError as error:
        raise HostError(f"cannot listen on {address.host}:{address.port}: {error.strerror or error}") from error
    # Connections inherit it: answers are small, and waiting for more only adds delay.
    listening.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    listening.setblocking(False)
    return listening
