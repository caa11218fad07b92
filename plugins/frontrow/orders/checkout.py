"""Takes orders from the hold to the receipt, by the table in `core.checkout`.

The paying request, a webhook or the background task may advance an order. Every step is conditional and every call to
the provider is idempotent, so they may overlap. No row is locked during such a call. A call without an answer is
repeated later: a timeout never fails an order.
"""

from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from typing import Final

import structlog
import trio
from cachetools import LRUCache

from host.api import HttpProblem, OutcomeUnknown, Postgres, ServiceError, ServiceUnavailable, SideJob
from plugins.frontrow.core.checkout import (
    FINAL,
    MAY_GET_MONEY,
    NEVER,
    REHEARSAL_OVER,
    RETRY_S,
    event_of_loss,
    event_of_money,
    next_action,
)
from plugins.frontrow.core.demo_ids import is_demo
from plugins.frontrow.core.desk import desk_payment
from plugins.frontrow.core.payment import Payment
from plugins.frontrow.core.tokens import Hold
from plugins.frontrow.order_state import LOOK_NOW
from plugins.frontrow.orders.buyers import other_details, read_buyer
from plugins.frontrow.orders.details import correct_buyer
from plugins.frontrow.orders.document import unless_declined
from plugins.frontrow.orders.models import OrderRequest
from plugins.frontrow.orders.payment_mode import PaymentMode
from plugins.frontrow.orders.payment_reports import Report
from plugins.frontrow.orders.payment_steps import PaymentSteps
from plugins.frontrow.orders.payments import KeyRefused, NotStarted, PaymentProvider, Refused
from plugins.frontrow.orders.pricing import Pricing
from plugins.frontrow.orders.refunds import Refunds
from plugins.frontrow.orders.return_urls import check_return_url, keep_return_url
from plugins.frontrow.orders.sale_ends import SaleEnds
from plugins.frontrow.orders.store import NoOrder, Order, OrderStore, Transition
from plugins.frontrow.orders.tally import CheckoutTally
from plugins.frontrow.sale.hold_service import HoldService
from plugins.frontrow.sale.venues import Venues
from plugins.frontrow.seats import box_office
from plugins.frontrow.seats.holds import TAKEN
from plugins.frontrow.settings import Settings

LOOK_INTERVAL_S: Final = 0.5
"""The polling interval for orders that need processing."""
LEASE_MAX: Final = 50
MADE_MAX: Final = 10_000
"""Orders made here and not paid yet that are remembered; of more, the oldest are looked up."""
SOON_S: Final = 1.0
UNKNOWN_GRACE_MS: Final = 60_000
"""How long after the time to pay an order waits for a provider that does not answer. Then its money counts as late."""

_NOT_DECIDED: Final = (box_office.UNKNOWN, box_office.UNAVAILABLE)


@dataclass(slots=True, eq=False)
class _InProgress:
    """An order being processed. `has_news` makes its task check it once more before exiting."""

    done: trio.Event = field(default_factory=trio.Event)
    has_news: bool = False


class Checkout:
    """Makes and drives orders. `run` must be running."""

    def __init__(
        self,
        hold_service: HoldService,
        store: OrderStore,
        provider: PaymentProvider,
        venues: Venues,
        postgres: Postgres,
        settings: Settings,
        log: "structlog.stdlib.BoundLogger",
        mode: PaymentMode | None = None,
    ) -> None:
        self.mode = mode or PaymentMode(postgres, "real")
        self.store = store
        self.provider = provider
        self.pricing = Pricing(postgres, venues, store, provider)
        self.vouchers = self.pricing.vouchers
        self.refunds = Refunds(postgres, store, provider, hold_service, log)
        self.tally = CheckoutTally()
        self._payment_steps = PaymentSteps(provider, log)
        self._sale_ends = SaleEnds(postgres)
        self._hold_service = hold_service
        self._postgres = postgres
        self._settings = settings
        self._log = log
        self._outage = SideJob(log, "orders are not looked after now")
        self._in_progress: dict[str, _InProgress] = {}
        self._made: LRUCache[str, tuple[float, Order]] = LRUCache(MADE_MAX)
        self._nursery: trio.Nursery | None = None

    @property
    def postgres(self) -> Postgres:
        return self._postgres

    async def run(self, *, task_status: trio.TaskStatus[None] = trio.TASK_STATUS_IGNORED) -> None:
        """Process orders until cancelled. The next start, on any host, resumes unfinished work."""
        async with trio.open_nursery() as nursery:
            await nursery.start(self.store.run)
            await nursery.start(self._sale_ends.batcher.run)
            await nursery.start(self.refunds.batcher.run)
            self._nursery = nursery
            task_status.started()
            try:
                while True:
                    await self.resume_pending()
                    await self.store.pause(LOOK_INTERVAL_S)
            finally:
                self._nursery = None

    async def price(self, hold: Hold) -> tuple[int, str]:
        """The price of a hold before any voucher, and its currency. Raises `HttpProblem` 404."""
        return await self.pricing.price(hold)

    async def open(self, hold: Hold, order_id: str, wanted: OrderRequest) -> Order:
        """Create the one order of a hold, and extend the hold by the time to pay.

        If the hold already has an order, this returns it unchanged. `repeat_order` then applies the request to it.

        Raises:
            HttpProblem: 409 "hold-lost" or "not-on-sale"; 422 as `Pricing.make_order` and `check_return_url` say.
            ServiceUnavailable, OutcomeUnknown: the database is unavailable; a retry is safe.
        """
        buyer, pay_s = wanted.buyer, self._settings.payment_ttl
        check_return_url(wanted.return_url, self._settings.return_urls)
        await self._hold_service.check_not_over(hold.event_id)
        is_rehearsal = not is_demo(order_id) and await self._is_rehearsal(hold)
        order = await self.pricing.make_order(hold, order_id, wanted, pay_s, is_rehearsal=is_rehearsal)
        if order.id != order_id and order.buyer != buyer:
            text = "this hold is another buyer's order; start again with a new hold"
            raise HttpProblem(409, text, type="hold-lost", title="Hold lost")
        if order.id != order_id:
            return order
        await keep_return_url(self._postgres, order.id, wanted.return_url)
        self.tally.orders += 1
        margin_s = self._settings.checkout_margin
        if await self._hold_service.extend(hold, round((pay_s + margin_s) * 1000)) == TAKEN:
            await self.store.apply(Transition(order.id, "cancel", reason="hold-lost"))
            text = "the hold has expired, and another buyer holds one of its seats; start again with a new hold"
            raise HttpProblem(409, text, type="hold-lost", title="Hold lost")
        self._made[order.id] = trio.current_time() + order.left_ms / 1000, order
        return order

    async def _is_rehearsal(self, hold: Hold) -> bool:
        """Places without a price need no payment provider, so their order is always real."""
        if not await self.mode.is_rehearsing():
            return False
        full_price, _ = await self.price(hold)
        return full_price > 0

    async def details(self, order_id: str) -> dict[str, object]:
        """The buyer's details, which only staff may see."""
        return await read_buyer(self._postgres, order_id)

    async def correct(self, order_id: str, details: Mapping[str, object]) -> list[str]:
        """Correct the buyer's details of an unpaid order. A payment page that shows the old address closes.

        Returns the fields that did not take effect, because the order is paid or has ended.
        """
        if await correct_buyer(self._postgres, order_id, details, only_unpaid=True):
            with suppress(Refused, OutcomeUnknown):
                await self.provider.close(order_id)
        return await other_details(self._postgres, order_id, details)

    async def pay(self, order_id: str, card: str) -> Order:
        """Pay and process an order, then return it. Repeating the call never charges twice.

        Raises:
            NoOrder: there is none.
            HttpProblem: 402 when the provider refuses the card; another one may be tried. 503 when it does not work.
            ServiceUnavailable, OutcomeUnknown: the database is away; the order says later what became of it.
        """
        order = self._as_made(order_id) or await self.store.find(order_id)
        if order.state not in ("held", "unpaid"):
            return unless_declined(await self.advance(order))
        if order.left_ms <= 0:
            return await self._expire(order)
        if order.is_reserved:
            raise HttpProblem(409, "a reservation is paid at the box office or by invoice", type="reserved")
        is_rehearsing = not is_demo(order.id) and await self.mode.is_rehearsing()
        if order.is_rehearsal and not is_rehearsing:
            # Its buyer was told that no money moves.
            return await self._end(order.id, REHEARSAL_OVER, held="cancel", unpaid="give_up")
        if not order.price:
            return await self.advance(order, desk_payment(order.id, 0))
        if is_rehearsing and not order.is_rehearsal:
            # The order is from an earlier release, or from a host with another provider.
            await self.mode.mark(order.id)
            order = await self.store.find(order_id)
        try:
            payment = await self.provider.authorise(order.id, order.price, order.currency, order.method, card)
        except Refused as refused:
            raise HttpProblem(402, str(refused), type="payment-declined", title="Payment declined") from None
        except (NotStarted, KeyRefused) as error:
            self.tally.payments_unknown += 1
            self._log.warning("a buyer cannot pay", order=order.id, error=str(error))
            text = "online payment does not work now. Nothing was charged; try again in a moment"
            raise HttpProblem(503, text, type="payment-unavailable", title="Payment unavailable") from None
        except OutcomeUnknown:
            self.tally.payments_unknown += 1
            await self.check_payment_soon(order.id)
            return order
        if not payment.has_money:
            # The provider says later, by a webhook.
            order = await self.store.find(order_id)
            if order.state in FINAL:
                await self._look(order)
            return order if order.state in FINAL else replace(order, pay_url=payment.url)
        return unless_declined(await self.advance(order, payment))

    async def check_payment_soon(self, order_id: str) -> None:
        """Ask the provider about an order at once: its buyer comes back from paying."""
        await self._postgres.execute(LOOK_NOW, [order_id])

    async def cancel(self, order_id: str, reason: str = "by the buyer") -> Order:
        """Give up an order that is not paid; money that still comes goes back. Only the office ends one on account."""
        if (order := await self.store.find(order_id)).pay_by == NEVER:
            return order
        return await self._end(order_id, reason, held="cancel", unpaid="give_up")

    async def refund(self, order_id: str, reason: str) -> tuple[Order, bool]:
        """Give the money of a confirmed order back, and its seats on sale at once; whether this call did."""
        order, has_moved = await self.store.apply(Transition(order_id, "refund", reason=reason, try_s=RETRY_S))
        if has_moved:
            await self._hold_service.put_back_on_sale(order.hold)
        return await self.advance(order), has_moved

    async def end(self, order_id: str, reason: str) -> tuple[Order, bool]:
        """End an order in any state, free its places and return its money. Also returns whether this call did."""
        before = (await self.store.find(order_id)).state
        # In the order of the states, so that an order that moves on meanwhile meets the next step.
        await self._end(order_id, reason, held="cancel", unpaid="give_up")
        for name in ("seats_gone", "call_off"):
            order, has_moved = await self.store.apply(Transition(order_id, name, reason=reason, try_s=RETRY_S))
            if has_moved:
                await self._let_go(order)
        order, _ = await self.refund(order_id, reason)
        return order, order.state != before

    async def accept_reports(self, reports: Sequence[Report]) -> list[bool | Exception]:
        """Record each provider report once. Returns, after the commit, whether each was new.

        In place of an answer there may be `NoOrder`, when the order is not ours, or `ServiceUnavailable` or
        `OutcomeUnknown`, when it is not noted: the provider will report it again.
        """
        self.tally.reports += len(reports)
        answers = await self.store.apply_all([report.transition() for report in reports])
        taken: list[bool | Exception] = []
        for report, answer in zip(reports, answers, strict=True):
            try:
                taken.append(answer if isinstance(answer, Exception) else await self._accept_report(report, *answer))
            except (NoOrder, ServiceError) as error:
                taken.append(error)
        return taken

    async def _accept_report(self, report: Report, order: Order, is_news: bool) -> bool:
        if report.has_money and not is_news and order.state not in ("unpaid", "confirmed"):
            state_before = order.state
            order = await self._place_money(order, report.payment)
            is_news = order.state != state_before
        if report.refunded > order.refunded:
            await self.refunds.accept(order.id, report.payment)
        self.tally.reports_repeated += not is_news
        if (under_way := self._in_progress.get(order.id)) is not None:
            under_way.has_news = True
        elif (
            order.state not in (*FINAL, "held") and self._nursery is not None and not self.refunds.is_sending(order.id)
        ):
            # An order that is "unpaid" asks the provider: this may be the card that was refused.
            self._nursery.start_soon(self._advance_quietly, order.id)
        return is_news

    async def advance(self, order: Order, money: Payment | None = None) -> Order:
        """Run an order's remaining steps as far as currently possible. Returns the updated order.

        `money` that the order does not know of yet is noted first: by the statement that claims the seats, as a rule.
        """
        if (under_way := self._in_progress.get(order.id)) is not None:
            await under_way.done.wait()
            order = await self.store.find(order.id)
            if order.id in self._in_progress:
                return order
        this = self._in_progress[order.id] = _InProgress()
        try:
            if money is not None:
                order = await self._note(order, money)
            while True:
                while (action := next_action(order.state)) not in (None, "look"):
                    before = order.state
                    order = await self._act(order, str(action))
                    if order.state == before:
                        break
                if order.state in FINAL or not this.has_news:
                    return order
                this.has_news = False
                order = await self.store.find(order.id)
        finally:
            del self._in_progress[order.id]
            this.done.set()

    async def _act(self, order: Order, action: str) -> Order:
        if action == "claim":
            if refusal := await self._sale_ends.refusal(order):
                return await self._lose_seats(order, refusal)
            verdict = await self._claim(order)
            if verdict == box_office.BOOKED:
                # As the claim's own statement left it.
                return replace(order, state="claimed")
            return order if verdict in _NOT_DECIDED else await self._lose_seats(order, verdict)
        if action == "confirm":
            order, has_moved = await self.store.apply(Transition(order.id, "confirm"))
            self.tally.orders_confirmed += has_moved
            return order
        if action == "refund":
            await self.refunds.settle_ended(order.id)
            # The refunds have their own schedule from here on.
            await self.store.stop_polling(order)
            return await self.store.find(order.id)
        try:
            steps = self._payment_steps
            transition = await (steps.capture(order) if action == "capture" else steps.void(order))
        except OutcomeUnknown:
            self.tally.payments_unknown += 1
            return await self.store.find(order.id)
        if transition is None:
            return order
        order, has_moved = await self.store.apply(transition)
        self.tally.orders_confirmed += has_moved and order.state == "confirmed"
        return order

    def _as_made(self, order_id: str) -> Order | None:
        """An order that was made here and not paid yet, once, and while there is time: the first payment need not ask.

        One that another host has cancelled since is found out by the step, and its money goes back.
        """
        pay_by, order = self._made.pop(order_id, (0.0, None))
        return order if trio.current_time() < pay_by else None

    async def _claim(self, order: Order, money: Payment | None = None) -> str:
        try:
            verdict = await self._hold_service.office.book(
                order.hold, order.buyer, order.id, is_order=True, money=money
            )
        except ServiceUnavailable:
            return box_office.UNAVAILABLE
        if verdict == box_office.BOOKED:
            await self._hold_service.finish_sale(order.hold)
        return verdict

    async def _lose_seats(self, order: Order, why: str) -> Order:
        transition = Transition(order.id, event_of_loss(order.captured), reason=why, try_s=SOON_S)
        order, has_moved = await self.store.apply(transition)
        if has_moved:
            self.tally.orders_lost_seats += 1
            await self._hold_service.release(order.hold)
        return order

    async def _note(self, order: Order, money: Payment) -> Order:
        """The provider has money for an order: take the step that it means, and the claim with it where that goes."""
        name = event_of_money(order.state, money.captured)
        may_claim = name == "authorise" and order.payment_id in (None, money.id)
        # The claim itself refuses a cancelled performance, and nothing else stops money that comes in time.
        may_claim = may_claim and not (order.is_overdue and await self._sale_ends.refusal(order))
        if may_claim and await self._claim(order, money) == box_office.BOOKED:
            captured = max(order.captured, money.captured)
            return replace(order, state="claimed", payment_id=money.id, captured=captured)
        transition = Transition(order.id, name, money.authorised, money.captured, payment_id=money.id, try_s=RETRY_S)
        order, has_moved = await self.store.apply(transition)
        return order if has_moved else await self._place_money(order, money)

    async def _place_money(self, order: Order, money: Payment) -> Order:
        """Apply a payment to an order whose state changed between the read and the transition."""
        while (name := event_of_money(order.state, money.captured)) != "money":
            order, has_moved = await self.store.apply(Transition(order.id, name, payment_id=money.id, try_s=RETRY_S))
            if has_moved:
                break
        return order

    async def _expire(self, order: Order) -> Order:
        return await self._end(order.id, "not paid in time", held="expire", unpaid="lapse")

    async def _end(self, order_id: str, reason: str, *, held: str, unpaid: str) -> Order:
        """End an order that is not paid, by the step for its state, and let its places go.

        The provider is asked once more when no call to it can be under way any longer: an answer may have got lost.
        """
        self._made.pop(order_id, None)
        look_s = self._settings.payment_timeout + SOON_S
        order, has_moved = await self.store.apply(Transition(order_id, held, reason=reason, try_s=look_s))
        if order.state == "unpaid":
            order, has_moved = await self.store.apply(Transition(order_id, unpaid, reason=reason, try_s=look_s))
        if has_moved:
            await self._let_go(order)
            with suppress(Refused, OutcomeUnknown):
                await self.provider.close(order_id)
        return order

    async def _let_go(self, order: Order) -> None:
        await (self._hold_service.put_back_on_sale if order.has_had_seats else self._hold_service.release)(order.hold)

    async def resume_pending(self) -> None:
        """Process the pending orders, each in its own task."""
        with self._outage:
            for order_id in await self.store.lease(LEASE_MAX):
                assert self._nursery is not None
                self._nursery.start_soon(self._advance_quietly, order_id)

    async def _advance_quietly(self, order_id: str) -> None:
        try:
            order = await self.store.find(order_id)
            if order.state in MAY_GET_MONEY:
                await self._look(order)
            else:
                await self.advance(order)
        except NoOrder:
            self._log.debug("an order was deleted meanwhile", order=order_id)
        except ServiceError as error:
            self._log.warning("an order is left for later", order=order_id, error=str(error))
        except Exception:
            # One order's fault must not end the checkout.
            self._log.exception("an order cannot be driven", order=order_id)

    async def _look(self, order: Order) -> None:
        """Ask the provider about an order that was paid, perhaps. End it and its payment page when its time is over."""
        try:
            if order.state in FINAL:
                await self.provider.close(order.id)
            payment = await self.provider.find(order.id)
        except Refused:
            # The provider does not know the payment, as after a change from test mode to live mode.
            payment = None
        except OutcomeUnknown:
            self.tally.payments_unknown += 1
            if order.state not in FINAL and order.left_ms <= -UNKNOWN_GRACE_MS:
                await self._expire(order)
            return
        if payment is not None and payment.has_money:
            await self.advance(order, payment)
        elif order.state in FINAL:
            if payment is None or not payment.is_pending:
                await self.store.stop_polling(order)
        elif order.left_ms <= 0:
            await self._expire(order)
