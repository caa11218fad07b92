"""Sends owed refunds to the payment provider, and follows them until the money has arrived.

FrontRow reads the provider's refunds before it sends one, and asks for a total and not for a difference. So a repeated
request pays nothing twice, also under a new idempotency key.
"""

import uuid
from collections import Counter
from collections.abc import AsyncIterator, Sequence
from contextlib import asynccontextmanager, suppress
from dataclasses import replace
from typing import Any, Final, NamedTuple

import structlog
import trio

from host.api import HostError, OutcomeUnknown, Postgres, ServiceError, ServiceUnavailable
from plugins.frontrow.core.checkout import RETRY_S
from plugins.frontrow.core.desk import VOUCHER_PASSED_ON, order_of
from plugins.frontrow.core.items import Item, total_of
from plugins.frontrow.core.payment import WON_BACK, Payment, ProviderRefund
from plugins.frontrow.core.pricing import with_voucher
from plugins.frontrow.orders.disputes import disputes_of
from plugins.frontrow.orders.exchange_links import share_of, without_money
from plugins.frontrow.orders.invoices import lock_numbers, prepare_change
from plugins.frontrow.orders.payments import PaymentProvider, ProviderError, Refused, in_background
from plugins.frontrow.orders.purchase_voucher import lock_purchase, voucher_of
from plugins.frontrow.orders.purchases import Purchase
from plugins.frontrow.orders.refund_ledger import Books, new_id, open_books, open_simple_books, purchase_of, refunds_of
from plugins.frontrow.orders.refund_states import Refund, is_about_dispute, moved, renewed, sum_of
from plugins.frontrow.orders.store import NoOrder, Order, OrderStore, Transition, lock_simple_orders, steps_in
from plugins.frontrow.sale.hold_service import HoldService
from plugins.frontrow.sale.sold_places import read_places
from plugins.frontrow.seats.batcher import Batcher
from plugins.frontrow.trail import log_action

AT_ONCE_MAX: Final = 16
RETRY_S_MAX: Final = 300
"""The longest pause before FrontRow asks again about a requested or pending refund."""
WATCH_DAYS: Final = 35
"""How long a done refund is checked daily. Stripe says that a bank can take 30 days to reject one."""
PROBLEM_CHARS_MAX: Final = 500

# A done refund keeps this pause only if the provider does not answer. Else `_REST` sets the next check.
_LEASE: Final = """
UPDATE frontrow.refunds
   SET tries = tries + 1,
       try_at = clock_timestamp() + CASE
           WHEN state <> 'done' AND order_id IN (SELECT order_id FROM frontrow.disputes WHERE state = 'open')
           THEN interval '1 hour'
           WHEN state <> 'done' THEN make_interval(secs => least(2 ^ least(tries + 1, 20), %s))
           WHEN done_at > clock_timestamp() - make_interval(days => %s) THEN interval '1 hour' END
 WHERE id IN (SELECT id FROM frontrow.refunds WHERE try_at <= clock_timestamp()
               ORDER BY state = 'done', try_at LIMIT %s FOR NO KEY UPDATE SKIP LOCKED)
RETURNING order_id::text
"""
_REST: Final = """
UPDATE frontrow.refunds
   SET try_at = CASE WHEN done_at > clock_timestamp() - make_interval(days => %s)
                     THEN clock_timestamp() + interval '1 day' END
 WHERE order_id = ANY(%s::uuid[]) AND state = 'done' AND try_at IS NOT NULL
"""
_REST_FAILED: Final = "UPDATE frontrow.refunds SET try_at = NULL WHERE order_id = %s AND state = 'failed'"
_UNDIVIDED: Final = """
SELECT DISTINCT order_id::text FROM frontrow.refunds AS refund WHERE state = 'to_hand_back' AND paid_by = ''
   AND EXISTS (SELECT FROM frontrow.exchanges WHERE refund.order_id IN (order_id, first_id))
"""
_ORDER_OF: Final = "SELECT order_id::text FROM frontrow.refunds WHERE id = %s"
_HAS_EXCHANGE: Final = "SELECT EXISTS (SELECT FROM frontrow.exchanges WHERE %(order)s IN (order_id, source_id))"
_OPEN_DISPUTE: Final = "SELECT FROM frontrow.disputes WHERE order_id = %s AND state = 'open'"


class Disputed(HostError):
    """The buyer disputes the payment, and would get the money twice if the dispute is lost."""


class AlreadyPaid(HostError):
    """The provider has paid the refund meanwhile, or is paying it."""


class _Seen(NamedTuple):
    order_id: str
    refunds: Sequence[ProviderRefund]


class Refunds:
    """Any number of tasks and hosts may use it at once. `batcher` must run, and something must call `settle_due`."""

    def __init__(
        self,
        postgres: Postgres,
        store: OrderStore,
        provider: PaymentProvider,
        hold_service: HoldService,
        log: "structlog.stdlib.BoundLogger",
    ) -> None:
        self._postgres = postgres
        self._store = store
        self._provider = provider
        self._hold_service = hold_service
        self._log = log
        self.batcher = Batcher(self._book_simple, lambda seen: [seen.order_id], batch_max=AT_ONCE_MAX, statements_max=1)
        self._sending: Counter[str] = Counter()

    def is_sending(self, order_id: str) -> bool:
        """Whether this process waits for the provider's answer to a refund of the order, and will book it."""
        return order_id in self._sending

    async def of_order(self, order_id: str) -> list[Refund]:
        """The refunds of an order that count, the oldest first."""
        return [each for each in await refunds_of(self._postgres, [order_id]) if each.state != "replaced"]

    async def purchase(self, order_id: str) -> Purchase:
        """The account of an order's purchase."""
        return await purchase_of(self._postgres, order_id)

    async def divide_earlier(self) -> None:
        """Divide by method what an earlier release has left to hand back. Call it before a clerk sees refunds."""
        for (order_id,) in await self._postgres.fetch_all(_UNDIVIDED):
            await self._book(order_id, ())

    async def owe_part(self, connection: Any, order_id: str, items: Sequence[Item], reason: str) -> int:
        """Owe the amount by which the caller's transaction has lowered an order's price. Returns the amount.

        Call `prepare_change` before the change, and `settle` after the commit. The amount is rounded up to one that
        the provider can refund.
        """
        items = [item for item in items if item.amount]
        if not items:
            return 0
        async with open_books(connection, order_id) as books:
            unit = await self.unit_of(connection, books.order)
            if extra := min(-total_of(items) % unit, books.order.price):
                items += await books.lower_price(extra)
            return (await books.owe(items, reason)).amount

    async def pass_voucher_on(self, connection: Any, order_id: str) -> dict[str, int]:
        """Let the unused part of a fixed voucher pay for the purchase's places. Returns the refunds by order.

        Call `lock_purchase` first, and `settle` for these orders after the commit.
        """
        voucher = await voucher_of(connection, order_id)
        unused = voucher.discount.amount
        refunds: dict[str, int] = {}
        for each in voucher.payable:
            if unused > 0:
                await prepare_change(connection, each)
                async with open_books(connection, each) as books:
                    places = await read_places(connection, each)
                    unit = await self.unit_of(connection, books.order)
                    items = await books.reprice(with_voucher(places, unused, unit))
                unused -= total_of(items)
                refunds[each] = await self.owe_part(connection, each, items, VOUCHER_PASSED_ON)
        return refunds

    async def end_simple(self, order_ids: Sequence[str], reason: str) -> list[str]:
        """End those of the orders that are confirmed and simple, in one transaction. Returns their ids.

        Their refunds are left to the queue, which keeps the provider's rate limit.
        """
        async with self._postgres.transaction() as connection:
            locked = await lock_simple_orders(connection, order_ids)
            await lock_numbers(connection)
            steps = [Transition(order.id, "refund", reason=reason) for order in locked if order.state == "confirmed"]
            ended = await steps_in(connection, steps)
            async with open_simple_books(connection, ended, queue_in_s=0):
                pass
        await self._hold_service.put_back_on_sale(*(order.hold for order in ended))
        return [order.id for order in ended]

    async def settle_ended(self, order_id: str) -> None:
        """Like `settle`, for an order that has just lost its tickets. Its voucher first goes to those that remain."""
        others = await self._leave_voucher(order_id)
        for each in (order_id, *others):
            await self.settle(each)

    async def unit_of(self, connection: Any, order: Order) -> int:
        """The smallest amount that an order can pay back."""
        is_cash = order_of(order.payment_id or "") and not (await share_of(connection, order.id))[1]
        return 1 if is_cash else self._provider.unit(order.currency)

    async def settle_due(self) -> int:
        """Settle the next orders whose refunds are due. Returns the number of refunds."""
        rows = await self._postgres.fetch_all(_LEASE, [RETRY_S_MAX, 2 * WATCH_DAYS, AT_ONCE_MAX])
        with in_background():
            async with trio.open_nursery() as nursery:
                for order_id in {row[0] for row in rows}:
                    nursery.start_soon(self._settle_quietly, order_id)
        return len(rows)

    async def settle(self, order_id: str) -> None:
        """Record all that an order owes, and send it. An error of the provider is stored with the refund."""
        books = await self._book(order_id, ())
        order, waiting = books.order, [each for each in books.refunds if each.state == "requested"]
        if any(each.moved_to == "first_order" for each in books.refunds):
            await self.settle((await self.purchase(order_id)).payments[0].id)
        if books.is_paid_at_desk or not books.refunds:
            return
        try:
            await self.compare(order_id)
        except (Refused, OutcomeUnknown) as error:
            for refund in waiting:
                await self._note_error(refund, error)
            return
        if any(each.state == "failed" for each in books.refunds):
            waiting += await self._renew_after_dispute(order_id)
        for refund in waiting:
            if not await self._send(order, refund):
                break

    async def compare(self, order_id: str) -> None:
        """Book the refunds and lost disputes that the provider has for an order. Safe to repeat.

        If they reach the order's price, its tickets end and its seats go back on sale.

        Raises:
            NoOrder: there is no such order.
            ServiceUnavailable: the order's capture is not booked yet, or the database is unavailable.
            Refused, OutcomeUnknown: the provider did not say.
        """
        await self.accept(order_id, await self._provider.find(order_id))

    async def accept(self, order_id: str, payment: Payment | None) -> None:
        """Book the refunds of a payment as the provider has reported it. See `compare`."""
        seen = payment.all_refunds if payment else ()
        books = await self._book(order_id, seen)
        if seen and books.order.state in ("authorised", "claimed", "captured"):
            raise ServiceUnavailable("the payment of this order is not booked yet")

    async def retry(self, refund_id: str, actor: str) -> str | None:
        """Request a refund again that failed or was won back. Returns its order's id, or None if it is unknown.

        Raises:
            Disputed: a dispute of the order is open.
        """
        if (order_id := await self._postgres.fetch_value(_ORDER_OF, [refund_id])) is None:
            return None
        async with self._books(order_id) as books:
            refund = books.find(refund_id)
            if refund.state == "failed" or (refund.paid_by, refund.state) == (WON_BACK, "done"):
                await _refuse_if_disputed(books)
                books.put(*renewed(replace(refund, failed_at=refund.failed_at or books.now), new_id()))
                await _log(books, actor, "retry refund", refund)
        await self.settle(order_id)
        return str(order_id)

    async def stop(self, refund_id: str, actor: str) -> str | None:
        """Let a refund that meets errors fail, so that the office can pay it. Returns as `retry` does."""
        if (order_id := await self._postgres.fetch_value(_ORDER_OF, [refund_id])) is None:
            return None
        with suppress(Refused, OutcomeUnknown):
            await self.compare(order_id)
        async with self._books(order_id) as books:
            if (refund := books.find(refund_id)).state == "requested":
                books.put(moved(refund, "failed", books.now, refund.problem))
                await _log(books, actor, "stop refund", refund)
        return str(order_id)

    async def hand_back(self, refund_id: str, actor: str) -> str | None:
        """Record that the office has paid a refund itself. Returns as `retry` does.

        Raises:
            Disputed: a dispute of the order is open.
            AlreadyPaid: the refund is neither failed nor to be handed back, and was not paid by hand.
        """
        if (order_id := await self._postgres.fetch_value(_ORDER_OF, [refund_id])) is None:
            return None
        async with self._books(order_id) as books:
            refund = books.find(refund_id)
            if refund.state in ("failed", "to_hand_back"):
                await _refuse_if_disputed(books)
                if refund.state == "failed":
                    old, refund = renewed(refund, _by_hand_id(refund))
                    books.put(old)
                books.put(moved(replace(refund, by_hand=True), "done", books.now))
                await _log(books, actor, "hand back", refund)
            elif not refund.by_hand and all(each.id != _by_hand_id(refund) for each in books.refunds):
                raise AlreadyPaid("this refund has gone to the payment provider meanwhile")
        return str(order_id)

    async def _renew_after_dispute(self, order_id: str) -> list[Refund]:
        """Request the refunds again that failed over a dispute, once it is won. Returns the new refunds."""
        states, new = {each.state for each in await disputes_of(self._postgres, order_id)}, []
        if "open" in states:
            return []
        async with self._books(order_id) as books:
            for refund in books.refunds if states == {"won"} else ():
                if refund.state == "failed" and is_about_dispute(refund.problem):
                    books.put(*(pair := renewed(refund, new_id())))
                    new.append(pair[1])
            await books.connection.execute(_REST_FAILED, [order_id])
        return new

    async def _send(self, order: Order, refund: Refund) -> bool:
        """Send a refund that was read before the last comparison. Returns whether the next one may follow."""
        refunds = await refunds_of(self._postgres, [order.id])
        if refund not in refunds:
            # Somebody else has worked on it. What is left of it is due, and comes next.
            return not any(each.state == "requested" and each.id == refund.id for each in refunds)
        total = sum_of([each for each in refunds if not each.by_hand], "pending", "done") + refund.amount
        assert order.payment_id is not None, "money has a payment"
        self._sending[order.id] += 1
        try:
            payment = await self._provider.refund(order.payment_id, total, refund.id, refund.attempt)
        except (Refused, OutcomeUnknown) as error:
            await self._note_error(refund, error)
            return isinstance(error, Refused)
        else:
            await self.accept(order.id, payment)
            return True
        finally:
            self._sending -= Counter([order.id])

    async def _note_error(self, refund: Refund, error: Exception) -> None:
        problem = (error.reason if isinstance(error, Refused) else str(error))[:PROBLEM_CHARS_MAX]
        self._log.warning("a refund did not go through", order=refund.order_id, problem=problem)
        async with self._books(refund.order_id) as books:
            now = books.find(refund.id)
            if now.state != "requested" or now.attempt != refund.attempt:
                return
            if isinstance(error, Refused):
                books.put(moved(now, "failed", books.now, problem))
            else:
                books.put(replace(now, problem=problem, attempt=now.attempt + isinstance(error, ProviderError)))

    async def _book(self, order_id: str, seen: Sequence[ProviderRefund]) -> Books:
        return await self.batcher.ask(_Seen(order_id, seen)) or await self._book_alone(order_id, seen)

    async def _book_simple(self, all_seen: Sequence[_Seen]) -> list[Books | None]:
        """Book what simple orders have expected, in one transaction. Each other order gets None."""
        seen = dict(all_seen)
        try:
            async with self._postgres.transaction() as connection:
                orders = await lock_simple_orders(connection, list(seen))
                async with open_simple_books(connection, orders) as all_books:
                    booked = {each.order.id: each for each in all_books if each.book_expected(seen[each.order.id])}
                await _rest(connection, [each for each in all_seen if each.order_id in booked])
        except ServiceError:
            raise
        except Exception:
            # One order's fault must not stop the others.
            self._log.exception("refunds cannot be booked together")
            booked = {}
        return [booked.get(each.order_id) for each in all_seen]

    async def _book_alone(self, order_id: str, seen: Sequence[ProviderRefund]) -> Books:
        async with self._books(order_id) as books:
            whole = await books.book(seen, self._provider.unit(books.order.currency))
        if whole is not None:
            await self._end(order_id, whole.reason)
            async with self._books(order_id) as books:
                await books.book(seen)
        if any(each.amount for each in seen) and any(each.moved_to for each in books.refunds):
            for later_id in await without_money(self._postgres, order_id):
                await self._end(later_id, [each.reason for each in seen if each.amount][-1])
                await self._book(later_id, ())
                async with self._books(order_id) as books:
                    await books.book(seen)
        if whole is not None:
            await self._leave_voucher(order_id)
        await _rest(self._postgres, [_Seen(order_id, seen)])
        return books

    async def _leave_voucher(self, order_id: str) -> list[str]:
        if not await self._postgres.fetch_value(_HAS_EXCHANGE, {"order": order_id}):
            return []
        async with self._postgres.transaction() as connection:
            await lock_purchase(connection, order_id)
            return list(await self.pass_voucher_on(connection, order_id))

    async def _end(self, order_id: str, reason: str) -> None:
        order, has_moved = await self._store.apply(Transition(order_id, "refund", reason=reason, try_s=RETRY_S))
        if has_moved:
            await self._hold_service.put_back_on_sale(order.hold)

    @asynccontextmanager
    async def _books(self, order_id: str) -> AsyncIterator[Books]:
        async with self._postgres.transaction() as connection, open_books(connection, order_id) as books:
            yield books

    async def _settle_quietly(self, order_id: str) -> None:
        try:
            await self.settle(order_id)
        except NoOrder:
            self._log.debug("an order was deleted meanwhile", order=order_id)
        except ServiceError as error:
            self._log.warning("a refund is left for later", order=order_id, error=str(error))
        except Exception:
            # One order's fault must not stop the other refunds.
            self._log.exception("a refund cannot be settled", order=order_id)


async def _rest(database: Any, all_seen: Sequence[_Seen]) -> None:
    """Set the next check of the done refunds that the provider has just reported."""
    orders_by_days: dict[int, list[str]] = {}
    for order_id, refunds in all_seen:
        if refunds:
            days = WATCH_DAYS if any(each.can_fail for each in refunds) else 0
            orders_by_days.setdefault(days, []).append(order_id)
    for days, order_ids in orders_by_days.items():
        await database.execute(_REST, [days, order_ids])


async def _log(books: Books, actor: str, action: str, refund: Refund) -> None:
    detail = {"order": books.order.id, "refund": refund.id, "amount": refund.amount}
    await log_action(books.connection, actor, action, books.order.event_id, detail)


async def _refuse_if_disputed(books: Books) -> None:
    if await (await books.connection.execute(_OPEN_DISPUTE, [books.order.id])).fetchone() is not None:
        raise Disputed("the payment is disputed; wait until the dispute is closed")


def _by_hand_id(failed: Refund) -> str:
    """The id of the refund by hand that replaces a failed one, by which a repeated request recognises it."""
    return str(uuid.uuid5(uuid.UUID(failed.id), "by hand"))
