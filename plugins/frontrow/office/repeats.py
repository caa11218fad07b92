"""Carries prices, kept-back seats and the waiting room to a repeated performance, whose seat plan may have changed.

Releases up to 0.1.3 copied by a seat's position in the plan. `doubtful_repeats` finds the performances that show it.
"""

from datetime import UTC, datetime
from typing import Any, Final

from host.api import Postgres
from plugins.frontrow.office.schedule import follow
from plugins.frontrow.sale.performances import Performance
from plugins.frontrow.sale.waiting_room import WaitingRooms

SEATS_NAMED_MAX: Final = 20

# A seat is known by its name. If both its old and its new name exist only once, it is known by its coordinates.
_PAIRS: Final = """
WITH seat AS (
    SELECT event_id, id, position, label, x, y, tier, is_blocked OR is_lent AS is_kept_back,
           CASE WHEN count(*) OVER (PARTITION BY section, row_label, number) = 2
                THEN (section, row_label, number)::text ELSE (x, y)::text END AS key
      FROM frontrow.seats JOIN frontrow.places ON seat_id = id WHERE event_id IN (%(from)s, %(to)s)
), pair AS (
    SELECT *, max(tier) FILTER (WHERE event_id = %(from)s) OVER same AS old_tier,
           bool_or(is_kept_back) FILTER (WHERE event_id = %(from)s) OVER same AS was_kept_back,
           count(*) OVER same AS seats, min(event_id) OVER same <> max(event_id) OVER same AS is_in_both
      FROM seat WINDOW same AS (PARTITION BY key)
), known AS (SELECT * FROM pair WHERE event_id = %(to)s AND seats = 2 AND is_in_both)
"""
COPY: Final = (
    # A price that only the plan has means nothing in another currency. The office asks before it publishes a 0.
    """UPDATE frontrow.tiers SET price = 0 WHERE event_id = %(to)s
          AND (SELECT count(DISTINCT currency) FROM frontrow.events WHERE id IN (%(from)s, %(to)s)) > 1""",
    """UPDATE frontrow.events SET revision = revision + 1,
              currency = (SELECT currency FROM frontrow.events WHERE id = %(from)s) WHERE id = %(to)s""",
    f"""{_PAIRS}, priced AS (
           UPDATE frontrow.places SET tier = old_tier FROM known WHERE seat_id = id AND known.tier <> old_tier
       ), kept AS (
           UPDATE frontrow.seats SET is_blocked = true FROM known
            WHERE seats.id = known.id AND was_kept_back AND NOT is_kept_back AND booking_id IS NULL
       )
       INSERT INTO frontrow.new_places SELECT %(to)s, ARRAY(
           (SELECT label FROM pair WHERE event_id = %(to)s AND NOT (seats = 2 AND is_in_both) ORDER BY position)
           UNION ALL (SELECT name FROM frontrow.areas WHERE event_id = %(to)s
                      EXCEPT SELECT name FROM frontrow.areas WHERE event_id = %(from)s))
           ON CONFLICT (event_id) DO UPDATE SET places = excluded.places""",
    """UPDATE frontrow.areas SET tier = old.tier, has_own_capacity = old.has_own_capacity,
              capacity = CASE WHEN old.has_own_capacity THEN old.capacity ELSE areas.capacity END
         FROM frontrow.areas AS old
        WHERE areas.event_id = %(to)s AND old.event_id = %(from)s AND old.name = areas.name""",
    """DELETE FROM frontrow.tiers WHERE event_id = %(to)s AND code NOT IN (
           SELECT tier FROM frontrow.seats JOIN frontrow.places ON seat_id = id WHERE event_id = %(to)s
           UNION SELECT tier FROM frontrow.areas WHERE event_id = %(to)s
           EXCEPT SELECT code FROM frontrow.tiers WHERE event_id = %(from)s)""",
    """INSERT INTO frontrow.tiers (event_id, code, name, price, tax_rate, has_tax_rate)
       SELECT %(to)s, code, name, price, tax_rate, has_tax_rate FROM frontrow.tiers WHERE event_id = %(from)s""",
    """INSERT INTO frontrow.reductions (event_id, tier, name, code, price, per_order_max)
       SELECT %(to)s, tier, name, code, price, per_order_max FROM frontrow.reductions WHERE event_id = %(from)s""",
)
_NEW_PLACES: Final = "SELECT places FROM frontrow.new_places WHERE event_id = %s"

# The original of a repeat was not recorded. Each earlier order of the venue's seats has its most likely performance.
_REPEATS: Final = """
WITH event AS MATERIALIZED (
    SELECT id, name, venue_id,
           (SELECT md5(array_agg(label ORDER BY position)::text) FROM frontrow.seats WHERE event_id = events.id) AS plan
      FROM frontrow.events WHERE venue_id IN (SELECT id FROM frontrow.venues WHERE revision > 0)
)
SELECT DISTINCT ON (copy.id, old.plan) copy.id, copy.name, starts_at, old.id
  FROM event AS copy JOIN frontrow.performances ON event_id = copy.id
  JOIN event AS old ON old.venue_id = copy.venue_id AND old.id < copy.id
 WHERE cancelled_at IS NULL AND copy.id IN (SELECT event_id FROM frontrow.operations WHERE action = 'repeat')
 ORDER BY copy.id, old.plan, old.name = copy.name DESC, old.id DESC
"""
# Seats that differ from their own original and equal the seat that had their position, and places without any price.
_DOUBTFUL: Final = f"""{_PAIRS}
(SELECT known.label FROM known LEFT JOIN seat AS other ON (other.event_id, other.position) = (%(from)s, known.position)
  WHERE known.tier <> old_tier AND known.tier = coalesce(other.tier, known.tier)
     OR known.is_kept_back <> was_kept_back AND known.is_kept_back = coalesce(other.is_kept_back, known.is_kept_back)
  ORDER BY known.position)
UNION ALL
SELECT label FROM (SELECT event_id, label, tier FROM seat UNION ALL SELECT event_id, name, tier FROM frontrow.areas)
    AS place WHERE event_id = %(to)s AND tier NOT IN (SELECT code FROM frontrow.tiers WHERE event_id = %(to)s)
"""


async def copy_room(postgres: Postgres, original: Performance, repeat: Performance) -> None:
    """Give a repeat its original's waiting room, with a lottery of its own and nobody in it.

    A time of its own moves as the start of the sale does: only if the sale would otherwise be over by then.
    """
    rooms = WaitingRooms(postgres)
    room = await rooms.room(original.event_id)
    if room is None:
        return
    if room.opens_with_sale:
        await rooms.make(repeat.event_id, None, room.admission.base, room.admission.per_s)
        return
    assert original.starts_at is not None
    assert repeat.starts_at is not None
    opens = datetime.fromtimestamp(room.opens_ms / 1000, UTC)
    has_sale_moved = repeat.sale_starts_at != original.sale_starts_at
    if has_sale_moved or opens >= (repeat.sale_ends_at or repeat.starts_at):
        opens = follow(opens, original.starts_at, repeat.starts_at)
    # A room admits by the time since its opening, so an opening in the past would let a crowd in at once.
    opens = max(opens, datetime.now(UTC))
    await rooms.make(repeat.event_id, opens.timestamp(), room.admission.base, room.admission.per_s)


async def new_places(postgres: Postgres, event_id: int) -> list[str]:
    """The seats and areas of a repeated performance that its original lacks. They have the plan's categories."""
    return list(await postgres.fetch_value(_NEW_PLACES, [event_id]) or ())


async def doubtful_repeats(postgres: Postgres) -> list[dict[str, Any]]:
    """The repeated performances whose prices or kept-back seats seem to have shifted, with the first such places."""
    found: dict[int, dict[str, Any]] = {}
    for event_id, name, starts_at, original in await postgres.fetch_all(_REPEATS):
        rows = await postgres.fetch_all(_DOUBTFUL, {"from": original, "to": event_id})
        if places := list(dict.fromkeys(label for (label,) in rows)):
            about = {"event": event_id, "name": name, "starts_at": starts_at, "compare_with": original}
            found[event_id] = about | {"count": len(places), "places": places[:SEATS_NAMED_MAX]}
    return list(found.values())
