"""Writes a change to the audit trail and to the outbox. Pass the change's connection, or else the pool."""

from collections.abc import Mapping
from typing import Any, Final

from psycopg.types.json import Jsonb

_LOG: Final = "INSERT INTO frontrow.operations (actor, action, event_id, detail) VALUES (%s, %s, %s, %s)"
_EVENT: Final = "INSERT INTO frontrow.outbox (booking_id, event_id, kind, payload) VALUES (%s, %s, %s, %s)"


async def log_action(database: Any, actor: str, action: str, event_id: int | None, detail: Mapping[str, Any]) -> None:
    """Add a line to the audit trail. An "order" in `detail` puts the line into that order's history."""
    await database.execute(_LOG, [actor, action, event_id, Jsonb(detail)])


async def write_event(connection: Any, booking_id: str, event_id: int, kind: str, payload: Mapping[str, Any]) -> None:
    """Add an event to the outbox. The caller holds the lock of the order or booking, which keeps events in order."""
    await connection.execute(_EVENT, [booking_id, event_id, kind, Jsonb(payload)])
