"""Keeps the time in which no host served the boards from counting towards their expiry.

Every worker notes at short intervals that it serves. The first one to find an old note knows that all hosts were
stopped, or cut off from the database, and gives that time back to every board.

A dump may be from the last hour of a board's life, and somebody restores it to get that board back. So after a restore,
every board starts its time to live afresh.
"""

from typing import Final

from host.api import Postgres

IDLE_SINCE: Final = "greatest(used_at, idle_since)"
"""SQL for the moment from which a room's time to live counts."""
IDLE_S: Final = f"extract(epoch FROM (SELECT seen_at FROM liveboard.uptime) - {IDLE_SINCE})"
"""SQL for the seconds that a room has been idle. They end at the last note, so a stop never counts, even unnoticed."""
NOTES_MISSED_MAX: Final = 3
"""A pause of so many intervals between two notes is a stop."""

# One statement, so that a host that freezes cannot keep the rooms locked against the others.
_NOTE: Final = f"""
WITH last AS (
    SELECT now() - seen_at AS pause, written_by IS DISTINCT FROM xmin AS is_restored FROM liveboard.uptime FOR UPDATE
), noted AS (
    UPDATE liveboard.uptime SET seen_at = now(), written_by = pg_current_xact_id()::xid FROM last
), stop AS (
    SELECT * FROM last WHERE is_restored OR pause > make_interval(secs => %s)
)
UPDATE liveboard.rooms SET idle_since = CASE WHEN is_restored THEN now() ELSE least(now(), {IDLE_SINCE} + pause) END
  FROM stop
 WHERE id IN (SELECT id FROM liveboard.rooms WHERE EXISTS (SELECT FROM stop) ORDER BY id FOR NO KEY UPDATE)
"""


async def note_uptime(postgres: Postgres, interval_s: float) -> None:
    """Note that this worker serves. Call it every `interval_s`. Raises `ServiceError`."""
    await postgres.execute(_NOTE, (NOTES_MISSED_MAX * interval_s,))
