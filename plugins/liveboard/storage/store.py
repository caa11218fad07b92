"""Stores boards in Postgres. Memory, hints and caches are only copies of these tables."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Final

from host.api import HttpProblem, Person, Postgres, merge_edit
from plugins.liveboard.core.opset import Entry
from plugins.liveboard.storage.history import History
from plugins.liveboard.storage.lasting_links import LINKS_OF_ROOM
from plugins.liveboard.storage.uptime import IDLE_S, IDLE_SINCE
from plugins.liveboard.storage.usage import IMAGE_ROW_BYTES, Usage

LOAD_ROWS: Final = 1000
"""Operations read at a time while a board is loaded."""
ARCHIVE_PAGE_BYTES: Final = 512 * 1024
"""About how much of the archive is read at a time."""
ENDED_ROOMS_MAX: Final = 1_000_000
"""The names of so many deleted and expired rooms stay blocked, the latest ones."""
LINKS: Final = ("owner", "edit", "view")
LOBBY: Final = "lobby"
"""The board behind /liveboard on a host without the demo. Its name is never blocked."""
LANDING: Final = "^landing-[0-9a-f]{32}$"
"""The names of the demo boards behind /liveboard, for Python and Postgres. They are random."""


def next_renewals(link: str) -> str:
    """SQL for a link's number after a renewal.

    The number follows the clock. If it only counted, a renewal after the restore of a backup would repeat a key that
    was handed out, and perhaps revoked, after that backup.
    """
    return f"greatest({link}_renewals + 1, extract(epoch FROM now() - timestamptz '2026-01-01 UTC')::int)"


def renew(links: Sequence[str]) -> str:
    """SQL that sets the next number of each of these links."""
    return ", ".join(f"{link}_renewals = {next_renewals(link)}" for link in links)


def links_shown_by(link: str) -> list[str]:
    """One of `LINKS` and the weaker ones. Its holder can see them all, so they are renewed together."""
    return list(LINKS[LINKS.index(link) :])


@dataclass(frozen=True, slots=True)
class RoomRow:
    """A room as the table has it."""

    id: str
    title: str
    access: str
    others: bool
    secret: bytes
    password: bytes | None
    rev: int
    bytes: int
    owned_by: str | None = None
    owner_renewals: int = 0
    edit_renewals: int = 0
    view_renewals: int = 0
    kept: bool = False
    version: int = 0
    used_at: float = 0.0
    chosen_owner_key: str | None = None
    demo: bool = False
    crashes: int = 0
    purges: int = 0
    frozen: bool = False
    gatherings: int = 0
    gathered_view: Sequence[int] = field(default=(0, 0, 0, 0), hash=False)
    idle_since: float = 0.0
    listed: bool = False

    def renewals(self, link: str) -> int:
        """The number from which the key of one of `LINKS` is derived. It is 0 until the link is renewed."""
        return (self.owner_renewals, self.edit_renewals, self.view_renewals)[LINKS.index(link)]


_ROOM_COLUMNS: Final = f"""id, title, access, others, secret, password, rev, bytes, owned_by, owner_renewals,
    edit_renewals, view_renewals, kept, version, extract(epoch FROM used_at)::float8, chosen_owner_key, demo, crashes,
    purges, frozen, gatherings, gathered_view, extract(epoch FROM {IDLE_SINCE})::float8, listed"""


class Store:
    """One method for each use of the tables. Rooms are locked in the order of their names, against deadlocks."""

    def __init__(self, postgres: Postgres) -> None:
        self._postgres = postgres
        self.usage = Usage(postgres)
        self.history = History(postgres)

    async def room(self, room: str) -> RoomRow | None:
        """A room, marked as used now; None when there is none."""
        # Every join comes here, so this one statement does not wait for the disk. A crash can lose only the mark.
        row = await self._postgres.fetch_one(
            f"""UPDATE liveboard.rooms SET used_at = now() FROM set_config('synchronous_commit', 'off', true)
                WHERE id = %s RETURNING {_ROOM_COLUMNS}""",
            (room,),
        )
        return None if row is None else RoomRow(*row)

    async def create_room(
        self,
        room: str,
        title: str,
        access: str,
        others: bool,
        secret: bytes,
        password: bytes | None,
        rooms_max: int,
        owned_by: str | None = None,
        made_by: str = "",
        demo: bool = False,
        listed: bool = False,
    ) -> RoomRow | None:
        """Make a room, or find the one of that name; None when there are too many.

        Landing boards are counted apart, so that they and the other boards cannot take each other's places.
        """
        same_kind = (LANDING, demo, room, LANDING)
        row = await self._postgres.fetch_one(
            f"""INSERT INTO liveboard.rooms AS r
                       (id, title, access, others, secret, password, owned_by, made_by, demo, listed)
                SELECT %s, %s, %s, %s, %s, %s, %s, liveboard.pseudonym(%s), %s, %s
                WHERE (SELECT count(*) FROM liveboard.rooms WHERE (demo AND id ~ %s) = (%s AND %s ~ %s)) < %s
                ON CONFLICT (id) DO UPDATE SET used_at = now() RETURNING {_ROOM_COLUMNS}""",
            (room, title, access, others, secret, password, owned_by, made_by, demo, listed, *same_kind, rooms_max),
        )
        return None if row is None else RoomRow(*row)

    async def rows(self, rooms: Sequence[str]) -> dict[str, RoomRow]:
        """Those of these rooms that exist. This does not mark them as used."""
        query = f"SELECT {_ROOM_COLUMNS} FROM liveboard.rooms WHERE id = ANY(%s)"
        return {row[0]: RoomRow(*row) for row in await self._postgres.fetch_all(query, (list(rooms),))}

    async def add_owner(self, row: RoomRow, person: Person | None) -> None:
        """Note that a signed-in person has the row's owner key. An edit key that owns a room is nobody's own."""
        if person is not None and row.owned_by == "owner":
            await self._postgres.execute(
                """INSERT INTO liveboard.owners AS o (person, name, room, renewals)
                   SELECT %s, %s, id, %s FROM liveboard.rooms WHERE id = %s FOR KEY SHARE
                   ON CONFLICT (person, room) DO UPDATE SET renewals = greatest(o.renewals, excluded.renewals)""",
                (person.id, person.name, row.owner_renewals, row.id),
            )

    async def owned_by(self, person: Person) -> list[RoomRow]:
        """The rooms whose present owner key the person has had."""
        query = f"""SELECT {_ROOM_COLUMNS} FROM liveboard.rooms JOIN liveboard.owners ON room = id
                    WHERE person = %s AND renewals = owner_renewals"""
        return [RoomRow(*row) for row in await self._postgres.fetch_all(query, (person.id,))]

    async def titles(self) -> dict[str, str]:
        """The title of each room that is no demo board, by name, the latest used first."""
        rows = await self._postgres.fetch_all(
            "SELECT id, title FROM liveboard.rooms WHERE NOT demo ORDER BY used_at DESC"
        )
        return {row[0]: row[1] for row in rows}

    async def endings(self, rooms: Sequence[str]) -> dict[str, str]:
        """For those of these rooms that have ended: "deleted" or "expired"."""
        query = "SELECT id, ending FROM liveboard.ended_rooms WHERE id = ANY(%s)"
        return {row[0]: row[1] for row in await self._postgres.fetch_all(query, (list(rooms),))}

    async def free_name(self, room: str) -> None:
        """End the block on a name whose board has expired without an owner or a password."""
        await self._postgres.execute("DELETE FROM liveboard.ended_rooms WHERE id = %s AND is_reusable", (room,))

    async def delete_room(self, room: str) -> None:
        """Delete a room with all that belongs to it, and block its name."""
        await self._postgres.execute(
            f"""WITH gone AS (DELETE FROM liveboard.rooms WHERE id = %s RETURNING id, {LINKS_OF_ROOM} AS links)
                INSERT INTO liveboard.ended_rooms (id, ending, links)
                SELECT id, 'deleted', links FROM gone WHERE id <> %s AND id !~ %s ON CONFLICT DO NOTHING""",
            (room, LOBBY, LANDING),
        )

    async def count_crash(self, room: str) -> None:
        """Ask every host that has the room open to drop it."""
        query = "UPDATE liveboard.rooms SET crashes = crashes + 1, version = version + 1 WHERE id = %s"
        await self._postgres.execute(query, (room,))

    async def end_demo(self, room: str) -> None:
        """Make a demo board a real one."""
        query = "UPDATE liveboard.rooms SET demo = false, version = version + 1 WHERE id = %s"
        await self._postgres.execute(query, (room,))

    async def expire_demos(self, ttl_s: float, life_s: float) -> None:
        """Delete the demo boards not used for `ttl_s`, and a lobby older than `life_s`. Their names are free again."""
        await self._postgres.execute(
            f"""DELETE FROM liveboard.rooms WHERE id IN (
                   SELECT id FROM liveboard.rooms WHERE demo AND ({IDLE_S} > %s
                       OR id = %s AND created_at < now() - make_interval(secs => %s)) ORDER BY id FOR UPDATE)""",
            (ttl_s, LOBBY, life_s),
        )

    async def renew_link(self, row: RoomRow, link: str, owner_key: str | None = None) -> RoomRow | None:
        """Give the links that `link` shows a new key; None when the room's owner has changed since `row`.

        Where the edit key owns the room, a new edit or owner key ends that: the owner key owns it from then on.
        If the owner key changes, it becomes `owner_key`, or else a derived one.
        """
        links = links_shown_by(link)
        found = await self._postgres.fetch_one(
            f"""UPDATE liveboard.rooms SET version = version + 1, {renew(links)},
                    chosen_owner_key = CASE WHEN 'owner' = ANY(%(links)s) OR owned_by = ANY(%(links)s) THEN %(key)s
                        ELSE chosen_owner_key END,
                    owned_by = CASE WHEN 'view' = ALL(%(links)s) THEN owned_by ELSE 'owner' END
                WHERE id = %(room)s AND owned_by IS NOT DISTINCT FROM %(owned_by)s AND owner_renewals = %(number)s
                RETURNING {_ROOM_COLUMNS}""",
            {"room": row.id, "links": links, "owned_by": row.owned_by, "number": row.owner_renewals, "key": owner_key},
        )
        return None if found is None else RoomRow(*found)

    async def set_password(self, row: RoomRow, password: bytes | None) -> bool:
        """Replace the password's hash. Return False if the password or the owner has changed since `row`."""
        found = await self._postgres.fetch_one(
            """UPDATE liveboard.rooms SET password = %(new)s, listed = listed AND %(new)s::bytea IS NULL,
                   password_changes = password_changes + 1, version = version + 1
               WHERE id = %(room)s AND secret = %(secret)s AND password IS NOT DISTINCT FROM %(old)s
                 AND owned_by = %(owned_by)s AND owner_renewals = %(number)s RETURNING id""",
            {
                "room": row.id,
                "secret": row.secret,
                "old": row.password,
                "new": password,
                "owned_by": row.owned_by,
                "number": row.owner_renewals,
            },
        )
        return found is not None

    async def set_rules(self, room: str, frozen: bool | None, others: bool | None, view: list[int] | None) -> None:
        """Change those of the owner's rules that are not None. A view counts as one more gathering."""
        await self._postgres.execute(
            """UPDATE liveboard.rooms SET frozen = coalesce(%s, frozen), others = coalesce(%s, others),
                   gathered_view = coalesce(%s::bigint[], gathered_view), gatherings = gatherings + %s,
                   version = version + 1 WHERE id = %s""",
            (frozen, others, view, int(view is not None), room),
        )

    async def keep_room(
        self, room: str, is_kept: bool, kept_max: int, visitor: str = "", share: int = 0
    ) -> RoomRow | None:
        """Keep a room from expiring, or end that; None when `kept_max` are kept, or `share` by this visitor."""
        async with self._postgres.transaction() as connection:
            # Two requests must not both count the last free place.
            await connection.execute("SELECT pg_advisory_xact_lock(hashtext('liveboard.kept'))")
            cursor = await connection.execute(
                f"""UPDATE liveboard.rooms SET kept = %(kept)s, used_at = now(), version = version + 1,
                        kept_by = CASE WHEN kept THEN kept_by ELSE liveboard.pseudonym(%(visitor)s) END
                    WHERE id = %(room)s AND (kept OR NOT %(kept)s OR (
                        SELECT count(*) < %(kept_max)s
                            AND (%(visitor)s = ''
                            OR count(*) FILTER (WHERE kept_by = (SELECT liveboard.pseudonym(%(visitor)s))) < %(share)s)
                        FROM liveboard.rooms WHERE kept))
                    RETURNING {_ROOM_COLUMNS}""",
                {"room": room, "kept": is_kept, "kept_max": kept_max, "visitor": visitor, "share": share},
            )
            row = await cursor.fetchone()
        return None if row is None else RoomRow(*row)

    async def rename(self, room: str, title: str, shown: str | None = None) -> str:
        """Give a room another name. Of the demo boards, only the lobby and landing boards remain so after that.

        `shown` is the name that the user has seen. Returns the stored name. Raises `EditConflict` or `HttpProblem` 404.
        """
        async with self._postgres.transaction() as connection:
            query = "SELECT title FROM liveboard.rooms WHERE id = %s FOR NO KEY UPDATE"
            cursor = await connection.execute(query, (room,))
            row = await cursor.fetchone()
            if row is None:
                raise HttpProblem(404, "there is no such room")
            if shown is not None:
                merged = merge_edit(shown={"title": shown}, mine={"title": title}, stored={"title": row[0]})
                title = merged["title"]
            await connection.execute(
                """UPDATE liveboard.rooms SET title = %s, demo = demo AND (id = %s OR id ~ %s), version = version + 1
                   WHERE id = %s""",
                (title, LOBBY, LANDING, room),
            )
        return title

    async def listed_rooms(self, limit: int) -> list[tuple[str, str, int, float]]:
        """The rooms that every visitor may find, the latest used first: id, title, operations, time of the last use."""
        return await self._postgres.fetch_all(
            """SELECT id, title, rev, extract(epoch FROM used_at)::float8 FROM liveboard.rooms
               WHERE listed ORDER BY used_at DESC LIMIT %s""",
            (limit,),
        )

    async def revs(self, rooms: Sequence[str]) -> dict[str, int]:
        """The latest revision of each of these rooms that is there."""
        rows = await self._postgres.fetch_all("SELECT id, rev FROM liveboard.rooms WHERE id = ANY(%s)", (list(rooms),))
        return {row[0]: row[1] for row in rows}

    async def operations_after(self, room: str, rev: int) -> list[bytes]:
        """The next operations from revision `rev` + 1 on, at most `LOAD_ROWS`."""
        rows = await self._postgres.fetch_all(
            "SELECT rev, data FROM liveboard.operations WHERE room = %s AND rev > %s ORDER BY rev LIMIT %s",
            (room, rev, LOAD_ROWS),
        )
        assert all(row[0] == rev + 1 + at for at, row in enumerate(rows)), f"the revisions of {room} have a hole"
        return [row[1] for row in rows]

    async def append(self, room: str, rev: int, entries: Sequence[Entry]) -> bool:
        """Save operations as revisions `rev` + 1 and following, in one statement; False when `rev` is not the latest.

        Raises:
            ServiceUnavailable: nothing was saved.
            OutcomeUnknown: they may have been saved. Read the revisions after `rev` to find out. If the statement is
                still running, the next `append` waits for its lock on the room's row.
        """
        # The arrays are binary, because as text each element would be written in hex, escaped and parsed again.
        saved = await self._postgres.fetch_value(
            """WITH room AS (
                   UPDATE liveboard.rooms SET rev = rev + %(count)s, bytes = bytes + %(bytes)s, used_at = now()
                   WHERE id = %(room)s AND rev = %(rev)s RETURNING id
               ), saved AS (
                   INSERT INTO liveboard.operations (room, rev, site, seq, data)
                   SELECT room.id, %(rev)s + o.at, o.site, o.seq, o.data
                   FROM room, unnest(%(sites)b::bytea[], %(seqs)b::bigint[], %(datas)b::bytea[])
                       WITH ORDINALITY AS o (site, seq, data, at)
               )
               SELECT count(*) FROM room""",
            {
                "room": room,
                "rev": rev,
                "count": len(entries),
                "bytes": sum(len(entry.data) for entry in entries),
                "sites": [entry.operation.site for entry in entries],
                "seqs": [entry.operation.seq for entry in entries],
                "datas": [entry.data for entry in entries],
            },
        )
        return bool(saved)

    async def claim_site(
        self, room: str, site: bytes, token: bytes, *, is_shared: bool = False, of_owner: bool | None = None
    ) -> bool:
        """Claim a site that has no owner, and return whether the token owns the site. A retired one becomes active.

        The owner's latest claim says whether the server may add a `visibility` to the site. `of_owner` says whether the
        claim comes with the board's owner key. Once that was true, it stays true.
        """
        owner = await self._postgres.fetch_one(
            """INSERT INTO liveboard.sites AS s (room, site, token, is_shared, of_owner)
               SELECT id, %s, %s, %s, %s::boolean FROM liveboard.rooms WHERE id = %s FOR KEY SHARE
               ON CONFLICT (room, site) DO UPDATE SET seen_at = now(),
                   retired = s.retired AND s.token <> excluded.token,
                   is_shared = CASE WHEN s.token = excluded.token THEN excluded.is_shared ELSE s.is_shared END,
                   of_owner = s.of_owner OR (s.token = excluded.token AND excluded.of_owner)
               RETURNING token""",
            (site, token, is_shared, of_owner, room),
        )
        return owner is not None and owner[0] == token

    async def sites_of_author(self, room: str, own: Sequence[bytes], asked: Sequence[bytes]) -> set[bytes]:
        """Those of the `asked` sites, retired or not, that have the same token as one of `own`."""
        rows = await self._postgres.fetch_all(
            """SELECT site FROM liveboard.sites WHERE room = %(room)s AND site = ANY(%(asked)s)
               AND token IN (SELECT token FROM liveboard.sites WHERE room = %(room)s AND site = ANY(%(own)s))""",
            {"room": room, "own": list(own), "asked": list(asked)},
        )
        return {row[0] for row in rows}

    async def touch_sites(self, room: str, sites: Sequence[bytes]) -> None:
        """Mark sites as seen now."""
        await self._postgres.execute(
            "UPDATE liveboard.sites SET seen_at = now() WHERE room = %s AND site = ANY(%s)", (room, list(sites))
        )

    async def retire_sites(self, room: str, ttl_s: float) -> set[bytes]:
        """Retire the sites not seen for so long; returns all that are retired."""
        await self._postgres.execute(
            """UPDATE liveboard.sites SET retired = true
               WHERE room = %s AND NOT retired AND seen_at < now() - make_interval(secs => %s)""",
            (room, ttl_s),
        )
        rows = await self._postgres.fetch_all("SELECT site FROM liveboard.sites WHERE room = %s AND retired", (room,))
        return {row[0] for row in rows}

    async def prune(self, room: str, entries: Sequence[Entry]) -> None:
        """Move whole operations to the archive, and put the pruned ones in their place.

        Another host may have pruned the same operations. Its work stays as it is.
        It is one statement, so a host that freezes cannot keep the room's row locked against the others.
        """
        await self._postgres.execute(
            """WITH room AS (
                   SELECT id FROM liveboard.rooms WHERE id = %s FOR NO KEY UPDATE
               ), whole AS (
                   SELECT o.room, o.rev, o.data, p.data AS pruned FROM liveboard.operations AS o
                   JOIN unnest(%b::bytea[], %b::bigint[], %b::bytea[]) AS p (site, seq, data) USING (site, seq)
                   WHERE o.room = (SELECT id FROM room) AND o.data <> p.data
               ), replaced AS (
                   UPDATE liveboard.operations AS o SET data = whole.pruned FROM whole
                   WHERE o.room = whole.room AND o.rev = whole.rev AND o.data = whole.data
                   RETURNING whole.room, whole.rev, whole.data
               )
               INSERT INTO liveboard.archive SELECT room, rev, data FROM replaced ON CONFLICT DO NOTHING""",
            (
                room,
                [entry.operation.site for entry in entries],
                [entry.operation.seq for entry in entries],
                [entry.data for entry in entries],
            ),
        )

    async def trim_archive(self, room: str, bytes_max: int) -> None:
        """Drop the oldest operations of a room's archive until the rest fits `bytes_max`."""
        await self._postgres.execute(
            """WITH gone AS (
                   DELETE FROM liveboard.archive
                   WHERE room = (SELECT id FROM liveboard.rooms WHERE id = %(room)s FOR NO KEY UPDATE) AND rev <= (
                       SELECT max(rev) FROM (
                           SELECT rev, sum(octet_length(data)) OVER (ORDER BY rev DESC) AS bytes
                           FROM liveboard.archive WHERE room = %(room)s
                       ) AS newer WHERE bytes > %(bytes_max)s
                   ) RETURNING octet_length(data) AS size
               ) UPDATE liveboard.rooms SET bytes = bytes - (SELECT sum(size) FROM gone)
               WHERE id = %(room)s AND EXISTS (SELECT FROM gone)""",
            {"room": room, "bytes_max": bytes_max},
        )

    async def archived_after(self, room: str, rev: int) -> list[tuple[int, bytes]]:
        """The next archived operations after a revision, with their revisions; none at the archive's end."""
        return await self._postgres.fetch_all(
            """SELECT rev, data FROM (
                   SELECT rev, data, sum(octet_length(data)) OVER (ORDER BY rev) AS bytes FROM liveboard.archive
                   WHERE room = %s AND rev > %s ORDER BY rev LIMIT %s
               ) AS page WHERE bytes <= %s ORDER BY rev""",
            (room, rev, LOAD_ROWS, ARCHIVE_PAGE_BYTES),
        )

    async def expire(self, ttl_s: float, but: Sequence[str], *, only_disposable: bool = False) -> list[str]:
        """Mark the rooms in `but` as used. Delete the rooms not used for so long, unless kept; returns their names.

        Demo boards and boards on which nobody ever drew are disposable. Their names are free again afterwards, unless
        they had an owner or a password. Any other name stays blocked, so that its address says what has happened.
        """
        await self._postgres.execute(
            """UPDATE liveboard.rooms SET used_at = now()
               WHERE id IN (SELECT id FROM liveboard.rooms WHERE id = ANY(%s) ORDER BY id FOR NO KEY UPDATE)""",
            (list(but),),
        )
        rows = await self._postgres.fetch_all(
            f"""WITH gone AS (
                    DELETE FROM liveboard.rooms WHERE id IN (
                        SELECT id FROM liveboard.rooms WHERE {IDLE_S} > %(ttl_s)s AND NOT kept
                        AND (rev = 0 OR demo OR NOT %(only_disposable)s) ORDER BY id FOR UPDATE)
                    RETURNING id, owned_by IS NULL AND password IS NULL AS is_reusable, {LINKS_OF_ROOM} AS links,
                        rev > 0 AND NOT demo AND id <> %(lobby)s AND id !~ %(landing)s AS is_missed
                ), blocked AS (
                    INSERT INTO liveboard.ended_rooms (id, ending, is_reusable, links)
                    SELECT id, 'expired', is_reusable, links FROM gone WHERE is_missed OR NOT is_reusable
                    ON CONFLICT DO NOTHING
                ) SELECT id FROM gone""",
            {"ttl_s": ttl_s, "only_disposable": only_disposable, "lobby": LOBBY, "landing": LANDING},
        )
        await self._postgres.execute(
            """DELETE FROM liveboard.ended_rooms
               WHERE ended_at <= (SELECT ended_at FROM liveboard.ended_rooms ORDER BY 1 DESC OFFSET %s LIMIT 1)""",
            (ENDED_ROOMS_MAX,),
        )
        return [row[0] for row in rows]

    async def put_image(self, room: str, sha256: bytes, type: str, data: bytes, bytes_max: int) -> bool:
        """Keep an image; False when the room's images outside the archive would exceed `bytes_max`."""
        kept = await self._postgres.fetch_value(
            f"""WITH kept AS (
                   INSERT INTO liveboard.images (room, sha256, type, data)
                   SELECT id, %(sha256)s, %(type)s, %(data)s FROM liveboard.rooms WHERE id = %(room)s
                   AND %(size)s + (SELECT coalesce(sum(octet_length(data)), 0) FROM liveboard.images
                                   WHERE room = %(room)s AND sha256 <> %(sha256)s AND archived_at IS NULL
                   ) <= %(bytes_max)s FOR KEY SHARE
                   ON CONFLICT DO NOTHING RETURNING 1
               ) UPDATE liveboard.rooms SET image_bytes = image_bytes + %(size)s + {IMAGE_ROW_BYTES}
               WHERE id = %(room)s AND EXISTS (SELECT FROM kept) RETURNING 1""",
            {"room": room, "sha256": sha256, "type": type, "data": data, "size": len(data), "bytes_max": bytes_max},
        )
        return bool(kept) or await self.has_image(room, sha256)

    async def has_image(self, room: str, sha256: bytes) -> bool:
        query = "SELECT true FROM liveboard.images WHERE room = %s AND sha256 = %s"
        return bool(await self._postgres.fetch_value(query, (room, sha256)))

    async def image(self, room: str, sha256: bytes) -> tuple[str, bytes] | None:
        """An image's type and file."""
        return await self._postgres.fetch_one(
            "SELECT type, data FROM liveboard.images WHERE room = %s AND sha256 = %s", (room, sha256)
        )

    async def add_totals(self, counts: Mapping[str, int]) -> dict[str, int]:
        """Add to the counts that outlive the hosts; returns all of them."""
        await self._postgres.execute(
            """INSERT INTO liveboard.totals AS t (name, value) SELECT * FROM unnest(%s::text[], %s::bigint[])
               ON CONFLICT (name) DO UPDATE SET value = t.value + excluded.value""",
            (list(counts), list(counts.values())),
        )
        return {row[0]: row[1] for row in await self._postgres.fetch_all("SELECT name, value FROM liveboard.totals")}

    async def ping(self) -> None:
        """Raise when the database does not answer."""
        await self._postgres.fetch_value("SELECT 1")
