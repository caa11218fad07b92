"""Order lines: the record of each sold place, with the name that the place has today."""

from collections import defaultdict
from collections.abc import Collection, Iterable
from dataclasses import dataclass, replace
from decimal import Decimal
from typing import Any, Final

from host.api import Postgres
from plugins.frontrow.pacing import paced

# With OFFSET 0, the orders are looked up one by one. For some hundred, the planner would read all sold places.
_PLACES: Final = """
SELECT order_id::text, sold.nth, seat_id, coalesce(section, ''), coalesce(row_label, ''), coalesce(number, ''),
       coalesce(area, ''), coalesce(label, ''), tier_name, sold.price, tax_rate, reduction
  FROM (SELECT DISTINCT unnest(%s::uuid[])) AS asked (id), LATERAL (
       SELECT sold.*, section, row_label, number, area.name AS area, seat.label
         FROM frontrow.current_places AS sold JOIN frontrow.orders AS known ON known.id = order_id
         LEFT JOIN frontrow.seats AS seat ON seat.id = seat_id
         LEFT JOIN frontrow.places USING (seat_id)
         LEFT JOIN frontrow.areas AS area ON area.id = known.area_id
        WHERE order_id = asked.id OFFSET 0) AS sold
 ORDER BY seat_id, sold.nth
"""


@dataclass(frozen=True, slots=True)
class Line:
    """A seat, or `quantity` places of an `area`. `price` is that of all of them, in the currency's smallest unit.

    `reduction` is the name of a reduced price, or empty. `nths` has the numbers of an area's places.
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


async def lines_of_many_in(connection: Any, order_ids: Collection[str]) -> dict[str, list[Line]]:
    """Like `lines_of`, in the caller's transaction. An order without lines has an empty list."""
    rows = await (await connection.execute(_PLACES, [list(order_ids)])).fetchall()
    found = await _by_order(rows)
    return {order_id: grouped(found.get(order_id, ())) for order_id in order_ids}


async def places_of(postgres: Postgres, order_ids: Collection[str]) -> dict[str, list[Line]]:
    """Like `lines_of`, with one line for each single place."""
    return await _by_order(await postgres.fetch_all(_PLACES, [list(order_ids)]))


async def places_in(connection: Any, order_id: str) -> list[Line]:
    """Like `lines_in`, with one line for each single place."""
    rows = await (await connection.execute(_PLACES, [[order_id]])).fetchall()
    return (await _by_order(rows)).get(order_id, [])


def grouped(places: Iterable[Line]) -> list[Line]:
    """Join the places of an area that have the same reduction and tax rate into one line."""
    lines: dict[tuple[int, str, Decimal], Line] = {}
    for place in places:
        key = place.seat_id, place.reduction, place.tax_rate
        if (line := lines.get(key)) is None:
            lines[key] = place
        else:
            quantity, price = line.quantity + place.quantity, line.price + place.price
            lines[key] = replace(line, quantity=quantity, price=price, nths=line.nths + place.nths)
    return list(lines.values())


async def _by_order(rows: Iterable[Any]) -> dict[str, list[Line]]:
    found: dict[str, list[Line]] = defaultdict(list)
    for order_id, line in await paced(map(_line, rows)):
        found[order_id].append(line)
    return dict(found)


def _line(row: Any) -> tuple[str, Line]:
    order_id, nth, seat_id, *rest = row
    values: list[Any] = [seat_id, 1, *rest, (nth,) if nth else ()]
    return order_id, Line(*values)
