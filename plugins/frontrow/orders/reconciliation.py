"""Compares every order with the payment provider's records.

Orders with something left to do are counted as under way: what they owe is on its way, and the invariants watch it.
An order that the provider refuses to tell of has no money there. One without an answer is listed, and the others go on.
"""

from dataclasses import asdict, dataclass, field, replace
from typing import Any, Final

import trio

from host.api import OutcomeUnknown
from plugins.frontrow.core.checkout import FINAL
from plugins.frontrow.core.desk import WITHOUT_PROVIDER
from plugins.frontrow.core.payment import Payment
from plugins.frontrow.orders.payments import PaymentProvider, Refused, in_background
from plugins.frontrow.orders.store import Order, OrderStore

AT_ONCE_MAX: Final = 8
"""Questions to the provider at one time."""
_SILENCES_MAX: Final = 16
"""After so many questions in a row without an answer, the provider is down, and is asked no more."""


@dataclass(frozen=True, slots=True)
class Difference:
    """One order as recorded by the sale and by the provider. Amounts are in the currency's smallest unit."""

    order_id: str
    state: str
    what: str
    ours: int
    theirs: int


@dataclass(slots=True)
class Reconciliation:
    """The result. `ours` and `theirs` are the balances of the compared orders; they need a single currency.

    `unanswered` has the ids of the orders that the provider gave no answer about. `rehearsals` were left out.
    """

    orders: int = 0
    under_way: int = 0
    ours: int = 0
    theirs: int = 0
    differences: list[Difference] = field(default_factory=list)
    compared: int = 0
    unanswered: list[str] = field(default_factory=list)
    rehearsals: int = 0

    def document(self) -> dict[str, Any]:
        """For printing."""
        document = {"orders": self.orders, "under_way": self.under_way}
        left_out = {"unanswered": self.unanswered, "rehearsals": self.rehearsals}
        found = {"differences": list(map(asdict, self.differences))}
        return document | found | {name: value for name, value in left_out.items() if value}


def differences(order: Order, payment: Payment | None) -> list[Difference]:
    """Where an order that is over and its payment differ. The order's `refunded` must not count cash."""
    captured = 0 if payment is None else payment.captured
    refunded = 0 if payment is None else payment.refunded
    reserved = payment.authorised if payment is not None and payment.state == "authorised" else 0
    pairs = (("captured", order.captured, captured), ("refunded", order.refunded, refunded), ("reserved", 0, reserved))
    return [Difference(order.id, order.state, what, ours, theirs) for what, ours, theirs in pairs if ours != theirs]


async def reconcile(
    store: OrderStore, provider: PaymentProvider, event_id: int | None = None, *, with_rehearsals: bool = True
) -> Reconciliation:
    """Compare all orders, or those of one event. Changes nothing.

    Raises:
        OutcomeUnknown: the provider answered about no order, or the database gave no answer.
        ServiceUnavailable: the database is away.
    """
    found = Reconciliation()
    turns = trio.Semaphore(AT_ONCE_MAX)
    errors: list[OutcomeUnknown] = []
    silences = 0

    async def compare(order: Order) -> None:
        nonlocal silences
        async with turns:
            if silences >= _SILENCES_MAX:
                found.unanswered.append(order.id)
                return
            try:
                with in_background():
                    payment = await provider.find(order.id)
            except Refused:
                payment = None
            except OutcomeUnknown as error:
                errors.append(error)
                silences += 1
                found.unanswered.append(order.id)
                return
        silences = 0
        found.differences += differences(order, payment)
        found.compared += 1
        found.ours += order.captured - order.refunded
        found.theirs += payment.captured - payment.refunded if payment else 0

    async for page in store.pages(event_id):
        found.orders += len(page)
        by_hand = await store.paid_back_by_hand([order.id for order in page])
        test_payments = await store.test_payments([order.id for order in page])
        async with trio.open_nursery() as nursery:
            for order in page:
                if order.method in WITHOUT_PROVIDER:
                    continue
                if not with_rehearsals and (order.is_rehearsal or order.id in test_payments):
                    found.rehearsals += 1
                elif order.state in FINAL:
                    nursery.start_soon(compare, replace(order, refunded=order.refunded - by_hand.get(order.id, 0)))
                else:
                    found.under_way += 1
    if errors and not found.compared:
        raise errors[-1]
    return found
