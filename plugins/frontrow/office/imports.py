"""Books tickets that another system has sold, as orders with the price 0. They pass the claim of every sale."""

import uuid
from collections import defaultdict
from collections.abc import Iterator, Sequence
from contextlib import AsyncExitStack
from dataclasses import replace
from typing import Any, Final, NamedTuple

import trio
from psycopg.errors import UniqueViolation

from host.api import HttpProblem, Postgres
from plugins.frontrow import problems
from plugins.frontrow.core.desk import BUYER, IMPORTED, OLD_DOOR
from plugins.frontrow.core.pricing import for_free
from plugins.frontrow.core.ticket_code import TicketPlace
from plugins.frontrow.core.tokens import Hold
from plugins.frontrow.office.bulk_jobs import BulkJobs, Job, Progress, Step, steps_of
from plugins.frontrow.office.desk import CLAIM_S
from plugins.frontrow.office.desk_claims import claim_in, holding, lock_places
from plugins.frontrow.office.import_plan import EarlierPerson, ImportPlan, OldTicket, language_of
from plugins.frontrow.office.ticket_table import Rows
from plugins.frontrow.orders.checkout import Checkout
from plugins.frontrow.orders.details import DISOWN_IMPORTED
from plugins.frontrow.orders.models import HOLDERS_MAX, BuyerDetails
from plugins.frontrow.orders.store import NewOrder, Transition, insert_orders, steps_in
from plugins.frontrow.pacing import fetch_paced, paced
from plugins.frontrow.sale.hold_service import SeatSelection
from plugins.frontrow.sale.reductions import offers_of
from plugins.frontrow.sale.service import Sale
from plugins.frontrow.sale.venues import SeatMap
from plugins.frontrow.seats.batcher import records
from plugins.frontrow.tickets.check_in import admit
from plugins.frontrow.tickets.mail_queue import SKIP_MAILS
from plugins.frontrow.tickets.used_places import lock_admissions
from plugins.frontrow.trail import log_actions

_TICKETS_PER_STEP: Final = 100
_EARLIER: Final = """
SELECT digest, place_id, (booking_id, place_id, nth) IN (
       SELECT booking_id, place_id, nth FROM frontrow.valid_tickets WHERE event_id = %(event)s AND issue = 0),
       nth, booking_id, (SELECT buyer_name FROM frontrow.orders WHERE id = booking_id)
  FROM frontrow.imported_tickets WHERE event_id = %(event)s
"""
_PEOPLE: Final = """
SELECT digest, coalesce(nullif(holders[coalesce(nullif(nth, 0), array_position(seats, place_id))], ''), buyer_name),
       buyer_name, buyer_email
  FROM frontrow.imported_tickets AS imported JOIN frontrow.orders ON id = booking_id
 WHERE imported.event_id = %(event)s AND erased_at IS NULL
"""
_DOUBTFUL: Final = "SELECT digest, booking_id FROM frontrow.doubtful_codes WHERE digest <> ALL(%(anyway)s)"
_KEEP: Final = """
INSERT INTO frontrow.imported_tickets SELECT * FROM json_populate_recordset(NULL::frontrow.imported_tickets, %s::json)
"""
RUNS: Final = """
SELECT detail ->> 'run', min(at), actor, count(*), array_agg(DISTINCT booking_id::text)
  FROM frontrow.operations AS logged JOIN frontrow.imported_tickets ON booking_id = (detail ->> 'order')::uuid
 WHERE logged.event_id = %s AND action = 'import' AND detail ? 'run' GROUP BY 1, actor ORDER BY 2 DESC
"""
_UNDONE: Final = "import undone"
_FORGET: Final = """
WITH gone AS (DELETE FROM frontrow.imported_tickets WHERE booking_id = ANY(%s::uuid[]) RETURNING digest, booking_id)
INSERT INTO frontrow.refunded_codes SELECT gone.* FROM gone JOIN frontrow.orders ON id = booking_id WHERE reason <> %s
"""


class _OrderKey(NamedTuple):
    """Tickets become one order if they agree in all of these."""

    purchase: str
    email: str
    buyer: str
    language: str
    area: int


class _OldCode(NamedTuple):
    seat: int
    digest: str
    note: str
    is_checked_in: bool


class _OldOrder(NamedTuple):
    """An item of an import's step. `buyer` has fields of `BuyerDetails`."""

    area: int
    buyer: dict[str, Any]
    codes: Sequence[_OldCode]


async def plan_import(postgres: Postgres, sale: Sale, event_id: int, rows: Rows, *anyway: str) -> ImportPlan:
    """What an import would do now. Changes nothing. `anyway` has the digests of doubtful codes that may return."""
    if (live := await sale.live_seats.get(event_id, age_max_s=0)) is None:
        raise problems.no_event(event_id)
    earlier = {row[0]: row[1:] for row in await fetch_paced(postgres, _EARLIER, {"event": event_id})}
    doubtful: dict[str, uuid.UUID] = dict(await fetch_paced(postgres, _DOUBTFUL, {"anyway": list(anyway)}))
    rows_of_people = await fetch_paced(postgres, _PEOPLE, {"event": event_id})
    people = dict(await paced((row[0], EarlierPerson(*row[1:])) for row in rows_of_people))
    return await trio.to_thread.run_sync(ImportPlan, rows, live, earlier, doubtful, people)


async def start_import(jobs: BulkJobs, plan: ImportPlan, actor: str) -> Progress:
    """Book each old order of the plan, unless somebody is faster. The job's id names the run."""
    steps = await trio.to_thread.run_sync(list, _steps_of(plan.ready))
    return await jobs.start("import", plan.event.event_id, actor, steps)


async def start_undo(postgres: Postgres, jobs: BulkJobs, event_id: int, run: str, actor: str) -> Progress:
    """Stop a run, end its orders without e-mails, and forget their codes. Orders on which a guest may rely stay."""
    order_ids = next((row[-1] for row in await postgres.fetch_all(RUNS, [event_id]) if row[0] == run), ())
    if order_ids:
        await jobs.drop(run)
    return await jobs.start("undo import", event_id, actor, steps_of(order_ids))


async def import_some(postgres: Postgres, sale: Sale, job: Job, items: list[Any]) -> int:
    """A step of an import. Returns the number of tickets."""
    orders = [_OldOrder(area, buyer, [_OldCode(*code) for code in codes]) for area, buyer, codes in items]
    try:
        await _book(postgres, sale, job, orders)
    except HttpProblem, UniqueViolation:
        # One order's taken place must not stop the others.
        return 0 if len(items) == 1 else sum([await import_some(postgres, sale, job, [each]) for each in items])
    return sum(len(order.codes) for order in orders)


async def undo_some(checkout: Checkout, job: Job, order_ids: list[str]) -> int:
    """A step of undoing an import. Returns the number of orders."""
    postgres = checkout.postgres
    states: dict[str, str] = dict(await postgres.fetch_all(DISOWN_IMPORTED, [order_ids]))
    details = [{"order": order_id, "reason": _UNDONE, "state": state} for order_id, state in states.items()]
    await log_actions(postgres, job.actor, "refund", job.event_id, details)
    ended = await checkout.refunds.end_simple(list(states), _UNDONE)
    for order_id in states.keys() - set(ended):
        await checkout.refund(order_id, _UNDONE)
    # The codes go last, so the page still offers the rest after a failure.
    await postgres.execute(_FORGET, [list(states), _UNDONE])
    return len(states)


def _steps_of(tickets: Sequence[OldTicket]) -> Iterator[Step]:
    orders: list[_OldOrder] = []
    size = 0
    for order in map(_old_order, _orders_of(tickets)):
        orders.append(order)
        size += len(order.codes)
        if size >= _TICKETS_PER_STEP:
            yield Step(size, orders)
            orders = []
            size = 0
    if orders:
        yield Step(size, orders)


def _old_order(tickets: Sequence[OldTicket]) -> _OldOrder:
    row = tickets[0].row
    holders = [each.holder for each in tickets]
    buyer = {
        "name": row["buyer"] or holders[0],
        "email": row["email"],
        "language": language_of(row),
        "holders": holders,
    }
    codes = [_OldCode(each.seat, each.digest, _note_of(each), each.is_checked_in) for each in tickets]
    return _OldOrder(tickets[0].area, buyer, codes)


def _note_of(ticket: OldTicket) -> str:
    return " · ".join(filter(None, (ticket.row[name] for name in ("order", "product", "price"))))


def _orders_of(tickets: Sequence[OldTicket]) -> Iterator[list[OldTicket]]:
    """The tickets of each order, sorted as a hold sorts its seats."""
    orders: dict[_OrderKey, list[OldTicket]] = defaultdict(list)
    for ticket in tickets:
        row = ticket.row
        purchase = row["order"] or row["email"] or row["code"]
        orders[_OrderKey(purchase, row["email"], row["buyer"], language_of(row), ticket.area)].append(ticket)
    for order in orders.values():
        for at in range(0, len(order), HOLDERS_MAX):
            yield sorted(order[at : at + HOLDERS_MAX], key=lambda ticket: ticket.seat)


async def _book(postgres: Postgres, sale: Sale, job: Job, orders: Sequence[_OldOrder]) -> None:
    """Book all of the orders in one transaction, or none."""
    assert job.event_id is not None
    event = await sale.venues.newest(job.event_id)
    async with AsyncExitStack() as stack:
        holds = [await stack.enter_async_context(holding(sale.hold_service, _wanted(event, each))) for each in orders]
        news = await paced(_new_order(event, *pair) for pair in zip(holds, orders, strict=True))
        connection = await stack.enter_async_context(postgres.transaction())
        if any(code.is_checked_in for order in orders for code in order.codes):
            await lock_admissions(connection, event.event_id)
        await lock_places(connection, *holds)
        await claim_in(connection, *await insert_orders(connection, news))
        await steps_in(connection, [Transition(new.id, "capture") for new in news])
        await _keep_codes(connection, event.event_id, dict(zip((new.id for new in news), orders, strict=True)))
        await connection.execute(SKIP_MAILS, [[new.id for new in news]])
        details = [{"order": new.id, "run": job.id} for new in news]
        await log_actions(connection, job.actor, "import", event.event_id, details)


def _wanted(event: SeatMap, order: _OldOrder) -> SeatSelection:
    seats = tuple(code.seat for code in order.codes if code.seat)
    return SeatSelection(event.event_id, "", seats, order.area, len(order.codes) - len(seats))


def _new_order(event: SeatMap, hold: Hold, order: _OldOrder) -> NewOrder:
    order_id = str(uuid.uuid4())
    buyer = BuyerDetails(**order.buyer)
    new = NewOrder(order_id, hold, f"{BUYER} {order_id}", event.currency or "EUR", 0, IMPORTED, CLAIM_S, buyer)
    return replace(new, places=for_free(offers_of(event, hold)))


async def _keep_codes(connection: Any, event_id: int, orders: dict[str, _OldOrder]) -> None:
    rows = []
    for order_id, order in orders.items():
        for number, code in enumerate(order.codes, 1):
            place_id, nth = (order.area, number) if order.area else (code.seat, 0)
            ticket = {"event_id": event_id, "booking_id": order_id, "place_id": place_id, "nth": nth}
            rows.append(ticket | {"digest": code.digest, "note": code.note})
            if code.is_checked_in:
                await admit(connection, event_id, TicketPlace(uuid.UUID(order_id).bytes, place_id, nth), OLD_DOOR)
    await connection.execute(_KEEP, [records(rows)])
