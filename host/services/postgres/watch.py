"""Tells a slow statement from a dead connection, for one pool.

A server that has gone silent closes no socket, and to its client it looks like a slow statement. So when an answer is
late, the watch opens one more connection and asks whichever server is now in charge whether it works on that statement.
If it does not, the watch closes the waiting connection. While nobody answers, it closes none: the server may recover.

The watch runs only while connections are lent. It also sends their heartbeats, see `pooled`.
"""

import contextlib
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
"""The time between a probe's two statements. A session that was busy throughout may be working for us."""

GRACE_S: Final = 1.0
"""How long an answer may still be under way after the server has finished its statement."""

# A session whose state is hidden or not tracked counts as busy.
_SESSIONS: Final = """
    SELECT pid, coalesce(
        state NOT LIKE 'idle%%' AND least(xact_start, query_start) < statement_timestamp() - %s * interval '1 s',
        state IS NULL OR state NOT LIKE 'idle%%'
    ), pid = pg_backend_pid()
    FROM pg_stat_activity WHERE usename = session_user AND datname = current_database()
"""


@dataclass(frozen=True, slots=True)
class _Sessions:
    """The process ids of our role's sessions on a server. Behind a pooler, our connections know other ids."""

    present: frozenset[int]
    busy: frozenset[int]
    is_direct: bool

    def may_serve(self, connection: PooledConnection) -> bool:
        """Whether the server may have a session for this connection, which is busy if the connection waits."""
        if self.is_direct:
            return connection.pgconn.backend_pid in (self.busy if connection.is_waiting() else self.present)
        return bool(self.busy) or not connection.is_waiting()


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
        self._probing: trio.CancelScope | None = None

    def start(self) -> None:
        """Begin to tick."""
        self.is_running = True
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
            return
        self.start()
        before, self._activity = self._activity, {one: one.activity for one in self.connections if not one.closed}
        still = [one for one, activity in self._activity.items() if before.get(one) == activity]
        for connection in still:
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
                sessions = await self._ask(address)
                self._doubted -= suspects.keys()
                if sessions is not None:
                    await trio.sleep(GRACE_S)
                    self._close_dead([one for one in suspects if one.activity == suspects[one]], sessions)
        finally:
            self._probing = None

    async def _ask(self, address: str) -> _Sessions | None:
        """The sessions of the server that is in charge now; None if that is no primary."""
        with trio.fail_after(PROBE_TIMEOUT_S) as scope:
            async with self.extra_connection(address) as probe:
                if connecting.began_read_only(probe.pgconn):
                    return None
                # A pooler serves its queue in order, so after this answer each earlier statement has reached a session.
                await probe.execute("SELECT 1")
                scope.deadline = trio.current_time() + OBSERVE_S + PROBE_TIMEOUT_S
                await trio.sleep(OBSERVE_S)
                rows = await (await probe.execute(_SESSIONS, [OBSERVE_S])).fetchall()
                return _Sessions(
                    present=frozenset(pid for pid, _, _ in rows),
                    busy=frozenset(pid for pid, is_busy, is_probe in rows if is_busy and not is_probe),
                    is_direct=any(is_probe and pid == probe.pgconn.backend_pid for pid, _, is_probe in rows),
                )

    def _close_dead(self, silent: list[PooledConnection], sessions: _Sessions) -> None:
        dead = [one for one in silent if not one.closed and one.is_quiet() and not sessions.may_serve(one)]
        for connection in dead:
            connection.abandon()
        if dead:
            self._on_dead()


def _spawn(work: Callable[[], Awaitable[None]]) -> None:
    """Run short work in a task of its own, for a pool has no nursery."""
    # Trio refuses while it shuts down, and then the work is not needed.
    with contextlib.suppress(RuntimeError):
        trio.lowlevel.spawn_system_task(work)
