"""The keys of people, for the host's page of people. The host also reports each person's groups here."""

import time
from collections import Counter
from collections.abc import Sequence
from typing import Final

import trio
from cachetools import LRUCache

from host.api import Belongings, Holder, Person
from plugins.gateway.keys.admission import Admission, Key
from plugins.gateway.keys.manager import KeyManager

_LEARNING_S_MAX: Final = 2.0
_LEARNED_MAX: Final = 10_000


class OwnedKeys(Belongings):
    """Lists and revokes people's keys, and stops those whose owners have left their teams."""

    def __init__(self, admission: Admission, keys: KeyManager) -> None:
        self._admission = admission
        self._keys = keys
        self._last_learned: LRUCache[str, int] = LRUCache(_LEARNED_MAX)
        """By a person's id, the hash of the groups that the host reported last."""
        self._next_learning = trio.Event()

    async def holders(self) -> Sequence[Holder]:
        await self._keys.read_stored()
        counts: Counter[str] = Counter()
        names: dict[str, str] = {}
        for key in self._admission.by_name.values():
            owner_id, owner_name = self._admission.owner_of(key.tenant)
            people = {owner_id: owner_name}
            people = _who_has_seen(key) | people
            counts.update(people.keys())
            names |= people
        return [
            Holder(Person(person_id, names[person_id]), "1 key" if count == 1 else f"{count} keys")
            for person_id, count in counts.items()
            if person_id
        ]

    async def remove(self, person_id: str, successor: Person | None) -> Sequence[str]:
        await self._keys.read_stored()
        # First, so that a token from before the removal cannot make another key.
        await self.learn(Person(person_id), time.time())
        owned = [name for name in self._admission.by_name if self._owner_id(name) == person_id]
        revoked = [name for name in owned if not self._keys.life.configured_as(name)]
        await self._keys.remove_owner(person_id, revoked)
        sentences = []
        if revoked:
            sentences.append(f"Revoked these keys: {', '.join(revoked)}. Their spend keeps its owner.")
        for name in owned:
            if configured := self._keys.life.configured_as(name):
                sentences.append(f"The key {configured} is in the configuration. Remove it there.")
        return [*sentences, *self._sentences_on_known_secrets(person_id)]

    def _sentences_on_known_secrets(self, person_id: str) -> list[str]:
        """An administrator creates keys for apps and for other people, which must not stop without a decision."""
        made = []
        of_unknown_makers = []
        for name, key in sorted(self._admission.stored_keys.items()):
            if key.maker is None and not self._owner_id(name):
                of_unknown_makers.append(name)
            elif person_id in _who_has_seen(key):
                made.append(name)
        sentences = []
        if made:
            sentences.append(
                f"These keys keep working, although the person has created or rotated them: {', '.join(made)}."
            )
        if of_unknown_makers:
            names = ", ".join(of_unknown_makers)
            sentences.append(f"The gateway does not know who has created these keys, which keep working: {names}.")
        if sentences:
            sentences.append("Revoke or rotate each key whose secret the person may have kept.")
        return sentences

    async def learn(self, person: Person, known_at: float) -> None:
        await self._keys.note_groups(person, known_at)
        self._last_learned[person.id] = hash(person.groups)
        self._next_learning.set()
        self._next_learning = trio.Event()

    async def wait_for_groups(self, person: Person, team: str) -> None:
        """If the stored groups exclude the person from the team, wait briefly for the host to report the request's.

        The host reports them in the background. Without the wait, a person's first request in a new team would fail.
        """
        if not self._admission.has_left(person.id, team):
            return
        with trio.move_on_after(_LEARNING_S_MAX):
            while self._last_learned.get(person.id) != hash(person.groups):
                await self._next_learning.wait()

    def _owner_id(self, name: str) -> str:
        person_id, _ = self._admission.owner_of(name)
        return person_id


def _who_has_seen(key: Key) -> dict[str, str]:
    """The ids and names of the people who have made the key's working secrets."""
    makers = [each.maker for each in key.former_secrets if each.ends_at > time.time()]
    return dict(maker for maker in (*makers, key.maker) if maker is not None)
