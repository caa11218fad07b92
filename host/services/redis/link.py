"""Keeps one multiplexed connection to one server: it reconnects for ever, with back-off and jitter."""

from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from time import monotonic
from typing import Any, Final, Literal

import trio
from structlog.typing import FilteringBoundLogger
from trio.lowlevel import current_task, wait_task_rescheduled

from host.base.errors import ServiceUnavailable
from host.services.redis.calls import Call
from host.services.redis.connection import Connection, reconnect_delay_s
from host.services.redis.counters import Counters
from host.services.redis.multiplexed_connection import MultiplexedConnection

RedisState = Literal["idle", "connecting", "ready", "down", "closed"]
# A connection that lived this long was a good one: the next loss starts again with the shortest delay.
STABLE_S: Final = 5.0


@dataclass(frozen=True, slots=True)
class LinkSettings:
    """What all links of one `Redis` share. `Redis` explains the limits."""

    name: str
    timeout_s: float
    in_flight_max: int
    connect_timeout_s: float
    reconnect_wait_s: float
    counters: Counters
    log: FilteringBoundLogger

    @property
    def client_name(self) -> str:
        """The name in CLIENT LIST."""
        return f"quartet:{self.name}"


class Link:
    """The connection to one server, and its state. `multiplexed` is None unless the state is "ready".

    `on_change` is called after each change of the state, and `on_replica` when the server has refused a write as a
    replica. `where` names the server in the log.
    """

    def __init__(
        self,
        connect: Callable[[], Awaitable[Connection]],
        where: str,
        settings: LinkSettings,
        on_change: Callable[[], None],
        on_replica: Callable[[str], None] | None = None,
    ) -> None:
        self.multiplexed: MultiplexedConnection | None = None
        self.state: RedisState = "idle"
        self.reason = "its connection task is not running"
        self.server_version = ""
        self._connect = connect
        self._where = where
        self._settings = settings
        self._on_change = on_change
        self._on_replica = on_replica
        self._was_lost = False
        self._log = settings.log.bind(server=where)

    async def run(self) -> None:
        """Keep the connection until cancelled. Every error of `connect` but `ServiceUnavailable` ends it, too."""
        failures = 0
        while True:
            if self.state != "down":
                self.set_state("connecting", f"connecting to {self._where}" if not failures else self.reason)
            try:
                connection = await self._connect()
            except ServiceUnavailable as error:
                failures += 1
                self._settings.counters.connect_failures_total += 1
                if self.state != "down":
                    self._log.warning("Redis is down", reason=str(error))
                self.set_state("down", str(error))
            else:
                began_s = monotonic()
                await self._serve(connection)
                failures = 1 if monotonic() - began_s >= STABLE_S else failures + 1
            await trio.sleep(reconnect_delay_s(failures))

    async def exchange(self, data: bytes, due: int) -> list[Any]:
        """Send `data` and return the `due` replies to it; error replies are returned, not raised.

        It does not look for a cancellation before it sends: the caller must.

        Raises:
            ServiceUnavailable: nothing was sent.
            OutcomeUnknown: the connection was lost, or the server did not answer in time.
        """
        if self.multiplexed is None:
            raise ServiceUnavailable(f"Redis {self._settings.name} is not there: {self.reason}")
        call = Call(current_task(), data, monotonic() + self._settings.timeout_s, due, [])
        self.multiplexed.start(call)
        replies: list[Any] = await wait_task_rescheduled(call.abort)
        return replies

    def set_state(self, state: RedisState, reason: str) -> None:
        """Change the state. The owner calls it after `run` has ended."""
        self.state, self.reason = state, reason
        self._on_change()

    async def _serve(self, connection: Connection) -> None:
        settings = self._settings
        multiplexed = MultiplexedConnection(
            connection, settings.counters, timeout_s=settings.timeout_s, in_flight_max=settings.in_flight_max
        )
        settings.counters.connections_opened_total += 1
        self.server_version = connection.server_version
        self.multiplexed = multiplexed
        if self.state == "down" or self._was_lost:
            self._log.info("Redis is back", version=connection.server_version)
        self.set_state("ready", "")
        try:
            reason = await multiplexed.run()
        finally:
            self.multiplexed = None
            self._was_lost = True
            settings.counters.connections_lost_total += 1
        self._log.warning(
            "the connection to Redis was lost", reason=reason, unknown=multiplexed.unknown, unsent=multiplexed.unsent
        )
        if multiplexed.calls.errors.is_replica and self._on_replica is not None:
            self.set_state("down", reason)
            self._on_replica(reason)
        else:
            self.set_state("connecting", f"the connection was lost: {reason}")
