"""Delivers requests to the nodes of a cluster, and follows their redirections within the call's time limit.

A request is sent again only after a reply which says that nothing was done, or when it was never written.
"""

from collections.abc import Sequence
from itertools import count
from time import monotonic
from typing import Any, Final

import trio
from redis.exceptions import AskError, ExecAbortError, MovedError, ResponseError
from trio.lowlevel import checkpoint_if_cancelled

from host.base.errors import HostError, OutcomeUnknown, ServiceError, ServiceUnavailable
from host.base.restart_policy import backoff_s
from host.services.redis.cluster.node import Node
from host.services.redis.cluster.nodes import Nodes
from host.services.redis.cluster.plans import (
    Command,
    Plan,
    Request,
    command_of,
    plan_by_keys,
    plan_for_all,
    plan_transaction,
    waves_of,
    within_multi,
)
from host.services.redis.cluster.topology import UNKNOWN_HOST, announced
from host.services.redis.replies import ClusterDown, TryAgain
from host.services.redis.verbs import Packed, pack_words

# A MOVED and then an ASK are followed at once. Later attempts wait, from the first pause up to the longest.
ATTEMPTS_AT_ONCE: Final = 3
PAUSE_FIRST_S: Final = 0.005
PAUSE_MAX_S: Final = 0.1
# No attempt begins in this last part of the time limit: a late reply would make a certain failure an unknown outcome.
RESERVE: Final = 0.1
# Each wave of a pipeline costs a round trip. With more than these, `_try_slots_whole` saves most of them.
WAVES_MAX: Final = 4

_ASKING: Final = pack_words(("ASKING",))


class Router:
    """Runs commands on a cluster, over the connections that all callers share. For any number of tasks."""

    def __init__(self, nodes: Nodes) -> None:
        self.nodes = nodes
        self._settings = nodes.settings

    async def execute(self, packed: Packed, block_s: float = 0.0) -> Any:
        """Run one command and return its reply. A failure is returned as an exception, like an error reply.

        Raises:
            CrossSlot: its keys are in several slots.
        """
        deadline_s = monotonic() + self._settings.timeout_s + block_s
        command = command_of(self.nodes.keys, *packed)
        plan = (await self._plan([command]))[0] if command.needs_all_primaries else plan_by_keys(command)
        if plan.merge is None and plan.requests[0].is_open:
            (request,) = plan.requests
            # Most commands are settled by one attempt on one node, which needs none of the grouping of `deliver`.
            await self._send(self._node_for(request), plan.requests, deadline_s)
            if not request.is_open:
                return request.reply
        await self.deliver(plan.requests, deadline_s)
        return plan.reply()

    async def execute_batch(self, batch: Sequence[Packed], is_transaction: bool) -> list[Any]:
        """Run a pipeline and return the replies. Those of a transaction begin with MULTI's and end with EXEC's.

        Raises:
            CrossSlot: the keys of the transaction, or of one command, are in several slots. Nothing was sent.
            ServiceUnavailable: nothing was done.
            OutcomeUnknown: any part may have been carried out.
        """
        deadline_s = monotonic() + self._settings.timeout_s
        if is_transaction:
            return await self._transact(plan_transaction(self.commands_of(batch)), deadline_s)
        plans = await self._plan(self.commands_of(batch))
        requests = [request for plan in plans for request in plan.requests if request.is_open]
        waves = waves_of(requests)
        if len(waves) > WAVES_MAX and not any(request.pinned for request in requests):
            await self._try_slots_whole(requests, deadline_s)
        for wave in waves:
            await self.deliver(wave, deadline_s)
            for request in wave:
                if type(request.reply) is OutcomeUnknown:
                    raise request.reply
        replies = [plan.reply() for plan in plans]
        if all(isinstance(reply, ServiceUnavailable) for reply in replies):
            raise replies[0]
        return replies

    def commands_of(self, batch: Sequence[Packed]) -> list[Command]:
        """The commands with their keys."""
        return [command_of(self.nodes.keys, *packed) for packed in batch]

    async def deliver(self, requests: list[Request], deadline_s: float) -> None:
        """Settle the requests: each gets its `reply`. Requests with a common key keep their order."""
        if not (requests := [request for request in requests if request.is_open]):
            return
        await checkpoint_if_cancelled()
        for attempt in count(1):
            if self._is_too_late(deadline_s):
                break
            await self._attempt(requests, deadline_s)
            if len(requests) > 1:
                _give_up_overtaken(requests)
            if not (requests := [request for request in requests if request.is_open]):
                return
            pauses = attempt - ATTEMPTS_AT_ONCE + 1
            await trio.sleep(backoff_s(pauses, first_s=PAUSE_FIRST_S, max_s=PAUSE_MAX_S) if pauses > 0 else 0)
        for request in requests:
            self._settings.counters.timeouts_total += 1
            self._fail(
                [request], f"not carried out within {self._settings.timeout_s:g} s: {request.reply or 'no time'}"
            )

    def _is_too_late(self, deadline_s: float) -> bool:
        return monotonic() > deadline_s - self._settings.timeout_s * RESERVE

    async def _plan(self, commands: Sequence[Command]) -> list[Plan]:
        nodes = self.nodes
        for command in commands:
            if command.needs_all_primaries:
                await self._find_all_primaries(command.name)
                break
        return [
            plan_for_all(command, nodes.primaries) if command.needs_all_primaries else plan_by_keys(command)
            for command in commands
        ]

    async def _find_all_primaries(self, name: str) -> None:
        """Ask for the topology: no redirection would tell a command without keys of a new primary."""
        nodes = self.nodes
        await nodes.refresh()
        if nodes.topology is not None and nodes.topology.ranges is None:
            raise HostError(f"{name} needs all nodes of the Redis Cluster: allow the Redis user +cluster|slots")
        failures = [failure for node in nodes.primaries if (failure := nodes.failure_of(node))]
        if failures or not nodes.primaries:
            self._settings.counters.calls_unavailable_total += 1
            raise ServiceUnavailable(f"{name} needs all nodes of the Redis Cluster: {nodes.state()[1]}")

    async def _transact(self, request: Request, deadline_s: float) -> list[Any]:
        await self.deliver([request], deadline_s)
        if isinstance(request.reply, Exception):
            raise request.reply
        replies: list[Any] = request.reply
        return replies

    async def _try_slots_whole(self, requests: list[Request], deadline_s: float) -> None:
        """Send each slot's requests within MULTI, where none can overtake another. Those refused stay open."""
        slots: dict[int, list[Request]] = {}
        for request in requests:
            if request.slot is not None:
                slots.setdefault(request.slot, []).append(request)
        wholes = [within_multi([request.packed for request in group], slot) for slot, group in slots.items()]
        await self._attempt(wholes, deadline_s)
        for whole, group in zip(wholes, slots.values(), strict=True):
            if isinstance(whole.reply, OutcomeUnknown):
                raise whole.reply
            if not isinstance(whole.reply, list):
                continue
            multi, *queued, executed = whole.reply
            # For a user who may not run MULTI, the commands have run one by one.
            replies = queued if isinstance(multi, Exception) else executed
            if isinstance(replies, list):
                for request, reply in zip(group, replies, strict=True):
                    request.reply = reply
                    request.is_open = refusal_of(request) is not None
                _give_up_overtaken(group)

    async def _attempt(self, requests: list[Request], deadline_s: float) -> None:
        groups: dict[Node | None, list[Request]] = {}
        for request in requests:
            groups.setdefault(self._node_for(request), []).append(request)
        if len(groups) == 1:
            await self._send(*groups.popitem(), deadline_s)
            return
        async with trio.open_nursery() as nursery:
            for node, group in groups.items():
                nursery.start_soon(self._send, node, group, deadline_s)

    def _node_for(self, request: Request) -> Node | None:
        if request.asked is not None and request.asked.is_closed:
            request.asked = None
        owner = None if request.slot is None else self.nodes.owners[request.slot]
        return request.pinned or request.asked or owner or self.nodes.home

    async def _send(self, node: Node | None, requests: list[Request], deadline_s: float) -> None:
        if self._is_too_late(deadline_s):
            # The process was held up after the attempt began. The requests stay open, and `deliver` fails them.
            return
        if node is None or not node.is_ready:
            await self._wait_for(node, requests, deadline_s)
            return
        data = b"".join([_ASKING + request.packed if request.asked else request.packed for request in requests])
        due = sum([request.due + (request.asked is not None) for request in requests])
        try:
            replies = iter(await self._exchange(node, data, due, deadline_s))
        except ServiceError as error:
            for request in requests:
                request.reply = error
                # The node was lost before anything was written.
                request.is_open = isinstance(error, ServiceUnavailable) and not node.is_ready
            return
        for request in requests:
            asking = next(replies) if request.asked else None
            request.reply = next(replies) if request.due == 1 else [next(replies) for _ in range(request.due)]
            request.answered_by, request.is_open = node, False
            if request.pinned is None and (refusal := refusal_of(request)) is not None:
                if isinstance(asking, ResponseError):
                    self._fail([request], f"a slot is moving, and the Redis user needs +asking for that: {asking}")
                else:
                    self._redirect(request, node, refusal)

    async def _exchange(self, node: Node, data: bytes, due: int, deadline_s: float) -> list[Any]:
        timeout_s = self._settings.timeout_s
        await checkpoint_if_cancelled()
        remaining_s = deadline_s - monotonic()
        if remaining_s > timeout_s - PAUSE_FIRST_S:
            # The link's own limit is near enough, and costs nothing.
            return await node.link.exchange(data, due)
        with trio.move_on_after(max(remaining_s, 0)):
            return await node.link.exchange(data, due)
        self._settings.counters.calls_unknown_total += 1
        self._settings.counters.timeouts_total += 1
        raise OutcomeUnknown(f"Redis did not answer within {timeout_s:g} s")

    async def _wait_for(self, node: Node | None, requests: list[Request], deadline_s: float) -> None:
        """Wait until the node is ready or replaced, and leave the requests open. Fail them if it is not in time."""
        nodes, settings = self.nodes, self._settings
        await checkpoint_if_cancelled()
        # A late node has `connect_timeout_s` before it counts as failed.
        patience_s = settings.connect_timeout_s if node is not None and node.is_late else settings.reconnect_wait_s
        with trio.move_on_after(max(min(patience_s, deadline_s - monotonic()), 0)):
            while all(self._node_for(request) is node for request in requests) and not (node and node.is_ready):
                if nodes.failure_of(node):
                    break
                await nodes.wait_for_change()
        if node is None or not node.is_ready:
            stranded = [request for request in requests if self._node_for(request) is node]
            self._fail(stranded, node.trouble if node else nodes.failure_of(None) or nodes.state()[1])

    def _redirect(self, request: Request, node: Node, refusal: Exception) -> None:
        """Prepare the next attempt of a request that `node` has refused."""
        request.asked, request.is_open, request.reply = None, True, refusal
        if isinstance(refusal, AskError):
            self._settings.counters.redirections_total += 1
            request.slot, request.reply = refusal.slot_id, f"the nodes disagree on who serves slot {refusal.slot_id}"
            if refusal.host == UNKNOWN_HOST:
                target = next((other for other in self.nodes.all if other.address.port == refusal.port), None)
            else:
                target = self.nodes.node_at(announced(node.address, refusal.host, refusal.port))
            if target is not None and isinstance(refusal, MovedError):
                self.nodes.note_moved(refusal.slot_id, target)
            else:
                request.asked = target
        elif isinstance(refusal, ClusterDown):
            # A failover takes a moment. Beyond that, waiting would only hold the callers up.
            is_unserved = "not served" in str(refusal) and self.nodes.owners[request.slot or 0] is None
            request.is_open = not is_unserved and node.cluster_down_at_s > monotonic() - self._settings.timeout_s

    def _fail(self, requests: list[Request], reason: str) -> None:
        for request in requests:
            self._settings.counters.calls_unavailable_total += 1
            request.is_open, request.reply = False, ServiceUnavailable(f"Redis {self._settings.name}: {reason}")


def refusal_of(request: Request) -> Exception | None:
    """The reply which says that the request had no effect, and that another node or a later attempt can take it."""
    replies = [request.reply]
    if request.due > 1 and isinstance(request.reply, list):
        multi, *queued, executed = request.reply
        if isinstance(multi, Exception):
            return None
        replies = queued if isinstance(executed, ExecAbortError) else [executed]
    for reply in replies:
        if isinstance(reply, AskError | TryAgain):
            return reply
    return None


def _give_up_overtaken(requests: list[Request]) -> None:
    """Fail each open request that shares a key with a later one which was carried out: it would run out of order."""
    if not any(request.is_open for request in requests):
        return
    used: set[bytes] = set()
    for request in reversed(requests):
        if request.is_open and not used.isdisjoint(request.keys):
            request.is_open = False
            request.reply = ServiceUnavailable("the cluster refused the command, and took a later one for the same key")
        elif not request.is_open and not isinstance(request.reply, ServiceUnavailable):
            used.update(request.keys)
