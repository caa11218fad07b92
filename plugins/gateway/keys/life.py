"""Creates, edits, rotates, pauses and revokes stored keys.

Call the methods inside `KeyManager.changing`. Each raises `ServiceUnavailable` while Postgres is away, and
`HttpProblem` 404 for a key that does not exist or that the caller may not see.
"""

import secrets
import time
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import replace
from typing import Final, NamedTuple, Protocol

from host.api import HttpProblem
from plugins.gateway.keys.admission import PREFIX, Admission
from plugins.gateway.keys.key import SIGN_IN_PREFIX, FormerSecret, Key, Maker, digest_of
from plugins.gateway.keys.memory_records import MemoryStore
from plugins.gateway.keys.postgres_records import PostgresStore
from plugins.gateway.keys.records import Records
from plugins.gateway.keys.stored_keys import KeyLimits, NewKey, StoredKey
from plugins.gateway.keys.teams import NAME, check_storable

KEYS_MAX: Final = 10_000
FORMER_SECRETS_MAX: Final = 10
ROLES: Final = ("", "member", "lead", "administrator")
"""In rising order. Nobody can end the pause of a higher role."""
_REMOVAL: Final = Maker("", "the removal of its owner")


class Actor(Protocol):
    """Somebody who changes a key."""

    @property
    def maker(self) -> Maker: ...

    def role_for(self, team: str, key_id: str) -> str:
        """One of `ROLES`. It is "" for a key that the actor may not see."""


class Made(NamedTuple):
    """A new key. Its `secret` cannot be shown again."""

    name: str
    id: str
    secret: str
    was_name_used: bool


class KeyLife:
    """`put_in_effect` gets each key that was stored."""

    def __init__(
        self, admission: Admission, store: PostgresStore | MemoryStore, put_in_effect: Callable[[Key], Awaitable[None]]
    ) -> None:
        self._admission = admission
        self._store = store
        self._put_in_effect = put_in_effect

    async def create(self, wanted: NewKey, maker: Maker, *, is_for_sign_in: bool = False) -> Made:
        """Create a key. It gets a new id, unless it stands for a person's sign-in token.

        Raises:
            HttpProblem: 409 there is one of that name, 422 there is no such team or day, 429 there are too many.
        """
        name = wanted.name
        rotate = f"To give it a new secret, use `quartet gateway keys rotate {name}`"
        taken = HttpProblem(409, f"there is a key named {name}. {rotate}")
        if name in self._admission.configured:
            raise HttpProblem(409, f"there is a key named {name} in the configuration: change it there")
        if len(self._admission.by_name) >= KEYS_MAX:
            raise HttpProblem(429, f"there are {KEYS_MAX} keys already")
        secret = _new_secret()
        stored = StoredKey(name, wanted, digest_of(secret.encode()), maker)
        self._check(stored)
        async with self._store.transaction() as records:
            if await records.find(name) is not None:
                raise taken
            await self._keep_team(records, wanted.team)
            key_id, was_used = await records.new_id(name)
            stored = replace(stored, id=name if is_for_sign_in else key_id)
            if not await records.create(stored, maker):
                raise taken
            if not any(self._admission.owner_of(name)):
                await records.note_first_key()
        await self._put_in_effect(stored.in_effect())
        return Made(name, stored.id, secret, was_used)

    async def edit(self, name: str, actor: Actor, revise: Callable[[KeyLimits], KeyLimits]) -> None:
        """Store what `revise` makes of a key's stored limits. No other host can change them in between.

        Raises:
            HttpProblem: 409 it is in the configuration, 422 there is no such team or day, or what `revise` raises.
        """

        def edited(key: StoredKey, role: str) -> StoredKey:
            before = KeyLimits.model_validate(key.settings.model_dump(exclude={"name"}))
            after = replace(key, settings=NewKey(name=name, **revise(before).model_dump()))
            self._check(after)
            return after

        self._refuse_configured(name, "change it there")
        await self._change(name, actor, "edit", edited)

    async def rotate(self, name: str, actor: Actor, overlap_s: float) -> str:
        """Give a key a new secret, and return it. After `overlap_s` at the latest, no earlier secret works.

        Raises:
            HttpProblem: 409 it is in the configuration, stands for a sign-in token, or has too many secrets.
        """
        secret = _new_secret()

        def rotated(key: StoredKey, role: str) -> StoredKey:
            if self._is_for_sign_in(name):
                remedy = "To stop its requests, pause it. To end the person's tokens, remove the person"
                raise HttpProblem(409, f"the key {name} stands for a sign-in token and has no secret. {remedy}")
            former_secrets = _still_working(key, overlap_s)
            if len(former_secrets) > FORMER_SECRETS_MAX:
                remedy = f"end their overlap with `quartet gateway keys end-overlap {name}`"
                raise HttpProblem(409, f"{FORMER_SECRETS_MAX} earlier secrets of this key still work: {remedy}")
            return replace(key, digest=digest_of(secret.encode()), maker=actor.maker, former_secrets=former_secrets)

        self._refuse_configured(self.configured_as(name) or name, "give it another `key` there, and reload")
        await self._change(name, actor, "rotate", rotated)
        return secret

    async def end_overlap(self, name: str, actor: Actor) -> None:
        """Let only a key's newest secret work."""
        self._refuse_configured(name, "it has only one secret")
        await self._change(name, actor, "end overlap", lambda key, _: replace(key, former_secrets=()))

    async def pause(self, name: str, actor: Actor) -> None:
        """Refuse a key's requests until it is resumed. Raises `HttpProblem` 409 if it is in the configuration."""

        def paused(key: StoredKey, role: str) -> StoredKey:
            return replace(key, paused_by=max(key.paused_by, role, key=ROLES.index))

        self._refuse_configured(name, "write `paused = true` into its table, and reload")
        await self._change(name, actor, "pause", paused)

    async def resume(self, name: str, actor: Actor) -> None:
        """End a pause. Raises `HttpProblem` 403 if a higher role has paused the key."""

        def resumed(key: StoredKey, role: str) -> StoredKey:
            _check_may_end_pause(key, role)
            return replace(key, paused_by="")

        self._refuse_configured(name, "remove `paused` from its table, and reload")
        await self._change(name, actor, "resume", resumed)

    async def revoke(self, name: str, actor: Actor) -> None:
        """Revoke a stored key at once. A configured key of the same name stays, if it has another secret.

        Raises:
            HttpProblem: 409 its secret is in the configuration, 403 revoking it would end a higher role's pause.
        """
        self._refuse_configured(self.configured_as(name), "remove it there")
        async with self._store.transaction() as records:
            key, role = await _find(records, name, actor)
            if self._is_for_sign_in(name):
                # The person's next request would create the key again.
                _check_may_end_pause(key, role)
            await records.revoke(key, actor.maker)
        self._admission.note_revocations(records.revocations)
        self._admission.remove(name)

    async def remove_owner(self, tag: str, names: Sequence[str]) -> None:
        """Revoke these keys of a removed person, and retire the person's tag. A key that is gone is no error."""
        async with self._store.transaction() as records:
            await records.remove_owner(tag)
            for name in names:
                if key := await records.find(name):
                    await records.revoke(key, _REMOVAL)
        self._admission.note_revocations(records.revocations)
        for name in names:
            self._admission.remove(name)

    def configured_as(self, name: str) -> str:
        """The configured key that has the secret which revoking `name` would have to end, or ""."""
        if stored_key := self._admission.stored_keys.get(name):
            return self._admission.configured_as(stored_key)
        return name if name in self._admission.configured else ""

    async def _change(self, name: str, actor: Actor, action: str, step: Callable[[StoredKey, str], StoredKey]) -> None:
        async with self._store.transaction() as records:
            before, role = await _find(records, name, actor)
            after = step(before, role)
            if after.settings.team != before.settings.team:
                await self._keep_team(records, after.settings.team)
            await records.replace(before, after, action, actor.maker)
        self._admission.note_revocations(records.revocations)
        await self._put_in_effect(after.in_effect())

    async def _keep_team(self, records: Records, team: str) -> None:
        if team and team not in self._admission.configured_teams and not await records.keep_team(team):
            raise HttpProblem(422, f"team: there is no team named {team}")

    def _check(self, key: StoredKey) -> None:
        check_storable(key.settings)
        if key.settings.team and key.settings.team not in self._admission.teams:
            raise HttpProblem(422, f"team: there is no team named {key.settings.team}")
        try:
            key.in_effect()
        except ValueError as error:
            raise HttpProblem(422, f"expires: {error}") from None

    def _refuse_configured(self, name: str, remedy: str) -> None:
        if name in self._admission.configured:
            raise HttpProblem(409, f"the key {name} is in the configuration: {remedy}")

    def _is_for_sign_in(self, name: str) -> bool:
        return name.startswith(SIGN_IN_PREFIX) and any(self._admission.owner_of(name))


async def _find(records: Records, name: str, actor: Actor) -> tuple[StoredKey, str]:
    """The key, and the actor's role for it."""
    # Postgres refuses some texts that are no names.
    key = await records.find(name) if NAME.fullmatch(name) else None
    if key is not None and (role := actor.role_for(key.settings.team, key.id)):
        return key, role
    raise HttpProblem(404, f"there is no key named {name}")


def _new_secret() -> str:
    return PREFIX + secrets.token_urlsafe(32)


def _still_working(key: StoredKey, overlap_s: float) -> tuple[FormerSecret, ...]:
    """The secrets of a key that go on working beside its next one."""
    now = time.time()
    ends_at = now + overlap_s
    present = FormerSecret(key.digest, ends_at, key.maker)
    shortened = (each._replace(ends_at=min(each.ends_at, ends_at)) for each in (*key.former_secrets, present))
    return tuple(each for each in shortened if each.ends_at > now)


def _check_may_end_pause(key: StoredKey, role: str) -> None:
    if ROLES.index(role) < ROLES.index(key.paused_by):
        who = "an administrator" if key.paused_by == "administrator" else "a lead of the team"
        raise HttpProblem(403, f"{who} has paused the key {key.settings.name}: ask {who} to resume it")
