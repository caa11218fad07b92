"""The buyer's details in an order. The insert, corrections, the search and the erasure are built from `COLUMNS`.

A new detail needs a migration with a default, a field of `BuyerDetails`, and a line in `COLUMNS`.
"""

from collections.abc import Mapping
from itertools import zip_longest
from typing import Any, Final, NamedTuple

from host.api import Postgres
from plugins.frontrow.orders.by_seat import HeldPlaces


class Column(NamedTuple):
    """A column of `frontrow.orders`. The erasure resets a personal one to its default."""

    name: str
    type: str = "text"
    is_searched: bool = False
    is_personal: bool = True


COLUMNS: Final = {
    "name": Column("buyer_name", is_searched=True),
    "holders": Column("holders", "text[]", is_searched=True),
    "email": Column("buyer_email", is_searched=True),
    "address": Column("buyer_address"),
    "language": Column("language", is_personal=False),
}
"""By the fields of `BuyerDetails`. Its `holders_by_seat` is another form of `holders`."""

NAMES: Final = ", ".join(each.name for each in COLUMNS.values())
DEFINITIONS: Final = ", ".join(f"{each.name} {each.type}" for each in COLUMNS.values())
ERASED: Final = ", ".join(f"{each.name} = DEFAULT" for each in COLUMNS.values() if each.is_personal)
SEARCHED: Final = ", ".join(
    f"array_to_string(ARRAY[known.{each.name}], ' ')" for each in COLUMNS.values() if each.is_searched
)
"""The texts in which staff search, of the table as `known`."""
# After an exchange or a refund, an order has other seats than were held.
_HELD_PLACES: Final = """
SELECT CASE WHEN seats_as_held <@ seats AND seats_as_held @> seats THEN seats_as_held ELSE seats END,
       quantity + cardinality(nths_given_back)
  FROM frontrow.orders WHERE id = %s
"""
_HOLDERS: Final = "SELECT holders FROM frontrow.orders WHERE id = %s"


async def read_buyer(postgres: Postgres, order_id: str) -> dict[str, object]:
    """The fields of `BuyerDetails`, or none if there is no such order. `holders` follow the seats as held."""
    row = await postgres.fetch_one(f"SELECT {NAMES} FROM frontrow.orders WHERE id = %s", [order_id])
    if row is None:
        return {}
    details = dict(zip(COLUMNS, row, strict=True))
    if places := await postgres.fetch_one(_HELD_PLACES, [order_id]):
        details["holders"] = HeldPlaces(*places).as_held(details["holders"])
    return details


async def other_details(postgres: Postgres, order_id: str, details: Mapping[str, object]) -> list[str]:
    """The given fields of `BuyerDetails` that differ from the order's. Raises as `with_arranged_holders` does."""
    row = await postgres.fetch_one(f"SELECT {NAMES} FROM frontrow.orders WHERE id = %s", [order_id])
    if row is None:
        return []
    stored = dict(zip(COLUMNS, row, strict=True))
    fields = [field for field in COLUMNS if field != "holders" and field in details and details[field] != stored[field]]
    if "holders" in details or "holders_by_seat" in details:
        wanted = (await with_arranged_holders(postgres, order_id, details)).get("holders", [])
        if any(has != wants for has, wants in zip_longest(stored["holders"], wanted, fillvalue="")):
            fields.append("holders_by_seat" if details.get("holders_by_seat") else "holders")
    return fields


async def with_arranged_holders(postgres: Postgres, order_id: str, details: Mapping[str, Any]) -> dict[str, Any]:
    """The details with `holders` as the order stores them.

    A list replaces all names. Names by seat leave the other seats' names as they are.

    Raises:
        HttpProblem: 422, a ticket's name belongs to no place of the order.
    """
    arranged = dict(details)
    by_seat = arranged.pop("holders_by_seat", {})
    if row := await postgres.fetch_one(_HELD_PLACES, [order_id]):
        places = HeldPlaces(*row)
        arranged["holders"] = places.arrange("details/holders", details.get("holders", []), by_seat)
        if by_seat or "holders" not in details:
            stored = await postgres.fetch_value(_HOLDERS, [order_id]) or []
            arranged["holders"] = places.change(stored, by_seat)
    return arranged
