"""Words the e-mails about reservations, and about money that an exchange has moved."""

from collections.abc import Mapping, Sequence
from datetime import datetime
from typing import Any

from plugins.frontrow.core.checkout import NEVER, PERFORMANCE_CANCELLED
from plugins.frontrow.core.desk import DESK_METHODS, EXCHANGED
from plugins.frontrow.orders.purchases import Purchase
from plugins.frontrow.orders.refund_states import Refund, sum_of
from plugins.frontrow.orders.store import Order
from plugins.frontrow.sale.performances import Performance, zone_of
from plugins.frontrow.texts import Language, date_and_time, money, texts_in
from plugins.frontrow.tickets.mail_news import Kind, News


def reserved_until(order: Order, performance: Performance, language: Language) -> str:
    """The sentence with the sum and the deadline of a reservation. The performance may have moved before it."""
    pay_by = min(order.pay_by, performance.starts_at.timestamp()) if performance.starts_at else order.pay_by
    until = date_and_time(datetime.fromtimestamp(pay_by, zone_of(performance.time_zone)), language)
    text = texts_in(language)["order_on_account" if order.pay_by == NEVER else "order_reserved"]
    return text.format(until=until, sum=money(order.price, order.currency, language))


def reservation_news(kind: Kind, order: Order, performance: Performance, language: Language, places: str) -> News:
    """An open reservation as it is now. `kind` is "reserved", or "moved" after a change of the performance."""
    texts = texts_in(language)
    change = texts["mail_reserved_moved" if performance.starts_at else "mail_reserved_postponed"]
    opening = change if kind == "moved" else texts["mail_reserved"]
    paragraphs = opening, reserved_until(order, performance, language), places
    return News(texts["mail_reserved_subject"].format(event=performance.name), paragraphs)


def after_exchange(
    kind: Kind, details: Mapping[str, Any], order: Order, refunds: Sequence[Refund]
) -> tuple[Kind, Mapping[str, Any]] | None:
    """The kind and details of an e-mail, so that money which only moved is no refund. None if nothing is to be told."""
    is_exchanged = order.reason == EXCHANGED
    if not is_exchanged and not any(each.moved_to for each in refunds):
        return kind, details
    done = [each for each in refunds if each.state == "done"]
    last = max(done, key=lambda each: each.done_at or each.created_at, default=None)
    # An event of release 0.1.4 does not name its refund.
    paid = {"amount": last.amount, "refund": last.id, **details} if last and not last.moved_to else details
    if kind == "refunded" and paid.get("amount"):
        return "part_refunded", {**paid, "is_whole": not is_exchanged}
    if kind in ("refunded", "ended"):
        return None if is_exchanged or order.reason == PERFORMANCE_CANCELLED else ("ended", {"amount": order.price})
    return kind, {**details, "is_whole": False} if is_exchanged else details


def owed_at_desk(kind: Kind, details: Mapping[str, Any], order: Order, purchase: Purchase) -> int:
    """How much of the refund in an e-mail the buyer collects at the desk."""
    if kind == "cancelled" and not any(each.is_whole and each.order_id == order.id for each in purchase.refunds):
        return sum(purchase.ways_back(order.id, order.price)[method] for method in DESK_METHODS)
    own = [each for each in purchase.refunds if each.order_id == order.id and each.moved_to != "new_order"]
    # The parts of one refund share its credit note.
    refunds = ([part for part in own if part.credit_note == each.credit_note] for each in reversed(own))
    parts = next((each for each in refunds if sum_of(each) == details.get("refunded", order.price)), [])
    return sum_of(each for each in parts if not each.moved_to and purchase.method_of(each) in DESK_METHODS)
