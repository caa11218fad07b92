"""Order lines: each place with its name, category, and price and tax at the time of the order."""

from collections import defaultdict
from collections.abc import Collection, Iterable
from dataclasses import dataclass, replace
from decimal import Decimal
from typing import Any, Final

from host.api import Postgres
from plugins.frontrow.core.shares import shares
from plugins.frontrow.pacing import paced

_PLACES: Final = """
SELECT known.id::text, known.price, 0, asked.seat_id, 1, place.section, place.row_label, place.number, '', seat.label,
       coalesce(line.tier_name, tier.name, ''), coalesce(line.price, tier.price, 0),
       coalesce(line.tax_rate, tier.tax_rate, 0), coalesce(line.reduction, ''),
       coalesce(line.full_price, line.price, tier.price, 0)
  FROM frontrow.orders AS known CROSS JOIN LATERAL unnest(known.seats) AS asked (seat_id)
  JOIN frontrow.seats AS seat ON seat.id = asked.seat_id
  LEFT JOIN frontrow.places AS place ON place.seat_id = asked.seat_id
  LEFT JOIN frontrow.tiers AS tier ON (tier.event_id, tier.code) = (known.event_id, place.tier)
  LEFT JOIN frontrow.order_lines AS line ON (line.order_id, line.seat_id, line.nth) = (known.id, asked.seat_id, 0)
 WHERE known.id = ANY(%(ids)s::uuid[])
UNION ALL
SELECT known.id::text, known.price, place.nth, 0, 1, '', '', '', area.name, '',
       coalesce(own.tier_name, line.tier_name, tier.name, ''), coalesce(own.price, line.price, tier.price, 0),
       coalesce(own.tax_rate, line.tax_rate, tier.tax_rate, 0), coalesce(own.reduction, ''),
       coalesce(own.full_price, own.price, line.price, tier.price, 0)
  FROM frontrow.orders AS known JOIN frontrow.areas AS area ON area.id = known.area_id
 CROSS JOIN LATERAL generate_series(1, known.quantity + cardinality(known.nths_given_back)) AS place (nth)
  LEFT JOIN frontrow.tiers AS tier ON (tier.event_id, tier.code) = (known.event_id, area.tier)
  LEFT JOIN frontrow.order_lines AS line ON (line.order_id, line.seat_id, line.nth) = (known.id, 0, 0)
  LEFT JOIN frontrow.order_lines AS own ON (own.order_id, own.seat_id, own.nth) = (known.id, 0, place.nth)
 WHERE known.id = ANY(%(ids)s::uuid[]) AND place.nth <> ALL (known.nths_given_back)
"""
_KEEP: Final = """
INSERT INTO frontrow.order_lines (order_id, seat_id, tier_name, price, tax_rate)
SELECT known.id, seat_id, tier.name, tier.price, tier.tax_rate
  FROM frontrow.orders AS known CROSS JOIN LATERAL unnest(known.seats) AS seat_id
  JOIN frontrow.places AS place USING (seat_id)
  JOIN frontrow.tiers AS tier ON (tier.event_id, tier.code) = (known.event_id, place.tier)
 WHERE {which}
UNION ALL
SELECT known.id, 0, tier.name, tier.price, tier.tax_rate
  FROM frontrow.orders AS known JOIN frontrow.areas AS area ON area.id = known.area_id
  JOIN frontrow.tiers AS tier ON (tier.event_id, tier.code) = (known.event_id, area.tier)
 WHERE {which}
ON CONFLICT DO NOTHING
"""
KEEP_LINES_OF_EVENT: Final = _KEEP.format(which="known.event_id = %(event)s")
"""Keeps what all places ordered so far cost. For the transaction that corrects prices, before it does."""


@dataclass(frozen=True, slots=True)
class Line:
    """A seat, or `quantity` places of an `area`. `price` is that of all of them, in the currency's smallest unit.

    `reduction` is the name of a reduced price, or empty. `nths` has the numbers of an area's places.
    `full_price` is the price before the order's voucher.
    """

    seat_id: int
    quantity: int
    section: str
    row: str
    number: str
    area: str
    label: str
    tier: str
    price: int
    tax_rate: Decimal
    reduction: str = ""
    nths: tuple[int, ...] = ()
    full_price: int = 0

    @property
    def nth(self) -> int:
        """The number of the first place in its area, or 0 for a seat."""
        return self.nths[0] if self.nths else 0

    @property
    def category(self) -> str:
        """The category with the reduction: "Stalls" or "Stalls, Child"."""
        return ", ".join(part for part in (self.tier, self.reduction) if part)

    @property
    def name(self) -> str:
        """The place in short: "Parterre B 12", or the name of the area."""
        return self.area or " ".join(part for part in (self.section, self.row, self.number) if part) or self.label

    @property
    def places(self) -> str:
        """The name with the quantity: "Parterre B 12" or "3 × Floor"."""
        return f"{self.quantity} × {self.name}" if self.area else self.name

    @property
    def description(self) -> str:
        """The places with the reduction: "Parterre B 12" or "2 × Floor (Child)"."""
        return f"{self.places} ({self.reduction})" if self.reduction else self.places


async def lines_of(postgres: Postgres, order_ids: Collection[str]) -> dict[str, list[Line]]:
    """The lines of orders by their ids, seats in the order of the plan. Their prices add up to the order's."""
    found = await places_of(postgres, order_ids)
    return dict(await paced((order_id, grouped(places)) for order_id, places in found.items()))


async def lines_in(connection: Any, order_id: str) -> list[Line]:
    """The lines of one order, read in the caller's transaction."""
    return grouped(await places_in(connection, order_id))


async def places_of(postgres: Postgres, order_ids: Collection[str]) -> dict[str, list[Line]]:
    """Like `lines_of`, with one line for each single place."""
    return await _by_order(await postgres.fetch_all(_PLACES, {"ids": list(order_ids)}))


async def places_in(connection: Any, order_id: str) -> list[Line]:
    """Like `lines_in`, with one line for each single place."""
    rows = await (await connection.execute(_PLACES, {"ids": [order_id]})).fetchall()
    return (await _by_order(rows)).get(order_id, [])


def grouped(places: Iterable[Line]) -> list[Line]:
    """Join the places of an area that have the same reduction into one line."""
    lines: dict[tuple[int, str], Line] = {}
    for place in places:
        key = place.seat_id, place.reduction
        if (line := lines.get(key)) is None:
            lines[key] = place
        else:
            quantity, price = line.quantity + place.quantity, line.price + place.price
            full_price = line.full_price + place.full_price
            lines[key] = replace(
                line, quantity=quantity, price=price, nths=line.nths + place.nths, full_price=full_price
            )
    return list(lines.values())


async def _by_order(rows: Iterable[Any]) -> dict[str, list[Line]]:
    found: dict[str, list[Any]] = defaultdict(list)
    for row in rows:
        found[row[0]].append(row)
    return dict(await paced((order_id, _adding_up(places)) for order_id, places in found.items()))


def _adding_up(rows: list[Any]) -> list[Line]:
    """An order's own price counts: it may be free, or from the second in which a price was corrected."""
    total = rows[0][1]
    values: list[list[Any]] = [[*row[3:-1], (row[2],) if row[2] else (), row[-1]] for row in rows]
    lines = [Line(*each) for each in values]
    lines.sort(key=lambda line: (line.seat_id, line.nth))
    prices = shares(total, [line.price for line in lines])
    return [
        line if line.price == price else replace(line, price=price) for line, price in zip(lines, prices, strict=True)
    ]
