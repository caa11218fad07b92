"""What each place costs: at its sale, and after any refund or exchange.

Amounts are in the currency's smallest unit. A `unit` is the least amount that the payment provider can count. Each
place is rounded to it in the buyer's favour, so that the provider can refund any place by itself.
"""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from decimal import Decimal
from math import gcd
from typing import NamedTuple

from plugins.frontrow.core.shares import shares


class SoldPlace(NamedTuple):
    """All that decides the money of a seat (`nth` is 0) or of the nth place of an area (`seat_id` is 0)."""

    seat_id: int
    nth: int
    tier: str
    tier_name: str
    tax_rate: Decimal
    full_price: int
    """The category's price, or that of the `reduction`."""
    reduction: str = ""
    reduction_code: str = ""
    """The guest's reduction. It stays while the guest has a place whose category does not offer it."""
    has_voucher: bool = False
    voucher: int = 0
    """The place's share of the voucher."""
    waived: int = 0
    """What the theatre has waived. It is negative if the theatre has kept a difference."""

    @property
    def price(self) -> int:
        return self.full_price - self.voucher - self.waived


@dataclass(frozen=True, slots=True)
class Discount:
    """What a voucher takes off: either `percent` of each place, or a fixed `amount` that no place has used yet."""

    percent: int = 0
    amount: int = 0


@dataclass(frozen=True, slots=True)
class Change:
    """An order's places after a change. `staying` has them by what they were, and `new` by those that they replace.

    `unused` is the part of a fixed voucher that none of them needs.
    """

    staying: Mapping[SoldPlace, SoldPlace]
    new: Mapping[SoldPlace, SoldPlace]
    unused: int


def price_of_all(places: Iterable[SoldPlace]) -> int:
    return sum(place.price for place in places)


def voucher_of_all(places: Iterable[SoldPlace]) -> int:
    return sum(place.voucher for place in places)


def round_up(amount: int, unit: int) -> int:
    return amount + -amount % unit


def sold(offers: Sequence[SoldPlace], discount: Discount | None, unit: int) -> list[SoldPlace]:
    """The places of a new order."""
    places = [_in_units(offer, unit) for offer in offers]
    if discount is None:
        return places
    places = [
        place._replace(has_voucher=True, voucher=_percent_of(place.full_price, discount.percent, unit))
        for place in places
    ]
    return with_voucher(places, discount.amount, unit)


def for_free(places: Iterable[SoldPlace]) -> list[SoldPlace]:
    return [place._replace(waived=place.waived + place.price) for place in places]


def lowered(places: Sequence[SoldPlace], amount: int, unit: int = 1) -> list[SoldPlace]:
    """Waive an amount, in proportion to the prices."""
    parts = _spread(amount, [place.price for place in places], unit)
    return [place._replace(waived=place.waived + part) for place, part in zip(places, parts, strict=True)]


def with_voucher(places: Sequence[SoldPlace], amount: int, unit: int) -> list[SoldPlace]:
    """Let up to `amount` of a fixed voucher pay for the places, in proportion to their prices."""
    payable = [place.price if place.has_voucher else 0 for place in places]
    used = min(round_up(amount, unit), sum(payable))
    parts = _spread(used, payable, unit)
    return [place._replace(voucher=place.voucher + part) for place, part in zip(places, parts, strict=True)]


def exchanged(old: SoldPlace, offer: SoldPlace, percent: int, unit: int) -> SoldPlace:
    """The place of an `offer` with the voucher and the waiver of the `old` one. Together with `changed`, it prices it.

    A waiver never grows. It shrinks before any money moves: the buyer gets no refund of what the theatre has waived,
    and pays nothing again that the theatre has kept.
    """
    if (offer.full_price, offer.has_voucher) == (old.full_price, old.has_voucher):
        return offer._replace(voucher=old.voucher, waived=old.waived)
    new = _in_units(offer, unit)
    if percent:
        voucher = _percent_of(new.full_price, percent, unit) if new.has_voucher else 0
        waived = _towards_zero(old.waived, new.full_price - voucher - old.price)
    else:
        waived = _towards_zero(old.waived, new.full_price - old.voucher - old.price)
        voucher = min(old.voucher, new.full_price - waived) if new.has_voucher else 0
    return new._replace(voucher=voucher, waived=waived)


def at_old_price(old: SoldPlace, offer: SoldPlace, percent: int, unit: int) -> SoldPlace:
    """Like `exchanged`, if the theatre waives or keeps the difference. The voucher then counts as it did."""
    new = exchanged(old, offer._replace(has_voucher=old.has_voucher), percent, unit)
    voucher = new.voucher if percent else old.voucher
    return new._replace(voucher=voucher, waived=new.full_price - voucher - old.price)


def changed(
    places: Sequence[SoldPlace], moves: Mapping[SoldPlace, SoldPlace | None], discount: Discount, unit: int
) -> Change:
    """Replace or remove some of an order's places. A fixed voucher pays for the new places first."""
    staying = {place: place for place in places if place not in moves}
    new = {old: place for old, place in moves.items() if place is not None}
    if discount.percent:
        return Change(staying, new, 0)
    unused = discount.amount + voucher_of_all(moves) - voucher_of_all(new.values())
    for group in (new, staying):
        before = list(group.values())
        after = with_voucher(before, unused, unit)
        used = voucher_of_all(after) - voucher_of_all(before)
        unused = max(unused - used, 0)
        group.update(zip(list(group), after, strict=True))
    return Change(staying, new, unused)


def _in_units(place: SoldPlace, unit: int) -> SoldPlace:
    if rest := place.full_price % unit:
        return place._replace(full_price=place.full_price - rest)
    return place


def _percent_of(price: int, percent: int, unit: int) -> int:
    return round_up((price * percent + 50) // 100, unit)


def _towards_zero(waived: int, needed: int) -> int:
    """The amount between 0 and `waived` that is nearest to `needed`."""
    return sorted((0, needed, waived))[1]


def _spread(amount: int, weights: Sequence[int], unit: int) -> list[int]:
    """Like `shares`, in whole units as far as the amounts have them."""
    step = gcd(unit, amount, *weights)
    return [part * step for part in shares(amount // step, weights)]
