"""Stores orders: one per hold, moved by conditional updates, many per statement."""

import uuid
from collections.abc import AsyncIterator, Sequence
from dataclasses import dataclass, field
from typing import Any, Final, TypeVar

import trio
from psycopg import errors as sql_error

from host.api import HostError, Postgres, ServiceUnavailable
from plugins.frontrow.core.checkout import STEPS
from plugins.frontrow.core.desk import RESERVED
from plugins.frontrow.core.pricing import SoldPlace
from plugins.frontrow.core.tokens import Hold
from plugins.frontrow.order_state import LEASE, REST, STEP_MANY
from plugins.frontrow.orders import buyers
from plugins.frontrow.orders.checks import check_order
from plugins.frontrow.orders.models import BuyerDetails
from plugins.frontrow.orders.statements import (
    BY_HAND,
    FIND_MANY,
    FIND_SIMPLE,
    FREE,
    LOCK,
    LOCK_SIMPLE,
    NEW_MANY,
    OF_EVENT,
    OF_HOLDS,
    TEST_PAYMENTS,
)
from plugins.frontrow.queue_watch import WaitForWork
from plugins.frontrow.seats.batcher import Batcher, records

PAGE_MAX: Final = 500
_BEFORE_ALL: Final = "00000000-0000-0000-0000-000000000000"
_PAY_URL_AT: Final = 20
"""The position of the one field of `Order` that is no column."""
NEVER_S: Final = -1.0
Known = TypeVar("Known")


@dataclass(frozen=True, slots=True)
class Order:
    """An order's current state. Amounts are in the currency's smallest unit. `left_ms` is the time left to pay, by
    the database's clock.

    `pay_url` is where its buyer has to go to pay, when that was just asked for. A rehearsal's money is not real.
    """

    id: str
    event_id: int
    buyer: str
    hold_nonce: str
    seats: tuple[int, ...]
    area: int
    quantity: int
    currency: str
    price: int
    state: str
    method: str
    payment_id: str | None
    authorised: int
    captured: int
    refunded: int
    reason: str
    tries: int
    pay_by: float
    left_ms: int
    steps: str
    pay_url: str = ""
    is_rehearsal: bool = False
    asked: tuple[int, ...] = ()

    @property
    def seats_as_held(self) -> tuple[int, ...]:
        """The seats in the order of the buyer's request, until an exchange or a refund changes them."""
        return self.asked if sorted(self.asked) == sorted(self.seats) else self.seats

    @property
    def has_had_seats(self) -> bool:
        """Whether the seats were its own at some time, and so marked as sold."""
        return "claimed@" in self.steps

    @property
    def is_reserved(self) -> bool:
        """Whether it is a reservation of the box office that waits for its payment."""
        return self.method == RESERVED and self.state == "unpaid"

    @property
    def is_overdue(self) -> bool:
        """Whether its time to pay was over when it was read."""
        return self.left_ms <= 0 or self.state == "expired"

    @property
    def hold(self) -> Hold:
        return Hold(self.event_id, self.seats, self.hold_nonce, self.area, self.quantity)


@dataclass(frozen=True, slots=True)
class NewOrder:
    """An order to be made. `pay_s`: how long the buyer has to pay. The prices of its `places` add up to `price`."""

    id: str
    hold: Hold
    buyer: str
    currency: str
    price: int
    method: str
    pay_s: float
    details: BuyerDetails = field(default_factory=BuyerDetails)
    is_rehearsal: bool = False
    places: Sequence[SoldPlace] = ()


@dataclass(frozen=True, slots=True)
class Transition:
    """An order's state change. Amounts are totals and never decrease. `try_s` is the delay until the next check, or
    `NEVER_S` for none.

    With an `event` (the provider's id of it) it is made once, whoever reports it how often.
    """

    id: str
    name: str
    authorised: int = 0
    captured: int = 0
    refunded: int = 0
    payment_id: str = ""
    reason: str = ""
    try_s: float = NEVER_S
    event: str = ""
    kind: str = ""
    amount: int = 0


class NoOrder(HostError):
    """There is no order of that id."""


class OrderStore:
    """Makes, finds and moves orders. `run` must be running."""

    def __init__(
        self, postgres: Postgres, *, step_sql: str = STEP_MANY, wait_for_work: WaitForWork = trio.lowlevel.checkpoint
    ) -> None:
        self._wait_for_work = wait_for_work
        self._postgres = postgres
        self._step_sql = step_sql
        alone = (sql_error.UniqueViolation, sql_error.IntegrityError)
        self._makes = Batcher(self._make, lambda new: [new.id, new.hold.nonce], alone_after=alone)
        self._finds = Batcher(self._find, lambda order_id: [order_id])
        self._transitions = Batcher(self._apply, lambda transition: [transition.id], alone_after=alone)

    async def run(self, *, task_status: trio.TaskStatus[None] = trio.TASK_STATUS_IGNORED) -> None:
        """Process queued requests until cancelled."""
        async with trio.open_nursery() as nursery:
            for batcher in (self._makes, self._finds, self._transitions):
                await nursery.start(batcher.run)
            task_status.started()

    async def make(self, new: NewOrder) -> Order:
        """Make an order, or find the one that this hold has already. Raises as `check_order` and `made_or_found` do."""
        if (order := await self._makes.ask(new)) is None:
            async with self._postgres.transaction() as connection:
                await check_order(connection, new, new.hold.event_id, new.price)
        return made_or_found(order)

    async def find(self, order_id: str) -> Order:
        """An order. Raises `NoOrder`."""
        return _known(await self._finds.ask(order_id))

    async def apply(self, transition: Transition) -> tuple[Order, bool]:
        """Take a step if the order is where the step begins; the order then, and whether it moved.

        Raises:
            NoOrder: there is none.
            ServiceUnavailable, OutcomeUnknown: as of any statement; asking again finds out.
        """
        if STEPS[transition.name].frees:
            return _known(await self._apply_and_free(transition))
        return _known(await self._transitions.ask(transition))

    async def apply_all(self, transitions: Sequence[Transition]) -> list[tuple[Order, bool] | Exception]:
        """Steps of several orders, none of which frees seats: as `apply`, with the error of each as its answer."""
        answers = await self._transitions.ask_all(transitions)
        return [answer if isinstance(answer, Exception) else answer or _no_order() for answer in answers]

    async def pause(self, interval_s: float) -> None:
        """Sleep between two leases: for `interval_s`, and then until an order may be due."""
        await trio.sleep(interval_s)
        await self._wait_for_work()

    async def lease(self, limit: int) -> list[str]:
        """Take an exclusive lease on orders that are due. An order's lease time doubles with each lease."""
        return [row[0] for row in await self._postgres.fetch_all(LEASE, [limit])]

    async def stop_polling(self, order: Order) -> None:
        """Stop polling an order, unless it has changed since it was read."""
        await self._postgres.execute(REST, [order.id, order.state])

    async def paid_back_by_hand(self, order_ids: Sequence[str]) -> dict[str, int]:
        """How much of each order's `refunded` has bypassed the provider."""
        return dict(await self._postgres.fetch_all(BY_HAND, [list(order_ids)]))

    async def test_payments(self, order_ids: Sequence[str]) -> set[str]:
        """Those of the orders whose payment is known to be no real money, also if an earlier release has booked it."""
        return {row[0] for row in await self._postgres.fetch_all(TEST_PAYMENTS, [list(order_ids)])}

    async def pages(self, event_id: int | None) -> AsyncIterator[list[Order]]:
        """All orders, or those of one event, by id: some hundreds at a time, so that they take little memory."""
        after = _BEFORE_ALL
        while rows := await self._postgres.fetch_all(OF_EVENT, {"event": event_id, "after": after, "limit": PAGE_MAX}):
            yield [_order(row) for row in rows]
            after = rows[-1][0]

    async def _make(self, news: Sequence[NewOrder]) -> list[Order | None]:
        orders = list(map(_order, await self._postgres.fetch_all(NEW_MANY, [records(map(_columns_of_new, news))])))
        if len(orders) < len(news):
            # Theirs are there already; whoever made them has committed, or this statement would have waited.
            made = {order.hold_nonce for order in orders}
            others = [new.hold.nonce for new in news if new.hold.nonce not in made]
            orders += map(_order, await self._postgres.fetch_all(OF_HOLDS, [others]))
        by_nonce = {order.hold_nonce: order for order in orders}
        return [by_nonce.get(new.hold.nonce) for new in news]

    async def _find(self, ids: Sequence[str]) -> list[Order | None]:
        rows = await self._postgres.fetch_all(FIND_MANY, [list(ids)])
        found = {order.id: order for order in map(_order, rows)}
        return [found.get(order_id) for order_id in ids]

    async def _apply(self, transitions: Sequence[Transition]) -> list[tuple[Order, bool] | None]:
        rows = await self._postgres.fetch_all(self._step_sql, [records(map(_columns_of, transitions))])
        found = {row[0]: (_order(row[:-1]), bool(row[-1])) for row in rows}
        return [found.get(transition.id) for transition in transitions]

    async def _apply_and_free(self, transition: Transition) -> tuple[Order, bool] | None:
        async with self._postgres.transaction() as connection:
            return next(iter(await _steps(connection, self._step_sql, [transition])), None)


async def find_by_hold(connection: Any, hold: Hold) -> Order | None:
    """The order of a hold, read in the caller's transaction."""
    row = await (await connection.execute(OF_HOLDS, [[hold.nonce]])).fetchone()
    return None if row is None else _order(row)


async def insert_order(connection: Any, new: NewOrder) -> Order | None:
    """Create an order in the caller's transaction. Returns None if its hold has one. Raises as `check_order` does."""
    row = await (await connection.execute(NEW_MANY, [records([_columns_of_new(new)])])).fetchone()
    if row is None:
        await check_order(connection, new, new.hold.event_id, new.price)
    return None if row is None else _order(row)


async def insert_orders(connection: Any, news: Sequence[NewOrder]) -> list[Order]:
    """Like `insert_order`, for holds that have no orders yet. Raises as `made_or_found` does, too."""
    cursor = await connection.execute(NEW_MANY, [records(map(_columns_of_new, news))])
    made = {order.id: order for order in map(_order, await cursor.fetchall())}
    return [made.get(new.id) or made_or_found(await insert_order(connection, new)) for new in news]


async def lock_order(connection: Any, order_id: str) -> Order:
    """Lock an order until the caller's transaction ends. Raises `NoOrder`."""
    return _order(_known(await (await connection.execute(LOCK, [order_id])).fetchone()))


async def lock_simple_orders(connection: Any, order_ids: Sequence[str]) -> list[Order]:
    """Lock and read those of the orders that have no exchange, dispute or overpayment.

    The orders of an exchange have a lock order of their own, so they cannot be locked in bulk.
    """
    locked = [order_id for (order_id,) in await (await connection.execute(LOCK_SIMPLE, [list(order_ids)])).fetchall()]
    # An exchange may have ended while the lock was awaited.
    return list(map(_order, await (await connection.execute(FIND_SIMPLE, [locked])).fetchall()))


async def step_in(connection: Any, transition: Transition) -> None:
    """Take a step in the caller's transaction. A step that frees places frees them in Postgres, but not in Redis."""
    await _steps(connection, STEP_MANY, [transition])


async def steps_in(connection: Any, transitions: Sequence[Transition]) -> list[Order]:
    """Like `step_in`, for one step each of several orders. Returns the orders that have moved."""
    return [order for order, has_moved in await _steps(connection, STEP_MANY, transitions) if has_moved]


async def _steps(connection: Any, sql: str, transitions: Sequence[Transition]) -> list[tuple[Order, bool]]:
    cursor = await connection.execute(sql, [records(map(_columns_of, transitions))])
    results = [(_order(row[:-1]), bool(row[-1])) for row in await cursor.fetchall()]
    freeing = {uuid.UUID(transition.id) for transition in transitions if STEPS[transition.name].frees}
    if freed := [order.id for order, has_moved in results if has_moved and uuid.UUID(order.id) in freeing]:
        await connection.execute(FREE, {"ids": freed})
    return results


def made_or_found(order: Order | None) -> Order:
    """Raises `ServiceUnavailable` for None: an earlier order of the hold stopped the insert, and was then deleted."""
    if order is None:
        raise ServiceUnavailable("the earlier order of this hold was deleted just now; try again")
    return order


def _no_order() -> NoOrder:
    return NoOrder("there is no such order")


def _known(found: Known | None) -> Known:
    if found is None:
        raise _no_order()
    return found


def _order(row: Sequence[Any]) -> Order:
    values = list(row)
    values[4] = tuple(values[4])
    values[5] = values[5] or 0
    values[-1] = tuple(values[-1] or ())
    values.insert(_PAY_URL_AT, "")
    return Order(*values)


def _columns_of_new(new: NewOrder) -> dict[str, Any]:
    hold = new.hold
    return {
        "id": new.id,
        "event_id": hold.event_id,
        "buyer": new.buyer,
        "hold_nonce": hold.nonce,
        "seats": _array(hold.seats),
        "asked": None if hold.seats_as_asked == hold.seats else _array(hold.seats_as_asked),
        "area_id": hold.area,
        "quantity": hold.quantity,
        "currency": new.currency,
        "price": new.price,
        "method": new.method,
        **{column.name: getattr(new.details, name) for name, column in buyers.COLUMNS.items()},
        "is_rehearsal": new.is_rehearsal,
        "pay_s": new.pay_s,
        "places": [place._asdict() for place in new.places],
    }


def _array(seats: Sequence[int]) -> str:
    return "{" + ",".join(map(str, seats)) + "}"


def _columns_of(transition: Transition) -> dict[str, Any]:
    step = STEPS[transition.name]
    return {
        "id": transition.id,
        "of": ",".join(step.of),
        "to_state": step.to,
        "via": step.via,
        "authorised": transition.authorised,
        "captured": transition.captured,
        "refunded": transition.refunded,
        "payment_id": transition.payment_id,
        "reason": transition.reason,
        "try_s": transition.try_s,
        "event": transition.event,
        "kind": transition.kind,
        "amount": transition.amount,
    }
