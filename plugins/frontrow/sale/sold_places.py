"""Stores the record of each sold place. Only a change of its own purchase changes a record.

After the payment, a change ends the record and adds a dated one. So the records without a date show what was paid.
"""

from collections.abc import Sequence
from typing import Any, Final

from plugins.frontrow.core.pricing import SoldPlace
from plugins.frontrow.seats.batcher import records

COLUMNS: Final = ", ".join(SoldPlace._fields)
DEFINITIONS: Final = """seat_id bigint, nth int, tier text, tier_name text, tax_rate numeric, full_price bigint,
reduction text, reduction_code text, has_voucher boolean, voucher bigint, waived bigint"""
"""For `json_to_recordset`."""

_READ: Final = f"SELECT {COLUMNS} FROM frontrow.current_places WHERE order_id = %s ORDER BY seat_id, nth"
_NOW_IF_PAID: Final = """
SELECT CASE WHEN state = 'confirmed' OR captured > 0 THEN clock_timestamp() END FROM frontrow.orders WHERE id = %s
"""
_OLD: Final = """order_id = %(order)s AND ended_at = 'infinity'
AND (seat_id, nth) IN (SELECT * FROM unnest(%(seats)s::bigint[], %(nths)s::int[]))"""
_END: Final = f"UPDATE frontrow.sold_places SET ended_at = %(at)s WHERE {_OLD}"
_DELETE: Final = f"DELETE FROM frontrow.sold_places WHERE {_OLD}"
_ADD: Final = f"""
INSERT INTO frontrow.sold_places (order_id, changed_at, {COLUMNS})
SELECT %(order)s, %(at)s::timestamptz, {COLUMNS} FROM json_to_recordset(%(new)s::json) AS new ({DEFINITIONS})
"""


async def read_places(connection: Any, order_id: str) -> list[SoldPlace]:
    """The records of the places that an order has now, or had at its end."""
    cursor = await connection.execute(_READ, [order_id])
    return [SoldPlace(*row) for row in await cursor.fetchall()]


async def save_places(connection: Any, order_id: str, places: Sequence[SoldPlace]) -> None:
    """Make these the places of a locked order."""
    before = set(await read_places(connection, order_id))
    old = before.difference(places)
    new = [place._asdict() for place in places if place not in before]
    cursor = await connection.execute(_NOW_IF_PAID, [order_id])
    (at,) = await cursor.fetchone()
    values = {
        "order": order_id,
        "at": at,
        "seats": [place.seat_id for place in old],
        "nths": [place.nth for place in old],
        "new": records(new),
    }
    await connection.execute(_END if at else _DELETE, values)
    await connection.execute(_ADD, values)
