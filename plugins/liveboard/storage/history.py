"""The queries that date a board's past and give back its space. Any number of hosts may run them at once."""

from collections.abc import Sequence, Set

from host.api import Postgres
from plugins.liveboard.core.codec import KINDS
from plugins.liveboard.core.operations import OpId, Pruned
from plugins.liveboard.storage.usage import IMAGE_ROW_BYTES


class History:
    """Compaction's queries about images, sites and revived marks. `Store` has those that prune."""

    def __init__(self, postgres: Postgres) -> None:
        self._postgres = postgres

    async def archive_images(self, room: str, used: Set[bytes], pruned: Set[bytes], wait_s: float) -> None:
        """Move all images but the `used` ones to the archive, and take those out of it.

        `pruned` are the images of marks that were just pruned. An upload waits `wait_s` for its first mark.
        """
        await self._postgres.execute(
            """UPDATE liveboard.images SET uploaded_at = NULL,
                   archived_at = CASE WHEN sha256 <> ALL(%(used)s::bytea[]) THEN now() END
               WHERE room = (SELECT id FROM liveboard.rooms WHERE id = %(room)s FOR NO KEY UPDATE) AND CASE
                   WHEN sha256 = ANY(%(used)s::bytea[]) THEN coalesce(uploaded_at, archived_at) IS NOT NULL
                   ELSE sha256 = ANY(%(pruned)s::bytea[]) OR archived_at IS NULL
                       AND (uploaded_at IS NULL OR uploaded_at < now() - make_interval(secs => %(wait_s)s)) END""",
            {"room": room, "used": list(used), "pruned": list(pruned), "wait_s": wait_s},
        )

    async def upload_again(self, room: str, sha256: bytes) -> bool:
        """Have an image wait for a new mark; False when the room does not have the image."""
        query = "UPDATE liveboard.images SET uploaded_at = now() WHERE room = %s AND sha256 = %s RETURNING true"
        return bool(await self._postgres.fetch_value(query, (room, sha256)))

    async def trim_images(self, room: str, bytes_max: int, wait_s: float) -> None:
        """Drop the images that came into the archive first, until the rest fits `bytes_max`."""
        await self._postgres.execute(
            f"""WITH gone AS (
                    DELETE FROM liveboard.images
                    WHERE room = (SELECT id FROM liveboard.rooms WHERE id = %(room)s FOR NO KEY UPDATE)
                    AND archived_at IS NOT NULL
                    AND (uploaded_at IS NULL OR uploaded_at < now() - make_interval(secs => %(wait_s)s))
                    AND sha256 IN (SELECT sha256 FROM (
                        SELECT sha256, sum(octet_length(data)) OVER (ORDER BY archived_at DESC, sha256) AS bytes
                        FROM liveboard.images WHERE room = %(room)s AND archived_at IS NOT NULL
                    ) AS newer WHERE bytes > %(bytes_max)s)
                    RETURNING octet_length(data) + {IMAGE_ROW_BYTES} AS size
                ) UPDATE liveboard.rooms SET image_bytes = greatest(0, image_bytes - (SELECT sum(size) FROM gone))
                WHERE id = %(room)s AND EXISTS (SELECT FROM gone)""",
            {"room": room, "bytes_max": bytes_max, "wait_s": wait_s},
        )

    async def times(self, room: str) -> list[tuple[int, float]]:
        """The first revision of each minute in which the board changed, with its Unix time."""
        return await self._postgres.fetch_all(
            """SELECT min(rev), extract(epoch FROM min(committed_at))::float8 FROM liveboard.operations
               WHERE room = %s GROUP BY date_trunc('minute', committed_at) ORDER BY 1""",
            (room,),
        )

    async def last_old_rev(self, room: str, age_s: float) -> int:
        """The last revision that was saved more than `age_s` ago, or 0."""
        query = """SELECT max(rev) FROM liveboard.operations
                   WHERE room = %s AND committed_at < now() - make_interval(secs => %s)"""
        return int(await self._postgres.fetch_value(query, (room, age_s)) or 0)

    async def archived_kinds(self, room: str, ids: Sequence[OpId]) -> dict[OpId, int | None]:
        """The former kinds of the pruned ones among these operations; None where the archive lacks one."""
        rows = await self._postgres.fetch_all(
            """SELECT site, seq, get_byte(a.data, 0) FROM unnest(%b::bytea[], %b::bigint[]) AS ids (site, seq)
               JOIN liveboard.operations AS o USING (site, seq) LEFT JOIN liveboard.archive AS a USING (room, rev)
               WHERE room = %s AND get_byte(o.data, 0) = %s""",
            ([id.site for id in ids], [id.seq for id in ids], room, KINDS[Pruned]),
        )
        return {OpId(row[0], row[1]): row[2] for row in rows}

    async def unarchive(self, room: str, revs: Sequence[int]) -> None:
        """Move operations from the archive back into the place of the pruned ones."""
        await self._postgres.execute(
            """WITH whole AS (
                   DELETE FROM liveboard.archive WHERE rev = ANY(%s::bigint[])
                   AND room = (SELECT id FROM liveboard.rooms WHERE id = %s FOR NO KEY UPDATE) RETURNING room, rev, data
               ) UPDATE liveboard.operations AS o SET data = whole.data FROM whole
               WHERE o.room = whole.room AND o.rev = whole.rev""",
            (list(revs), room),
        )

    async def whole_operations(self, room: str, revs: Sequence[int]) -> list[bytes]:
        """The operations of these revisions that are not pruned."""
        query = "SELECT data FROM liveboard.operations WHERE room = %s AND rev = ANY(%s) AND get_byte(data, 0) <> %s"
        return [row[0] for row in await self._postgres.fetch_all(query, (room, list(revs), KINDS[Pruned]))]

    async def add_retired_site(self, room: str, site: bytes) -> None:
        """Make a site that no client can claim or write for."""
        await self._postgres.execute(
            """INSERT INTO liveboard.sites (room, site, token, retired)
               SELECT id, %s, '', true FROM liveboard.rooms WHERE id = %s FOR KEY SHARE ON CONFLICT DO NOTHING""",
            (site, room),
        )

    async def add_keeper(self, room: str, site: bytes, *, of_owner: bool) -> None:
        """Make the retired site that repeats people's deletions. It is the owner's once it repeats one of theirs."""
        await self._postgres.execute(
            """INSERT INTO liveboard.sites AS s (room, site, token, retired, of_owner)
               SELECT id, %s, '', true, %s FROM liveboard.rooms WHERE id = %s FOR KEY SHARE
               ON CONFLICT (room, site) DO UPDATE SET of_owner = s.of_owner OR excluded.of_owner""",
            (site, of_owner, room),
        )

    async def editors_sites(self, room: str) -> set[bytes]:
        """The sites under which the board's owner has surely never written."""
        query = "SELECT site FROM liveboard.sites WHERE room = %s AND NOT of_owner"
        return {row[0] for row in await self._postgres.fetch_all(query, (room,))}

    async def shared_sites(self, room: str) -> set[bytes]:
        """The sites to which the server may add a `visibility`."""
        query = "SELECT site FROM liveboard.sites WHERE room = %s AND is_shared"
        return {row[0] for row in await self._postgres.fetch_all(query, (room,))}

    async def sites_with_token(self, room: str, token: bytes) -> set[bytes]:
        """The sites of one author, retired or not. `token` is the hash of the author's secret."""
        query = "SELECT site FROM liveboard.sites WHERE room = %s AND token = %s"
        return {row[0] for row in await self._postgres.fetch_all(query, (room, token))}

    async def count_purge(self, room: str) -> None:
        """Ask every host that has the room open to compact it."""
        query = "UPDATE liveboard.rooms SET purges = purges + 1, version = version + 1 WHERE id = %s"
        await self._postgres.execute(query, (room,))
