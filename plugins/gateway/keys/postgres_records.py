"""The records of keys in Postgres."""

import json
from collections.abc import AsyncIterator, Collection, Sequence
from contextlib import asynccontextmanager
from typing import TYPE_CHECKING, Any, Final, Self

from plugins.gateway.core.key_ids import name_of
from plugins.gateway.keys.history import Change, write_change
from plugins.gateway.keys.key import REVOCATIONS_MAX, FormerSecret, Maker, Revocation
from plugins.gateway.keys.records import Configured, Records
from plugins.gateway.keys.stored_keys import NewKey, StoredKey
from plugins.gateway.keys.teams import LIMITS_SQL, stored

if TYPE_CHECKING:
    from host.api import Postgres

RECORD_THAT_KEYS_EXISTED: Final = "INSERT INTO gateway.has_had_keys DEFAULT VALUES ON CONFLICT DO NOTHING"
SELECT_KEYS: Final = f"""
SELECT id, digest, {LIMITS_SQL}::text, maker_id, maker_name, former_secrets::text, paused_by FROM gateway.keys"""
"""`stored_key_in` reads a row."""
_VERSIONS: Final = "SELECT id, xmin::text || digest::text FROM gateway.keys"
_COLUMNS: Final = "digest, limits, provider_objects, maker_id, maker_name, former_secrets, paused_by, id"
_VALUES: Final = "%s, %s, %s, %s, %s, %s, %s, %s"
_INSERT: Final = f"INSERT INTO gateway.keys ({_COLUMNS}, name) VALUES ({_VALUES}, %s) ON CONFLICT DO NOTHING"
_UPDATE: Final = f"UPDATE gateway.keys SET ({_COLUMNS}) = ({_VALUES}) WHERE name = %s"
_REVOCATION: Final = "digest, key_id, team, is_rotation"
_PUT_CONFIGURED: Final = """INSERT INTO gateway.configured VALUES (%s, %s, %s, %s)
ON CONFLICT (name) DO UPDATE SET id = excluded.id, settings = excluded.settings, digest = excluded.digest"""
_NEW_REVOCATIONS: Final = f"""
SELECT number, {_REVOCATION} FROM gateway.revocations WHERE number > %s ORDER BY number DESC LIMIT {REVOCATIONS_MAX}"""
_KNOWS_MORE: Final = """SELECT EXISTS (SELECT FROM gateway.keys WHERE digest = ANY(%(digests)s))
    OR EXISTS (SELECT FROM gateway.revocations WHERE digest = ANY(%(digests)s) AND number > %(number)s)"""
_LAST_TEAMS: Final = """
SELECT DISTINCT ON (key_id) key_id, team FROM gateway.revocations WHERE name = %s ORDER BY key_id, number DESC"""


def stored_key_in(row: Sequence[Any]) -> StoredKey:
    """The key in a row of `SELECT_KEYS`."""
    key_id, digest, limits, maker_id, maker_name, former_secrets, paused_by = row
    former = [
        FormerSecret(bytes.fromhex(text), ends_at, made_by and Maker(*made_by))
        for text, ends_at, made_by in json.loads(former_secrets)
    ]
    maker = None if maker_id is None else Maker(maker_id, maker_name)
    return StoredKey(key_id, NewKey.model_validate(json.loads(limits)), bytes(digest), maker, tuple(former), paused_by)


class PostgresStore:
    """Its methods raise `ServiceError` while Postgres is away."""

    def __init__(self, postgres: "Postgres") -> None:
        self._postgres = postgres
        self._last_revocation = 0
        self._versions: dict[str, str] = {}
        self._rows: dict[str, Any] = {}

    async def all_rows(self) -> list[Any]:
        """The rows of `SELECT_KEYS`. Only the changed ones are read, because a key can have many exceptions."""
        versions = dict[str, str](await self._postgres.fetch_all(_VERSIONS))
        rows = {key_id: row for key_id, row in self._rows.items() if versions.get(key_id) == self._versions[key_id]}
        if changed := list(versions.keys() - rows.keys()):
            fetched = await self._postgres.fetch_all(f"{SELECT_KEYS} WHERE id = ANY(%s)", (changed,))
            rows |= {row[0]: row for row in fetched}
        self._versions = versions
        self._rows = rows
        return [rows[key_id] for key_id in versions if key_id in rows]

    @asynccontextmanager
    async def transaction(self) -> AsyncIterator[Records]:
        async with self._postgres.transaction() as connection:
            yield await PostgresRecords.locked(connection)

    async def last_teams(self, name: str) -> dict[str, str]:
        """By their ids, the keys of this name that have lost a secret, with the teams that they were in."""
        return dict[str, str](await self._postgres.fetch_all(_LAST_TEAMS, (name,)))

    async def new_revocations(self) -> list[Revocation]:
        """The revocations since the last call, the oldest first."""
        rows = await self._postgres.fetch_all(_NEW_REVOCATIONS, (self._last_revocation,))
        if rows:
            self._last_revocation = rows[0][0]
        return [Revocation(*row[1:]) for row in reversed(rows)]

    async def knows_any(self, digests: Collection[bytes]) -> bool:
        """Whether a load would find one of these secrets."""
        values = {"digests": list(digests), "number": self._last_revocation}
        return bool(await self._postgres.fetch_value(_KNOWS_MORE, values))


class PostgresRecords(Records):
    """Get one from `locked`."""

    def __init__(self, connection: Any) -> None:
        super().__init__()
        self._connection = connection

    @classmethod
    async def locked(cls, connection: Any) -> Self:
        """Wait for the changes that other processes are making. `connection` must be in a transaction."""
        await connection.execute("SELECT pg_advisory_xact_lock(hashtext('gateway.keys'))")
        return cls(connection)

    async def find(self, name: str) -> StoredKey | None:
        rows = await self._fetch(f"{SELECT_KEYS} WHERE name = %s FOR UPDATE", name)
        return stored_key_in(rows[0]) if rows else None

    async def claim_name(self, name: str, *, is_stored: bool) -> bool:
        query = "INSERT INTO gateway.used_names VALUES (%s, %s) ON CONFLICT DO NOTHING"
        return await self._affects(query, name, is_stored)

    async def was_stored(self, key_id: str) -> bool:
        return await self._affects("SELECT FROM gateway.used_names WHERE name = %s AND was_stored", key_id)

    async def revocations_of(self, name: str, digest: bytes) -> Sequence[Revocation]:
        query = f"SELECT {_REVOCATION} FROM gateway.revocations WHERE name = %s AND digest = %s ORDER BY number"
        return [Revocation(*row) for row in await self._fetch(query, name, digest)]

    async def keep_team(self, name: str) -> bool:
        return await self._affects("SELECT FROM gateway.teams WHERE name = %s FOR KEY SHARE", name)

    async def configured(self) -> dict[str, Configured]:
        rows = await self._fetch("SELECT name, id, settings, digest FROM gateway.configured")
        return {name: Configured(*rest) for name, *rest in rows}

    async def put_configured(self, name: str, configured: Configured) -> None:
        await self._connection.execute(_PUT_CONFIGURED, (name, *configured))

    async def remove_owner(self, tag: str) -> None:
        await self._connection.execute("UPDATE gateway.people SET removed_at = now() WHERE tag = %s", (tag,))

    async def note_first_key(self) -> None:
        await self._connection.execute(RECORD_THAT_KEYS_EXISTED)

    async def record(self, change: Change) -> None:
        await write_change(self._connection, change)

    async def _insert(self, key: StoredKey) -> bool:
        return await self._affects(_INSERT, *_row_of(key))

    async def _update(self, key: StoredKey) -> None:
        await self._connection.execute(_UPDATE, _row_of(key))

    async def _delete(self, key: StoredKey) -> None:
        await self._connection.execute("DELETE FROM gateway.keys WHERE id = %s", (key.id,))

    async def _insert_revocation(self, revocation: Revocation) -> None:
        query = f"INSERT INTO gateway.revocations ({_REVOCATION}, name) VALUES (%s, %s, %s, %s, %s)"
        await self._connection.execute(query, (*revocation, name_of(revocation.key_id)))

    async def _affects(self, query: str, *values: Any) -> bool:
        cursor = await self._connection.execute(query, values)
        return bool(cursor.rowcount)

    async def _fetch(self, query: str, *values: Any) -> list[Any]:
        cursor = await self._connection.execute(query, values)
        return list(await cursor.fetchall())


def _row_of(key: StoredKey) -> tuple[Any, ...]:
    former = json.dumps([(digest.hex(), *rest) for digest, *rest in key.former_secrets])
    maker = key.maker or (None, None)
    return key.digest, *stored(key.settings), *maker, former, key.paused_by, key.id, key.settings.name
