"""Counts the boards of each signed-in owner, and passes a removed person's boards on."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final

from host.api import Person, Postgres
from plugins.liveboard.storage.store import LINKS, next_renewals, renew

_COUNT: Final = """
SELECT person, max(name), count(*) FILTER (WHERE renewals = owner_renewals),
       count(*) FILTER (WHERE renewals <> owner_renewals)
  FROM liveboard.owners JOIN liveboard.rooms ON id = room
 WHERE owner_renewals IN (renewals, vacant_renewals) GROUP BY person
"""
_RENAME: Final = "UPDATE liveboard.owners SET name = %(name)s WHERE person = %(person)s AND name <> %(name)s"
_LOCK: Final = """
SELECT id FROM liveboard.rooms JOIN liveboard.owners ON room = id
 WHERE person = %s AND owner_renewals IN (renewals, vacant_renewals) ORDER BY id FOR NO KEY UPDATE OF rooms
"""
_RENEW: Final = f"""
UPDATE liveboard.rooms SET {renew(LINKS)}, chosen_owner_key = NULL, version = version + 1
 WHERE id = ANY(%(rooms)s) RETURNING id, access
"""
_KEEP_OTHERS: Final = f"""
UPDATE liveboard.owners SET renewals = {next_renewals("owner")} FROM liveboard.rooms
 WHERE id = room AND id = ANY(%(rooms)s) AND person <> %(person)s AND renewals = owner_renewals RETURNING room
"""
_ADD_SUCCESSOR: Final = """
INSERT INTO liveboard.owners (person, name, room, renewals)
SELECT %s, %s, id, owner_renewals FROM liveboard.rooms WHERE id = ANY(%s)
    ON CONFLICT (person, room) DO UPDATE SET renewals = excluded.renewals
"""
_MARK_VACANT: Final = """
UPDATE liveboard.owners SET vacant_renewals = owner_renewals FROM liveboard.rooms
 WHERE id = room AND person = %s AND id = ANY(%s)
"""
_FORGET: Final = "DELETE FROM liveboard.owners WHERE person = %s AND room <> ALL(%s)"


@dataclass(frozen=True, slots=True)
class Owner:
    """A person with the number of their boards. `vacant` are those that the person's removal left without an owner."""

    person_id: str
    name: str
    boards: int
    vacant: int


@dataclass(frozen=True, slots=True)
class Handover:
    """The rooms with new links. `shared` have other owners, `vacant` have none, and `public` need no link."""

    rooms: Sequence[str]
    shared: Sequence[str]
    vacant: Sequence[str]
    public: Sequence[str]


class Owners:
    """The table of owners, by person."""

    def __init__(self, postgres: Postgres) -> None:
        self._postgres = postgres

    async def all(self) -> list[Owner]:
        """Everybody who has a board, or has left one without an owner."""
        return [Owner(*row) for row in await self._postgres.fetch_all(_COUNT)]

    async def rename(self, person: Person) -> None:
        """Store the person's present name."""
        await self._postgres.execute(_RENAME, {"person": person.id, "name": person.name})

    async def hand_over(self, person_id: str, successor: Person | None) -> Handover:
        """Renew all links of the person's boards. The other signed-in owners and the successor get the new ones.

        A board that nobody gets stays listed under the person, so that a later call can give it a successor.
        """
        async with self._postgres.transaction() as connection:
            cursor = await connection.execute(_LOCK, (person_id,))
            rooms = [room for (room,) in await cursor.fetchall()]
            # `now()` stands still within a transaction, so both statements compute the same number.
            cursor = await connection.execute(_KEEP_OTHERS, {"rooms": rooms, "person": person_id})
            shared = {room for (room,) in await cursor.fetchall()}
            cursor = await connection.execute(_RENEW, {"rooms": rooms})
            public = [room for room, access in await cursor.fetchall() if access == "open"]
            vacant: list[str] = []
            if successor is None:
                vacant = [room for room in rooms if room not in shared]
                await connection.execute(_MARK_VACANT, (person_id, vacant))
            else:
                await connection.execute(_ADD_SUCCESSOR, (successor.id, successor.name, rooms))
            await connection.execute(_FORGET, (person_id, vacant))
        return Handover(rooms, sorted(shared), vacant, sorted(public))
