"""Tells a slow statement from a dead connection, for one pool.

A server that has gone silent closes no socket, and to its client it looks like a slow statement. So when an answer is
late, the watch opens one more connection and asks whichever server is now in charge whether it works on that statement.
If it does not, the watch closes the waiting connection: at once if the server or the address has changed, and otherwise
after `IN_FLIGHT_S`. While nobody answers, it closes none: the server may recover.

The watch runs only while connections are lent. It also sends their heartbeats, see `pooled`.
"""

import contextlib
import logging
from collections.abc import AsyncIterator, Awaitable, Callable
from dataclasses import dataclass
from typing import Final

import psycopg
import trio
from psycopg.rows import TupleRow

from host.services.postgres import connecting
from host.services.postgres.connection import TrioConnection
from host.services.postgres.deadlines import Deadlines
from host.services.postgres.pooled import PooledConnection

TICK_S: Final = 1.0
"""How often the watch looks at the lent connections. One that was still for a tick gets a probe or a heartbeat."""

PROBE_TIMEOUT_S: Final = 4.0
"""How long a probe may take to connect and get an answer. Then the next one begins, for the address may have moved."""

OBSERVE_S: Final = 1.0
"""How long a probe observes the sessions behind a pooler. One that was busy throughout may be working for us."""

GRACE_S: Final = 1.0
"""How long an answer may still be under way after the server has finished its statement."""

IN_FLIGHT_S: Final = 5.0
"""How long a statement or its answer may be under way on a link that nothing else shows to be dead."""

# A session whose state is hidden or not tracked counts as busy. Once an address is silent, one that waits for its
# client does not: a pooler that freezes during a COPY leaves such a session active for ever.
_SESSIONS: Final = """
    SELECT pid, coalesce(
        state NOT LIKE 'idle%%' AND least(xact_start, query_start) < statement_timestamp() - %s * interval '1 s',
        state IS NULL OR state NOT LIKE 'idle%%'
    ) AND NOT (%s AND wait_event_type IS NOT DISTINCT FROM 'Client')
    FROM pg_stat_activity WHERE usename = session_user AND datname = current_database() AND pid <> pg_backend_pid()
"""

log = logging.getLogger("quartet.postgres")


@dataclass(frozen=True, slots=True)
class _Sessions:
    """The process ids of our role's sessions, as seen through `address`. Behind a pooler we know other ids."""

    address: str
    present: frozenset[int]
    busy: frozenset[int]

    def lacks(self, connection: PooledConnection) -> bool:
        """Whether the server certainly has no session for this connection."""
        return not connection.is_behind_pooler and connection.pgconn.backend_pid not in self.present

    def neglects(self, connection: PooledConnection) -> bool:
        """Whether the connection waits for an answer on which no session works."""
        is_served = bool(self.busy) if connection.is_behind_pooler else connection.pgconn.backend_pid in self.busy
        return connection.is_waiting() and not is_served


class Watch:
    """Looks after the connections of one pool.

    Attributes:
        connections: all that are open. The pool adds and removes them.
        is_running: the next tick is due. The pool calls `start` when it lends a connection and this is false.
    """

    def __init__(
        self, parameters: connecting.Parameters, is_lending: Callable[[], bool], on_dead: Callable[[], None]
    ) -> None:
        self.connections: set[PooledConnection] = set()
        self.is_running = False
        self._parameters = parameters
        self._is_lending = is_lending
        self._on_dead = on_dead
        self._activity: dict[PooledConnection, int] = {}
        self._doubted: set[PooledConnection] = set()
        self._neglected_at_s: dict[tuple[PooledConnection, int], float] = {}
        self._started_at_s = 0.0
        self._probing: trio.CancelScope | None = None

    def start(self) -> None:
        """Begin to tick."""
        self.is_running = True
        self._started_at_s = trio.current_time()
        Deadlines.of_this_run().begin(self, TICK_S)

    def doubt_all(self) -> None:
        """Probe also for the connections that wait for no answer, such as one that listens for notifications."""
        self._doubted = set(self.connections)

    def stop_probing(self) -> None:
        """End the probe that is under way."""
        if self._probing is not None:
            self._probing.cancel("the pool is closed")

    def wake_overdue(self) -> None:
        """One tick. `Deadlines` calls it."""
        if not self._is_lending():
            self.is_running = False
            Deadlines.of_this_run().end(self)
            self._activity.clear()
            self._doubted.clear()
            self._neglected_at_s.clear()
            return
        is_lagging = trio.current_time() > self._started_at_s + 2 * TICK_S
        self.start()
        before, self._activity = self._activity, {one: one.activity for one in self.connections if not one.closed}
        still = [one for one, activity in self._activity.items() if before.get(one) == activity]
        # On a lagging event loop the next tick may come too late for the server.
        for connection in self._activity if is_lagging else still:
            if connection.needs_heartbeat():
                _spawn(connection.send_heartbeat)
        self._doubted &= self._activity.keys()
        # Several standbys may share an address, and each knows only its own sessions.
        late = [one for one in still if (one.is_waiting() or one in self._doubted) and not one.began_read_only]
        if late and self._probing is None:
            scope = self._probing = trio.CancelScope()
            _spawn(lambda: self._probe(late[0].address, scope))

    @contextlib.asynccontextmanager
    async def extra_connection(self, doubted: str | None = None) -> AsyncIterator[TrioConnection[TupleRow]]:
        """Open a connection that takes no slot of the pool. Cancelled, it closes at once."""
        connection: TrioConnection[TupleRow] = TrioConnection(
            await connecting.connect(self._parameters, doubted=doubted)
        )
        try:
            connection.settle_timeout_s = 0.0
            connection.prepare_threshold = None
            await connection.set_autocommit(True)
            yield connection
        finally:
            connection.shut()

    async def _probe(self, address: str, scope: trio.CancelScope) -> None:
        """Close the connections to `address` that are dead."""
        suspects = {one: one.activity for one in self.connections if one.address == address and not one.began_read_only}
        try:
            with scope, contextlib.suppress(psycopg.Error, trio.TooSlowError, OSError):
                has_pooler = any(one.is_behind_pooler for one in suspects)
                sessions = await self._ask(address, OBSERVE_S if has_pooler else 0.0)
                self._doubted -= suspects.keys()
                if sessions is not None:
                    await trio.sleep(GRACE_S)
                    self._close_dead([one for one in suspects if one.activity == suspects[one]], sessions)
        finally:
            self._probing = None

    async def _ask(self, address: str, observe_s: float) -> _Sessions | None:
        """The sessions of the server that is in charge now; None if that is no primary."""
        with trio.fail_after(PROBE_TIMEOUT_S) as scope:
            async with self.extra_connection(address) as probe:
                if connecting.began_read_only(probe.pgconn):
                    return None
                if observe_s:
                    # A pooler serves its queue in order, so each earlier statement has a session after this answer.
                    await probe.execute("SELECT 1")
                    scope.deadline = trio.current_time() + observe_s + PROBE_TIMEOUT_S
                    await trio.sleep(observe_s)
                answered_at = connecting.address_of(probe.pgconn)
                rows = await (await probe.execute(_SESSIONS, [observe_s, answered_at != address])).fetchall()
                return _Sessions(
                    address=answered_at,
                    present=frozenset(pid for pid, _ in rows),
                    busy=frozenset(pid for pid, is_busy in rows if is_busy),
                )

    def _close_dead(self, silent: list[PooledConnection], sessions: _Sessions) -> None:
        silent = [one for one in silent if not one.closed and one.is_quiet()]
        now, before = trio.current_time(), self._neglected_at_s
        waits = [(one, one.activity) for one in silent if sessions.neglects(one)]
        self._neglected_at_s = {wait: before.get(wait, now) for wait in waits}
        dead = {one for one in silent if sessions.lacks(one)}
        for (connection, _), since_s in self._neglected_at_s.items():
            if connection.address != sessions.address or now >= since_s + IN_FLIGHT_S:
                dead.add(connection)
        for connection in dead:
            connection.abandon()
        if dead:
            self._on_dead()


def _spawn(work: Callable[[], Awaitable[None]]) -> None:
    """Run short work in a task of its own, for a pool has no nursery."""

    async def run() -> None:
        try:
            await work()
        except Exception:
            # An exception that leaves a system task ends the whole host.
            log.exception("The watch over Postgres connections failed. It tries again.")

    # Trio refuses while it shuts down, and then the work is not needed.
    with contextlib.suppress(RuntimeError):
        trio.lowlevel.spawn_system_task(run)
