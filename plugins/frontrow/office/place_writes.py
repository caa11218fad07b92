"""Writes `PlaceChanges` to a performance, and tells the ticket holders of renamed places.

The caller holds the locks of the event, of its seats and of its areas.
"""

from dataclasses import asdict
from datetime import UTC, datetime
from typing import Any, Final

import trio
from psycopg.types.json import Jsonb
from pydantic_core import to_json

from host.api import Postgres
from plugins.frontrow.core.seating import Place
from plugins.frontrow.office.place_changes import PlaceChanges, name_of
from plugins.frontrow.sale.performances import Performance
from plugins.frontrow.sale.plan_text import SEATS_AT_ONCE

_NEW_LAYOUT: Final = """
UPDATE frontrow.events SET layout = layout + 1, seats_planned = %s, stage_x = %s, stage_y = %s WHERE id = %s
"""
# A host with an older seat map learns from `is_blocked` that it must grant no hold.
_REMOVE_SEATS: Final = "UPDATE frontrow.seats SET event_id = NULL, is_blocked = true WHERE id = ANY(%s::bigint[])"
# Positions are unique after each row, so the old ones first move past all old and new ones.
_FREE_POSITIONS: Final = """
UPDATE frontrow.seats
   SET position = position + %(seats)s + (SELECT max(position) + 1 FROM frontrow.seats WHERE event_id = %(event)s)
 WHERE event_id = %(event)s
"""
_WRITE_SEATS: Final = """
WITH plan AS MATERIALIZED (
    SELECT *, section || ' ' || "row" || '-' || number AS label
      FROM json_to_recordset(%(seats)s::json)
           AS place (seat_id bigint, position int, section text, "row" text, number text, x real, y real, tier text,
                     kind text, aisle_after boolean, is_blocked boolean)
), kept AS (
    -- A sold seat is kept back as soon as it is free.
    UPDATE frontrow.seats AS seat
       SET position = plan.position, label = plan.label,
           is_blocked = seat.is_blocked OR plan.is_blocked AND booking_id IS NULL,
           is_lent = is_lent OR plan.is_blocked AND booking_id IS NOT NULL
      FROM plan WHERE id = plan.seat_id
    RETURNING id, plan.position
), added AS (
    INSERT INTO frontrow.seats (event_id, position, label, is_blocked)
    SELECT %(event)s, position, label, is_blocked FROM plan WHERE seat_id = 0 ORDER BY position
    RETURNING id, position
)
INSERT INTO frontrow.places (seat_id, section, row_label, number, x, y, tier, kind, aisle_after)
SELECT seat.id, section, "row", number, x, y, tier, kind, aisle_after
  FROM (TABLE kept UNION ALL TABLE added) AS seat JOIN plan USING (position)
    ON CONFLICT (seat_id) DO UPDATE
   SET (section, row_label, number, x, y, kind, aisle_after)
     = (excluded.section, excluded.row_label, excluded.number, excluded.x, excluded.y, excluded.kind,
        excluded.aisle_after)
"""
_REMOVE_AREAS: Final = "UPDATE frontrow.areas SET event_id = NULL WHERE id = ANY(%s::bigint[])"
_CHANGE_AREA: Final = """
UPDATE frontrow.areas SET name = %(name)s, x = %(x)s, y = %(y)s, capacity = %(capacity)s,
       has_own_capacity = %(is_own)s
 WHERE id = %(id)s
"""
_ADD_AREA: Final = """
INSERT INTO frontrow.areas (event_id, name, tier, x, y, capacity)
VALUES (%(event)s, %(name)s, %(tier)s, %(x)s, %(y)s, %(capacity)s)
"""
# A repeated draft lists the places that its original lacks, by their names.
_RENAME_NEW_PLACES: Final = """
UPDATE frontrow.new_places SET places = ARRAY(
       SELECT coalesce(%(names)s::jsonb ->> name, name) FROM unnest(places) WITH ORDINALITY AS listed (name, nth)
        WHERE %(names)s::jsonb ->> name IS DISTINCT FROM '' ORDER BY nth)
 WHERE event_id = %(event)s
"""
_TELL_HOLDERS: Final = """
WITH renamed AS (
    SELECT * FROM jsonb_to_recordset(%s) AS place (seat_id bigint, area_id bigint, before text, after text)
), sold AS (
    SELECT booking_id, renamed.* FROM frontrow.booking_seats JOIN renamed USING (seat_id) WHERE released_at IS NULL
    UNION ALL
    SELECT booking_id, renamed.* FROM frontrow.booking_areas JOIN renamed USING (area_id) WHERE released_at IS NULL
)
INSERT INTO frontrow.outbox (booking_id, event_id, kind, payload)
SELECT id, event_id, 'booking.changed', jsonb_build_object(
       'buyer', buyer,
       'renamed_places', jsonb_agg(jsonb_build_object('before', before, 'after', after) ORDER BY seat_id))
  FROM frontrow.bookings JOIN sold ON booking_id = id
 WHERE state = 'confirmed' OR id IN (SELECT order_id FROM frontrow.reservations WHERE is_open)
 GROUP BY id ORDER BY id
"""


async def write_changes(postgres: Postgres, performance: Performance, changes: PlaceChanges) -> int:
    """Returns the number of bookings that hear of a new name. Nobody does once the performance has begun."""
    event_id = performance.event_id
    await _write_areas(postgres, event_id, changes)
    if not changes.changes_layout:
        return 0
    await postgres.execute(_NEW_LAYOUT, [len(changes.seats), *changes.stage, event_id])
    await postgres.execute(_REMOVE_SEATS, [list(changes.removed_seats)])
    await postgres.execute(_FREE_POSITIONS, {"event": event_id, "seats": len(changes.seats)})
    for batch in await trio.to_thread.run_sync(_seat_batches, changes):
        await postgres.execute(_WRITE_SEATS, {"event": event_id, "seats": batch})
    await postgres.execute(_RENAME_NEW_PLACES, {"event": event_id, "names": Jsonb(_new_labels(changes))})
    if performance.starts_at and performance.starts_at < datetime.now(UTC):
        return 0
    return await postgres.execute(_TELL_HOLDERS, [Jsonb(_renamed(changes))])


async def _write_areas(postgres: Postgres, event_id: int, changes: PlaceChanges) -> None:
    await postgres.execute(_REMOVE_AREAS, [[area.id for area in changes.removed_areas]])
    for area in changes.areas:
        values = asdict(area.after) | {"event": event_id, "is_own": area.after.capacity != area.planned}
        await postgres.execute(_CHANGE_AREA if area.before else _ADD_AREA, values)


def _seat_batches(changes: PlaceChanges) -> list[str]:
    seats = [
        asdict(seat.after) | {"seat_id": seat.seat_id, "position": position, "is_blocked": seat.is_blocked}
        for position, seat in enumerate(changes.seats)
    ]
    return [to_json(seats[first : first + SEATS_AT_ONCE]).decode() for first in range(0, len(seats), SEATS_AT_ONCE)]


def _renamed(changes: PlaceChanges) -> list[dict[str, Any]]:
    renamed: list[dict[str, Any]] = []
    for seat in changes.seats:
        if seat.before and seat.is_renamed:
            renamed.append({"seat_id": seat.seat_id, "before": name_of(seat.before), "after": name_of(seat.after)})
    for area in changes.areas:
        if area.before and area.is_renamed:
            renamed.append({"area_id": area.after.id, "before": area.before.name, "after": area.after.name})
    return renamed


def _new_labels(changes: PlaceChanges) -> dict[str, str]:
    """The new label of each renamed place by its old one. A removed place gets an empty label."""
    labels = {_label(place): "" for place in changes.removed_seats.values()}
    labels |= {area.name: "" for area in changes.removed_areas}
    labels |= {_label(seat.before): _label(seat.after) for seat in changes.seats if seat.before and seat.is_renamed}
    return labels | {area.before.name: area.after.name for area in changes.areas if area.before}


def _label(place: Place) -> str:
    return f"{place.section} {place.row}-{place.number}"
