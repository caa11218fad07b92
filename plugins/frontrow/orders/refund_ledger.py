"""Stores the refunds of an order, and keeps the order's sums, state, credit notes and events in step with them.

Every change is one transaction under the order's lock. No change calls the payment provider.
"""

import uuid
from collections import defaultdict
from collections.abc import AsyncIterator, Collection, Iterator, Sequence
from contextlib import asynccontextmanager
from dataclasses import dataclass, field, fields, replace
from datetime import datetime
from typing import Any, Final, Literal

from psycopg.types.json import Jsonb

from host.api import Postgres
from plugins.frontrow import order_state
from plugins.frontrow.core.checkout import RETRY_S
from plugins.frontrow.core.desk import order_of
from plugins.frontrow.core.items import Item, difference, items_from_json, items_to_json, scaled
from plugins.frontrow.core.payment import DISPUTE_LOST, WON_BACK, ProviderRefund
from plugins.frontrow.core.pricing import SoldPlace, lowered, price_of_all
from plugins.frontrow.orders.exchange_links import take_share
from plugins.frontrow.orders.invoices import (
    issue_credit_note,
    issue_credit_notes,
    items_of,
    prepare_change,
    prepare_changes,
)
from plugins.frontrow.orders.purchases import ORDERS_OF, REFUNDED_ORDER, Member, Purchase
from plugins.frontrow.orders.refund_states import Refund, is_about_dispute, match, moved, renewed, split, sum_of
from plugins.frontrow.orders.store import Order, Transition, lock_order, steps_in
from plugins.frontrow.pacing import paced
from plugins.frontrow.sale.order_lines import Line, lines_in
from plugins.frontrow.sale.sold_places import read_places, save_places
from plugins.frontrow.seats.batcher import records
from plugins.frontrow.trail import Event, write_events

_MOVED_TO: Final[tuple[Literal["new_order", "first_order"], ...]] = ("new_order", "first_order")
_NAMES: Final = [each.name for each in fields(Refund)]
COLUMNS: Final = ", ".join(f"refund.{name}{'::text' * name.endswith('id')}" for name in _NAMES)
"""The columns that `refund_of` reads, of the table as `refund`."""

_OF_ORDERS: Final = f"""
SELECT {COLUMNS} FROM frontrow.refunds AS refund WHERE order_id = ANY(%s::uuid[]) ORDER BY position
"""
_PURCHASE: Final = f"""
SELECT {COLUMNS}, {REFUNDED_ORDER}::text, known.id::text, source_id::text, known.state, method,
       captured - coalesce(carried, 0), coalesce(carried, 0), coalesce(at_provider, 0)
  FROM frontrow.orders AS known LEFT JOIN frontrow.exchanges AS link ON link.order_id = known.id
  LEFT JOIN frontrow.refunds AS refund ON refund.order_id = known.id
 WHERE known.id = {ORDERS_OF.format("%(order)s::uuid")} ORDER BY source_id IS NOT NULL, known.created_at, position
"""
_LOST: Final = "SELECT id, amount * (state = 'lost')::int FROM frontrow.disputes WHERE order_id = %s"
_SAVE: Final = f"""
INSERT INTO frontrow.refunds AS known ({", ".join(_NAMES)}, amount, try_at)
SELECT {", ".join(_NAMES)}, amount,
       CASE WHEN (given ->> 'is_watched')::boolean THEN clock_timestamp() + make_interval(secs => %s) END
  FROM jsonb_array_elements(%s::jsonb) WITH ORDINALITY AS changed (given, nth),
       jsonb_populate_record(NULL::frontrow.refunds, given)
 ORDER BY nth
ON CONFLICT (id) DO UPDATE
   SET {", ".join(f"{name} = excluded.{name}" for name in (*_NAMES[2:], "amount"))},
       try_at = CASE WHEN known.state = excluded.state THEN known.try_at ELSE excluded.try_at END,
       tries = CASE WHEN known.state = excluded.state THEN known.tries ELSE 0 END
"""
_SET_OVERPAID: Final = """
WITH cleared AS (DELETE FROM frontrow.overpayments WHERE order_id = %(order)s AND %(amount)s::bigint = 0)
INSERT INTO frontrow.overpayments (order_id, amount) SELECT %(order)s, %(amount)s WHERE %(amount)s::bigint > 0
    ON CONFLICT (order_id) DO UPDATE SET amount = excluded.amount
"""
_ADD_TO_EVENT: Final = """
UPDATE frontrow.outbox SET payload = payload || %s
 WHERE position = (SELECT max(position) FROM frontrow.outbox WHERE booking_id = %s AND kind = 'order.refunded')
"""


@dataclass(slots=True)
class Books:
    """The refunds of a locked order. The holder changes `refunds`, and `open_books` saves them."""

    connection: Any
    order: Order
    now: datetime
    refunds: list[Refund]
    untold: set[str] = field(default_factory=set)
    """The new entries that only restate old ones."""
    stored: dict[str, Refund] = field(init=False)
    """The refunds as they were read, by id."""

    def __post_init__(self) -> None:
        self.stored = {each.id: each for each in self.refunds}

    @property
    def has_tickets(self) -> bool:
        return self.order.state == "confirmed" and self.order.price > 0

    @property
    def owes_rest(self) -> bool:
        """Whether the order has lost its tickets, and has money for which there is no refund yet."""
        return self.order.captured > sum_of(self.refunds) and self.order.state in ("refunding", "refunded")

    @property
    def is_paid_at_desk(self) -> bool:
        return order_of(self.order.payment_id or "") is not None

    def put(self, *changed: Refund) -> None:
        """Add refunds, or replace those with the same ids."""
        self.refunds = list({each.id: each for each in (*self.refunds, *changed)}.values())

    def find(self, refund_id: str) -> Refund:
        """One of the order's refunds."""
        return next(each for each in self.refunds if each.id == refund_id)

    async def owe(self, items: Sequence[Item], reason: str, *, is_whole: bool = False, carried: int = 0) -> Refund:
        """Add a refund with its credit note, after `prepare_change`. `carried` of it pays for a new order.

        Money that came from the online payment of an earlier order returns to that order, which refunds it.
        """
        number = await issue_credit_note(self.connection, self.order.id, items)
        refund = self._new_refund(items, reason, number, is_whole=is_whole)
        first_id, returned = await take_share(self.connection, self.order.id, refund.amount - carried)
        rest = refund
        for moved_to, amount in zip(_MOVED_TO, (carried, returned), strict=True):
            if amount:
                part, rest = split(rest, amount, new_id())
                self.put(moved(replace(part, by_hand=True, moved_to=moved_to), "done", self.now))
        if rest.amount:
            self.put(rest)
        if returned:
            async with open_books(self.connection, first_id) as first:
                first.refund_moved(returned, reason)
        return refund

    def _new_refund(self, items: Sequence[Item], reason: str, credit_note: str, *, is_whole: bool) -> Refund:
        by_hand = self.is_paid_at_desk
        state: Final = "to_hand_back" if by_hand else "requested"
        return Refund(new_id(), self.order.id, tuple(items), reason, state, self.now, credit_note, is_whole, by_hand)

    def refund_moved(self, amount: int, reason: str) -> None:
        """Owe the buyer money that had moved to a new order."""
        for old in self.refunds:
            if amount and old.moved_to and old.state == "done":
                owed = self.reverse(old, amount)
                self.put(replace(owed, reason=reason, created_at=self.now))
                amount -= owed.amount
        assert not amount, "later orders have no more than the first one has moved"

    def reverse(self, old: Refund, most: int) -> Refund:
        """Undo up to `most` of a done entry today, so that its month stays as it was. Returns that part, as owed."""
        replaced, new = renewed(moved(replace(old, provider_id=""), "failed", self.now), new_id())
        owed, rest = split(new, min(most, old.amount), new_id())
        self.put(replaced, owed)
        if rest.amount:
            self.put(replace(old, id=rest.id, items=rest.items, done_at=self.now))
            self.untold.add(rest.id)
        return owed

    def _win_back(self, dispute_id: str, lost: int) -> None:
        """Lower a booked chargeback to `lost`. If it has paid a refund, that refund is owed again."""
        booked = [each for each in self.refunds if each.provider_id == dispute_id]
        won = sum_of(booked) - lost
        for old in sorted(booked, key=lambda each: each.reason != DISPUTE_LOST):
            if won > 0:
                part, won = self.reverse(old, won), won - old.amount
                if old.reason == DISPUTE_LOST:
                    self.put(moved(replace(part, by_hand=True, paid_by=WON_BACK), "done", self.now))
                    self.untold.add(part.id)

    async def divide_by_method(self) -> None:
        """After an exchange, give the desk one refund per method that the buyer has paid by."""
        waiting = [each for each in self.refunds if each.lacks_method]
        if waiting:
            await prepare_change(self.connection, self.order.id)
            saved = _purchase(await (await self.connection.execute(_PURCHASE, {"order": self.order.id})).fetchall())
            others = [each for each in saved.refunds if each.order_id != self.order.id]
            for refund in waiting if len(saved.orders) > 1 else ():
                rest, purchase = refund, replace(saved, refunds=others + self.refunds)
                for method, amount in purchase.ways_by_hand(self.order.id, refund.amount).items():
                    part, rest = split(rest, amount, new_id() if amount < rest.amount else rest.id)
                    self.put(rest, replace(part, paid_by=method))

    async def lower_price(self, amount: int, unit: int = 1) -> tuple[Item, ...]:
        """Waive a part of the order's price while it keeps its places. Returns by how much each of its lines drops."""
        places = await read_places(self.connection, self.order.id)
        return await self.reprice(lowered(places, amount, unit))

    async def reprice(self, places: Sequence[SoldPlace]) -> tuple[Item, ...]:
        """Give the order's places lower prices. Returns as `lower_price` does."""
        before = items_of(await lines_in(self.connection, self.order.id))
        await save_places(self.connection, self.order.id, places)
        price = price_of_all(places)
        await order_state.lower_price(self.connection, self.order.id, self.order.price - price)
        self.order = replace(self.order, price=price)
        drops = difference(before, items_of(await lines_in(self.connection, self.order.id)))
        return tuple(item for item in drops if item.amount)

    async def book(self, seen: Sequence[ProviderRefund], unit: int = 1) -> ProviderRefund | None:
        """Book the provider's refunds. Returns one that the order cannot afford while it keeps its tickets."""
        # `seen` may be older than the stored disputes.
        lost = dict(await (await self.connection.execute(_LOST, [self.order.id])).fetchall()) if seen else {}
        seen = [replace(each, amount=min(each.amount, lost.get(each.id, each.amount))) for each in seen]
        for dispute_id, amount in lost.items():
            self._win_back(dispute_id, amount)
        self.refunds, unexpected = match(self.refunds, seen, self.now, new_id, has_tickets=self.has_tickets)
        if not unexpected or not self.has_tickets:
            if seen and self.order.state in ("confirmed", "refunding", "refunded"):
                excess = sum(each.amount for each in unexpected)
                await self.connection.execute(_SET_OVERPAID, {"order": self.order.id, "amount": excess})
            return None
        if sum(each.amount for each in unexpected) >= self.order.price:
            return unexpected[-1]
        await prepare_change(self.connection, self.order.id)
        for theirs in unexpected:
            refund = await self.owe(await self.lower_price(theirs.amount, unit), theirs.reason)
            named = replace(next(each for each in seen if each.id == theirs.id), refund_id=refund.id)
            self.refunds, _ = match(self.refunds, [named], self.now, new_id, has_tickets=True)
        return None

    def book_expected(self, seen: Sequence[ProviderRefund]) -> bool:
        """Like `book` for a simple order, if it has owed all these refunds. Returns whether it has."""
        refunds, unexpected = match(self.refunds, seen, self.now, new_id, has_tickets=self.has_tickets)
        if not unexpected:
            self.refunds = refunds
        return not unexpected

    async def owe_rest(self) -> None:
        """Owe all money that an order without tickets still has."""
        if self.owes_rest:
            await prepare_change(self.connection, self.order.id)
            items = self.take_rest(await lines_in(self.connection, self.order.id))
            self._end_untaken(await self.owe(items, self.order.reason, is_whole=True))

    def take_rest(self, lines: Sequence[Line]) -> tuple[Item, ...]:
        """Owe again what a dispute has returned. Returns the items of all other money that the order still has."""
        rest = self.order.captured - sum_of(self.refunds)
        for kept in (each for each in self.refunds if (each.paid_by, each.state) == (WON_BACK, "done")):
            self.reverse(kept, kept.amount)
        return scaled(items_of(lines), rest)

    def owe_credited_rest(self, items: Sequence[Item], credit_note: str) -> None:
        """Add the last refund of a simple order, for the items of `take_rest`."""
        refund = self._new_refund(items, self.order.reason, credit_note, is_whole=True)
        self.put(refund)
        self._end_untaken(refund)

    def _end_untaken(self, refund: Refund) -> None:
        """The desk takes money only after the sale has succeeded."""
        if self.is_paid_at_desk and "confirmed@" not in self.order.steps:
            self.put(moved(refund, "done", self.now))


@asynccontextmanager
async def open_books(connection: Any, order_id: str) -> AsyncIterator[Books]:
    """Lock an order in the caller's transaction, and save its refunds at the end. Raises `NoOrder`.

    Whoever adds a refund sends it at once. The queue takes it over if that fails.
    """
    (books,) = await _read_books(connection, [await lock_order(connection, order_id)])
    await books.owe_rest()
    yield books
    await books.divide_by_method()
    await _save(connection, [books], RETRY_S)


@asynccontextmanager
async def open_simple_books(
    connection: Any, orders: Sequence[Order], *, queue_in_s: float = RETRY_S
) -> AsyncIterator[list[Books]]:
    """Like `open_books`, for orders from `lock_simple_orders`. The number of statements does not follow theirs.

    The queue takes new refunds over after `queue_in_s`.
    """
    all_books = await _read_books(connection, orders)
    if owing := {books.order.id: books for books in all_books if books.owes_rest}:
        lines = await prepare_changes(connection, list(owing))
        rests = dict(await paced((order_id, books.take_rest(lines[order_id])) for order_id, books in owing.items()))
        numbers = await issue_credit_notes(connection, rests)
        for order_id, books in owing.items():
            books.owe_credited_rest(rests[order_id], numbers.get(order_id, ""))
    yield all_books
    await _save(connection, all_books, queue_in_s)


async def refunds_of(postgres: Postgres, order_ids: Collection[str]) -> list[Refund]:
    """The refunds of orders, the oldest first. Replaced ones are included."""
    return [refund_of(row) for row in await postgres.fetch_all(_OF_ORDERS, [list(order_ids)])]


async def purchase_of(postgres: Postgres, order_id: str) -> Purchase:
    """The purchase that an order belongs to. It is empty for a booking without an order."""
    return _purchase(await postgres.fetch_all(_PURCHASE, {"order": order_id}))


def _purchase(rows: Sequence[Any]) -> Purchase:
    end = len(_NAMES)
    orders = {row[end + 1]: Member(*row[end + 1 :]) for row in rows}
    refunds = [each for row in rows if row[0] and (each := refund_of(row[:end])).state != "replaced"]
    return Purchase(orders, refunds, {row[0]: row[end] for row in rows})


def refund_of(row: Sequence[Any]) -> Refund:
    """A refund from `COLUMNS`."""
    values = dict(zip(_NAMES, row, strict=True))
    values["items"] = items_from_json(values["items"])
    return Refund(**values)


def new_id() -> str:
    """The id of a new refund."""
    return str(uuid.uuid4())


async def _read_books(connection: Any, orders: Sequence[Order]) -> list[Books]:
    (now,) = await (await connection.execute("SELECT clock_timestamp()")).fetchone()
    refunds: dict[str, list[Refund]] = defaultdict(list)
    cursor = await connection.execute(_OF_ORDERS, [[order.id for order in orders]])
    for refund in map(refund_of, await cursor.fetchall()):
        refunds[refund.order_id].append(refund)
    return [Books(connection, order, now, refunds[order.id]) for order in orders]


async def _save(connection: Any, all_books: Sequence[Books], queue_in_s: float) -> None:
    rows: list[dict[str, Any]] = []
    sums: dict[str, int] = {}
    steps: list[Transition] = []
    events: list[Event] = []
    additions: list[Event] = []
    for books in all_books:
        order = books.order
        changed = [each for each in books.refunds if each != books.stored.get(each.id)]
        rows += map(_row_of, changed)
        refunded = sum_of(books.refunds, "done")
        if changed or refunded != order.refunded:
            sums[order.id] = refunded
        is_settled = refunded == order.captured
        ends = order.state == "refunding" and is_settled
        if ends or (order.state == "refunded" and not is_settled):
            steps.append(Transition(order.id, "refunded" if ends else "refund_failed"))
        if not ends:
            events += _events_of(books, changed)
        elif any(each.moved_to for each in books.refunds):
            # "order.refunded" already tells of the last refund.
            about = _about(_with_news(books, changed, "refund.done"))
            additions.append(Event(order.id, order.event_id, "order.refunded", about))
    if rows:
        await connection.execute(_SAVE, [queue_in_s, records(rows)])
    if sums:
        await order_state.set_refunded(connection, sums)
    if steps:
        await steps_in(connection, steps)
    await write_events(connection, events)
    for event in additions:
        await connection.execute(_ADD_TO_EVENT, [Jsonb(event.payload), event.booking_id])


def _row_of(refund: Refund) -> dict[str, Any]:
    values = {name: getattr(refund, name) for name in (*_NAMES, "amount")}
    is_watched = refund.state in ("requested", "pending", "done") and not refund.by_hand
    is_watched |= refund.state == "failed" and is_about_dispute(refund.problem)
    return values | {"items": items_to_json(refund.items), "is_watched": is_watched}


def _events_of(books: Books, changed: Sequence[Refund]) -> Iterator[Event]:
    order = books.order
    for kind in ("refund.waiting", "refund.failed", "refund.done"):
        if news := _with_news(books, changed, kind):
            payload = _about(news) | {"currency": order.currency, "is_whole": news[0].is_whole}
            yield Event(order.id, order.event_id, kind, payload)


def _with_news(books: Books, changed: Sequence[Refund], kind: str) -> list[Refund]:
    told = (each for each in changed if each.id not in books.untold)
    return [each for each in told if _news(books.stored.get(each.id), each, books.now) == kind]


def _about(news: Sequence[Refund]) -> dict[str, Any]:
    return {"amount": sum_of(news), "refund": news[0].id if news else ""}


def _news(before: Refund | None, after: Refund, now: datetime) -> str:
    """The event that tells of a change, or "" if the buyer need not hear of it."""
    if after.state == "failed" and after.failed_at == now:
        return "refund.failed"
    if after.state == "done" and after.done_at == now:
        return "" if after.moved_to else "refund.done"
    return "refund.waiting" if _is_waiting(after) and not (before and _is_waiting(before)) else ""


def _is_waiting(refund: Refund) -> bool:
    return refund.state in ("pending", "to_hand_back") or (refund.state == "requested" and bool(refund.problem))
