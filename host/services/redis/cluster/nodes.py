"""The nodes of a cluster: which primary serves which slot, and whether it is alive.

One node, the home, gets the commands without keys and the subscribers, and is asked for the topology. It stays the home
as long as it works, so that published messages keep their order.
"""

import math
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from time import monotonic
from typing import Final

import trio
from redis.crc import key_slot

from host.base.errors import ServiceError, ServiceUnavailable
from host.services.redis.cluster.discovery import Discovery, NoCluster
from host.services.redis.cluster.keys import KeyFinder
from host.services.redis.cluster.node import INTERVAL_S, LATE_S, TROUBLE_INTERVAL_S, Node
from host.services.redis.cluster.topology import QUESTIONS, SLOTS, Topology, read_topology
from host.services.redis.connection import Connection, reconnect_delay_s
from host.services.redis.faults import Obstructed, cluster_out_of_reach, cluster_without_slots
from host.services.redis.link import LinkSettings, RedisState
from host.services.redis.url import RedisAddress

# The shortest time between two questions for the topology, however many redirections come.
PAUSE_S: Final = 0.05
# A node that a redirection has named is kept for this long, although the topology gives it no slot.
REDIRECTION_S: Final = 2.0
# It takes a few milliseconds to try that many keys. They reach every primary that has a thousandth of the slots.
KEY_TRIALS_MAX: Final = 8192
SAMPLE_KEYS: Final = 16


class Nodes:
    """The links to a cluster's primaries. `run` keeps them in step with the cluster.

    `on_change` is called when a node's state or the topology has changed. `on_new_home` is called when the subscribers
    must move, and `on_loss` when a node was lost, perhaps with messages that it had not forwarded.

    Attributes:
        owners: the primary of each slot, None where none is known.
        primaries: the nodes that serve slots, in the order of their first slots.
    """

    def __init__(
        self,
        address: RedisAddress,
        settings: LinkSettings,
        *,
        on_change: Callable[[], None],
        on_new_home: Callable[[str], None],
        on_loss: Callable[[], None],
    ) -> None:
        self.settings = settings
        self.keys = KeyFinder()
        self.owners: list[Node | None] = [None] * SLOTS
        self.primaries: list[Node] = []
        self.home: Node | None = None
        self.topology: Topology | None = None
        self._discovery = Discovery(address, settings, self.keys)
        self._nodes: dict[RedisAddress, Node] = {}
        self._on_change, self._on_new_home, self._on_loss = on_change, on_new_home, on_loss
        self._nursery: trio.Nursery | None = None
        self._changed = trio.Event()
        self._is_outdated = trio.Event()
        # When the last question for the topology was begun, whether it was answered or not.
        self._asked_at_s = -math.inf
        self._not_found = ""

    @property
    def all(self) -> list[Node]:
        """The primaries, and the nodes that redirections have named."""
        return list(self._nodes.values())

    async def run(self) -> None:
        """Keep the links until cancelled. Returns when the URL leads to a single server instead."""
        try:
            async with trio.open_nursery() as self._nursery:
                with suppress(NoCluster):
                    await self._follow_topology()
                self._nursery.cancel_scope.cancel(reason="the cluster is gone")
        finally:
            self._nursery, self._not_found, self._asked_at_s = None, "it was closed", math.inf
            self._note_change()

    def state(self) -> tuple[RedisState, str]:
        """The state of the whole cluster and its reason. It is "ready" only while every slot has a live primary."""
        if self.topology is None:
            return ("down", self._not_found) if self._not_found else ("connecting", "asking the cluster for its nodes")
        ranges = self.topology.ranges
        if ranges is not None and (served := self.topology.slots_served) < SLOTS:
            return "down", str(Obstructed(cluster_without_slots(served)))
        nodes = self.primaries if ranges is not None else self.all
        if not nodes:
            return "down", self._not_found or "no node of the cluster answers"
        failed = [node for node in nodes if node.failed_at_s < math.inf]
        if len(failed) == len(nodes) and not self._not_found and not any(node.link.server_version for node in nodes):
            hosts_text = ", ".join(node.address.hosts_text for node in nodes)
            return "down", f"{Obstructed(cluster_out_of_reach(hosts_text))} ({failed[0].trouble})"
        if failed:
            return "down", f"{len(failed)} of the cluster's {len(nodes)} primaries cannot be used: {failed[0].trouble}"
        if refusing := [node for node in nodes if node.cluster_down_at_s < math.inf]:
            return "down", f"the node at {refusing[0].address.hosts_text} says that the cluster is down"
        return next((("connecting", node.trouble) for node in nodes if not node.is_ready), ("ready", ""))

    def key_per_primary(self, prefix: str) -> list[str]:
        """One key with this prefix for each primary. Without the topology, a sample of keys."""
        if not self.primaries:
            return [f"{prefix}:{number}" for number in range(SAMPLE_KEYS)]
        keys: dict[Node | None, str] = {}
        for number in range(KEY_TRIALS_MAX):
            key = f"{prefix}:{number}"
            keys.setdefault(self.owners[key_slot(key.encode())], key)
            if len(keys) >= len(self.primaries):
                break
        return list(keys.values())

    def node_at(self, address: RedisAddress) -> Node:
        """The node that a redirection names."""
        node = self._nodes.get(address) or self._add(address)
        node.needed_until_s = monotonic() + REDIRECTION_S
        return node

    def note_moved(self, slot: int, node: Node) -> None:
        """Record a slot's new primary. Slots seldom move alone, so the topology is asked for, too."""
        self.owners[slot] = node
        self._is_outdated.set()

    def failure_of(self, node: Node | None) -> str:
        """Why a call for `node` must fail now; empty while it is worth waiting. None stands for a missing home.

        A node's failure counts once the topology has been asked for since: another node may have its slots already.
        """
        if node is not None:
            return node.trouble if node.failed_at_s <= self._asked_at_s else ""
        if self._nursery is None or self.topology is None:
            return self._not_found
        if all(node.failed_at_s <= self._asked_at_s for node in self._nodes.values()):
            return self._not_found or self.state()[1]
        return ""

    async def wait_for_change(self) -> None:
        """Wait until a node's state or the topology may have changed."""
        await self._changed.wait()

    async def connect_home(self) -> Connection:
        """Open a connection for a subscriber.

        Raises:
            ServiceUnavailable: no node answers.
        """
        if (home := self.home) is not None:
            connection = await home.connect()
            if home is self.home:
                return connection
            connection.close()
        raise ServiceUnavailable(f"Redis {self.settings.name} is not there: {self.state()[1]}")

    async def refresh(self) -> None:
        """Ask the home for the topology. Without an answer within `LATE_S`, the known topology stays."""
        await trio.lowlevel.checkpoint_if_cancelled()
        if (home := self.home) is None:
            return
        with trio.move_on_after(LATE_S), suppress(ServiceError):
            topology = read_topology(home.address, *await home.link.exchange(b"".join(QUESTIONS), len(QUESTIONS)))
            if topology.ranges == ():
                # The node was reset, or has left the cluster.
                home.cluster_down_at_s = min(home.cluster_down_at_s, monotonic())
            elif self._nursery is not None:
                self._adopt(topology)

    async def _follow_topology(self) -> None:
        searches = 0
        while True:
            self._is_outdated = trio.Event()
            began_s = monotonic()
            await self.refresh()
            is_lost = self.home is None or self._may_be_cut_off(self.home)
            searches = searches + 1 if is_lost else 0
            if is_lost:
                await self._search()
            self._asked_at_s = began_s
            self._note_change()
            await trio.sleep(PAUSE_S)
            interval_s = INTERVAL_S if self.state()[0] == "ready" else TROUBLE_INTERVAL_S
            with trio.move_on_after(reconnect_delay_s(searches) if searches else interval_s):
                await self._is_outdated.wait()

    async def _search(self) -> None:
        known = [*self._nodes, *(self.topology.replicas if self.topology else ())]
        try:
            topology = await self._discovery.find(known)
        except ServiceUnavailable as error:
            self._not_found = f"no node of the cluster can be used: {error}"
        else:
            self._adopt(topology)

    def _adopt(self, topology: Topology) -> None:
        self.topology, self._not_found, before = topology, "", self.primaries
        if topology.ranges is None:
            # The slots are learned from redirections alone. A failed node is forgotten, so that the others are asked.
            self.node_at(topology.source)
            self.primaries = []
            needed = [node for node in self.all if node.failed_at_s == math.inf]
        else:
            self.owners = [None] * SLOTS
            primaries: dict[Node, None] = {}
            for slots in topology.ranges:
                node = self._nodes.get(slots.primary) or self._add(slots.primary)
                self.owners[slots.first : slots.last + 1] = [node] * (slots.last - slots.first + 1)
                primaries[node] = None
            needed = self.primaries = list(primaries)
        for node in set(self.all).difference(needed):
            # A node that is merely late keeps its calls: a manual failover pauses it, and then it redirects them.
            if node.needed_until_s < monotonic() and (node.failed_at_s < math.inf or node.is_idle):
                self._remove(node)
        if set(before) != set(self.primaries):
            addresses = [node.address.hosts_text for node in self.primaries]
            self.settings.log.info("the primaries of the Redis Cluster are known", primaries=addresses)
        self._note_change()

    def _add(self, address: RedisAddress) -> Node:
        connect = partial(self._discovery.connect, address)
        node = Node(address, connect, self.settings, self._note_change, self._note_loss)
        if self._nursery is None:
            node.close()
        else:
            self._nodes[address] = node
            self._nursery.start_soon(node.run)
        return node

    def _remove(self, node: Node) -> None:
        del self._nodes[node.address]
        node.close()
        if node in self.owners:
            self.owners = [None if owner is node else owner for owner in self.owners]

    def _note_loss(self) -> None:
        self._is_outdated.set()
        self._on_loss()

    def _note_change(self) -> None:
        if any(self._asked_at_s < node.failed_at_s < math.inf for node in self._nodes.values()):
            self._is_outdated.set()
        self._choose_home()
        self._changed.set()
        self._changed = trio.Event()
        self._on_change()

    def _choose_home(self) -> None:
        before = self.home
        candidates = [node for node in self.primaries or self.all if not node.is_suspect]
        self.home = min(candidates, key=lambda node: (self._may_be_cut_off(node), node is not before), default=None)
        if before is not None and self.home is not before:
            self._on_new_home(f"the node at {before.address.hosts_text} has failed, or is no primary any more")

    def _may_be_cut_off(self, node: Node) -> bool:
        """Whether it has said for long that the cluster is down. During a failover, all nodes say so for a moment."""
        return node.cluster_down_at_s < monotonic() - self.settings.timeout_s
