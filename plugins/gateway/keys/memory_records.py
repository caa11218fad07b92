"""The records of keys for a gateway without Postgres.

A restart deletes its keys, but not all that they own: `owners.sqlite` has their ids at providers, and Redis has their
cached answers. So a file lists the ids that were given out, one fact per line.
"""

import sqlite3
from collections import deque
from collections.abc import AsyncIterator, Sequence
from contextlib import asynccontextmanager, closing
from pathlib import Path
from typing import Final

import structlog
import trio

from plugins.gateway.core.key_ids import name_of
from plugins.gateway.keys.history import Change, History
from plugins.gateway.keys.key import REVOCATIONS_MAX, Revocation
from plugins.gateway.keys.records import Configured, Records, with_suffix
from plugins.gateway.keys.stored_keys import StoredKey

_FILE_NAME: Final = "key-ids.txt"

log: structlog.stdlib.BoundLogger = structlog.get_logger("plugin.gateway")


class MemoryStore(Records):
    """The store and its transaction in one. `shares_redis` says that other hosts may give out the same names."""

    def __init__(self, history: History, folder: Path | None, *, shares_redis: bool) -> None:
        super().__init__()
        self.removed_tags: set[str] = set()
        self._history = history
        self._folder = folder
        self._shares_redis = shares_redis
        self._keys: dict[str, StoredKey] = {}
        self._used_names: dict[str, bool] = {}
        self._configured: dict[str, Configured] = {}
        self._revoked: deque[Revocation] = deque(maxlen=REVOCATIONS_MAX)

    async def open(self) -> None:
        """Read what earlier runs have left."""
        if self._folder is not None:
            await trio.to_thread.run_sync(self._read_files, self._folder)

    @asynccontextmanager
    async def transaction(self) -> AsyncIterator[Records]:
        self.revocations = []
        yield self

    async def last_teams(self, name: str) -> dict[str, str]:
        """See `PostgresStore`."""
        return {each.key_id: each.team for each in self._revoked if name_of(each.key_id) == name}

    async def new_id(self, name: str) -> tuple[str, bool]:
        key_id, was_used = await super().new_id(name)
        return with_suffix(name) if self._shares_redis else key_id, was_used

    async def find(self, name: str) -> StoredKey | None:
        return self._keys.get(name)

    async def claim_name(self, name: str, *, is_stored: bool) -> bool:
        if name in self._used_names:
            return False
        self._used_names[name] = is_stored
        self._append("stored" if is_stored else "configured", name)
        return True

    async def was_stored(self, key_id: str) -> bool:
        return self._used_names.get(key_id, False)

    async def revocations_of(self, name: str, digest: bytes) -> Sequence[Revocation]:
        return [each for each in self._revoked if each.digest == digest and name_of(each.key_id) == name]

    async def keep_team(self, name: str) -> bool:
        return True

    async def configured(self) -> dict[str, Configured]:
        return dict(self._configured)

    async def put_configured(self, name: str, configured: Configured) -> None:
        before = self._configured.get(name)
        if configured.id != (name if before is None else before.id):
            self._append("configured", configured.id)
        self._configured[name] = configured

    async def remove_owner(self, tag: str) -> None:
        self.removed_tags.add(tag)
        self._append("removed", tag)

    async def note_first_key(self) -> None:
        """`Accounts` has its own file for this."""

    async def record(self, change: Change) -> None:
        await self._history.record(change)

    async def _insert(self, key: StoredKey) -> bool:
        return self._keys.setdefault(key.settings.name, key) is key

    async def _update(self, key: StoredKey) -> None:
        self._keys[key.settings.name] = key

    async def _delete(self, key: StoredKey) -> None:
        del self._keys[key.settings.name]

    async def _insert_revocation(self, revocation: Revocation) -> None:
        self._revoked.append(revocation)

    def _append(self, fact: str, value: str) -> None:
        if self._folder is None:
            return
        try:
            with (self._folder / _FILE_NAME).open("a", encoding="utf-8") as file:
                file.write(f"{fact} {value}\n")
        except OSError as error:
            log.warning("a key's id could not be recorded, so a later run may use it again", reason=str(error))

    def _read_files(self, folder: Path) -> None:
        file = folder / _FILE_NAME
        lines = file.read_text(encoding="utf-8", errors="replace").splitlines() if file.exists() else []
        for line in lines:
            fact, _, value = line.partition(" ")
            if fact == "removed":
                self.removed_tags.add(value)
                continue
            self._used_names.setdefault(name_of(value), fact == "stored")
            if fact == "configured":
                self._configured[name_of(value)] = Configured(value, None, b"")
        for key_id in _owners_in(folder / "owners.sqlite"):
            self._used_names.setdefault(name_of(key_id), False)


def _owners_in(file: Path) -> list[str]:
    """The keys that own ids at providers. The file of an earlier release is their only trace."""
    if not file.exists():
        return []
    try:
        with closing(sqlite3.connect(file)) as database:
            return [tenant for (tenant,) in database.execute("SELECT DISTINCT tenant FROM owners")]
    except sqlite3.Error:
        # Then no key can read its ids either.
        return []
