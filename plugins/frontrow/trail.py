"""Writes a change to the audit trail and to the outbox. Pass the change's connection, or else the pool."""

from collections.abc import Mapping, Sequence
from typing import Any, Final, NamedTuple

from psycopg.types.json import Jsonb

_LOG: Final = """
INSERT INTO frontrow.operations (actor, action, event_id, detail) SELECT %s, %s, %s, jsonb_array_elements(%s)
"""
_EVENTS: Final = """
INSERT INTO frontrow.outbox (booking_id, event_id, kind, payload)
SELECT (told ->> 0)::uuid, (told ->> 1)::bigint, told ->> 2, told -> 3
  FROM jsonb_array_elements(%s) WITH ORDINALITY AS events (told, nth) ORDER BY nth
"""


class Event(NamedTuple):
    """An event for the outbox."""

    booking_id: str
    event_id: int
    kind: str
    payload: Mapping[str, Any]


async def log_action(database: Any, actor: str, action: str, event_id: int | None, detail: Mapping[str, Any]) -> None:
    """Add a line to the audit trail. An "order" in `detail` puts the line into that order's history."""
    await log_actions(database, actor, action, event_id, [detail])


async def log_actions(
    database: Any, actor: str, action: str, event_id: int | None, details: Sequence[Mapping[str, Any]]
) -> None:
    """Like `log_action`, with one line for each of the details."""
    await database.execute(_LOG, [actor, action, event_id, Jsonb(details)])


async def write_event(connection: Any, booking_id: str, event_id: int, kind: str, payload: Mapping[str, Any]) -> None:
    """Add an event to the outbox. The caller holds the lock of the order or booking, which keeps events in order."""
    await write_events(connection, [Event(str(booking_id), event_id, kind, payload)])


async def write_events(connection: Any, events: Sequence[Event]) -> None:
    """Like `write_event`, for any number of events."""
    if events:
        await connection.execute(_EVENTS, [Jsonb(events)])
