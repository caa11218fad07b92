"""`Redis.dedicated()` on a cluster: a connection of its own to each node that its commands need."""

from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass
from functools import partial
from time import monotonic
from typing import Any, Final, TypeVar

import trio
from redis.exceptions import ResponseError

from host.base.errors import HostError, OutcomeUnknown
from host.services.redis.cluster.node import Node
from host.services.redis.cluster.nodes import Nodes
from host.services.redis.cluster.plans import HASH_TAG_REMEDY, CrossSlot, Request, plan_by_keys
from host.services.redis.cluster.router import PAUSE_FIRST_S, Router, refusal_of
from host.services.redis.dedicated import Dedicated
from host.services.redis.pipeline import Pipeline
from host.services.redis.verbs import Packed, block_s, pack, refuse_out_of_step, shape, verb_of

# They would change one of the connections only.
_REFUSED: Final = frozenset({"SELECT", "AUTH", "RESET", "ASKING"})

_Result = TypeVar("_Result")


@dataclass(slots=True)
class _Watch:
    """The watched keys' slot, and the connection that watches them. `is_broken`: a change may have gone unnoticed."""

    slot: int | None
    node: Node
    asked: Node | None
    is_broken: bool = False


class DedicatedRouter(Router):
    """Routes over connections of its own, and keeps a transaction on the connection that watches its keys."""

    def __init__(self, nodes: Nodes) -> None:
        super().__init__(nodes)
        # For how long the current command may wait at the server.
        self.block_s = 0.0
        self._connections: dict[Node, Dedicated] = {}
        self._watch: _Watch | None = None
        # Commands without keys go here, for WAIT counts the writes of its own connection.
        self._latest: Node | None = None

    async def watch(self, packed: Packed) -> Any:
        """Run WATCH and return its reply.

        Raises:
            CrossSlot: the watched keys are in several slots.
        """
        (request,) = plan_by_keys(*self.commands_of([packed])).requests
        self._require_watched_slot(request)
        await self.deliver([request], monotonic() + self._settings.timeout_s)
        if (node := request.answered_by) is not None and not isinstance(request.reply, Exception):
            self._watch = self._watch or _Watch(request.slot, node, request.asked)
            if node is not self._watch.node:
                self._watch.is_broken = True
                self._drop(node, "it watches a part of the keys")
        return request.reply

    def unwatch(self) -> None:
        """Forget the watched keys. Closing their connection cannot fail, as UNWATCH can."""
        if (watch := self._watch) is not None:
            self._watch = None
            self._drop(watch.node, "its keys are not watched any more")

    def close(self, reason: str) -> None:
        """Close all connections."""
        for node in list(self._connections):
            self._drop(node, reason)

    async def _transact(self, request: Request, deadline_s: float) -> list[Any]:
        if (watch := self._watch) is None:
            return await super()._transact(request, deadline_s)
        self._require_watched_slot(request)
        request.pinned, request.asked = watch.node, watch.asked
        if not watch.is_broken:
            await self.deliver([request], deadline_s)
            if request.answered_by is not None and refusal_of(request) is None:
                self._watch = None
                return list(request.reply)
        self.unwatch()
        if isinstance(request.reply, OutcomeUnknown):
            raise request.reply
        # The keys have moved, or their node is gone. To the caller that is a change: it reads and tries again.
        await trio.sleep(PAUSE_FIRST_S)
        return [b"OK", None]

    def _require_watched_slot(self, request: Request) -> None:
        if self._watch is not None and request.slot not in (None, self._watch.slot):
            raise CrossSlot(f"watched keys and their transaction need one slot of the Redis Cluster: {HASH_TAG_REMEDY}")

    def _node_for(self, request: Request) -> Node | None:
        if request.slot is None and request.pinned is None and self._latest is not None and self._latest.is_ready:
            return self._latest
        return super()._node_for(request)

    async def _exchange(self, node: Node, data: bytes, due: int, deadline_s: float) -> list[Any]:
        if (connection := self._connections.get(node)) is None:
            opened = await node.connect()
            connection = self._connections[node] = Dedicated(opened, self._settings.timeout_s)  # type: ignore[abstract]
            node.borrowers.add(self._drop)
            if node.is_closed:
                self._drop(node, node.trouble)
        self._latest = node
        try:
            # A command that blocks again after a redirection needs its whole time again.
            return await connection.exchange(data, due, self._settings.timeout_s + self.block_s)
        finally:
            if connection.closed_because:
                self._drop(node, connection.closed_because)

    def _drop(self, node: Node, reason: str) -> None:
        node.borrowers.discard(self._drop)
        if (connection := self._connections.pop(node, None)) is not None:
            connection.close(reason)
        if self._watch is not None and self._watch.node is node:
            self._watch.is_broken = True


class ClusterDedicated(Dedicated):
    """A `Dedicated` that follows its keys from node to node.

    Watched keys that move or lose their primary count as changed. A command that blocks on a node which fails raises
    `OutcomeUnknown`.
    """

    def __init__(self, nodes: Nodes) -> None:
        self._router = DedicatedRouter(nodes)
        self.closed_because = ""
        self._is_busy = False
        # The commands since MULTI. They are sent with EXEC, when their slot is known.
        self._queued: list[Packed] | None = None

    def pipeline(self, transaction: bool = True) -> Pipeline:
        """A pipeline over these connections; after `watch`, it raises WatchError when a watched key has changed."""
        return Pipeline(self._execute_packed, transaction=transaction, execute_batch=self._execute_batch)  # type: ignore[abstract]

    async def execute_command(self, *args: Any, **options: Any) -> Any:
        """As `Dedicated.execute_command`. It also raises `CrossSlot`."""
        verb = verb_of(args[0])
        if verb.is_risky:
            refuse_out_of_step(verb, args)
        if verb.name in _REFUSED:
            raise HostError(
                f"{verb.name} cannot be used on a Redis Cluster, where `dedicated()` has several connections"
            )
        return shape(verb, await self._alone(partial(self._execute, (verb, args, pack(verb, args)))), options)

    def close(self, reason: str) -> None:
        """Close at once; later commands are refused with `reason`."""
        self.closed_because = self.closed_because or reason
        self._router.close(reason)

    async def _execute_batch(self, batch: Sequence[Packed], is_transaction: bool) -> list[Any]:
        self._router.block_s = 0.0
        return await self._alone(partial(self._router.execute_batch, batch, is_transaction))

    async def _execute(self, packed: Packed) -> Any:
        verb, args, _ = packed
        router, queued = self._router, self._queued
        router.block_s = block_s(verb, args) or 0.0
        match verb.name:
            case "MULTI" | "WATCH" if queued is not None:
                return ResponseError(f"{verb.name} inside MULTI is not allowed")
            case "MULTI":
                self._queued = []
            case "EXEC" if queued is not None:
                self._queued = None
                return (await router.execute_batch(queued, is_transaction=True))[-1]
            case "DISCARD" if queued is not None:
                self._queued = None
                router.unwatch()
            case _ if queued is not None:
                queued.append(packed)
                return b"QUEUED"
            case "WATCH":
                return await router.watch(packed)
            case "UNWATCH":
                router.unwatch()
            case _:
                return await router.execute(packed, router.block_s)
        return b"OK"

    async def _alone(self, work: Callable[[], Awaitable[_Result]]) -> _Result:
        """Do one task's work at a time. As on a single server, an unknown outcome or a cancellation closes all."""
        await self._require_usable()
        self._is_busy = True
        try:
            result = await work()
            if type(result) is OutcomeUnknown:
                self.close(str(result))
            return result
        except OutcomeUnknown as error:
            self.close(str(error))
            raise
        except Exception:
            raise
        except BaseException:
            self.close("a command was cancelled before its reply came")
            raise
        finally:
            self._is_busy = False
