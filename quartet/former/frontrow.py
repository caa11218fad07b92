"""FrontRow's former names."""

from collections.abc import Awaitable, Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from datetime import datetime
from decimal import Decimal
from functools import partial
from types import SimpleNamespace
from typing import Any, Final, NamedTuple, cast
from uuid import UUID

import trio
from babel.dates import format_datetime

from host.api import OutageLog as OutageLog
from host.api import Postgres, ServiceError, SideJob, operations_of, run_polling
from plugins.frontrow.core.desk import desk_payment, order_of
from plugins.frontrow.core.payment import Payment, ProviderRefund
from plugins.frontrow.office import audit_routes, operator_routes
from plugins.frontrow.office.app import invoice_pages, order_pages, place_pages
from plugins.frontrow.office.order_changes import OrderChanges
from plugins.frontrow.orders.checkout import Checkout
from plugins.frontrow.orders.disputes import _SELECT, Dispute
from plugins.frontrow.orders.invoices import prepare_change
from plugins.frontrow.orders.payment_router import PaymentRouter
from plugins.frontrow.orders.payments import PaymentProvider
from plugins.frontrow.orders.refund_ledger import open_books, purchase_of
from plugins.frontrow.orders.refund_states import moved
from plugins.frontrow.orders.refunds import AT_ONCE_MAX
from plugins.frontrow.orders.routes import OrderRoutes
from plugins.frontrow.orders.stripe.webhooks import StripeWebhooks
from plugins.frontrow.outbox.webhook_routes import WebhookRoutes
from plugins.frontrow.sale import booking_routes, event_routes, order_lines, waiting_room_routes
from plugins.frontrow.sale.performances import Performances
from plugins.frontrow.sale.plan_text import seat_batches
from plugins.frontrow.sale.venue_plan import VenuePlan
from plugins.frontrow.seats.claims import BatchedClaims, Claim, Claimed
from plugins.frontrow.seats.inventory import Inventory
from plugins.frontrow.service import Plugin
from plugins.frontrow.stampede.chaos.faults import ALL_FAULTS, EndSessions, Fault, Record
from plugins.frontrow.stampede.chaos.trials import STRIKE_AT
from plugins.frontrow.stampede.demo.faults import note_fault, strike_stand
from plugins.frontrow.stampede.demo.stand import Stand
from plugins.frontrow.stampede.run_routes import RunRoutes
from plugins.frontrow.stampede.runs import LiveRun
from plugins.frontrow.stampede.strategies.routes import ComparisonRoutes
from plugins.frontrow.texts import Language
from plugins.frontrow.tickets.routes import TicketRoutes

AUDIT_OPERATIONS: Final = operations_of(audit_routes.AuditRoutes)
BOOKING_OPERATIONS: Final = operations_of(booking_routes.BookingRoutes)
COMPARISON_OPERATIONS: Final = operations_of(ComparisonRoutes)
EVENT_OPERATIONS: Final = operations_of(event_routes.EventRoutes)
OPERATOR_OPERATIONS: Final = operations_of(operator_routes.OperatorRoutes)
ORDER_OPERATIONS: Final = operations_of(OrderRoutes)
RUN_OPERATIONS: Final = operations_of(RunRoutes)
STRIPE_OPERATIONS: Final = operations_of(StripeWebhooks)
TICKET_OPERATIONS: Final = operations_of(TicketRoutes)
WAITING_ROOM_OPERATIONS: Final = operations_of(waiting_room_routes.WaitingRoomRoutes)
WEBHOOK_OPERATIONS: Final = operations_of(WebhookRoutes)

LISTED_MAX: Final = 100
INTERVAL_S: Final = 1.0
"""The greatest age of a metric. Each scrape now reads the current values."""
KEEPER_ANSWERS_S: Final = 0.0
"""A scan no longer waits for the keeper."""
KEEP_LINES_OF_ORDER: Final = order_lines._KEEP.format(which="known.id = %(order)s")
LOOK_INTERVAL_S: Final = 2.0
EVENTS_CACHED_MAX: Final = 0
"""`Inventory` no longer keeps seat ids. `Venues` keeps the seat maps."""
TICKET_HEADER: Final = "x-queue-ticket"

_CAPTURED: Final = "SELECT captured FROM frontrow.orders WHERE id = %s AND payment_id = %s"


class DemoPaymentProvider(PaymentRouter):
    """Asks `simulated` about demo sales, and `real` about all others."""

    def _of_desk(self, payment_id: str, amount: int) -> None:
        return None


class DeskPaymentProvider(PaymentRouter):
    """Answers for payments at the desk. With `postgres` it also confirms their refunds, as in release 0.1.1."""

    def __init__(self, provider: PaymentProvider, postgres: Postgres | None = None) -> None:
        super().__init__(provider, provider)
        self._postgres = postgres

    async def refund(self, payment_id: str, amount: int, refund_id: str = "", attempt: int = 0) -> Payment:
        if self._postgres is None or (paid := self._of_desk(payment_id, 0)) is None:
            return await super().refund(payment_id, amount, refund_id, attempt)
        captured = int(await self._postgres.fetch_value(_CAPTURED, [paid.order_id, payment_id]) or 0)
        return desk_payment(paid.order_id, captured, min(amount, captured))


async def book_external_refund(
    postgres: Postgres, checkout: Checkout, order_id: str, refunded: int, reason: str
) -> None:
    """Book that at least `refunded` in all has gone back to the buyer, for this `reason`. Safe to repeat.

    It asks the provider first, so that no refund is booked twice. It raises what `Refunds.compare` raises.
    """
    order = await checkout.store.find(order_id)
    if order_of(order.payment_id or "") is not None:
        await _book_handed_back(postgres, checkout, order_id, refunded, reason)
    elif payment := await checkout.provider.find(order_id):
        seen = {each.id: replace(each, reason=reason) for each in payment.all_refunds}
        # The payment's own id names the part of the total that the provider does not list as single refunds.
        rest = min(refunded, payment.captured) - sum(each.amount for each in payment.refunds if each.state != "failed")
        if rest > (seen[payment.id].amount if payment.id in seen else 0):
            seen[payment.id] = ProviderRefund(payment.id, rest, "done", reason)
        await checkout.refunds.accept(order_id, replace(payment, refunds=tuple(seen.values())))


async def _book_handed_back(postgres: Postgres, checkout: Checkout, order_id: str, refunded: int, reason: str) -> None:
    async with postgres.transaction() as connection, open_books(connection, order_id) as books:
        order = books.order
        excess = order.price - (order.captured - refunded) if order.state == "confirmed" else 0
        if 0 < excess < order.price:
            await prepare_change(connection, order_id)
            books.put(moved(await books.owe(await books.lower_price(excess), reason), "done", books.now))
    if excess > 0 and refunded >= order.captured:
        await checkout.refund(order_id, reason)
        for refund in await checkout.refunds.of_order(order_id):
            await checkout.refunds.hand_back(refund.id, "book_external_refund")


async def seat_ids(self: Inventory, event_id: int) -> frozenset[int]:
    """The ids of an event's seats, empty when it is not on public sale."""
    return frozenset(seat["id"] for seat in await self.seats(event_id))


async def refund_some(self: OrderChanges) -> int:
    """Send the next refunds that are due. Returns how many."""
    return await self._refunds.settle_due()


async def run_refunds(self: OrderChanges) -> None:
    """Send due refunds until cancelled."""
    job = SideJob(self._refunds._log, "parts of orders are not refunded now")
    await run_polling(partial(refund_some, self), LOOK_INTERVAL_S, job, AT_ONCE_MAX)


def short_time(time: datetime, language: Language) -> str:
    """A date and a time in few letters."""
    return format_datetime(time, "short", locale=language)


def _parts_of(pages: order_pages.OrderPages) -> tuple[Any, ...]:
    """The arguments for further pages of an order, with a guard that adds no route."""
    guard = SimpleNamespace(office=pages._office, add=lambda *_, **__: None, add_action=lambda *_, **__: None)
    return guard, pages._ctx, pages._page


async def invoice(self: order_pages.OrderPages, order_id: UUID) -> Any:
    return await invoice_pages.InvoicePages(*_parts_of(self)).invoice(order_id)


async def change_places(self: order_pages.OrderPages, order_id: UUID) -> Any:
    return await place_pages.PlacePages(*_parts_of(self)).change_places(order_id)


# Quartet never sends this text. Callers derive the `sql` of `SeatClaims` from it.
CLAIM: Final = """
WITH wanted AS MATERIALIZED (
    SELECT id FROM frontrow.seats
     WHERE id = ANY(%(seats)s::bigint[]) AND event_id = %(event)s AND booking_id IS NULL
     ORDER BY id
       FOR UPDATE
), won AS (
    UPDATE frontrow.seats AS seat
       SET booking_id = %(booking)s
      FROM wanted
     WHERE seat.id = wanted.id
       AND (SELECT count(*) FROM wanted) = cardinality(%(seats)s::bigint[])
    RETURNING seat.id
), booking AS (
    INSERT INTO frontrow.bookings (id, event_id, buyer)
    SELECT %(booking)s, %(event)s, %(buyer)s WHERE EXISTS (SELECT FROM won)
), sale AS (
    INSERT INTO frontrow.booking_seats (booking_id, seat_id) SELECT %(booking)s, id FROM won
)
SELECT id FROM won WHERE frontrow.require_whole((SELECT count(*) FROM won) = cardinality(%(seats)s::bigint[]))
"""


class SeatClaims(BatchedClaims):
    """Sends each claim alone, and needs no `run`. Another `sql` has the parameters and the row count of `CLAIM`."""

    def __init__(self, postgres: Postgres, *, sql: str = CLAIM) -> None:
        super().__init__(postgres)
        self.batcher = cast(Any, SimpleNamespace(ask=self._ask))
        if sql != CLAIM:
            self.send = partial(self._send_own, sql)

    async def _ask(self, claim: Claim) -> Claimed:
        return (await self.send([Claim(str(UUID(str(claim.booking_id))), claim.event_id, claim.seats, claim.buyer)]))[0]

    async def _send_own(self, sql: str, claims: Sequence[Claim]) -> list[Claimed]:
        (one,) = claims
        values = {"seats": list(one.seats), "event": one.event_id, "booking": one.booking_id, "buyer": one.buyer}
        self.statements_total += 1
        return ["won" if await self._postgres.execute(sql, values) == len(one.seats) else "lost"]


@dataclass(frozen=True, slots=True)
class DemoFault:
    """A fault of a single run."""

    name: str
    title: str
    sentence: str
    strike: Callable[[Stand], Awaitable[Record]] | None = None
    has_own_redis: bool = False
    ends_claim: Callable[[int, float], bool] | None = None
    leaving: int = 0


@dataclass(slots=True, eq=False)
class Striker:
    """Strikes one run with one fault. `live` must be set before the run's first buyer asks."""

    fault: DemoFault
    stand: Stand
    live: LiveRun = field(init=False)

    async def midway(self) -> None:
        if self.fault.strike is not None:
            with suppress(ServiceError):
                await self.stand.redis.ping()
            self.note().update(await self.fault.strike(self.stand))
        elif self.fault.leaving:
            self.note().update(winners_leaving=self.fault.leaving)

    def note(self) -> Record:
        return note_fault(self.live, self.fault.name, self.fault.sentence)


class EndingClaims(SeatClaims):
    """Claims whose sessions Postgres ends, after a fifth of the seats."""

    def __init__(self, striker: Striker, ends_claim: Callable[[int, float], bool]) -> None:
        super().__init__(striker.stand.postgres)

        async def send_first(claims: Sequence[Claim]) -> list[Claimed]:
            spared = striker.live.head["seats"] // STRIKE_AT
            self.send = EndSessions(ends_claim).around(self._carry_out, self._postgres, spared, striker.note)
            return await self.send(claims)

        self.send = send_first


def _demo_fault(fault: Fault) -> DemoFault:
    async def strike(stand: Stand) -> Record:
        record: Record = {}
        await strike_stand(fault, stand, cast(LiveRun, SimpleNamespace(finished=trio.Event())), record)
        return record

    ends = fault.strike.goes_on if isinstance(fault.strike, EndSessions) else None
    midway = None if ends or fault.leaving else strike
    return DemoFault(fault.name, fault.title, fault.demo_sentence, midway, fault.has_own_redis, ends, fault.leaving)


DEMO_FAULTS: Final = {fault.name: _demo_fault(fault) for fault in ALL_FAULTS if fault.demo_sentence}


def seats_text(plan: VenuePlan) -> str:
    """All seats of a plan in one JSON array."""
    return f"[{','.join(batch[1:-1] for batch in seat_batches(plan))}]"


TWO_CATEGORIES: Final = (
    "Row {row} of the file: the category “{value}” differs from that in row {other} of the file. "
    "A row of seats has one category."
)


class Link(NamedTuple):
    """One exchange."""

    order_id: str
    source_id: str
    first_id: str
    carried: int
    at_provider: int


async def links_of(postgres: Postgres, order_id: str) -> tuple[Link | None, list[Link]]:
    """The exchange that made an order, and those that took tickets from it."""
    orders = list((await purchase_of(postgres, order_id)).orders.values())
    links = {
        each.id: Link(each.id, each.source_id, orders[0].id, each.carried, each.at_provider)
        for each in orders
        if each.source_id and order_id in (each.id, each.source_id)
    }
    return links.pop(order_id, None), list(links.values())


async def check_payments(self: Plugin) -> None:
    """The payment provider works in both directions."""
    await self.check_attention("payments")


async def tax_rates(self: Performances, event_id: int) -> dict[str, Decimal]:
    """The tax that each tier's price contains, in per cent, by the tier's code."""
    query = "SELECT code, tax_rate FROM frontrow.tiers WHERE event_id = %s"
    return dict(await self._postgres.fetch_all(query, [event_id]))


async def open_disputes(postgres: Postgres) -> list[Dispute]:
    """The undecided disputes, most urgent first."""
    rows = await postgres.fetch_all(f"{_SELECT} WHERE state = 'open' ORDER BY due_by LIMIT %s", [LISTED_MAX])
    return [Dispute(*row) for row in rows]
