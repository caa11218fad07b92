"""What the gateway stores about keys. Each change goes through `Records`, and so into the history."""

import secrets
from abc import ABC, abstractmethod
from collections.abc import Sequence
from typing import NamedTuple

from plugins.gateway.core.key_ids import SEPARATOR
from plugins.gateway.keys.history import Change, differences
from plugins.gateway.keys.key import Maker, Revocation
from plugins.gateway.keys.stored_keys import StoredKey


class Configured(NamedTuple):
    """A key or a team of the configuration. `settings` is JSON, and None after its removal. A team has no `digest`."""

    id: str
    settings: str | None
    digest: bytes


class Records(ABC):
    """One transaction. No other process changes a key meanwhile. Afterwards `revocations` has the secrets it ended."""

    def __init__(self) -> None:
        self.revocations: list[Revocation] = []

    async def new_id(self, name: str) -> tuple[str, bool]:
        """An id that no key has had, and whether an earlier key has had the name."""
        is_first = await self.claim_name(name, is_stored=True)
        return name if is_first else with_suffix(name), not is_first

    async def create(self, key: StoredKey, by: Maker) -> bool:
        """Store a key. False if the store has its name or its secret already."""
        is_new = await self._insert(key)
        if is_new:
            await self.record(Change(key.id, "create", by, differences({}, key.described())))
        return is_new

    async def replace(self, before: StoredKey, after: StoredKey, action: str, by: Maker) -> None:
        """Store a changed key."""
        await self._update(after)
        changed = differences(before.described(), after.described())
        if after.digest != before.digest:
            await self.end_secret(Revocation(before.digest, before.id, before.settings.team, is_rotation=True))
        elif not changed:
            return
        await self.record(Change(after.id, action, by, changed))

    async def revoke(self, key: StoredKey, by: Maker) -> None:
        """End a key for good."""
        await self._delete(key)
        await self.end_secret(Revocation(key.digest, key.id, key.settings.team, is_rotation=False))
        await self.record(Change(key.id, "revoke", by, differences({"revoked": False}, {"revoked": True})))

    async def drop_copy(self, key: StoredKey, by: Maker) -> None:
        """Delete a key that lives on in the configuration."""
        await self._delete(key)
        await self.record(Change(key.id, "move", by, []))

    async def end_secret(self, revocation: Revocation) -> None:
        """Record that a secret is no longer its key's."""
        await self._insert_revocation(revocation)
        self.revocations.append(revocation)

    @abstractmethod
    async def find(self, name: str) -> StoredKey | None:
        """The stored key of this name."""

    @abstractmethod
    async def claim_name(self, name: str, *, is_stored: bool) -> bool:
        """Record that a key has this name. True if it is the first."""

    @abstractmethod
    async def was_stored(self, key_id: str) -> bool:
        """Whether this id without a suffix is known to have been a stored key's."""

    @abstractmethod
    async def revocations_of(self, name: str, digest: bytes) -> Sequence[Revocation]:
        """How keys of this name have lost this secret, the oldest first."""

    @abstractmethod
    async def keep_team(self, name: str) -> bool:
        """Keep other hosts from deleting a stored team during this transaction. False if one has deleted it."""

    @abstractmethod
    async def configured(self) -> dict[str, Configured]:
        """What the configuration has or had, by a key's name, or by `team:` and a name."""

    @abstractmethod
    async def put_configured(self, name: str, configured: Configured) -> None:
        """Replace one entry of `configured`."""

    @abstractmethod
    async def remove_owner(self, tag: str) -> None:
        """Record that the person with this tag was removed."""

    @abstractmethod
    async def note_first_key(self) -> None:
        """Record that requests need a key from now on."""

    @abstractmethod
    async def record(self, change: Change) -> None:
        """Write the history."""

    @abstractmethod
    async def _insert(self, key: StoredKey) -> bool: ...

    @abstractmethod
    async def _update(self, key: StoredKey) -> None: ...

    @abstractmethod
    async def _delete(self, key: StoredKey) -> None: ...

    @abstractmethod
    async def _insert_revocation(self, revocation: Revocation) -> None: ...


def with_suffix(name: str) -> str:
    """A new id for a name that may have been used."""
    return f"{name}{SEPARATOR}{secrets.token_hex(5)}"
