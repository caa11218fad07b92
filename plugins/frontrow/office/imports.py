"""Books tickets that another system has sold, as orders with the price 0. They pass the claim of every sale."""

import uuid
from collections import defaultdict
from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from typing import Final, NamedTuple

import trio
from psycopg.errors import UniqueViolation

from host.api import HttpProblem, Postgres
from plugins.frontrow import problems
from plugins.frontrow.core.desk import BUYER, IMPORTED, OLD_DOOR
from plugins.frontrow.core.pricing import for_free
from plugins.frontrow.core.ticket_code import TicketPlace
from plugins.frontrow.office.desk import CLAIM_S
from plugins.frontrow.office.desk_claims import claim_in, holding, lock_places
from plugins.frontrow.office.import_plan import EarlierPerson, ImportPlan, OldTicket, language_of
from plugins.frontrow.office.operators import Operators
from plugins.frontrow.office.ticket_table import Rows
from plugins.frontrow.orders.details import DISOWN_IMPORTED
from plugins.frontrow.orders.models import HOLDERS_MAX, BuyerDetails
from plugins.frontrow.orders.store import NewOrder, Transition, insert_order, made_or_found, step_in
from plugins.frontrow.sale.hold_service import SeatSelection
from plugins.frontrow.sale.performances import Performance
from plugins.frontrow.sale.reductions import offers_of
from plugins.frontrow.sale.service import Sale
from plugins.frontrow.tickets.check_in import admit
from plugins.frontrow.tickets.mail_queue import SKIP_MAILS
from plugins.frontrow.tickets.used_places import lock_admissions
from plugins.frontrow.trail import log_action

_RUN_S: Final = 40.0  # The page then offers the rest, before the host ends the request.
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
 WHERE imported.event_id = %s AND erased_at IS NULL
"""
_DOUBTFUL: Final = "SELECT digest, booking_id FROM frontrow.doubtful_codes WHERE digest <> ALL(%s)"
_KEEP: Final = "INSERT INTO frontrow.imported_tickets VALUES (%s, %s, %s, %s, %s, %s)"
RUNS: Final = """
SELECT detail ->> 'run', min(at), actor, count(*), array_agg(DISTINCT booking_id::text)
  FROM frontrow.operations AS logged JOIN frontrow.imported_tickets ON booking_id = (detail ->> 'order')::uuid
 WHERE logged.event_id = %s AND action = 'import' AND detail ? 'run' GROUP BY 1, actor ORDER BY 2 DESC
"""
_UNDONE: Final = "import undone"
_FORGET: Final = """
WITH gone AS (DELETE FROM frontrow.imported_tickets WHERE booking_id = %s RETURNING digest, booking_id)
INSERT INTO frontrow.refunded_codes SELECT gone.* FROM gone JOIN frontrow.orders ON id = booking_id WHERE reason <> %s
"""


class _OrderKey(NamedTuple):
    """Tickets become one order if they agree in all of these."""

    purchase: str
    email: str
    buyer: str
    language: str
    area: int


async def plan_import(postgres: Postgres, sale: Sale, event_id: int, rows: Rows, *anyway: str) -> ImportPlan:
    """What an import would do now. Changes nothing. `anyway` has the digests of doubtful codes that may return."""
    if (live := await sale.live_seats.get(event_id, age_max_s=0)) is None:
        raise problems.no_event(event_id)
    earlier = {row[0]: row[1:] for row in await postgres.fetch_all(_EARLIER, {"event": event_id})}
    doubtful: dict[str, uuid.UUID] = dict(await postgres.fetch_all(_DOUBTFUL, [list(anyway)]))
    people = {row[0]: EarlierPerson(*row[1:]) for row in await postgres.fetch_all(_PEOPLE, [event_id])}
    return await trio.to_thread.run_sync(ImportPlan, rows, live, earlier, doubtful, people)


async def run_import(
    postgres: Postgres, sale: Sale, event: Performance, plan: ImportPlan, actor: str, spent_s: float = 0.0
) -> int:
    """Book each old order in one transaction, unless somebody was faster. Returns the number of tickets.

    `spent_s` is the part of the run's time that the request has already used.
    """
    count = 0
    ends_at = trio.current_time() + _RUN_S - spent_s
    run = str(uuid.uuid4())
    for tickets in _orders_of(plan.ready):
        # A browser that leaves must not leave a hold behind, which would fail the next run.
        with trio.move_on_after(CLAIM_S, shield=True), suppress(HttpProblem, UniqueViolation):
            await _book(postgres, sale, event, tickets, actor, run)
            count += len(tickets)
        await trio.lowlevel.checkpoint()
        if trio.current_time() > ends_at:
            break
    return count


async def undo_run(postgres: Postgres, operators: Operators, event_id: int, run: str, actor: str) -> None:
    """End a run's orders without e-mails, and forget their codes. Orders on which a guest may rely stay."""
    with trio.move_on_after(_RUN_S):
        for order_id in next((row[-1] for row in await postgres.fetch_all(RUNS, [event_id]) if row[0] == run), ()):
            # The codes go last, so the page still offers the rest after a failure.
            with trio.move_on_after(CLAIM_S, shield=True):
                if await postgres.fetch_one(DISOWN_IMPORTED, [order_id]):
                    await operators.refund(order_id, _UNDONE, actor)
                    await postgres.execute(_FORGET, [order_id, _UNDONE])
            await trio.lowlevel.checkpoint()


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


async def _book(
    postgres: Postgres, sale: Sale, event: Performance, tickets: Sequence[OldTicket], actor: str, run: str
) -> None:
    order_id = str(uuid.uuid4())
    row = tickets[0].row
    area = tickets[0].area
    holders = [each.holder for each in tickets]
    buyer = BuyerDetails(
        name=row["buyer"] or holders[0], email=row["email"], language=language_of(row), holders=holders
    )
    seats = tuple(each.seat for each in tickets if each.seat)
    wanted = SeatSelection(event.event_id, "", seats, area, len(tickets) - len(seats))
    seat_map = await sale.venues.require(event.event_id)
    async with holding(sale.hold_service, wanted) as hold, postgres.transaction() as connection:
        if any(each.is_checked_in for each in tickets):
            await lock_admissions(connection, event.event_id)
        await lock_places(connection, hold)
        new = NewOrder(order_id, hold, f"{BUYER} {order_id}", event.currency or "EUR", 0, IMPORTED, CLAIM_S, buyer)
        new = replace(new, places=for_free(offers_of(seat_map, hold)))
        await claim_in(connection, made_or_found(await insert_order(connection, new)))
        await step_in(connection, Transition(order_id, "capture", 0, 0))
        for nth, each in enumerate(tickets, 1):
            note = " · ".join(filter(None, (each.row[name] for name in ("order", "product", "price"))))
            place = (area, nth) if area else (each.seat, 0)
            await connection.execute(_KEEP, [each.digest, event.event_id, order_id, *place, note])
            if each.is_checked_in:
                await admit(connection, event.event_id, TicketPlace(uuid.UUID(order_id).bytes, *place), OLD_DOOR)
        await connection.execute(SKIP_MAILS, [order_id])
        await log_action(connection, actor, "import", event.event_id, {"order": order_id, "run": run})
