"""Keeps the newest known groups of each person, and gives `Admission` those of the keys' owners.

People without a key are kept too. Otherwise an old token could make a first key for a team that its person has left.
"""

import json
import time
from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

from cachetools import LRUCache

from host.api import Person
from plugins.gateway.keys.admission import Admission
from plugins.gateway.keys.key import day_of

if TYPE_CHECKING:
    from host.api import Postgres

_WITHOUT_KEY_MAX: Final = 10_000
"""How many people without a key a gateway without Postgres remembers."""
_WITHOUT_KEY_KEPT_S: Final = 30 * 86_400
_PRUNE_INTERVAL_S: Final = 3600

_RECORD: Final = """
INSERT INTO gateway.memberships AS stored (person, groups, known_at, changed_at)
VALUES (%(person)s, %(groups)s, %(known_at)s, %(known_at)s)
ON CONFLICT (person) DO UPDATE SET groups = excluded.groups, known_at = excluded.known_at,
    changed_at = CASE stored.groups WHEN excluded.groups THEN stored.changed_at ELSE excluded.known_at END
WHERE stored.known_at < excluded.known_at
"""
_CHANGES: Final = "SELECT person, changed_at FROM gateway.memberships JOIN gateway.people ON id = person"
_SEEN: Final = """
SELECT id, max(greatest(seen_at, known_at)) FROM gateway.people LEFT JOIN gateway.memberships ON id = person GROUP BY id
"""
_GROUPS: Final = "SELECT person, groups FROM gateway.memberships WHERE person = ANY(%s)"
_PRUNE: Final = "DELETE FROM gateway.memberships WHERE known_at < %s AND person NOT IN (SELECT id FROM gateway.people)"


@dataclass(frozen=True, slots=True)
class _Membership:
    groups: frozenset[str]
    known_at: float


class Memberships:
    """The groups are in Postgres, or else in memory. They take effect at the next `load`."""

    def __init__(self, admission: Admission, postgres: "Postgres | None") -> None:
        self._admission = admission
        self._postgres = postgres
        self._of_owners: dict[str, _Membership] = {}
        self._of_others: LRUCache[str, _Membership] = LRUCache(_WITHOUT_KEY_MAX)
        self._loaded: dict[str, float] = {}
        self._pruned_at = 0.0

    async def record(self, person: Person, known_at: float) -> bool:
        """Store the person's groups, unless newer ones are known. Returns whether it did."""
        # An issuer whose clock is ahead must not block later news.
        now = time.time()
        known_at = min(known_at, now)
        if self._postgres is None:
            return self._record_in_memory(person, known_at)
        if now - self._pruned_at > _PRUNE_INTERVAL_S:
            self._pruned_at = now
            await self._postgres.execute(_PRUNE, (now - _WITHOUT_KEY_KEPT_S,))
        groups = json.dumps(sorted(set(person.groups)))
        return bool(
            await self._postgres.execute(_RECORD, {"person": person.id, "groups": groups, "known_at": known_at})
        )

    async def load(self) -> None:
        """Let the owners' stored groups and sign-ins decide on their keys. Only one task at a time may call this."""
        if self._postgres is None:
            self._load_from_memory()
            return
        seen = await self._postgres.fetch_all(_SEEN)
        self._admission.set_owner_seen_days({person: day_of(seen_at) for person, seen_at in seen})
        changes = dict[str, float](await self._postgres.fetch_all(_CHANGES))
        if changes == self._loaded:
            return
        changed = [person for person, changed_at in changes.items() if self._loaded.get(person) != changed_at]
        rows = await self._postgres.fetch_all(_GROUPS, (changed,))
        groups = {person: known for person, known in self._admission.owner_groups.items() if person in changes}
        for person, text in rows:
            groups[person] = frozenset(json.loads(text))
        self._admission.set_owner_groups(groups)
        self._loaded = changes

    def _record_in_memory(self, person: Person, known_at: float) -> bool:
        memberships = self._of_owners if person.id in self._of_owners else self._of_others
        before = memberships.get(person.id)
        if before is not None and before.known_at >= known_at:
            return False
        memberships[person.id] = _Membership(frozenset(person.groups), known_at)
        return True

    def _load_from_memory(self) -> None:
        for person, _ in self._admission.owners.values():
            if person in self._of_others:
                self._of_owners[person] = self._of_others.pop(person)
        self._admission.set_owner_groups({person: known.groups for person, known in self._of_owners.items()})
        days = {person: day_of(known.known_at) for person, known in self._of_owners.items()}
        self._admission.set_owner_seen_days(days)
