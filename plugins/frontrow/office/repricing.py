"""Prices an order's places again when some are refunded or exchanged, in all kinds of exchange. Pure."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace

from plugins.frontrow.core.items import Item, netted
from plugins.frontrow.core.pricing import Change, SoldPlace, at_old_price, changed, exchanged
from plugins.frontrow.core.tokens import Hold
from plugins.frontrow.orders.invoices import items_of
from plugins.frontrow.orders.purchase_voucher import PurchaseVoucher
from plugins.frontrow.sale.order_lines import Line, grouped
from plugins.frontrow.sale.reductions import offer_of
from plugins.frontrow.sale.venues import SeatMap


@dataclass(frozen=True, slots=True)
class LockedOrder:
    """An order that is about to change. `area` is 0 if it has seats. `unit` is as in `core.pricing`."""

    id: str
    event_id: int
    buyer: str
    area: int
    is_reserved: bool
    is_imported: bool
    lines: Mapping[SoldPlace, Line]
    """The record of each place, with its name."""
    voucher: PurchaseVoucher
    unit: int

    @property
    def places(self) -> list[SoldPlace]:
        return list(self.lines)

    def without(self, given: Sequence[SoldPlace]) -> Change:
        return changed(self.places, dict.fromkeys(given), self.voucher.discount, self.unit)

    def exchanging(self, offers: Mapping[SoldPlace, SoldPlace], *, is_waived: bool = False) -> Change:
        """The order with the `offers_for` some of its places. With `is_waived`, no price changes.

        FrontRow does not know what was paid for imported tickets, so their difference is always waived.
        """
        percent = self.voucher.discount.percent
        if is_waived or self.is_imported:
            staying = {place: place for place in self.lines if place not in offers}
            new = {old: at_old_price(old, offer, percent, self.unit) for old, offer in offers.items()}
            return Change(staying, new, 0)
        moves = {old: exchanged(old, offer, percent, self.unit) for old, offer in offers.items()}
        return changed(self.places, moves, self.voucher.discount, self.unit)

    def credit_for(self, kept: Mapping[SoldPlace, SoldPlace]) -> tuple[Item, ...]:
        """By how much the places drop if the order keeps only these. A tax rate whose sum rises has negative items."""
        drops: list[Line] = []
        for old, line in self.lines.items():
            new = kept.get(old)
            if new is None:
                drops.append(line)
            elif new.tax_rate == old.tax_rate:
                drops.append(replace(line, price=old.price - new.price))
            else:
                drops += [line, replace(line, price=-new.price, tax_rate=new.tax_rate)]
        return netted(items_of(grouped(line for line in drops if line.price)))

    def lines_for(self, places: Sequence[SoldPlace]) -> list[Line]:
        return [self.lines[place] for place in places]


def offers_for(
    order: LockedOrder, old: Sequence[SoldPlace], source: SeatMap, target: SeatMap, wanted: Hold
) -> dict[SoldPlace, SoldPlace]:
    """The nth wanted place for the nth `old` one, with its guest's reduction.

    A ticket keeps its price if both places cost the same today. It keeps its tax rate within its category.
    """
    target.check_places(wanted)
    spots = [(seat_id, 0) for seat_id in wanted.seats]
    spots += [(0, nth) for nth in range(1, wanted.quantity + 1)]
    offers: dict[SoldPlace, SoldPlace] = {}
    for place, (seat_id, nth) in zip(old, spots, strict=True):
        today = offer_of(source, place.seat_id, order.area, place.nth, _reduction_in(source, place, source))
        offer = offer_of(target, seat_id, wanted.area, nth, _reduction_in(target, place, source))
        if offer.full_price == today.full_price != place.full_price:
            offer = offer._replace(full_price=place.full_price, reduction=offer.reduction or place.reduction)
        if (target.event_id, offer.tier) == (source.event_id, place.tier):
            offer = offer._replace(tax_rate=place.tax_rate)
        code = offer.reduction_code or place.reduction_code
        offers[place] = offer._replace(reduction_code=code, has_voucher=place.has_voucher)
    return offers


def _reduction_in(event: SeatMap, place: SoldPlace, source: SeatMap) -> str:
    """The name under which a performance offers a guest's reduction today, or "". Both may have renamed it."""
    code = place.reduction_code
    known = {name.casefold(): name for name in event.reduction_codes}
    for name in (source.reduction_named(code), place.reduction, event.reduction_named(code), code):
        if name.casefold() in known:
            return known[name.casefold()]
    return ""
