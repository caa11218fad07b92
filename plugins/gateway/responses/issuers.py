"""Records which account issued each signature, encrypted thought and id, so that the answers can stay as they are.

A record has a digest of the value, and no content. A value without a record has an unknown issuer, and requests go on
with it. So no request fails or waits long because the records are unavailable.
"""

import sys
import time
from collections.abc import Collection, Iterable, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from hashlib import sha256
from pathlib import Path
from typing import TYPE_CHECKING, Final

import structlog
import trio
from cachetools import TTLCache

from host.api import SideJob
from plugins.gateway.responses.id_tables import FAILURES, IDS, IdTable

if TYPE_CHECKING:
    from host.api import Postgres

KEPT_S: Final = 30 * 86_400.0
"""As long as providers store a response, and as Claude Code keeps a conversation."""
IN_MEMORY_MAX: Final = 100_000
"""Records in memory, of about 150 bytes each. As many may wait for the database."""
WRITE_DELAY_S: Final = 1.0
"""Records that no request waits for are collected so long, and then written together."""
WAIT_S_MAX: Final = 1.0
"""The longest that a request waits for the database, to read or to write."""
MEMBERS_FRESH_S: Final = 5.0
"""Another process may see a further provider write a member, so the writers of members are read again."""
MEMBERS_MAX: Final = 1024
_MEMBER_RENEWED_S: Final = 86_400.0
_DIGEST_LENGTH: Final = 32
_TABLE: Final = (
    "CREATE TABLE IF NOT EXISTS gateway.issuers "
    "(digest text, issuer text, expires_at real, PRIMARY KEY (digest, issuer))"
)
_INSERT: Final = (
    f"INSERT INTO gateway.issuers SELECT substr(value, 1, {_DIGEST_LENGTH}), substr(value, {_DIGEST_LENGTH + 1}), %s "
    "FROM {each} WHERE true ORDER BY 1, 2 ON CONFLICT (digest, issuer) DO UPDATE SET expires_at = excluded.expires_at"
)

log: structlog.stdlib.BoundLogger = structlog.get_logger("plugin.gateway")


@dataclass(slots=True)
class _Batch:
    """Records that are written together. Each is a digest, followed by its issuer."""

    records: set[str] = field(default_factory=set)
    has_records: trio.Event = field(default_factory=trio.Event)
    is_awaited: trio.Event = field(default_factory=trio.Event)
    is_done: trio.Event = field(default_factory=trio.Event)


class Issuers:
    """The issuers of values, and the writers of members. `run` takes the records to the database."""

    def __init__(self, postgres: "Postgres | None", file: Path | None) -> None:
        self._table = IdTable(postgres, file, _TABLE)
        # Each request of a long conversation looks up hundreds of values, so this is a plain table by Python's hash.
        self._known: dict[int, tuple[str, ...]] = {}
        self._fresh_members: TTLCache[str, bool] = TTLCache(MEMBERS_MAX, MEMBERS_FRESH_S)
        self._noted_members: TTLCache[tuple[str, frozenset[str]], bool] = TTLCache(MEMBERS_MAX, _MEMBER_RENEWED_S)
        self._next = _Batch()
        self._newest: _Batch | None = None
        self._is_failing = False

    def note(self, issuer: str, values: Iterable[str]) -> None:
        """Record that an answer had these values. This process knows it at once."""
        for value in values:
            self._remember(value, issuer)
            if len(self._next.records) < IN_MEMORY_MAX:
                self._next.records.add(_digest_of(value) + issuer)
        self._next.has_records.set()
        self._newest = self._next

    def note_members(self, writer: str, names: frozenset[str]) -> bool:
        """Record that an answer had these members. Returns whether that was news."""
        if (writer, names) in self._noted_members:
            return False
        self._noted_members[writer, names] = True
        self.note(writer, map(_value_of_member, names))
        return True

    async def share(self) -> None:
        """Wait until the other processes can read all that has been noted."""
        batch = self._newest
        if batch is None or self._is_failing:
            return
        batch.is_awaited.set()
        with trio.move_on_after(WAIT_S_MAX):
            await batch.is_done.wait()
            return
        # No request waits again until a write has succeeded.
        self._is_failing = True

    async def of(self, values: Sequence[str]) -> list[tuple[str, ...] | None]:
        """The issuers of each value, or None. A value has several only where providers repeat one another."""
        found = list(map(self._known.get, map(hash, values)))
        if None not in found:
            return found
        await self._read([value for value, issuers in zip(values, found, strict=True) if issuers is None])
        return list(map(self._known.get, map(hash, values)))

    async def of_members(self, names: Collection[str]) -> dict[str, tuple[str, ...]]:
        """The known writers of each member."""
        stale = [name for name in names if name not in self._fresh_members]
        if stale:
            await self._read(list(map(_value_of_member, stale)))
            self._fresh_members.update(dict.fromkeys(stale, True))
        return {name: self._known.get(hash(_value_of_member(name)), ()) for name in names}

    async def run(self) -> None:
        """Write the records until cancelled, and then those that are left."""
        job = SideJob(log, "the issuers of signatures could not be recorded yet")
        try:
            while True:
                await self._next.has_records.wait()
                with trio.move_on_after(WRITE_DELAY_S):
                    await self._next.is_awaited.wait()
                with job:
                    await self._write()
        finally:
            with trio.move_on_after(WAIT_S_MAX, shield=True), job:
                await self._write()

    async def prune(self) -> None:
        """Forget old records."""
        if self._table.exists:
            await self._table.run("DELETE FROM gateway.issuers WHERE expires_at < %s", time.time())

    async def _write(self) -> None:
        batch = self._next
        self._next = _Batch()
        try:
            await self._table.run(_INSERT, time.time() + KEPT_S, ids=batch.records)
        except BaseException:
            self._is_failing = True
            self._next.records |= batch.records
            self._next.has_records.set()
            raise
        finally:
            batch.is_done.set()
        self._is_failing = False

    async def _read(self, values: list[str]) -> None:
        if self._is_failing or not self._table.exists:
            return
        by_digest = {_digest_of(value): value for value in values}
        query = f"SELECT digest, issuer FROM gateway.issuers WHERE digest IN {IDS}"
        with trio.move_on_after(WAIT_S_MAX), suppress(*FAILURES):
            for digest, issuer in await self._table.run(query, ids=by_digest):
                self._remember(by_digest[digest], issuer)

    def _remember(self, value: str, issuer: str) -> None:
        known = self._known.get(hash(value), ())
        if issuer in known:
            return
        if len(self._known) >= IN_MEMORY_MAX:
            # The conversations that go on read their records again.
            newer = list(self._known.items())[IN_MEMORY_MAX // 2 :]
            self._known = dict(newer)
        self._known[hash(value)] = (*known, sys.intern(issuer))


def _digest_of(value: str) -> str:
    return sha256(value.encode(errors="backslashreplace")).hexdigest()[:_DIGEST_LENGTH]


def _value_of_member(name: str) -> str:
    return f"member {name}"
