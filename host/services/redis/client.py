"""Redis as the host lends it: redis-py's commands on Trio, over one connection that pipelines whatever is waiting.

`Redis.run` keeps the connection: it reconnects for ever, with back-off and jitter. What callers can rely on:

- a reply is the caller's own, whoever else was cancelled, timed out or failed;
- `ServiceUnavailable`: nothing was done: it was not sent, or the server answered "not now" (it is full, a replica, busy
  with a script). `OutcomeUnknown`: it was sent, and what became of it is not known;
- no call waits longer than `timeout_s` once the connection is up, than `reconnect_wait_s` while it is being
  replaced, and none waits at all while the server is known to be down.

Blocking commands and WATCH get a connection of their own (`dedicated`), subscriptions too (`pubsub`). MULTI and
EXEC travel as one unit (`pipeline`).
"""

from collections.abc import AsyncGenerator
from contextlib import asynccontextmanager
from dataclasses import asdict, dataclass
from time import monotonic
from typing import Any, Literal

import structlog
import trio
from trio.lowlevel import checkpoint_if_cancelled, current_task, wait_task_rescheduled

from host.errors import ServiceUnavailable
from host.services.redis.calls import Call
from host.services.redis.commands import Commands
from host.services.redis.connection import Connection, open_connection, reconnect_delay_s
from host.services.redis.counters import Counters
from host.services.redis.dedicated import Dedicated
from host.services.redis.multiplexed_connection import MultiplexedConnection
from host.services.redis.pipeline import Pipeline
from host.services.redis.pubsub import PubSub
from host.services.redis.url import parse_redis_url
from host.services.redis.verbs import pack, refuse_on_shared, shape, verb_of

RedisState = Literal["idle", "connecting", "ready", "down", "closed"]
# A connection that lived this long was a good one: the next loss starts again with the shortest delay.
STABLE_S = 5.0


@dataclass(frozen=True, slots=True)
class RedisStatistics:
    """Current and cumulative statistics of a `Redis`, across all its connections since its creation.

    `window_full_total` counts the writes that had to leave calls queued because `in_flight_max` were awaiting their
    replies. `replies_discarded_total` came for callers that had been cancelled. `refusals_total` are answers "not now".
    `connections_lent` are those of `dedicated` and `pubsub`.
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


class Redis(Commands):
    """redis-py's commands, as many at once as one likes.

    `name` is shown in CLIENT LIST as `quartet:NAME`. `timeout_s` bounds the time from the call to its reply; when
    the server says nothing at all for that long while replies are due, the connection is closed and replaced.
    `in_flight_max` bounds the calls written and not yet answered; when it is full the others wait, unsent, and fail
    with `ServiceUnavailable` when their time is up. `connections_max` bounds the connections lent by `dedicated`
    and `pubsub`.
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
        self.address = parse_redis_url(url)
        self.name = name
        self._timeout_s = timeout_s
        self._in_flight_max = in_flight_max
        self._connect_timeout_s = connect_timeout_s
        self._reconnect_wait_s = reconnect_wait_s
        self._lent = trio.CapacityLimiter(connections_max)
        self._multiplexed: MultiplexedConnection | None = None
        self._state: RedisState = "idle"
        self._reason = "its connection task is not running"
        self._changed = trio.Event()
        self._nursery: trio.Nursery | None = None
        self._subscribers: set[PubSub] = set()
        # Once a server has refused a write as a replica: the next connection must lead to the primary.
        self._primary_only = False
        self._counters = Counters()
        self._server_version = ""
        self._log = structlog.get_logger("quartet.redis").bind(service=name)

    def __repr__(self) -> str:
        return f"<Redis {self.name} at {self.address}, {self._state}>"

    async def run(self, *, task_status: trio.TaskStatus[None] = trio.TASK_STATUS_IGNORED) -> None:
        """Keep the connection until cancelled. Ready once the first attempt has succeeded or failed.

        To be run once, in the nursery of those who use it. Cancelled, it closes every connection and leaves no caller
        waiting.
        """
        assert self._state == "idle", "a Redis is run once"
        try:
            async with trio.open_nursery() as nursery:
                self._nursery = nursery
                await self._keep_connected(task_status)
        finally:
            self._nursery = None
            self._multiplexed = None
            self._set_state("closed", "it was closed")

    async def execute_command(self, *args: Any, **options: Any) -> Any:
        """Run a command, as in `execute_command("SET", key, value, "NX")`; returns redis-py's shape of its reply.

        Any number of tasks may call it at once. Cancelled, the command may be carried out or not; its reply is
        discarded.

        Raises:
            ServiceUnavailable: nothing was sent, or the server cannot do it now; nothing was done.
            OutcomeUnknown: sent, and the connection was lost, or the server did not answer in time.
            redis.exceptions.ResponseError: every other error reply.
            redis.exceptions.DataError: arguments that cannot be sent.
            HostError: a command that would hold up or change the connection for everybody.
        """
        verb = verb_of(args[0])
        if verb.is_risky:
            refuse_on_shared(verb, args)
        data = pack(verb, args)
        multiplexed = self._multiplexed
        if multiplexed is None:
            multiplexed = await self._wait_for_connection()
        if not multiplexed.calls.awaiting:
            # It will be written at once: too late then to take it back from a caller that is already cancelled.
            await checkpoint_if_cancelled()
        call = Call(current_task(), data, monotonic() + self._timeout_s)
        multiplexed.start(call)
        return shape(verb, await wait_task_rescheduled(call.abort), options)

    def pipeline(self, transaction: bool = True) -> Pipeline:
        """Commands to be staged and then sent as one unit, by default within MULTI and EXEC."""
        return Pipeline(self._execute_packed, transaction=transaction)  # type: ignore[abstract]

    @asynccontextmanager
    async def dedicated(self) -> AsyncGenerator[Dedicated]:
        """Open a connection for this task alone, for blocking commands and WATCH; it is closed at the end.

        Raises:
            ServiceUnavailable: it cannot be opened, or `connections_max` are lent out and none came back within
                `timeout_s`.
        """
        async with self._lend():
            dedicated = Dedicated(await self._open(), self._timeout_s)  # type: ignore[abstract]
            try:
                yield dedicated
            finally:
                dedicated.close("its `async with` has ended")

    @asynccontextmanager
    async def pubsub(self, *, queue_items: int = 1000, queue_bytes: int = 16 * 1024 * 1024) -> AsyncGenerator[PubSub]:
        """Open a subscriber with a connection of its own; see `PubSub`. A server that is down does not fail it.

        Raises:
            ServiceUnavailable: `run` is not running, or `connections_max` are lent out and none came back within
                `timeout_s`.
        """
        async with self._lend():
            if self._nursery is None:
                raise ServiceUnavailable(f"Redis {self.name}: {self._reason}")
            pubsub = PubSub(self._open, timeout_s=self._timeout_s, queue_items=queue_items, queue_bytes=queue_bytes)
            self._nursery.start_soon(pubsub.run)
            self._subscribers.add(pubsub)
            try:
                yield pubsub
            finally:
                self._subscribers.discard(pubsub)
                pubsub.close()

    def statistics(self) -> RedisStatistics:
        """A snapshot; costs nothing worth mentioning."""
        calls = self._multiplexed.calls if self._multiplexed is not None else None
        return RedisStatistics(
            state=self._state,
            reason=self._reason,
            server_version=self._server_version,
            connections_lent=self._lent.borrowed_tokens,
            connections_lent_max=int(self._lent.total_tokens),
            in_flight=len(calls.awaiting) if calls else 0,
            in_flight_max=self._in_flight_max,
            queued=len(calls.queued) if calls else 0,
            **asdict(self._counters),
        )

    async def _execute_packed(self, data: bytes, due: int) -> list[Any]:
        multiplexed = self._multiplexed or await self._wait_for_connection()
        await checkpoint_if_cancelled()
        call = Call(current_task(), data, monotonic() + self._timeout_s, due, [])
        multiplexed.start(call)
        replies: list[Any] = await wait_task_rescheduled(call.abort)
        return replies

    async def _wait_for_connection(self) -> MultiplexedConnection:
        """Wait for a connection that is being replaced, but not when the last attempt to replace it has failed."""
        await checkpoint_if_cancelled()
        with trio.move_on_after(self._reconnect_wait_s):
            while self._state == "connecting":
                await self._changed.wait()
        if self._multiplexed is not None:
            return self._multiplexed
        self._counters.calls_unavailable_total += 1
        raise ServiceUnavailable(f"Redis {self.name} is not there: {self._reason}")

    async def _keep_connected(self, task_status: trio.TaskStatus[None]) -> None:
        failures = 0
        is_started = False
        while True:
            if self._state != "down":
                self._set_state("connecting", f"connecting to {self.address}" if not failures else self._reason)
            connection: Connection | None = None
            try:
                connection = await self._open()
            except ServiceUnavailable as error:
                failures += 1
                self._counters.connect_failures_total += 1
                if self._state != "down":
                    self._log.warning("Redis is down", reason=str(error))
                self._set_state("down", str(error))
            if not is_started:
                is_started = True
                task_status.started()
            if connection is not None:
                began_s = monotonic()
                await self._serve(connection)
                failures = 1 if monotonic() - began_s >= STABLE_S else failures + 1
            await trio.sleep(reconnect_delay_s(failures))

    async def _serve(self, connection: Connection) -> None:
        multiplexed = MultiplexedConnection(
            connection, self._counters, timeout_s=self._timeout_s, in_flight_max=self._in_flight_max
        )
        self._counters.connections_opened_total += 1
        self._server_version = connection.server_version
        self._multiplexed = multiplexed
        if self._state == "down" or self._counters.connections_lost_total:
            self._log.info("Redis is back", version=connection.server_version)
        self._set_state("ready", "")
        try:
            reason = await multiplexed.run()
        finally:
            self._multiplexed = None
            self._counters.connections_lost_total += 1
        self._log.warning(
            "the connection to Redis was lost", reason=reason, unknown=multiplexed.unknown, unsent=multiplexed.unsent
        )
        if not multiplexed.calls.errors.is_replica:
            self._set_state("connecting", f"the connection was lost: {reason}")
            return
        self._primary_only = True
        self._set_state("down", reason)
        for subscriber in self._subscribers:
            subscriber.reconnect(reason)

    async def _open(self) -> Connection:
        return await open_connection(
            self.address, f"quartet:{self.name}", self._connect_timeout_s, primary_only=self._primary_only
        )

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

    def _set_state(self, state: RedisState, reason: str) -> None:
        self._state, self._reason = state, reason
        self._changed.set()
        self._changed = trio.Event()
