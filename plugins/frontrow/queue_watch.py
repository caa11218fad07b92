"""Asks in one statement which queues in the database have work, so that the tasks of empty queues can sleep.

Work gets into a queue by a statement, or because its time comes. So the watch looks one tick after this process has
used the database, and otherwise once per second. A process works off what it has queued. The slower look finds what is
due within the next second, and what a command or a dead process has left.
"""

from collections.abc import Awaitable, Callable, Iterable
from functools import partial
from typing import Any, Final, Literal

import trio

from host.api import Postgres, ServiceError, next_tick

RELAY_LOCK: Final = 0x46524F57
"""The advisory lock of whoever updates several rows of the outbox."""
TICK_S: Final = 0.2
QUIET_TICKS: Final = 5
"""The ticks between two looks while this process does not use the database."""

Queue = Literal[
    "outbox",
    "deliveries",
    "orders",
    "refunds",
    "invoices",
    "mails",
    "cancellations",
    "reservations",
    "lost_tickets",
    "search",
    "bulk_jobs",
]
WaitForWork = Callable[[], Awaitable[None]]

_SOON: Final = f"now() + interval '{TICK_S * QUIET_TICKS:g} s'"
# Each condition must be true whenever the queue's own statement would find a row. `min` makes Postgres use the index.
_HAS_WORK: Final[dict[Queue, str]] = {
    "outbox": "SELECT min(position) IS NOT NULL FROM frontrow.outbox WHERE sent_at IS NULL",
    "deliveries": f"""SELECT min(try_at) <= {_SOON} FROM frontrow.deliveries WHERE state = 'due'
        AND subscription_id = ANY(ARRAY(SELECT id FROM frontrow.subscriptions WHERE state = 'active'))""",
    "orders": f"SELECT min(try_at) <= {_SOON} FROM frontrow.orders",
    "refunds": f"SELECT min(try_at) <= {_SOON} FROM frontrow.refunds",
    "invoices": "SELECT EXISTS (SELECT FROM frontrow.invoices_due)",
    "mails": f"SELECT min(try_at) <= {_SOON} FROM frontrow.mails WHERE state = 'due'",
    "lost_tickets": f"SELECT min(try_at) <= {_SOON} FROM frontrow.ticket_requests",
    "bulk_jobs": f"SELECT min(try_at) <= {_SOON} FROM frontrow.bulk_jobs",
    "search": "SELECT min(position) IS NOT NULL FROM frontrow.search_due",
    "cancellations": "SELECT min(refunds_until) IS NOT NULL FROM frontrow.performances",
    "reservations": """SELECT bool_or((SELECT state FROM frontrow.orders WHERE id = order_id) <> 'unpaid')
        FROM frontrow.reservations WHERE is_open""",
}
_LOOK: Final = "SELECT (SELECT coalesce(max(batch), 0) FROM frontrow.outbox), " + ", ".join(
    f"({condition})" for condition in _HAS_WORK.values()
)


class QueueWatch:
    """Wakes the one task of each queue. Nobody waits unless `run` runs."""

    def __init__(self) -> None:
        self.last_batch = 0
        """The number of the last batch that a relay had sent at the last look."""
        self._woken: dict[Queue, trio.Event] = {}

    def waiter(self, queue: Queue) -> WaitForWork:
        """A function that waits until the queue may have work, unless a look has found some since its last call."""
        return partial(self._wait, queue)

    async def _wait(self, queue: Queue) -> None:
        if queue in self._woken:
            await self._woken[queue].wait()
            self._woken[queue] = trio.Event()

    async def run(self, postgres: Postgres) -> None:
        """Look at the queues until cancelled."""
        self._woken = {queue: trio.Event() for queue in _HAS_WORK}
        earlier: set[Queue] = set()
        while True:
            before = postgres.statistics()
            found = await self._look(postgres)
            # A task runs once more when its queue is empty again, to update its gauge and to log an outage's end.
            for queue in found | earlier:
                self._woken[queue].set()
            earlier = found
            for _ in range(QUIET_TICKS):
                await next_tick(TICK_S)
                # A connection that was in use before the look may have committed after it.
                if before.in_use or postgres.statistics().acquired_total > before.acquired_total + 1:
                    break

    async def _look(self, postgres: Postgres) -> set[Queue]:
        """The queues that have work. Without an answer these are all, so that their tasks report the error."""
        try:
            row = await postgres.fetch_one(_LOOK)
        except Exception:
            return set(_HAS_WORK)
        assert row is not None
        self.last_batch, *answers = row
        return {queue for queue, has_work in zip(_HAS_WORK, answers, strict=True) if has_work}


async def try_each(work: Callable[..., Awaitable[object]], rows: Iterable[Any], at_once: int = 1) -> None:
    """Await `work(*row)` for each row of a queue, and only then raise the first error. An outage ends the work."""
    errors: list[Exception] = []
    outages: list[Exception] = []
    waiting = iter(rows)

    async def work_off() -> None:
        while not outages and (row := next(waiting, None)) is not None:
            try:
                await work(*row)
            except ServiceError as error:
                outages.append(error)
            except Exception as error:
                error.add_note(f"in the row {row}")
                errors.append(error)

    async with trio.open_nursery() as nursery:
        for _ in range(at_once):
            nursery.start_soon(work_off)
    if outages or errors:
        raise (outages or errors)[0]
