"""Asks Postgres what the boards take on disk, and who stored it. The tables hold pseudonyms, not addresses.

A condition calls `pseudonym` in a subquery. Otherwise Postgres would compute it again for each row.
"""

from collections.abc import Mapping
from typing import Any, Final

from host.api import Postgres

OPERATION_ROW_BYTES: Final = 400
"""Rows and index entries of one operation, also after compaction has moved it to the archive."""
IMAGE_ROW_BYTES: Final = 4096
"""An image counts this much more than its file, so that tiny files cannot make millions of rows."""
LISTED_MAX: Final = 100
_BYTES: Final = f"bytes + rev * {OPERATION_ROW_BYTES} + image_bytes"
"""A room's `bytes` does not shrink when operations move to the archive, so this includes the archive."""


class Usage:
    """Queries about storage. Any number of hosts may run them at once."""

    def __init__(self, postgres: Postgres) -> None:
        self._postgres = postgres

    async def total(self) -> int:
        """The bytes of all boards."""
        return int(await self._postgres.fetch_value(f"SELECT coalesce(sum({_BYTES}), 0) FROM liveboard.rooms"))

    async def of_visitor(self, visitor: str, *, demo_only: bool) -> int:
        """The bytes that a visitor has stored on boards that still exist."""
        query = """SELECT coalesce(sum(s.bytes), 0) FROM liveboard.shares AS s
                   JOIN liveboard.rooms AS r ON r.id = s.room
                   WHERE s.visitor = (SELECT liveboard.pseudonym(%s)) AND (r.demo OR NOT %s)"""
        return int(await self._postgres.fetch_value(query, (visitor, demo_only)))

    async def add(self, amounts: Mapping[tuple[str, str], int]) -> None:
        """Add bytes by room and visitor. Amounts for a deleted room are dropped."""
        await self._postgres.execute(
            """INSERT INTO liveboard.shares AS s (room, visitor, bytes)
               SELECT a.room, liveboard.pseudonym(a.visitor), a.bytes
               FROM unnest(%s::text[], %s::text[], %s::bigint[]) AS a (room, visitor, bytes)
               JOIN liveboard.rooms AS r ON r.id = a.room ORDER BY a.room, a.visitor FOR KEY SHARE OF r
               ON CONFLICT (room, visitor) DO UPDATE SET bytes = s.bytes + excluded.bytes""",
            ([room for room, _ in amounts], [visitor for _, visitor in amounts], list(amounts.values())),
        )

    async def fit_shares(self, room: str) -> None:
        """A board has shrunk: give its visitors the space back, in proportion to what they have stored on it."""
        # A row that another host is adding to gets its turn at the next compaction.
        await self._postgres.execute(
            f"""UPDATE liveboard.shares SET bytes = floor(bytes::numeric * taken / counted)
                FROM (SELECT {_BYTES} AS taken FROM liveboard.rooms WHERE id = %(room)s) AS board,
                     (SELECT sum(bytes) AS counted FROM liveboard.shares WHERE room = %(room)s) AS total
                WHERE room = %(room)s AND counted > taken
                AND visitor IN (SELECT visitor FROM liveboard.shares WHERE room = %(room)s FOR UPDATE SKIP LOCKED)""",
            {"room": room},
        )

    async def rooms_made_by(self, visitor: str) -> int:
        """How many of the existing boards a visitor has made."""
        query = "SELECT count(*) FROM liveboard.rooms WHERE made_by = (SELECT liveboard.pseudonym(%s))"
        return int(await self._postgres.fetch_value(query, (visitor,)))

    async def largest_rooms(self, visitor: str | None) -> list[dict[str, Any]]:
        """The largest boards; with an address or a pseudonym, those that this visitor made or stored something on."""
        rows = await self._postgres.fetch_all(
            f"""SELECT id, title, {_BYTES}, rev, image_bytes, demo, kept, made_by, extract(epoch FROM used_at)::float8
                FROM liveboard.rooms WHERE %(visitor)s::text IS NULL
                    OR made_by IN (%(visitor)s, (SELECT liveboard.pseudonym(%(visitor)s)))
                    OR id IN (SELECT room FROM liveboard.shares
                              WHERE visitor IN (%(visitor)s, (SELECT liveboard.pseudonym(%(visitor)s))))
                ORDER BY 3 DESC, 1 LIMIT {LISTED_MAX}""",
            {"visitor": visitor},
        )
        names = ("room", "title", "bytes", "operations", "image_bytes", "demo", "kept", "made_by", "used_at")
        return [dict(zip(names, row, strict=True)) for row in rows]

    async def largest_visitors(self) -> list[dict[str, Any]]:
        """The visitors who have stored most, and how many boards each has made."""
        rows = await self._postgres.fetch_all(
            f"""SELECT visitor, sum(bytes)::bigint, sum(rooms) FROM (
                    SELECT visitor, bytes, 0 AS rooms FROM liveboard.shares
                    UNION ALL SELECT made_by, 0, 1 FROM liveboard.rooms WHERE made_by <> ''
                ) AS parts GROUP BY 1 ORDER BY 2 DESC, 3 DESC LIMIT {LISTED_MAX}"""
        )
        return [{"visitor": visitor, "bytes": size, "rooms": rooms} for visitor, size, rooms in rows]

    async def forget_unused_sites(self, age_s: float) -> None:
        """Delete the sites of pages that only looked. A page that comes back claims its site again."""
        await self._postgres.execute(
            """DELETE FROM liveboard.sites AS s WHERE NOT retired AND seen_at < now() - make_interval(secs => %s)
               AND NOT EXISTS (SELECT FROM liveboard.operations AS o WHERE o.room = s.room AND o.site = s.site)""",
            (age_s,),
        )
