"""Reduced prices: what each place of a hold costs with the reduction that its buyer chose."""

from collections.abc import Sequence
from decimal import Decimal
from itertools import zip_longest
from typing import Any, Final

from host.api import HttpProblem
from plugins.frontrow.core.pricing import SoldPlace
from plugins.frontrow.core.tokens import Hold
from plugins.frontrow.sale.venues import SeatMap

NAME_CHARS_MAX: Final = 40
REFUSAL: Final = "reduction-unknown"

_NO_TIER: Final = ("", Decimal(0))


def offers_of(event: SeatMap, hold: Hold, reductions: Sequence[str] = ()) -> list[SoldPlace]:
    """The places of a hold. `reductions` has a name for each, by ascending seat id; an empty one is the full price.

    Raises:
        HttpProblem: 422, a place's category does not offer its reduction, or there are more names than places.
    """
    event.check_places(hold)
    if hold.area:
        places = [(0, nth) for nth in range(1, hold.quantity + 1)]
    else:
        places = [(seat_id, 0) for seat_id in hold.seats]
    if len(reductions) > len(places):
        raise _refusal(f"there are {len(reductions)} reductions for {len(places)} places")
    offers: list[SoldPlace] = []
    for place, name in zip_longest(places, reductions):
        seat_id, nth = place
        offer = offer_of(event, seat_id, hold.area, nth, name or "")
        if name and not offer.reduction:
            which = f"seat {seat_id}" if seat_id else f"place {nth} of the hold"
            raise _refusal(f"{which} has no reduction {name!r}")
        offers.append(offer)
    return offers


def offer_of(event: SeatMap, seat_id: int, area_id: int, nth: int, reduction: str) -> SoldPlace:
    """A seat, or the nth place of an area, as it is on sale today. It has the reduction if its category offers that."""
    area = None if seat_id else event.area(area_id)
    tier = area.tier if area else event.places[event.position_of[seat_id]].tier
    name, tax_rate = event.tier_terms.get(tier, _NO_TIER)
    if reduction and (price := event.reductions.get(tier, {}).get(reduction)) is not None:
        code = event.reduction_codes.get(reduction, reduction)
        return SoldPlace(seat_id, nth, tier, name, tax_rate, price, reduction, code)
    return SoldPlace(seat_id, nth, tier, name, tax_rate, event.prices.get(tier, 0))


def check_online_limits(event: SeatMap, reductions: Sequence[str]) -> None:
    """Raise `HttpProblem` 422 if an online order asks for a reduction more often than the organiser allows."""
    for name, most in event.reduction_limits.items():
        if reductions.count(name) > most:
            limit = f"is for at most {most} of an order's places" if most else "is sold at the box office only"
            raise _refusal(f"the reduction {name!r} {limit}", reduction=name, most=most)


def _refusal(text: str, **extra: Any) -> HttpProblem:
    return HttpProblem(422, text, type=REFUSAL, title="Reduction refused", **extra)
