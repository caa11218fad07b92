"""Chooses the landing board that the visitors of /liveboard share, for all workers and hosts.

A fresh start is a board with a new name. Browsers keep offline copies and unsaved changes by name, so they cannot bring
an old drawing back. Hosts report who is present, not who leaves, so a killed host keeps no board in use.
"""

import secrets
from collections.abc import Mapping
from typing import Final

from host.api import Postgres
from plugins.liveboard.settings import Settings

REPORT_INTERVAL_S: Final = 1.0
EMPTY_S: Final = 5.0
"""A new visitor gets a fresh board once nobody was seen for this long. A reload or a crashed board takes less."""
RETURN_S: Final = 60.0
"""Until a new visitor comes, a board waits this long for its own pages."""
CLIENTS_MAX: Final = 50
OPERATIONS_MAX: Final = 5000
BYTES_MAX: Final = 4 * 2**20

_TAKES_VISITORS: Final = """liveboard.shared_demos AS d LEFT JOIN liveboard.rooms AS r ON r.id = d.room
    WHERE d.seen_at > now() - make_interval(secs => %(return_s)s)
        AND d.created_at > now() - make_interval(secs => %(life_s)s)
        AND coalesce(r.rev, 0) <= %(operations)s AND coalesce(r.bytes + r.image_bytes, 0) <= %(bytes)s
        AND (SELECT count(*) FROM liveboard.sites AS s WHERE s.room = d.room) <= %(sites)s"""


class SharedDemos:
    """A board takes new visitors until it is empty, old or half full. Every method can raise `ServiceError`."""

    def __init__(self, postgres: Postgres, settings: Settings) -> None:
        self._postgres = postgres
        self._limits = {
            "return_s": RETURN_S,
            "life_s": settings.demo_ttl,
            "operations": min(OPERATIONS_MAX, settings.operations_max // 2),
            "bytes": min(BYTES_MAX, settings.board_bytes_max // 2),
            "sites": settings.sites_max // 2,
            "clients": min(CLIENTS_MAX, settings.clients_per_room_max // 2 + 1),
        }

    async def choose(self, previous: str = "") -> str:
        """The board for a page. `previous` is the one that it had before a reload."""
        async with self._postgres.transaction() as connection:
            # Two first visitors must not each start a board.
            await connection.execute("SELECT pg_advisory_xact_lock(hashtext('liveboard.shared_demos'))")
            await connection.execute(
                """DELETE FROM liveboard.shared_demos
                   WHERE seen_at < now() - make_interval(secs => CASE WHEN room = %s THEN %s ELSE %s END)""",
                (previous, RETURN_S, EMPTY_S),
            )
            cursor = await connection.execute(
                f"""INSERT INTO liveboard.shared_demos (room) VALUES (coalesce(
                        (SELECT room FROM liveboard.shared_demos WHERE room = %(previous)s),
                        (SELECT d.room FROM {_TAKES_VISITORS} AND d.clients < %(clients)s
                         ORDER BY d.created_at LIMIT 1),
                        %(fresh)s))
                    ON CONFLICT (room) DO UPDATE SET seen_at = now() RETURNING room""",
                {**self._limits, "previous": previous, "fresh": f"landing-{secrets.token_hex(16)}"},
            )
            row = await cursor.fetchone()
        assert row is not None, "the statement inserts or updates one row"
        return str(row[0])

    async def is_shared(self, room: str) -> bool:
        """Whether new visitors come to this board when it has space for them."""
        query = f"SELECT EXISTS (SELECT FROM {_TAKES_VISITORS} AND d.room = %(room)s)"
        return bool(await self._postgres.fetch_value(query, {**self._limits, "room": room}))

    async def report(self, clients: Mapping[str, int]) -> None:
        """Note how many clients these boards have now. Boards that are not shared stay so."""
        # Whoever has locked a row renews or deletes it. Waiting for them could deadlock.
        await self._postgres.execute(
            """UPDATE liveboard.shared_demos AS d SET seen_at = now(), clients = seen.clients
               FROM unnest(%(rooms)s::text[], %(clients)s::integer[]) AS seen (room, clients)
               WHERE d.room = seen.room AND d.room IN (
                   SELECT room FROM liveboard.shared_demos
                   WHERE room = ANY(%(rooms)s::text[]) AND seen_at > now() - make_interval(secs => %(return_s)s)
                   FOR UPDATE SKIP LOCKED)""",
            {"rooms": list(clients), "clients": list(clients.values()), "return_s": RETURN_S},
        )
