"""The keys and teams of one run.

The configuration and the store each fill tables of their own. What is in effect follows from these tables alone, so
the order of starts, reloads and edits makes no difference.
"""

import time
from collections.abc import Callable, Iterable, Mapping
from pathlib import Path

from cachetools import FIFOCache

from plugins.gateway.budgets.refusals import TEAM
from plugins.gateway.budgets.tenants import CUSTOMER, MEMBER
from plugins.gateway.config.settings import KeySettings, LimitedSettings, TeamSettings
from plugins.gateway.core.key_ids import name_of, tag_in
from plugins.gateway.keys.clashes import with_twins
from plugins.gateway.keys.key import (
    GROUPS,
    REVOCATIONS_MAX,
    SIGN_IN_PREFIX,
    Key,
    Revocation,
    digest_of,
    key_of,
    team_of,
)
from plugins.gateway.keys.subaccounts import Subaccounts
from plugins.gateway.keys.tags import tags_of


class Accounts:
    """`by_name` and `teams` are in effect. `add`, `remove`, `add_team` and `remove_team` follow the store."""

    def __init__(self, mark: Path | None) -> None:
        self._mark = mark
        self.has_had_keys = mark is not None and mark.exists()
        self.by_name: dict[str, Key] = {}
        self.teams: dict[str, Key] = {}
        self.configured_keys: dict[str, Key] = {}
        self._configured_teams: dict[str, Key] = {}
        self.stored_keys: dict[str, Key] = {}
        self.stored_teams: dict[str, Key] = {}
        self._configured_by_digest: dict[bytes, str] = {}
        self._stored_by_digest: dict[bytes, str] = {}
        self._by_former_digest: dict[bytes, tuple[str, float]] = {}
        """The secrets of an overlap: the name of their key, and when they end."""
        self.revocations: FIFOCache[bytes, Revocation] = FIFOCache(REVOCATIONS_MAX)
        """The newest secrets that have ended, by their digests."""
        self.configuration: tuple[Mapping[str, KeySettings], Mapping[str, TeamSettings]] = ({}, {})
        self.on_configuration: Callable[[], None] = lambda: None
        self._has_configured_ids = False
        """Until the store has first answered, each configured key has its name as its id."""
        self.configured: frozenset[str] = frozenset()
        self.configured_teams: frozenset[str] = frozenset()
        self.revision = 0
        """Grows with each change of a key or a team."""
        self.owners: dict[str, tuple[str, str]] = {}
        """The id and the name of each person who has had a key, by their tag."""
        self.retired_tags: frozenset[str] = frozenset()
        self.owner_groups: Mapping[str, frozenset[str]] = {}
        """The newest known groups of the keys' owners, by their ids."""
        self.owner_seen_days: Mapping[str, int] = {}
        """The day on which each owner was last seen, by their ids."""
        self.temporary: dict[str, Key] = {}
        """Keys for the gateway's own requests. They have no text, and no list shows them."""
        self.subaccounts = Subaccounts(self.with_id, self.teams)

    def remember_keys_existed(self) -> None:
        """There is a key, or there was one."""
        if not self.has_had_keys:
            self.has_had_keys = True
            if self._mark is not None:
                self._mark.touch()

    def with_secret(self, secret: bytes) -> Key | None:
        """The key that has this secret."""
        digest = digest_of(secret)
        name = self._configured_by_digest.get(digest) or self._stored_by_digest.get(digest)
        if name is None:
            name, ends_at = self._by_former_digest.get(digest, ("", 0))
            if ends_at <= time.time():
                return None
        return self.by_name[name]

    def note_revocations(self, revocations: Iterable[Revocation]) -> None:
        """Remember these secrets, so that a refusal can name their keys."""
        self.revocations.update((each.digest, each) for each in revocations)

    def set_configured_ids(self, ids: Mapping[str, str]) -> None:
        """The store has given these ids to the configured keys."""
        self._has_configured_ids = True
        for name, key in list(self.configured_keys.items()):
            if key.tenant != ids[name] or key.awaits_id:
                self.configured_keys[name] = key_of(ids[name], self.configuration[0][name], key.digest)
                self._renew_key(name)

    def with_id(self, key_id: str) -> Key | None:
        """The key that has this id, whether it is valid or not."""
        key = self.by_name.get(key_id) or self.by_name.get(name_of(key_id))
        return key if key is not None and key.tenant == key_id else self.temporary.get(key_id)

    def configured_as(self, stored: Key) -> str:
        """The name under which the configuration has a stored key's secret too, or ""."""
        return self._configured_by_digest.get(stored.digest, "")

    def add(self, key: Key) -> None:
        """The store has this key from now on. It keeps what its id has used of the same limits."""
        name = key.name
        former = self.stored_keys.get(name)
        self.stored_keys[name] = key
        if former is not None:
            self._forget_secret(former)
        self._stored_by_digest[key.digest] = name
        for secret in key.former_secrets:
            self._by_former_digest[secret.digest] = name, secret.ends_at
        self._renew_key(name)
        self._renew_key(self.configured_as(key))

    def remove(self, name: str) -> bool:
        """The store has this key no more; False when it had none of that name."""
        former = self.stored_keys.pop(name, None)
        if former is None:
            return False
        self._forget_secret(former)
        self._renew_key(name)
        return True

    def add_team(self, name: str, settings: LimitedSettings) -> None:
        """The store has this team from now on. What one of its name has used, it has used."""
        self.stored_teams[name] = team_of(name, settings)
        self._renew_team(name)

    def remove_team(self, name: str) -> bool:
        """The store has this team no more; False when it had none. Keys that are left without a team are refused."""
        was_stored = self.stored_teams.pop(name, None) is not None
        self._renew_team(name)
        return was_stored

    def clashing(self) -> list[Key]:
        """The configured keys and teams that have twins in the store."""
        keys = [self.by_name[name] for name in self.configured_keys]
        teams = [self.teams[name] for name in self._configured_teams]
        return [account for account in (*keys, *teams) if account.twins]

    def owner_of(self, name: str) -> tuple[str, str]:
        """The id and the name of the person who has or had the key of this name or id, or two empty texts."""
        return self.owners.get(tag_in(name), ("", ""))

    def tags_of(self, person_id: str) -> list[str]:
        """The tags of all people who have had this id. The last one is the present person's."""
        return tags_of(person_id, self.retired_tags)

    def set_retired_tags(self, tags: Iterable[str]) -> None:
        """Replace `retired_tags`. Keys with such a tag stop at once."""
        if (retired := frozenset(tags)) != self.retired_tags:
            self.retired_tags = retired
            for key in self.by_name.values():
                self._check_owner(key)

    def set_owner_groups(self, groups: Mapping[str, frozenset[str]]) -> None:
        """Replace `owner_groups`. Keys stop, or work again, at once."""
        self.owner_groups = groups
        for key in self.by_name.values():
            self._check_owner(key)

    def set_owner_seen_days(self, days: Mapping[str, int]) -> None:
        """Replace `owner_seen_days`. Keys stop, or work again, at once."""
        if days != self.owner_seen_days:
            self.owner_seen_days = days
            for key in self.by_name.values():
                self._check_owner(key)

    def has_left(self, person_id: str, team_name: str) -> bool:
        """Whether an owner of keys is known to be in none of the team's groups."""
        groups = self.owner_groups.get(person_id)
        team = self.teams.get(team_name)
        if groups is None or team is None:
            return False
        return all(groups.isdisjoint(team.groups[role]) for role in GROUPS)

    def account_named(self, tenant: str) -> Key | None:
        """An account as it is now. None if it was revoked or has expired."""
        if tenant.startswith((CUSTOMER, MEMBER)):
            return self.subaccounts.named(tenant)
        if tenant.startswith(TEAM):
            return self.teams.get(tenant.removeprefix(TEAM))
        key = self.with_id(tenant)
        return key if key is not None and key.is_valid else None

    def keys_of(self, team: str) -> list[str]:
        """The names of a team's keys."""
        return [name for name, key in self.by_name.items() if key.team_name == team]

    def _configure_keys(self, keys: Mapping[str, KeySettings]) -> None:
        former = self.configured
        self.configured = frozenset(keys)
        ids = {name: key.tenant for name, key in self.configured_keys.items() if not key.awaits_id}
        self.configured_keys = {}
        for name, settings in keys.items():
            digest = digest_of(settings.key.reveal().encode())
            key = self.configured_keys[name] = key_of(ids.get(name, name), settings, digest)
            key.awaits_id = self._has_configured_ids and name not in ids
        self._configured_by_digest = {key.digest: name for name, key in self.configured_keys.items()}
        for name in (*(former - self.configured), *keys):
            self._renew_key(name)

    def _configure_teams(self, teams: Mapping[str, TeamSettings]) -> None:
        former = self.configured_teams
        self.configured_teams = frozenset(teams)
        self._configured_teams = {name: team_of(name, settings) for name, settings in teams.items()}
        for name in (*(former - self.configured_teams), *teams):
            self._renew_team(name)

    def _forget_secret(self, former: Key) -> None:
        # A load may have given the secret to another key already.
        if self._stored_by_digest.get(former.digest) == former.name:
            del self._stored_by_digest[former.digest]
        for secret in former.former_secrets:
            self._by_former_digest.pop(secret.digest, None)
        self._renew_key(self.configured_as(former))

    def _renew_key(self, name: str) -> None:
        key = self.stored_keys.get(name)
        if configured := self.configured_keys.get(name):
            twins = dict.fromkeys([name, self._stored_by_digest.get(configured.digest, name)])
            key = with_twins(configured, [self.stored_keys[twin] for twin in twins if twin in self.stored_keys])
        self._put(self.by_name, name, key)
        if key is None:
            return
        self._link(key)
        # A member must not lock out the apps that have no key.
        if not any(self.owner_of(name)):
            self.remember_keys_existed()

    def _renew_team(self, name: str) -> None:
        team = self.stored_teams.get(name)
        if configured := self._configured_teams.get(name):
            team = with_twins(configured, [] if team is None else [team])
        self._put(self.teams, name, team)
        for key in self.keys_of(name):
            self._link(self.by_name[key])

    def _put(self, in_effect: dict[str, Key], name: str, account: Key | None) -> None:
        self.revision += 1
        if account is None:
            in_effect.pop(name, None)
            return
        before = in_effect.get(name)
        if before is not None and before is not account and before.tenant == account.tenant:
            account.inherit_usage(before)
        in_effect[name] = account

    def _link(self, key: Key) -> None:
        key.team = self.teams.get(key.team_name)
        self._check_owner(key)

    def _check_owner(self, key: Key) -> None:
        person_id, person_name = self.owner_of(key.tenant)
        key.is_personal = bool(person_id)
        tag = tag_in(key.tenant)
        self.subaccounts.link(key, tag if person_id else "", person_name)
        has_secret = not key.tenant.startswith(SIGN_IN_PREFIX)
        key.owner_seen_day = self.owner_seen_days.get(person_id) if has_secret else None
        key.owner_has_left = tag in self.retired_tags or self.has_left(person_id, key.team_name)
