"""Breaks each part once, replaces it as an operator would, and measures how long the site needs after that.

A frozen part stays frozen until the site serves again without it, because a dead machine closes no sockets. Only nginx
is ended first: its replacement needs its address.
"""

import os
import signal
from collections.abc import Awaitable, Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass
from functools import partial
from random import Random
from typing import Final, Protocol

import trio
from trio.to_thread import run_sync

from tests.servers.redis_cluster import Node, slot_of
from tests.soak.cluster.deployment import WORKERS
from tests.soak.cluster.front import Front, route_to
from tests.soak.cluster.probes import KEY, Probes, Service
from tests.soak.site import PATIENCE_S
from tests.soak.visitors import AWAY
from tests.waiting import wait_until

NAMES: Final = (
    "worker",
    "host-killed",
    "host-frozen",
    "nginx",
    "pgbouncer",
    "primary",
    "standby",
    "redis-killed",
    "redis-frozen",
    "slots",
)
CONTROL: Final = "asynchronous"
"""A fault that loses commits on purpose."""
NOTICE_S: Final = 4.0
"""How long the operator needs to notice a fault."""
LAG_S: Final = 3.0
"""How much an asynchronous standby lacks."""
MIGRATION_STEP_S: Final = 0.1
"""The pause between two steps of a slot's move, in which requests meet the slot half moved."""
MIGRATION_STEPS: Final = 10


class Part(Protocol):
    def kill(self) -> None: ...
    def freeze(self) -> None: ...


@dataclass(frozen=True)
class Recovery:
    """One measurement. The times are those of Trio's clock."""

    fault: str
    replacement: str
    struck_at_s: float
    ready_at_s: float
    service: Service


class Faults:
    """`kinds` has the faults by name. Each returns when the deployment is whole again."""

    def __init__(self, front: Front, probes: Probes, sale_id: int, lot: Random, say: Callable[[str], None]) -> None:
        self.recoveries: list[Recovery] = []
        self._front = front
        self._deployment = front.deployment
        self._probes = probes
        self._sale_id = sale_id
        self._lot = lot
        self._say = say
        self._fault = ""
        self._struck_at_s = 0.0
        hosts = lot.sample(range(2), 2)
        nodes = lot.sample([self._primary_of_sale, self._primary_with_most_subscribers], 2)
        self.kinds: dict[str, Callable[[], Awaitable[None]]] = {
            "worker": partial(self._worker, self._coin()),
            "host-killed": partial(self._host, hosts[0], False),
            "host-frozen": partial(self._host, hosts[1], True),
            "nginx": partial(self._nginx, self._coin()),
            "pgbouncer": partial(self._pooler, self._coin()),
            "primary": partial(self._primary, self._coin()),
            "standby": partial(self._standby, self._coin()),
            "redis-killed": partial(self._redis, nodes[0], False),
            "redis-frozen": partial(self._redis, nodes[1], True),
            "slots": self._move_slots,
            CONTROL: self._asynchronous_failover,
        }

    async def measure_whole(self) -> None:
        """Measure without a fault, which shows how long the probes themselves take."""
        self._begin("no fault")
        await self._measure("none is needed")

    async def run(self, names: Sequence[str], seconds: float) -> None:
        """Spread these faults over that time. It takes longer if they need longer."""
        began_s = trio.current_time()
        for place, name in enumerate(names):
            await trio.sleep_until(max(began_s + seconds * (place + 0.2) / len(names), trio.current_time() + 1))
            await self.kinds[name]()
        await trio.sleep_until(began_s + seconds)

    async def _worker(self, freezes: bool) -> None:
        host = self._lot.choice(self._deployment.hosts)
        async with self._front.client_of(route_to(host.name, host.port)) as http:

            async def workers() -> set[int]:
                with suppress(*AWAY):
                    # A frozen worker no longer accepts, but it may have an earlier connection.
                    answer = await http.get("/-/plugins.json", headers={"connection": "close"})
                    listed = answer.json()["host"]
                    if all(plugin["state"] in ("ready", "degraded") for plugin in listed["plugins"]):
                        return {worker["pid"] for worker in listed["workers"]}
                return set()

            pid = self._lot.choice(sorted(host.children()))
            self._begin(f"a worker {_verb(freezes)}")
            os.kill(pid, signal.SIGSTOP if freezes else signal.SIGKILL)
            self._front.lab_life += 1
            with trio.fail_after(PATIENCE_S):
                while pid in host.children() or len(await workers() - {pid}) < WORKERS:  # noqa: ASYNC110
                    await trio.sleep(0.2)
        await self._measure("a new worker has started its plugins")

    async def _host(self, place: int, freezes: bool) -> None:
        host = self._deployment.hosts[place]
        self._strike("a host", host, freezes)
        self._front.lab_life += 1
        await self._measure("the other host, at once")
        await trio.sleep_until(self._struck_at_s + NOTICE_S)
        self._begin(self._fault)
        await run_sync(host.restart)
        await self._measure("the restarted host says that it is ready")

    async def _nginx(self, freezes: bool) -> None:
        self._strike("nginx", self._deployment.nginx, freezes)
        await trio.sleep(NOTICE_S)
        await run_sync(self._deployment.nginx.restart)
        await self._measure("a new nginx listens")

    async def _pooler(self, freezes: bool) -> None:
        pooler = await run_sync(self._deployment.database.busiest_pooler)
        self._strike("PgBouncer", pooler, freezes)
        await self._measure("the other PgBouncer, at once")
        await run_sync(pooler.restart)

    async def _primary(self, freezes: bool) -> None:
        database = self._deployment.database
        old = database.primary
        self._strike("the Postgres primary", old, freezes)
        await trio.sleep(NOTICE_S)
        await run_sync(database.fail_over)
        await self._measure("the promoted standby has a standby, and PgBouncer leads to it")
        await run_sync(old.kill)

    async def _standby(self, freezes: bool) -> None:
        database = self._deployment.database
        old = database.standby
        self._strike("the Postgres standby", old, freezes)
        await trio.sleep(NOTICE_S)
        await run_sync(database.build_standby)
        await self._measure("a new standby is synchronous")
        await run_sync(old.kill)

    async def _asynchronous_failover(self) -> None:
        """Fail over to a standby that lacks the last commits. The recounts must find the losses."""
        database = self._deployment.database
        await run_sync(database.primary.sql, "ALTER SYSTEM SET synchronous_commit = local")
        await run_sync(database.primary.sql, "SELECT pg_reload_conf()")
        await run_sync(database.standby.kill)
        await trio.sleep(LAG_S)
        self._strike("a primary with an asynchronous standby", database.primary, False)
        await run_sync(database.standby.start)
        await run_sync(database.fail_over)
        await self._measure("the promoted standby has a standby, and PgBouncer leads to it")

    async def _redis(self, choose: Callable[[], Node], freezes: bool) -> None:
        cluster, node = self._deployment.redis, await run_sync(choose)
        (replica,) = await run_sync(cluster.replicas_of, node)
        self._strike("a Redis primary", node, freezes)
        await run_sync(wait_until, lambda: replica.is_primary, "the replica has taken over")
        await self._measure("its replica has taken over")
        for step in (node.kill, node.start, cluster.wait_until_settled):
            await run_sync(step)
        await run_sync(wait_until, lambda: not node.is_primary, "the restarted node is a replica")
        await run_sync(cluster.wait_until_settled)

    async def _move_slots(self) -> None:
        """Move the slots of the events on sale and of the gateway's probe key, a few keys at a time."""
        cluster = self._deployment.redis
        slots = sorted({slot_of(str(tag)) for tag in (self._sale_id, *self._probes.event_ids, KEY)})
        self._begin("Redis slots moved")
        migrations = [await run_sync(cluster.begin_migration, slot) for slot in slots]
        async with trio.open_nursery() as nursery:
            # The probes work in these slots while they move.
            nursery.start_soon(self._measure, "none is needed while they move")
            for _ in range(MIGRATION_STEPS):
                for migration in migrations:
                    keys = await run_sync(migration.source.call, "CLUSTER", "COUNTKEYSINSLOT", migration.slot)
                    await run_sync(migration.move_some, 1 + keys // MIGRATION_STEPS)
                await trio.sleep(MIGRATION_STEP_S)
            for migration in migrations:
                await run_sync(migration.finish)
        self._begin(self._fault)
        await self._measure("the slots have their new owners")

    def _primary_of_sale(self) -> Node:
        return self._deployment.redis.owner(str(self._sale_id))

    def _primary_with_most_subscribers(self) -> Node:
        primaries = self._deployment.redis.primaries
        return max(primaries, key=lambda node: node.call("CLIENT", "LIST", "TYPE", "pubsub").count(b"\n"))

    def _coin(self) -> bool:
        return self._lot.random() < 0.5

    def _strike(self, name: str, part: Part, freezes: bool) -> None:
        self._begin(f"{name} {_verb(freezes)}")
        (part.freeze if freezes else part.kill)()

    def _begin(self, fault: str) -> None:
        self._fault, self._struck_at_s = fault, trio.current_time()
        self._say(fault)

    async def _measure(self, replacement: str) -> None:
        """Call this as soon as the replacement is ready."""
        ready_at_s = trio.current_time()
        self._say(f"  replacement: {replacement}")
        service = await self._probes.measure()
        self._say(f"  {'not served' if service.missing else 'served'} after {trio.current_time() - ready_at_s:.1f} s")
        self.recoveries.append(Recovery(self._fault, replacement, self._struck_at_s, ready_at_s, service))


def _verb(freezes: bool) -> str:
    return "frozen" if freezes else "killed"
