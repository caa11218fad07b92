"""The journal of an event's money: every payment and every refund, split by the tax in it. Pure.

A payment is split as the records of its sale are. Refunds and corrections are split as their credit notes and invoices.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from datetime import UTC, datetime
from decimal import ROUND_HALF_UP, Decimal
from typing import Final

from plugins.frontrow.core.items import Item, total_of
from plugins.frontrow.core.payment import WON_BACK
from plugins.frontrow.core.shares import shares
from plugins.frontrow.orders.invoices import Invoice
from plugins.frontrow.orders.refund_states import Refund

_PAID: Final = ("captured", "confirmed", "refunding")
"""The steps of an order from which it is known when it was paid; the first that is there counts."""


@dataclass(frozen=True, slots=True)
class Part:
    """Money of an order with one tax rate. `at`: when it was refunded; None when it was not.

    `failed_at`: when that refund came back. `has_left` is False for a refund of places that the order still lists,
    and for one that another refund has replaced.
    """

    amount: int
    tax_rate: Decimal
    at: datetime | None = None
    places: str = ""
    document: str = ""
    failed_at: datetime | None = None
    by_hand: bool = False
    has_left: bool = True
    is_moved: bool = False
    paid_by: str = ""


@dataclass(frozen=True, slots=True)
class Entry:
    """Money that came in, or went out when it is negative. `tax_rate` is in per cent, and contained in `gross`.

    A refund that failed has a second, positive entry. `document` is the number of a refund's credit note.
    A correction of tax rates moves no money: its credit note and its new invoice have entries that add up to 0.
    So have the two orders of an exchange, for the money that `is_moved` between them.
    """

    at: datetime
    order_id: str
    gross: int
    tax_rate: Decimal
    places: str = ""
    document: str = ""
    is_refund: bool = False
    by_hand: bool = False
    is_correction: bool = False
    is_moved: bool = False
    paid_by: str = ""

    @property
    def tax(self) -> int:
        """The included tax, rounded per entry so that totals equal the sum of the listed entries."""
        share = self.gross * self.tax_rate / (100 + self.tax_rate)
        return int(share.quantize(Decimal(1), ROUND_HALF_UP))

    @property
    def net(self) -> int:
        return self.gross - self.tax


def entries_of(
    order_id: str,
    captured: int,
    refunded: int,
    steps: str,
    sold: Sequence[Part],
    kept: Sequence[Part],
    given_back: Sequence[Part],
    corrections: Sequence[Invoice] = (),
    carried: int = 0,
    invoiced: Sequence[Item] = (),
) -> Iterator[Entry]:
    """The entries of an order. Its places cost `sold` at the payment, and `kept` now. `given_back` are its refunds.

    `corrections` are the documents that changed its tax rates. They count on their own day, and the payment keeps
    the rates of its day, so a month that was exported stays as it was. `carried` came from another order.
    The payment names the `invoiced` places, because the order's places may have been swapped or renamed since.
    """
    if not captured:
        return
    times = times_of(steps)
    paid_at = next(times[name] for name in (*_PAID, *times) if name in times)
    corrected = []
    for document in corrections:
        sign = 1 if document.kind == "invoice" else -1
        listed = _as_parts(item for item in document.items if item.amount)
        for rate, amount in by_tax(document.total, listed):
            about = _places(listed, rate), document.number
            corrected.append(Entry(document.issued_at, order_id, sign * amount, rate, *about, is_correction=True))
    paid = dict(by_tax(captured, sold))
    # A reservation may have released places between its invoice and its payment.
    paid_for = _as_parts(invoiced) if total_of(invoiced) == captured else []
    ever_had = [*kept, *(part for part in given_back if part.has_left)]
    for (tax_rate, amount), moved in zip(paid.items(), shares(carried, list(paid.values())), strict=True):
        places = _places(paid_for, tax_rate) or _places(ever_had, tax_rate)
        for gross, is_moved in ((moved, True), (amount - moved, False)):
            if gross:
                yield Entry(paid_at, order_id, gross, tax_rate, places, is_moved=is_moved)
    yield from corrected
    for part in given_back:
        places = part.places or _places(kept, part.tax_rate)
        for at, gross in ((part.at, -part.amount), (part.at and part.failed_at, part.amount)):
            if at is not None and gross and part.paid_by != WON_BACK:
                entry = Entry(at, order_id, gross, part.tax_rate, places, part.document, True, part.by_hand)
                yield replace(entry, is_moved=part.is_moved, paid_by=part.paid_by)
    rest = refunded - sum(part.amount for part in given_back if part.at is not None and part.failed_at is None)
    if rest > 0:
        refunded_at = times.get("refunded", times.get("refunding", paid_at))
        for tax_rate, amount in by_tax(rest, kept):
            yield Entry(refunded_at, order_id, -amount, tax_rate, _places(kept, tax_rate), is_refund=True)


def parts_of(refund: Refund) -> list[Part]:
    """A refund as parts: one per tax rate if it ends the order, else one per item."""
    parts = _as_parts(refund.items)
    if refund.is_whole:
        parts = [Part(amount, rate, places=_places(parts, rate)) for rate, amount in by_tax(refund.amount, parts)]
    has_left = not refund.is_whole and refund.state != "replaced"
    facts = refund.credit_note, refund.failed_at, refund.by_hand, has_left, bool(refund.moved_to), refund.paid_by
    return [Part(part.amount, part.tax_rate, refund.done_at, part.places, *facts) for part in parts]


def by_tax(total: int, parts: Iterable[Part]) -> list[tuple[Decimal, int]]:
    """A sum as it is divided among tax rates."""
    sums: dict[Decimal, int] = defaultdict(int)
    for part in parts:
        sums[part.tax_rate.normalize()] += part.amount
    rates = sorted(sums) or [Decimal(0)]
    return [
        (rate, share) for rate, share in zip(rates, shares(total, [sums[rate] for rate in rates]), strict=True) if share
    ]


def times_of(steps: str) -> dict[str, datetime]:
    """When an order first came into each of its states."""
    times: dict[str, datetime] = {}
    for step in steps.split():
        name, _, at_ms = step.partition("@")
        times.setdefault(name, datetime.fromtimestamp(int(at_ms) / 1000, UTC))
    return times


def _as_parts(items: Iterable[Item]) -> list[Part]:
    return [Part(item.amount, item.tax_rate, places=item.places) for item in items]


def _places(parts: Iterable[Part], tax_rate: Decimal) -> str:
    return ", ".join(part.places for part in parts if part.places and part.tax_rate == tax_rate)
