"""Examines the Redis behind a URL for the start and for `quartet doctor`: what it is, and what stands in the way."""

import re
from collections.abc import Iterable
from contextlib import closing, suppress
from dataclasses import dataclass, replace
from typing import Final

import trio

from host.base.errors import ServiceUnavailable
from host.services.obstacles import Obstacle
from host.services.redis import faults
from host.services.redis.cluster.topology import QUESTIONS, SLOTS, Topology, read_topology
from host.services.redis.connection import BROKEN, Connection, describe, open_connection
from host.services.redis.faults import Obstructed
from host.services.redis.rights import HOST, Need, rights_missing
from host.services.redis.server import fields_of
from host.services.redis.url import RedisAddress, parse_redis_url

CONNECT_TIMEOUT_S: Final = 2.0
# For all questions to a server that has let us in.
ANSWER_TIMEOUT_S: Final = 10.0
_CLIENT_NAME: Final = "quartet:examination"
_VERSION_MIN: Final = (6, 2)
_WRITE_REMEDIES: Final = {
    "OOM": "raise maxmemory, or delete the keys of other programs",
    "READONLY": "name the primary in [redis] url, or its Sentinels with redis+sentinel://",
    "MISCONF": "let the server write its snapshots, or turn them off with CONFIG SET save ''",
    "NOREPLICAS": "start its replicas, or lower min-replicas-to-write",
}


@dataclass(frozen=True, slots=True)
class Examination:
    """What was found.

    Attributes:
        description: the version and the kind of set-up, such as "version 9.1.0, a cluster of 3 primaries".
        obstacles: the faults of the set-up. The eviction policy is left to the caller's judgement.
        eviction_policy: the server's `maxmemory-policy`, or None if the user may not read it.
        memory_bytes_max: the server's `maxmemory`; 0 for no limit, and where the policy is None.
        outage: why the server takes no writes now. That may pass, so the start waits.
    """

    description: str
    obstacles: tuple[Obstacle, ...] = ()
    eviction_policy: str | None = None
    memory_bytes_max: int = 0
    outage: Obstacle | None = None

    @property
    def risks(self) -> tuple[Obstacle, ...]:
        """The eviction policy, if the server evicts under it."""
        if self.eviction_policy in (None, "noeviction") or not self.memory_bytes_max:
            return ()
        cause = f"maxmemory-policy is {self.eviction_policy}, so a full server drops seat holds and limits"
        return (Obstacle(cause, "CONFIG SET maxmemory-policy noeviction", False),)


async def examine(url: str, declared: Iterable[Need] = ()) -> Examination:
    """Examine the servers at `url` without changing their data.

    It tries the rights of the `declared` needs.

    Raises:
        ServiceUnavailable: nobody answers, the password is wrong, or the server is loading or failing over.
        HostError: the URL is malformed.
    """
    address = parse_redis_url(url)
    try:
        connection = await open_connection(address, _CLIENT_NAME, CONNECT_TIMEOUT_S)
    except Obstructed as error:
        if not error.obstacle.is_fatal:
            # Other hosts of the URL are away, and may work when they return.
            raise
        return Examination("a server that cannot be used", (error.obstacle,))
    reason = f"no answer within {ANSWER_TIMEOUT_S:g} s"
    with closing(connection), trio.move_on_after(ANSWER_TIMEOUT_S):
        try:
            return await _examine(connection, address, declared)
        except BROKEN as error:
            reason = describe(error)
    raise ServiceUnavailable(f"Redis at {address} was lost during the examination: {reason}")


async def _examine(connection: Connection, address: RedisAddress, declared: Iterable[Need]) -> Examination:
    kind, obstacles = "a single server", list[Obstacle]()
    if connection.mode == "cluster":
        kind, obstacles = await _examine_cluster(connection, address)
    elif address.primary_name is not None:
        count = len(address.each_host())
        kind = f"the primary {address.primary_name!r} of {count} {'Sentinel' if count == 1 else 'Sentinels'}"
    elif connection.is_replica:
        # Not fatal: a failover may be about to promote it, or to point its name at another server.
        remedy = _WRITE_REMEDIES["READONLY"]
        kind, obstacles = "a replica", [Obstacle("the server is a replica, which takes no writes", remedy, False)]
    policy, bytes_max = await _memory(connection)
    obstacles += await rights_missing(connection, address.username, declared)
    version = f"version {connection.server_version}" if connection.server_version else "an unknown version"
    if (numbers := re.match(r"(\d+)\.(\d+)", connection.server_version)) and (
        tuple(map(int, numbers.groups())) < _VERSION_MIN
    ):
        cause = f"{version} is older than Quartet supports, and the plugins' commands may fail on it"
        obstacles.append(Obstacle(cause, "upgrade to Redis 6.2 or later, or to Valkey", False))
    return Examination(f"{version}, {kind}", tuple(obstacles), policy, bytes_max, await _outage(connection))


async def _outage(connection: Connection) -> Obstacle | None:
    """Try a write that changes nothing, as the health check does."""
    (reply,) = await connection.ask(("SETRANGE", HOST.sample, 0, ""))
    # The nodes of a cluster answer for their own slots only.
    if connection.mode != "cluster" and isinstance(reply, Exception):
        for code, remedy in _WRITE_REMEDIES.items():
            if code in str(reply):
                return Obstacle(f"the server takes no writes ({code})", remedy, False)
    return None


async def _memory(connection: Connection) -> tuple[str | None, int]:
    fields = fields_of((await connection.ask(("INFO", "memory")))[0])
    if "maxmemory_policy" not in fields:
        fields = fields_of((await connection.ask(("CONFIG", "GET", "maxmemory*")))[0])
    policy, bytes_max = fields.get("maxmemory_policy", fields.get("maxmemory-policy")), fields.get("maxmemory", "")
    return policy, int(bytes_max) if bytes_max.isdecimal() else 0


async def _examine_cluster(connection: Connection, address: RedisAddress) -> tuple[str, list[Obstacle]]:
    topology = await _topology_of(connection)
    if topology.ranges is None:
        return "a cluster", []
    # A node that was just added or reset knows less than the others.
    for seed in address.each_host() if address.more_hosts else ():
        if topology.slots_served < SLOTS:
            with (
                suppress(ServiceUnavailable, *BROKEN),
                trio.move_on_after(CONNECT_TIMEOUT_S),
                closing(await open_connection(seed, _CLIENT_NAME, CONNECT_TIMEOUT_S, is_node=True)) as other,
            ):
                topology = max(topology, await _topology_of(other), key=lambda one: one.slots_served)
    primaries = {slots.primary for slots in topology.ranges or ()}
    kind = f"a cluster of {len(primaries)} {'primary' if len(primaries) == 1 else 'primaries'}"
    if topology.slots_served < SLOTS:
        return kind, [faults.cluster_without_slots(topology.slots_served)]
    nodes = {*primaries, *topology.replicas}
    unreached = await _unreached(nodes - {topology.source})
    if not (lost := unreached & primaries):
        return kind, []
    obstacle = faults.cluster_out_of_reach(", ".join(sorted(node.hosts_text for node in lost)))
    if unreached == nodes:
        return kind, [obstacle]
    return kind, [replace(obstacle, remedy=f"start these nodes; if they run, {obstacle.remedy}", is_fatal=False)]


async def _topology_of(connection: Connection) -> Topology:
    """The cluster as the client will see it."""
    return read_topology(connection.address, *await connection.exchange(b"".join(QUESTIONS), len(QUESTIONS)))


async def _unreached(nodes: set[RedisAddress]) -> set[RedisAddress]:
    """The nodes that take no TCP connection. A node that is only busy or frozen takes one."""
    unreached = set(nodes)

    async def try_node(node: RedisAddress) -> None:
        with suppress(OSError, UnicodeError), trio.move_on_after(CONNECT_TIMEOUT_S):
            (await trio.open_tcp_stream(node.host, node.port)).socket.close()
            unreached.remove(node)

    async with trio.open_nursery() as nursery:
        for node in nodes:
            nursery.start_soon(try_node, node)
    return unreached
