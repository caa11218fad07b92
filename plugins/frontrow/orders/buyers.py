"""The buyer's details in an order. The insert, corrections, the search and the erasure are built from `COLUMNS`.

A new detail needs a migration with a default, a field of `BuyerDetails`, and a line in `COLUMNS`.
"""

from collections.abc import Mapping
from typing import Final, NamedTuple

from host.api import Postgres
from plugins.frontrow.orders.purchases import ORDERS_OF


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
"""By the fields of `BuyerDetails`."""

NAMES: Final = ", ".join(each.name for each in COLUMNS.values())
DEFINITIONS: Final = ", ".join(f"{each.name} {each.type}" for each in COLUMNS.values())
ERASED: Final = ", ".join(f"{each.name} = DEFAULT" for each in COLUMNS.values() if each.is_personal)
SEARCHED: Final = ", ".join(
    f"array_to_string(ARRAY[known.{each.name}], ' ')" for each in COLUMNS.values() if each.is_searched
)
"""The texts in which staff search, of the table as `known`."""


async def read_buyer(postgres: Postgres, order_id: str) -> dict[str, object]:
    """The fields of `BuyerDetails`, or none if there is no such order."""
    row = await postgres.fetch_one(f"SELECT {NAMES} FROM frontrow.orders WHERE id = %s", [order_id])
    return dict(zip(COLUMNS, row, strict=True)) if row else {}


async def correct_buyer(
    postgres: Postgres, order_id: str, details: Mapping[str, object], *, only_unpaid: bool = False
) -> bool:
    """Set some fields of `BuyerDetails`. Returns whether the e-mail address is new; the whole purchase then gets it."""
    changes = "".join(f"{COLUMNS[field].name} = %({field})s, " for field in details)
    sql = f"""
    WITH own AS (
        UPDATE frontrow.orders AS known SET {changes} erased_at = NULL FROM frontrow.orders AS before
         WHERE known.id = %(id)s AND before.id = %(id)s AND (NOT %(only_unpaid)s OR known.state IN ('held', 'unpaid'))
        RETURNING known.buyer_email AS email, known.buyer_email <> before.buyer_email AS is_new
    ), others AS (
        UPDATE frontrow.orders SET buyer_email = email, erased_at = NULL FROM own
         WHERE is_new AND id <> %(id)s AND id = {ORDERS_OF.format("%(id)s")}
    ) SELECT is_new FROM own
    """
    return bool(await postgres.fetch_value(sql, {**details, "id": order_id, "only_unpaid": only_unpaid}))
