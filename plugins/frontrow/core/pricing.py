"""What an order costs: in the shop, at the desk, and after any change of its places.

A *full price* is the price of one place with its reduction, before the voucher. Amounts are in the currency's smallest
unit.
"""

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from decimal import Decimal

from plugins.frontrow.core.shares import shares


@dataclass(frozen=True, slots=True)
class Discount:
    """What a voucher takes off an order: either `percent` or a fixed `amount`. `Discount()` takes nothing off."""

    percent: int = 0
    amount: int = 0


@dataclass(frozen=True, slots=True)
class PaidPlace:
    """A place of an order. `paid` is its share of the order's price."""

    full_price: int
    paid: int
    tax_rate: Decimal


def order_price(full_prices: Iterable[int], discount: Discount, unit: int = 1) -> int:
    """The price of an order of these places. It is rounded down to `unit`, the least that its provider can count."""
    full_price = sum(full_prices)
    off = discount.amount + (full_price * discount.percent + 50) // 100
    price = max(full_price - off, 0)
    return price - price % unit


def as_paid(places: Sequence[PaidPlace], discount: Discount, unit: int) -> list[PaidPlace]:
    """An order's places, with full prices from which `order_price` gives what the order costs now.

    The stored full prices may give another sum: the tickets were free, a clerk has waived a difference, or the provider
    has refunded a part. What the buyer has paid counts then.
    """
    price = sum(place.paid for place in places)
    if order_price((place.full_price for place in places), discount, unit) == price:
        return list(places)
    off = discount.amount
    if 0 < discount.percent < 100:
        off = round(price * discount.percent / (100 - discount.percent))
    parts = shares(off, [place.paid if price else place.full_price for place in places])
    return [replace(place, full_price=place.paid + part) for place, part in zip(places, parts, strict=True)]


def divide_price(price: int, places: Sequence[PaidPlace], paid_by_rate: Mapping[Decimal, int]) -> list[int]:
    """Each place's share of an order's new price, in proportion to its full price.

    `paid_by_rate` is what the order has cost so far. An invoice has fixed these sums, so they change as little as
    possible.
    """
    full_by_rate: Counter[Decimal] = Counter()
    for place in places:
        full_by_rate[place.tax_rate] += place.full_price
    rates = sorted(full_by_rate)
    wanted = shares(price, [full_by_rate[rate] for rate in rates])
    sums = _moved_towards([paid_by_rate[rate] for rate in rates], wanted)
    share_at: dict[int, int] = {}
    for rate, total in zip(rates, sums, strict=True):
        positions = [at for at, place in enumerate(places) if place.tax_rate == rate]
        parts = shares(total, [places[at].full_price for at in positions])
        share_at.update(zip(positions, parts, strict=True))
    return [share_at[at] for at in range(len(places))]


def _moved_towards(amounts: Sequence[int], wanted: Sequence[int]) -> list[int]:
    """Amounts with the sum of `wanted`. Either none of them rises, or none falls."""
    gap = sum(wanted) - sum(amounts)
    sign = 1 if gap > 0 else -1
    room = [max(sign * (goal - amount), 0) for amount, goal in zip(amounts, wanted, strict=True)]
    steps = shares(abs(gap), room)
    return [amount + sign * step for amount, step in zip(amounts, steps, strict=True)]
