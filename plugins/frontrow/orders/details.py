"""Changes the details of an order: its buyer, the names on its tickets, and the buyer's way back to the shop.

No statement here may change an order's state or amounts, which belong to `order_state`. A test checks that.
"""

from collections.abc import Mapping
from typing import Final

from host.api import Postgres
from plugins.frontrow.core.desk import BY_OFFICE, OLD_DOOR
from plugins.frontrow.orders.buyers import COLUMNS, ERASED, NAMES, with_arranged_holders
from plugins.frontrow.orders.purchases import ORDERS_OF

KEEP_RETURN_URL: Final = "UPDATE frontrow.orders SET return_url = %s WHERE id = %s AND return_url = ''"
SET_HOLDERS: Final = "UPDATE frontrow.orders SET holders = %s, changed_at = clock_timestamp() WHERE id = %s"
# The journal of a period reads only the orders that have changed since the period began.
MARK_CHANGED: Final = "UPDATE frontrow.orders SET changed_at = clock_timestamp() WHERE id = %s"

# The new order of an exchange gets the old order's buyer, and then keeps only the names of the exchanged tickets.
COPY_BUYER: Final = f"""
UPDATE frontrow.orders SET ({NAMES}) = (SELECT {NAMES} FROM frontrow.orders WHERE id = %s) WHERE id = %s
"""
PICK_HOLDERS: Final = """
UPDATE frontrow.orders SET holders = ARRAY(
       SELECT coalesce(holders[old], '') FROM unnest(%s::int[]) WITH ORDINALITY AS moved (old, new) ORDER BY new)
 WHERE id = %s
"""

ERASE_BUYERS: Final = f"""
UPDATE frontrow.orders SET buyer = %(nobody)s || id, {ERASED}, erased_at = clock_timestamp()
 WHERE id = ANY(%(orders)s::uuid[])
"""
# A reason that staff have typed may name the buyer. `own` has the reasons that FrontRow writes itself.
ERASE_REASONS: Final = f"""
UPDATE frontrow.orders SET reason = '{BY_OFFICE}' WHERE id = ANY(%(orders)s::uuid[]) AND reason <> ALL(%(own)s)
"""
# Undoing an import first removes the buyer from each order on which no guest relies yet.
# An order without an address gets no e-mail. An erased order keeps its codes, or an import would restore its names.
DISOWN_IMPORTED: Final = f"""
UPDATE frontrow.orders AS known SET {ERASED} WHERE id = ANY(%s::uuid[]) AND erased_at IS NULL
   AND NOT EXISTS (SELECT FROM frontrow.exchanges WHERE source_id = known.id)
   AND (state <> 'confirmed' OR NOT EXISTS (
        SELECT FROM frontrow.admissions WHERE booking_id = known.id AND state <> 'withdrawn'
                                          AND (door <> '{OLD_DOOR}' OR scan IS NOT NULL) UNION ALL
        SELECT FROM frontrow.mails WHERE booking_id = known.id AND state <> 'given_up' UNION ALL
        SELECT FROM frontrow.outbox WHERE booking_id = known.id AND kind = 'booking.changed'))
RETURNING id::text, state
"""


async def correct_buyer(
    postgres: Postgres, order_id: str, details: Mapping[str, object], *, only_unpaid: bool = False
) -> bool:
    """Set some fields of `BuyerDetails`. Returns whether the e-mail address is new; the whole purchase then gets it.

    Raises:
        HttpProblem: 422, a ticket's name belongs to no place of the order.
    """
    if "holders" in details or "holders_by_seat" in details:
        details = await with_arranged_holders(postgres, order_id, details)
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
