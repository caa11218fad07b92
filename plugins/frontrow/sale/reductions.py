"""Reduced prices: what each place of a hold costs with the reduction that its buyer chose."""

from collections.abc import Sequence
from dataclasses import dataclass
from itertools import zip_longest
from typing import Any, Final

from host.api import HttpProblem
from plugins.frontrow.core.tokens import Hold
from plugins.frontrow.sale.venues import SeatMap

NAME_CHARS_MAX: Final = 40
REFUSAL: Final = "reduction-unknown"

# The organiser may have removed the category since its price was read. The place then has no tax, as in `order_lines`.
_KEEP: Final = """
INSERT INTO frontrow.order_lines (order_id, seat_id, nth, tier_name, reduction, price, tax_rate)
SELECT %s, seat_id, nth, coalesce(tier.name, ''), reduction, place.price, coalesce(tier.tax_rate, 0)
  FROM unnest(%s::bigint[], %s::int[], %s::text[], %s::text[], %s::bigint[])
       AS place (seat_id, nth, tier_code, reduction, price)
  LEFT JOIN frontrow.tiers AS tier ON (tier.event_id, tier.code) = (%s, tier_code)
"""


@dataclass(frozen=True, slots=True)
class PricedPlace:
    """A seat (`nth` is 0) or the nth place of an area (`seat_id` is 0), with its price before any voucher."""

    seat_id: int
    nth: int
    tier: str
    reduction: str
    price: int


def priced_places(event: SeatMap, hold: Hold, reductions: Sequence[str]) -> list[PricedPlace]:
    """The places of a hold. `reductions` has a name for each, by ascending seat id; an empty one is the full price.

    Raises:
        HttpProblem: 422, a place's category does not offer its reduction, or there are more names than places.
    """
    event.check_places(hold)
    if (area := event.area(hold.area)) is not None:
        places = [(0, nth, area.tier) for nth in range(1, hold.quantity + 1)]
    else:
        places = [(seat_id, 0, event.places[event.position_of[seat_id]].tier) for seat_id in hold.seats]
    if len(reductions) > len(places):
        raise _refusal(f"there are {len(reductions)} reductions for {len(places)} places")
    priced: list[PricedPlace] = []
    for place, name in zip_longest(places, reductions):
        seat_id, nth, tier = place
        price = event.reductions.get(tier, {}).get(name) if name else event.prices.get(tier, 0)
        if price is None:
            which = f"seat {seat_id}" if seat_id else f"place {nth} of the hold"
            raise _refusal(f"{which} has no reduction {name!r}")
        priced.append(PricedPlace(seat_id, nth, tier, name or "", price))
    return priced


def check_online_limits(event: SeatMap, reductions: Sequence[str]) -> None:
    """Raise `HttpProblem` 422 if an online order asks for a reduction more often than the organiser allows."""
    for name, most in event.reduction_limits.items():
        if reductions.count(name) > most:
            limit = f"is for at most {most} of an order's places" if most else "is sold at the box office only"
            raise _refusal(f"the reduction {name!r} {limit}", reduction=name, most=most)


async def keep_places(connection: Any, order_id: str, event_id: int, places: Sequence[PricedPlace]) -> None:
    """Write the lines of an order, in the transaction that creates it."""
    columns = zip(*((each.seat_id, each.nth, each.tier, each.reduction, each.price) for each in places), strict=True)
    await connection.execute(_KEEP, [order_id, *map(list, columns), event_id])


def _refusal(text: str, **extra: Any) -> HttpProblem:
    return HttpProblem(422, text, type=REFUSAL, title="Reduction refused", **extra)
