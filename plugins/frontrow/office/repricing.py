"""Prices an order again when its places change, and says what its credit note lists. Pure."""

from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from decimal import Decimal

from plugins.frontrow.core.items import Item, netted
from plugins.frontrow.core.pricing import Discount, PaidPlace, as_paid, divide_price, order_price
from plugins.frontrow.orders.invoices import items_of
from plugins.frontrow.sale.order_lines import Line, grouped


@dataclass(frozen=True, slots=True)
class Repriced:
    """An order after a change: its `places`, and the `credit` by which its price has dropped.

    A change never raises the price. `waived` is by how much a new order of these places would be dearer.
    """

    places: list[Line]
    credit: tuple[Item, ...]
    waived: int

    @property
    def price(self) -> int:
        return sum(line.price for line in self.places)


def reprice(places: Sequence[Line], changes: Mapping[Line, Line | None], discount: Discount, unit: int) -> Repriced:
    """Price an order after `changes`, which has a new line, or None, for some of its `places`.

    A new line has today's full price. The other places keep the full price at which they were sold.
    """
    paid_by_rate: Counter[Decimal] = Counter()
    for line in places:
        paid_by_rate[line.tax_rate] += line.price
    sold = dict(zip(places, as_paid([_paid_place(line) for line in places], discount, unit), strict=True))
    kept: dict[Line, Line] = {}
    for line in places:
        if new := changes.get(line, replace(line, full_price=sold[line].full_price)):
            kept[line] = new
    price = order_price((line.full_price for line in kept.values()), discount, unit)
    waived = max(price - paid_by_rate.total(), 0)
    if waived:
        # The tickets keep their prices, so a later refund returns what the buyer has paid for them.
        same = [replace(new, price=old.price, full_price=sold[old].full_price) for old, new in kept.items()]
        return Repriced(same, (), waived)
    in_order = sorted(kept, key=lambda old: (kept[old].seat_id, kept[old].nth))
    prices = divide_price(price, [_paid_place(kept[old]) for old in in_order], paid_by_rate)
    price_of = dict(zip(in_order, prices, strict=True))
    drops = [replace(line, price=line.price - price_of.get(line, 0)) for line in places]
    credit = netted(items_of(grouped(line for line in drops if line.price)))
    return Repriced([replace(kept[old], price=price_of[old]) for old in in_order], credit, 0)


def _paid_place(line: Line) -> PaidPlace:
    return PaidPlace(line.full_price, line.price, line.tax_rate)
