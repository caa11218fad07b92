"""Runs a task in only one of all processes that share a database.

The process holds a lease, which is a row. Each step is one statement, so a transaction pooler does no harm and a frozen
process holds no lock. Postgres's clock ends the lease, and the holder's own clock cancels the task before that.
"""

import os
import socket
import uuid
from collections.abc import Awaitable, Callable
from contextlib import suppress
from pathlib import Path
from typing import Final

import structlog
import trio

from host.base.errors import ServiceError, ServiceUnavailable
from host.base.polling import OutageLog
from host.services.migrations import migrate
from host.services.postgres.client import Postgres, renamed

LEASE_S: Final = 15.0
RUN_S: Final = 10.0
"""How long the task may run after a successful renewal was sent. The rest of the lease is for its clean-up."""
INTERVAL_S: Final = 2.0
ANSWER_S: Final = 4.0

# A lease that ends far ahead was given before the database's clock went back.
_TAKE: Final = """
INSERT INTO quartet_tasks.leases AS known VALUES (%s, %s, %s, %s, %s, now() + make_interval(secs => %s))
    ON CONFLICT (plugin, task) DO UPDATE
   SET term = excluded.term, machine = excluded.machine, pid = excluded.pid, ends_at = excluded.ends_at
 WHERE known.term = excluded.term OR known.ends_at NOT BETWEEN now() AND clock_timestamp() + interval '1 minute'
"""
_HOLDER: Final = "SELECT machine, pid FROM quartet_tasks.leases WHERE plugin = %s AND task = %s"
_RELEASE: Final = "DELETE FROM quartet_tasks.leases WHERE term = %s"


class Singleton:
    """One process's part in one task, for one call of `run`. `waits_for` is empty while the task runs here."""

    def __init__(self, postgres: Postgres, plugin: str, task: str, log: structlog.stdlib.BoundLogger) -> None:
        self.waits_for = "Postgres"
        # A plugin that uses up its own pool must not lose the lease.
        self._postgres = renamed(postgres, "quartet lease")
        self._key = plugin, task
        self._term = uuid.uuid4()
        self._has_table = False
        self._log = log.bind(task=task)
        self._outage = OutageLog(self._log, "the lease of a singleton task cannot be taken or renewed")

    async def run(self, work: Callable[[], Awaitable[None]], draining: trio.Event) -> None:
        """Call `work` whenever this process gets the lease. Ends when `work` does, or at `draining` while it waits."""
        async with self._postgres:
            try:
                while not draining.is_set():
                    until = await self._take()
                    if until and not draining.is_set() and await self._hold(work, until):
                        return
                    with trio.move_on_after(INTERVAL_S):
                        await draining.wait()
            finally:
                if self._has_table:
                    with trio.move_on_after(ANSWER_S, shield=True), suppress(ServiceError):
                        await self._postgres.execute(_RELEASE, [self._term])

    async def _hold(self, work: Callable[[], Awaitable[None]], until: float) -> bool:
        """Run `work` while the lease lasts. Returns whether it ended by itself."""
        self.waits_for = ""
        self._log.info("singleton task runs here")
        # The shield keeps the lease while a stopped task cleans up.
        working, renewing = trio.CancelScope(deadline=until), trio.CancelScope(shield=True)
        async with trio.open_nursery() as nursery:
            nursery.start_soon(self._renew, working, renewing)
            try:
                with working:
                    await trio.lowlevel.checkpoint()
                    await work()
                    return True
            finally:
                renewing.cancel("the task has ended")
        self.waits_for = self.waits_for or "Postgres"
        self._log.warning("singleton task was cancelled, because its lease was not renewed")
        return False

    async def _renew(self, working: trio.CancelScope, renewing: trio.CancelScope) -> None:
        with renewing:
            while not self.waits_for:
                await trio.sleep(INTERVAL_S)
                working.deadline = await self._take() or working.deadline
            working.cancel("another process has the lease")

    async def _take(self) -> float | None:
        """Take or renew the lease. Returns the time on Trio's clock until which the task may run."""
        try:
            if not self._has_table:
                await migrate(self._postgres, "quartet_tasks", Path(__file__).with_name("migrations"), breaking=())
                self._has_table = True
            until = trio.current_time() + RUN_S
            with trio.move_on_after(ANSWER_S):
                lease = *self._key, self._term, socket.gethostname(), os.getpid(), LEASE_S
                is_taken = await self._postgres.execute(_TAKE, lease)
                self._outage.recovered()
                if is_taken:
                    return until
                holder = await self._postgres.fetch_one(_HOLDER, self._key)
                if holder and self.waits_for != f"process {holder[1]}":
                    self.waits_for = f"process {holder[1]}"
                    self._log.info("singleton task waits", holder_machine=holder[0], holder_pid=holder[1])
                return None
            raise ServiceUnavailable(f"Postgres gave no answer within {ANSWER_S:g} s")
        except ServiceError as error:
            self.waits_for = self.waits_for and "Postgres"
            self._outage.failed(error)
            return None
