"""Redis as the host lends it: redis-py's commands on Trio, over one connection that pipelines whatever is waiting.

`Redis.run` keeps the connection: it reconnects for ever, with back-off and jitter. What callers can rely on:

- a reply is the caller's own, whoever else was cancelled, timed out or failed;
- `ServiceUnavailable`: nothing was done: it was not sent, or the server answered "not now" (it is full, a replica, busy
  with a script). `OutcomeUnknown`: it was sent, and what became of it is not known;
- no call waits longer than `timeout_s` once the connection is up, than `reconnect_wait_s` while it is being
  replaced, and none waits at all while the server is known to be down.

The server may be a node of a Redis Cluster. Then there is one such connection per primary, and each command goes to the
primary of its keys (`cluster`).

Blocking commands and WATCH get a connection of their own (`dedicated`), subscriptions too (`pubsub`). MULTI and
EXEC travel as one unit (`pipeline`).
"""

from collections.abc import AsyncGenerator, Sequence
from contextlib import asynccontextmanager, suppress
from dataclasses import dataclass, fields
from time import monotonic
from typing import Any, Final

import structlog
import trio
from redis.exceptions import NoPermissionError
from trio.lowlevel import checkpoint_if_cancelled, current_task, wait_task_rescheduled

from host.base.errors import ServiceUnavailable
from host.services.redis.calls import Call
from host.services.redis.cluster.dedicated import ClusterDedicated
from host.services.redis.cluster.nodes import Nodes
from host.services.redis.cluster.router import Router
from host.services.redis.commands import Commands
from host.services.redis.connection import BACKOFF_FIRST_S, Connection, open_connection
from host.services.redis.counters import Counters
from host.services.redis.dedicated import Dedicated
from host.services.redis.link import Link, LinkSettings
from host.services.redis.link import RedisState as RedisState
from host.services.redis.pipeline import Pipeline, pack_many
from host.services.redis.pubsub import PubSub
from host.services.redis.url import parse_redis_url
from host.services.redis.verbs import Packed, pack, refuse_on_shared, shape, verb_of

CHECK_KEY: Final = "quartet:check"


class _FoundCluster(Exception):
    """The URL leads to a node of a cluster."""


@dataclass(frozen=True, slots=True)
class RedisStatistics:
    """Current and cumulative statistics of a `Redis`, across all its connections since its creation.

    `window_full_total` counts the writes that had to leave calls queued because `in_flight_max` were awaiting their
    replies. `replies_discarded_total` came for callers that had been cancelled. `refusals_total` are answers "not now".
    `connections_lent` are those of `dedicated` and `pubsub`.

    On a cluster, `state` is "ready" only while every slot has a live primary. `primaries` counts the nodes that serve
    slots, and `redirections_total` the replies MOVED and ASK. `in_flight_max` is per node.
    """

    state: RedisState
    reason: str
    server_version: str
    connections_opened_total: int
    connections_lost_total: int
    connect_failures_total: int
    connections_lent: int
    connections_lent_max: int
    calls_sent_total: int
    calls_unavailable_total: int
    calls_unknown_total: int
    refusals_total: int
    timeouts_total: int
    replies_discarded_total: int
    in_flight: int
    in_flight_max: int
    in_flight_peak: int
    queued: int
    window_full_total: int
    bytes_sent_total: int
    bytes_received_total: int
    redirections_total: int = 0
    primaries: int = 1


class Redis(Commands):
    """`ctx.redis`: redis-py's asynchronous commands, as in `await ctx.redis.set("key", "value", px=500)`.

    The client uses one connection, and sends all waiting commands together. Replies are bytes. `register_script(lua)`
    returns a callable, as in redis-py. All commands raise the errors of `execute_command`.

    On a Redis Cluster, these rules apply:

    - The keys of a command, a script or a transaction must share a hash tag, as `cart:{42}:items` and `cart:{42}:total`
      do. A script must name all its keys in `KEYS`. While their slot moves, the call waits until the keys are on one
      node.
    - MGET, MSET, DEL, UNLINK, EXISTS and TOUCH are split by slot, and are atomic per slot. A partial write raises
      `OutcomeUnknown`.
    - `pipeline(transaction=False)` is split by node, and keeps its order per key.
    - SCAN, KEYS, DBSIZE, FLUSHDB, FLUSHALL, SCRIPT and FUNCTION LOAD cover all primaries. SCAN and KEYS can miss keys
      whose slot moves meanwhile.
    - PING, INFO, TIME, CONFIG, PUBLISH and a script without keys go to one live node. PUBLISH counts only that node's
      subscribers.
    - `dedicated()` follows its keys. WATCH and its transaction need one slot. A blocking command starts its timeout
      again when its slot moves.
    - `pubsub()` moves off a failed node, and reports `Missed`. Keyspace notifications come from one node only.
    """

    def __init__(
        self,
        url: str,
        *,
        name: str,
        timeout_s: float = 5.0,
        in_flight_max: int = 10_000,
        connect_timeout_s: float = 2.0,
        reconnect_wait_s: float = 1.0,
        connections_max: int = 32,
    ) -> None:
        """`name` is shown in CLIENT LIST as `quartet:NAME`.

        `timeout_s` limits the time from a call to its reply. If the server says nothing at all for that long while
        replies are due, the connection is replaced. `in_flight_max` limits the calls that are written and not yet
        answered. Further calls wait unsent, and fail with `ServiceUnavailable` when their time is up.
        `connections_max` limits the connections that `dedicated` and `pubsub` lend.
        """
        self._url = url
        self.address = parse_redis_url(url)
        self.name = name
        self._timeout_s = timeout_s
        self._counters = Counters()
        log = structlog.get_logger("quartet.redis").bind(service=name)
        self._settings = LinkSettings(
            name, timeout_s, in_flight_max, connect_timeout_s, reconnect_wait_s, self._counters, log
        )
        self._lent = trio.CapacityLimiter(connections_max)
        self._link = Link(
            self._open_unless_cluster, str(self.address), self._settings, self._note_change, self._leave_replica
        )
        # Set while the URL leads to a cluster. `_link` rests then.
        self._router: Router | None = None
        self._changed = trio.Event()
        self._nursery: trio.Nursery | None = None
        self._subscribers: set[PubSub] = set()
        # Once a server has refused a write as a replica: the next connection must lead to the primary.
        self._primary_only = False

    def __repr__(self) -> str:
        return f"<Redis {self.name} at {self.address}, {self._state()[0]}>"

    def apart(self) -> "Redis":
        """A second client of the same server, for a demo that must leave real work alone. Start its `run`.

        Since plugin API 1.3.
        """
        return type(self)(self._url, name=self.name, timeout_s=self._timeout_s)

    async def run(self, *, task_status: trio.TaskStatus[None] = trio.TASK_STATUS_IGNORED) -> None:
        """Keep the connection until cancelled. The host runs this for `ctx.redis`, and you run it for `apart`.

        Run it once, in the nursery of the client's users. It is ready once the first attempt to connect has succeeded
        or failed. A cancellation closes every connection, and leaves no caller waiting.
        """
        assert self._link.state == "idle", "a Redis is run once"
        try:
            async with trio.open_nursery() as nursery:
                self._nursery = nursery
                self._link.set_state("connecting", f"connecting to {self.address}")
                nursery.start_soon(self._keep_connected)
                while self._state()[0] == "connecting":
                    await self._changed.wait()
                task_status.started()
        finally:
            self._nursery = self._router = None
            self._link.set_state("closed", "it was closed")

    async def execute_command(self, *args: Any, **options: Any) -> Any:
        """Run any command by its words, as in `execute_command("SET", key, value, "NX")`. The reply is redis-py's.

        Any number of tasks may call it at once. A cancelled command may still be carried out.

        Raises:
            ServiceUnavailable: the command was not sent, or the server is full, loading, busy with a script or a
                replica. Nothing was done.
            OutcomeUnknown: the connection was lost after sending, the server did not answer in time, or it ran only a
                part of a pipeline.
            redis.exceptions.ResponseError: any other error of the server.
            redis.exceptions.DataError: an argument cannot be sent.
            HostError: the command would block or change the shared connection, or its keys are in several slots of a
                cluster. Nothing was sent.
        """
        verb = verb_of(args[0])
        if verb.is_risky:
            refuse_on_shared(verb, args)
        data = pack(verb, args)
        multiplexed = self._link.multiplexed
        if multiplexed is None:
            if (router := await self._wait_for_server()) is not None:
                return shape(verb, await router.execute((verb, args, data)), options)
            multiplexed = self._link.multiplexed
            assert multiplexed is not None
        if not multiplexed.calls.awaiting:
            # It will be written at once: too late then to take it back from a caller that is already cancelled.
            await checkpoint_if_cancelled()
        call = Call(current_task(), data, monotonic() + self._timeout_s)
        multiplexed.start(call)
        return shape(verb, await wait_task_rescheduled(call.abort), options)

    def pipeline(self, transaction: bool = True) -> Pipeline:
        """Collect commands, and send them as one unit. By default, they run within MULTI and EXEC."""
        execute_batch = self._execute_on_cluster if self._link.multiplexed is None else None
        return Pipeline(self._execute_packed, transaction=transaction, execute_batch=execute_batch)  # type: ignore[abstract]

    async def execute_many(self, commands: Sequence[tuple[Any, ...]]) -> list[Any]:
        """Send commands of one name as a pipeline without a transaction, with less work per command.

        The replies are Redis's own (`b"OK"` instead of True), and an error reply stands among them as an exception. It
        raises what a pipeline raises for the whole unit, and `DataError` if the names differ.

        Since plugin API 1.5.
        """
        if not commands:
            return []
        verb, packed = pack_many(commands)
        if self._link.multiplexed is None:
            batch = [(verb, args, data) for args, data in zip(commands, packed, strict=True)]
            if (replies := await self._execute_on_cluster(batch, False)) is not None:
                return replies
        return await self._execute_packed(b"".join(packed), len(packed))

    @asynccontextmanager
    async def dedicated(self) -> AsyncGenerator[Dedicated]:
        """Open a connection for this task alone, for blocking commands and WATCH. The end of the block closes it.

        Raises:
            ServiceUnavailable: the connection cannot be opened, or all connections are lent and none came back in time.
        """
        async with self._lend():
            dedicated = await self._open_dedicated()
            try:
                yield dedicated
            finally:
                dedicated.close("its `async with` has ended")

    @asynccontextmanager
    async def pubsub(self, *, queue_items: int = 1000, queue_bytes: int = 16 * 1024 * 1024) -> AsyncGenerator[PubSub]:
        """Open a subscriber with a connection of its own. This also works while the server is down.

        ```python
        async with ctx.redis.pubsub() as subscriber:
            await subscriber.subscribe("weather")  # or psubscribe("weather.*")
            async for message in subscriber:
                ...
        ```

        The loop gives a `PubSubMessage` for each message, and a `Missed` where some may be missing. If more than
        `queue_items` or `queue_bytes` wait for your loop, the oldest messages are dropped.

        If the Redis user may not use a channel, `subscribe` raises `ServiceUnavailable` at once, and a `Missed` follows
        when the right is granted. A refused `publish` raises an error that is both `ServiceUnavailable` and redis-py's
        `NoPermissionError`.

        Raises:
            ServiceUnavailable: `run` is not running, or all connections are lent and none came back in time.
        """
        async with self._lend():
            if self._nursery is None:
                raise ServiceUnavailable(f"Redis {self.name}: {self._link.reason}")
            pubsub = PubSub(
                self._open_subscriber, timeout_s=self._timeout_s, queue_items=queue_items, queue_bytes=queue_bytes
            )
            self._nursery.start_soon(pubsub.run)
            self._subscribers.add(pubsub)
            try:
                yield pubsub
            finally:
                self._subscribers.discard(pubsub)
                pubsub.close()

    async def check_health(self) -> None:
        """Raise unless the server takes writes; on a cluster, unless every slot has a primary that takes writes.

        It changes no data.

        Raises:
            ServiceUnavailable, OutcomeUnknown: the message says what is wrong.
        """
        keys = [CHECK_KEY]
        if (router := await self._wait_for_server()) is not None:
            state, reason = router.nodes.state()
            if state == "down":
                raise ServiceUnavailable(f"Redis {self.name}: {reason}")
            keys = router.nodes.key_per_primary(CHECK_KEY)
        try:
            for key in keys:
                # Nothing is written for an empty value, and yet the server refuses this like any other write.
                await self.execute_command("SETRANGE", key, 0, "")
        except NoPermissionError:
            # A user who may not PING has had an answer all the same.
            with suppress(NoPermissionError):
                await self.execute_command("PING")

    def statistics(self) -> RedisStatistics:
        """The connection's counters."""
        nodes = self._router.nodes if self._router is not None else None
        links = [node.link for node in nodes.all] if nodes is not None else [self._link]
        queues = [link.multiplexed.calls for link in links if link.multiplexed is not None]
        state, reason = self._state()
        return RedisStatistics(
            state=state,
            reason=reason,
            server_version=next((link.server_version for link in links if link.server_version), ""),
            connections_lent=self._lent.borrowed_tokens,
            connections_lent_max=int(self._lent.total_tokens),
            in_flight=sum(len(calls.awaiting) for calls in queues),
            in_flight_max=self._settings.in_flight_max,
            queued=sum(len(calls.queued) for calls in queues),
            primaries=len(nodes.primaries or links) if nodes is not None else 1,
            **{field.name: getattr(self._counters, field.name) for field in fields(self._counters)},
        )

    def _state(self) -> tuple[RedisState, str]:
        return self._router.nodes.state() if self._router is not None else (self._link.state, self._link.reason)

    async def _execute_packed(self, data: bytes, due: int) -> list[Any]:
        if self._link.multiplexed is None and await self._wait_for_server() is not None:
            raise ServiceUnavailable(f"Redis {self.name} has become a cluster since the pipeline was begun")
        await checkpoint_if_cancelled()
        return await self._link.exchange(data, due)

    async def _execute_on_cluster(self, batch: Sequence[Packed], is_transaction: bool) -> list[Any] | None:
        router = await self._wait_for_server()
        return None if router is None else await router.execute_batch(batch, is_transaction)

    async def _wait_for_server(self) -> Router | None:
        """Return the router of a cluster, or None when the single server is connected.

        It waits for a connection that is being replaced, but not when the last attempt to replace it has failed.
        """
        if self._router is not None and self._router.nodes.topology is not None:
            return self._router
        await checkpoint_if_cancelled()
        with trio.move_on_after(self._settings.reconnect_wait_s):
            while self._state()[0] == "connecting":
                await self._changed.wait()
        if self._link.multiplexed is not None or (self._router is not None and self._router.nodes.topology is not None):
            return self._router
        self._counters.calls_unavailable_total += 1
        raise ServiceUnavailable(f"Redis {self.name} is not there: {self._state()[1]}")

    async def _keep_connected(self) -> None:
        while True:
            with suppress(_FoundCluster):
                await self._link.run()
            nodes = Nodes(
                self.address,
                self._settings,
                on_change=self._note_change,
                on_new_home=self._move_subscribers,
                on_loss=self._report_gap,
            )
            self._router, self._primary_only = Router(nodes), False
            await nodes.run()
            self._router = None
            self._link.set_state("connecting", f"connecting to {self.address}")
            # An address that leads to a cluster and to a single server in turn must not make this loop spin.
            await trio.sleep(BACKOFF_FIRST_S)

    async def _open_unless_cluster(self) -> Connection:
        settings = self._settings
        connection = await open_connection(
            self.address, settings.client_name, settings.connect_timeout_s, primary_only=self._primary_only
        )
        if connection.mode == "cluster":
            connection.close()
            raise _FoundCluster
        return connection

    async def _open_dedicated(self) -> Dedicated:
        if self._router is None:
            with suppress(_FoundCluster):
                return Dedicated(await self._open_unless_cluster(), self._timeout_s)  # type: ignore[abstract]
        if (router := await self._wait_for_server()) is None:
            raise ServiceUnavailable(f"Redis {self.name} is changing between a cluster and a single server")
        return ClusterDedicated(router.nodes)  # type: ignore[abstract]

    async def _open_subscriber(self) -> Connection:
        if self._router is not None:
            return await self._router.nodes.connect_home()
        try:
            return await self._open_unless_cluster()
        except _FoundCluster:
            raise ServiceUnavailable("the nodes of the cluster are not known yet") from None

    @asynccontextmanager
    async def _lend(self) -> AsyncGenerator[None]:
        borrower = object()
        with trio.move_on_after(self._timeout_s) as patience:
            await self._lent.acquire_on_behalf_of(borrower)
        if patience.cancelled_caught:
            raise ServiceUnavailable(
                f"Redis {self.name}: all {self._lent.total_tokens:g} connections of `dedicated` and `pubsub` are in use"
            )
        try:
            yield
        finally:
            self._lent.release_on_behalf_of(borrower)

    def _leave_replica(self, reason: str) -> None:
        self._primary_only = True
        self._move_subscribers(reason)

    def _move_subscribers(self, reason: str) -> None:
        for subscriber in self._subscribers:
            subscriber.reconnect(reason)

    def _report_gap(self) -> None:
        for subscriber in self._subscribers:
            subscriber.report_gap()

    def _note_change(self) -> None:
        self._changed.set()
        self._changed = trio.Event()
