"""The slots of a pool of connections: who holds one, who waits for one, which are idle, and which must be closed.

Invariants, each of them tested:
- A connection is lent, idle or closed; a slot is never lost, whatever is cancelled when.
- While callers wait, no connection is idle: one that comes back goes to the caller who waits longest.
- Only a connection that is open, outside any transaction and not busy is lent again; any other is closed.

The last returned is the first lent, so that in quiet times the surplus goes unused and grows too old. The first
call opens the first connection. `watch` looks after the lent ones, and `opening` after new ones.
"""

import random
from collections import OrderedDict
from dataclasses import dataclass
from math import inf
from typing import Any

import outcome
import psycopg
import trio
from psycopg import IsolationLevel, pq
from psycopg.rows import tuple_row

from host.base.errors import ServiceUnavailable
from host.services.postgres import session_state
from host.services.postgres.connecting import address_of, began_read_only, route_of
from host.services.postgres.deadlines import Deadlines
from host.services.postgres.exchange import SETTLE_TIMEOUT_S
from host.services.postgres.opening import Opener
from host.services.postgres.pooled import PooledConnection as PooledConnection
from host.services.postgres.pooler import Pooler
from host.services.postgres.transaction_mode import TransactionMode
from host.services.postgres.unavailable import IS_READ_ONLY, has_no_room
from host.services.postgres.watch import PROBE_TIMEOUT_S, Watch

IDLE_CHECK_S = 30.0
"""A connection idle for longer is asked for a sign of life first: a firewall may have dropped it in silence."""

IDLE_CHECK_TIMEOUT_S = 1.0
"""How long that sign may take."""

IDLE_CHECK_SETTLE_S = 0.25
"""How much longer it is waited for. An answer that came while this process was busy is read in that time."""

HEARD_S = 1.0
"""For so long after a connection came back in order, the server counts as reachable without being asked."""

QUIET_S = 0.0002
"""For so long after its last answer a connection is taken to be alive; looking at the socket costs a system call."""

LIFETIME_MAX_S = 1800.0
"""A connection is closed at this age (less up to a tenth), which frees what its server process has gathered."""

WAITERS_MAX = 10_000
"""Callers that may wait for a connection; one more is refused at once."""

_MODE = TransactionMode(autocommit=True, isolation_level=IsolationLevel.READ_COMMITTED)
_IDLE = pq.TransactionStatus.IDLE


@dataclass(frozen=True, slots=True)
class PostgresStatistics:
    """The state of a pool. `size` counts connections that are open or being opened: `in_use` + `idle`.

    Totals are since the pool was made. `cancelled_total` counts callers that were cancelled while they waited for a
    connection or held one, `timeouts_total` those that got none in time, `refused_total` those beyond `waiters_max`,
    `lost_total` connections that broke, `closed_total` all that were closed, for age, damage or at the end.
    """

    name: str
    connections_max: int
    size: int
    in_use: int
    idle: int
    waiting: int
    waiting_peak: int
    acquired_total: int
    opened_total: int
    closed_total: int
    lost_total: int
    connect_failures_total: int
    timeouts_total: int
    refused_total: int
    cancelled_total: int


class _Waiter:
    """A task in the pool's queue. It leaves the queue when it is cancelled or overdue."""

    __slots__ = ("_queue", "task")

    def __init__(self, queue: "OrderedDict[_Waiter, None]") -> None:
        self.task = trio.lowlevel.current_task()
        self._queue = queue
        queue[self] = None

    def leave(self, _: object = None) -> trio.lowlevel.Abort:
        del self._queue[self]
        return trio.lowlevel.Abort.SUCCEEDED

    def wake_overdue(self) -> None:
        if self in self._queue:
            self.leave()
            trio.lowlevel.reschedule(self.task, outcome.Error(trio.TooSlowError()))


class ConnectionPool:
    """At most `connections_max` connections to one server. `Postgres` explains the parameters."""

    def __init__(
        self,
        parameters: dict[str, Any],
        *,
        name: str,
        connections_max: int,
        acquire_timeout_s: float,
        response_timeout_s: float,
        waiters_max: int,
        lifetime_max_s: float,
        idle_check_s: float,
        prepare_threshold: int | None,
    ) -> None:
        assert connections_max >= 1
        self._parameters = parameters
        self.name = name
        self._connections_max = connections_max
        self._acquire_timeout_s = acquire_timeout_s
        self._response_timeout_s = response_timeout_s
        self._waiters_max = waiters_max
        self._lifetime_max_s = lifetime_max_s
        self._idle_check_s = idle_check_s
        self._prepare_threshold = prepare_threshold
        self._idle: list[PooledConnection] = []
        # Insertion order is the order of the queue; a cancelled waiter leaves it in O(1).
        self._waiting: OrderedDict[_Waiter, None] = OrderedDict()
        self._watch = Watch(parameters, lambda: self._size > len(self._idle), self.replace_all)
        self._opener = Opener(self._connect, acquire_timeout_s)
        self._pooler = Pooler.NONE
        self._heard_at_s = -inf
        self._size = 0
        self._generation = 0
        self._is_closed = False
        self._waiting_peak = 0
        self._acquired = self._opened = self._closed = self._lost = 0
        self._connect_failures = self._timeouts = self._refused = 0
        self.cancelled_total = 0
        self.has_failed_write = False
        self.refusal = ""
        """Why no connection is lent for now. See `client.withhold`."""

    def acquire_nowait(self) -> PooledConnection | None:
        """Return the most recently used connection if available without waiting. Enough for most calls."""
        if not self._idle:
            return None
        connection = self._idle[-1]
        now = trio.current_time()
        if now >= connection.check_at_s or (now >= connection.quiet_until_s and not connection.is_quiet()):
            return None
        self._acquired += 1
        if not self._watch.is_running:
            self._watch.start()
        return self._idle.pop()

    async def acquire(self) -> PooledConnection:
        """A connection, waited for or opened. There is no checkpoint between having it and returning it."""
        if self._is_closed:
            raise self._closed_error()
        if self.refusal:
            raise ServiceUnavailable(self.refusal)
        deadline_s = trio.current_time() + self._acquire_timeout_s
        connection = None
        try:
            if self._idle:
                with trio.fail_at(deadline_s):
                    connection = await self._checked_idle()
            if connection is None and self._size < self._connections_max:
                self._size += 1
            elif connection is None:
                connection = await self._queue(deadline_s)
            if connection is None:
                connection = await self._open(deadline_s)
            self._acquired += 1
            if not self._watch.is_running:
                self._watch.start()
            return connection
        except trio.Cancelled:
            self.cancelled_total += 1
            raise
        except trio.TooSlowError:
            self._timeouts += 1
        raise ServiceUnavailable(
            f"postgres {self.name!r}: no connection within {self._acquire_timeout_s:g} s (acquire_timeout); "
            f"{self._size - len(self._idle)} of {self._connections_max} in use, {len(self._waiting)} callers waiting"
        )

    async def require_reachable(self) -> None:
        """Return if the server answers. It waits for no slot, so a pool or a server that is merely full passes.

        Raises:
            ServiceUnavailable: the server does not answer, or refuses a connection for another reason.
        """
        if self.refusal:
            raise ServiceUnavailable(self.refusal)
        recently_s = trio.current_time() - HEARD_S
        if self._heard_at_s > recently_s:
            return
        if (connection := await self._checked_idle(always_asks=True)) is not None:
            self.release(connection)
            return
        try:
            with trio.move_on_after(PROBE_TIMEOUT_S):
                async with self._watch.extra_connection() as extra:
                    await extra.execute("SELECT 1")
                return
        except psycopg.Error as error:
            if has_no_room(error):
                return
            raise ServiceUnavailable(f"postgres {self.name!r}: cannot connect: {one_line(error)}") from error
        # A pooler may have left the extra connection in its queue while it served the others.
        if self._heard_at_s <= recently_s:
            raise ServiceUnavailable(f"postgres {self.name!r}: no server answered within {PROBE_TIMEOUT_S:g} s")

    async def _checked_idle(self, *, always_asks: bool = False) -> PooledConnection | None:
        """An idle connection that is alive; those found dead or too old on the way are closed."""
        while self._idle:
            connection = self._idle.pop()
            try:
                if await self._is_alive(connection, always_asks):
                    return connection
            except BaseException:
                self._discard(connection)
                raise
            self._discard(connection)
        return None

    async def _is_alive(self, connection: PooledConnection, always_asks: bool) -> bool:
        now = trio.current_time()
        if now >= connection.expires_at_s:
            return False
        # News may be a notice or a notification, or the first part of a goodbye: asking tells them apart.
        if always_asks or now >= connection.check_at_s or not connection.is_quiet():
            connection.response_timeout_s, connection.settle_timeout_s = IDLE_CHECK_TIMEOUT_S, IDLE_CHECK_SETTLE_S
            try:
                await connection.run("SELECT 1")
            except psycopg.Error:
                return False
            finally:
                self.restore(connection)
        return True

    async def _queue(self, deadline_s: float) -> PooledConnection | None:
        """Wait in line for a connection, or for a free slot (None). Raises `trio.TooSlowError` at the deadline."""
        if len(self._waiting) >= self._waiters_max:
            self._refused += 1
            raise ServiceUnavailable(
                f"postgres {self.name!r}: {len(self._waiting)} callers wait for a connection already (waiters_max)"
            )
        waiter, deadlines = _Waiter(self._waiting), Deadlines.of_this_run()
        self._waiting_peak = max(self._waiting_peak, len(self._waiting))
        deadlines.begin(waiter, deadline_s - trio.current_time())
        try:
            given: PooledConnection | None = await trio.lowlevel.wait_task_rescheduled(waiter.leave)
        finally:
            deadlines.end(waiter)
        return given

    async def _open(self, deadline_s: float) -> PooledConnection:
        """Open a connection into a slot that is the caller's; failing or cancelled, the slot is passed on."""
        try:
            connection = await self._opener.open(deadline_s)
        except BaseException as error:
            self._pass_on_slot()
            if isinstance(error, psycopg.Error):
                self._connect_failures += 1
                raise ServiceUnavailable(f"postgres {self.name!r}: cannot connect: {one_line(error)}") from error
            raise
        self._watch.connections.add(connection)
        self._opened += 1
        return connection

    async def _connect(self) -> PooledConnection:
        route_of(self._parameters).followers.add(self)
        connection = await PooledConnection.connect(
            autocommit=True, prepare_threshold=self._prepare_threshold, **self._parameters
        )
        try:
            connection.generation, connection.address = self._generation, address_of(connection.pgconn)
            self.restore(connection)
            # There is nothing to settle on a connection that nobody has used.
            connection.settle_timeout_s = 0.0
            self._pooler = await session_state.set_up(connection, self.name, self._pooler)
            connection.settle_timeout_s = SETTLE_TIMEOUT_S
        except BaseException:
            connection.shut()
            raise
        connection.expires_at_s = trio.current_time() + self._lifetime_max_s * random.uniform(0.9, 1.0)
        connection.began_read_only = began_read_only(connection.pgconn)
        return connection

    def release(self, connection: PooledConnection) -> None:
        """Take a connection back: to the longest waiting caller, to the idle ones, or to be closed."""
        now = trio.current_time()
        is_usable = connection.is_clean() and connection.generation == self._generation
        if not is_usable or now >= connection.expires_at_s or self._is_closed:
            self._discard(connection)
            return
        self._heard_at_s = now
        if self._waiting:
            waiter, _ = self._waiting.popitem(last=False)
            trio.lowlevel.reschedule(waiter.task, outcome.Value(connection))
        else:
            connection.quiet_until_s = now + QUIET_S
            connection.check_at_s = min(now + self._idle_check_s, connection.expires_at_s)
            self._idle.append(connection)

    def _discard(self, connection: PooledConnection) -> None:
        self._lost += connection.broken
        self._closed += 1
        connection.shut()
        self._watch.connections.discard(connection)
        self._pass_on_slot()
        if connection.was_silent and connection.generation == self._generation:
            # The others lead to the same server, and finding that out would cost each of them a time-out.
            self.replace_all()

    def replace_all(self) -> None:
        """Close the idle connections now, and the lent ones when they come back or the watch finds them dead."""
        self._generation += 1
        while self._idle:
            self._discard(self._idle.pop())
        self._watch.doubt_all()

    note_failover = replace_all

    def _pass_on_slot(self) -> None:
        if self._waiting:
            waiter, _ = self._waiting.popitem(last=False)
            trio.lowlevel.reschedule(waiter.task, outcome.Value(None))
        else:
            self._size -= 1

    def restore(self, connection: PooledConnection) -> None:
        """Reset any attributes a borrower may have set on the connection object."""
        connection.response_timeout_s = self._response_timeout_s
        connection.settle_timeout_s = SETTLE_TIMEOUT_S
        connection.row_factory = tuple_row
        connection.forget_result()
        connection.mode = _MODE

    async def is_read_only(self, connection: PooledConnection) -> bool:
        """Whether the server takes no writes; if so, all connections are replaced: there may be a new primary."""

        async def ask() -> bool:
            if connection.pgconn.transaction_status != _IDLE:
                await connection.command(b"ROLLBACK")
            row = await (await connection.run(IS_READ_ONLY, [connection.began_read_only])).fetchone()
            return row == (True,)

        try:
            is_read_only = await connection.finish(ask)
        except psycopg.Error:
            # It has failed since.
            return True
        if is_read_only:
            self.replace_all()
        return is_read_only

    async def reset_session(self, connection: PooledConnection) -> None:
        """Reset server-side state a borrower may have set; close the connection if it does not respond."""
        self.restore(connection)
        connection.forget_listeners()
        if connection.is_clean():
            connection.response_timeout_s = SETTLE_TIMEOUT_S
            with trio.CancelScope(shield=True):
                try:
                    await session_state.reset(connection)
                except psycopg.Error:
                    connection.shut()
            connection.response_timeout_s = self._response_timeout_s

    def close(self) -> None:
        """Close idle connections now and checked-out ones on release; reject waiting callers."""
        self._is_closed = True
        self._watch.stop_probing()
        self._opener.close()
        while self._idle:
            self._discard(self._idle.pop())
        while self._waiting:
            waiter, _ = self._waiting.popitem(last=False)
            trio.lowlevel.reschedule(waiter.task, outcome.Error(self._closed_error()))

    def statistics(self) -> PostgresStatistics:
        """The pool's current statistics."""
        return PostgresStatistics(
            name=self.name,
            connections_max=self._connections_max,
            size=self._size,
            in_use=self._size - len(self._idle),
            idle=len(self._idle),
            waiting=len(self._waiting),
            waiting_peak=self._waiting_peak,
            acquired_total=self._acquired,
            opened_total=self._opened,
            closed_total=self._closed,
            lost_total=self._lost,
            connect_failures_total=self._connect_failures,
            timeouts_total=self._timeouts,
            refused_total=self._refused,
            cancelled_total=self.cancelled_total,
        )

    def _closed_error(self) -> ServiceUnavailable:
        return ServiceUnavailable(f"postgres {self.name!r}: the pool is closed")


def one_line(error: BaseException) -> str:
    """The message of libpq, which has several lines, on one."""
    return "; ".join(line.strip() for line in str(error).splitlines() if line.strip())
