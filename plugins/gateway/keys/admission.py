"""Authenticates requests by virtual key and checks which models they may use. `limits` enforces the quotas.

A gateway that needs no keys lets the host's administrator use all models, and everybody use the simulated ones. With
`require_keys = "auto"`, keys are needed once one has existed, also after a restart.
"""

import hashlib
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field, replace
from datetime import UTC, date, datetime
from fnmatch import fnmatchcase
from pathlib import Path
from typing import Any, Final

from host.api import Scope, is_jwt, is_stranger, sign_in_outage
from plugins.gateway.budgets.periods import period_of as period_of
from plugins.gateway.budgets.refusals import TEAM as TEAM
from plugins.gateway.config.settings import KeySettings, LimitedSettings, RequireKeys, TeamSettings
from plugins.gateway.core.errors import ApiError
from plugins.gateway.core.limits import Bucket, Spending
from plugins.gateway.core.translation.namespaces import all_tools
from plugins.gateway.core.usage import NANO, nested
from plugins.gateway.keys.administrator import Administrator
from plugins.gateway.providers.price_list import REMEDY
from plugins.gateway.providers.targets import Route

PREFIX: Final = "sk-quartet-"
"""How the text of a key begins that was made at run time."""
TENANT: Final = "quartet.gateway.tenant"
"""In the scope of a request that the gateway makes to itself: the key that it is for, "" for the administrator's."""
SIGNED_IN: Final = "quartet.gateway.signed_in"
"""In the scope of a person's request without a key: the name of the person's key, or the `ApiError` instead."""
WAIT_S: Final = "quartet.gateway.wait_s"
"""In the scope of such a request: the longest that it waits for open reservations."""
_MAY_SPEND: Final = "quartet.gateway.may_spend"
"""In the scope of a request that was found to be the administrator's, so that it is checked only once."""
GROUPS: Final = ("member_groups", "lead_groups")
NOT_LOADED: Final = "The gateway has not loaded its keys yet, because Postgres is unavailable. Try again later."
NOT_LOADED_RETRY_S: Final = 2.0
_PROVIDER_FALLBACKS: Final = ("models", "fallbacks")
"""OpenRouter and other gateways take further models in these parameters."""
_TOOLS_WITH_MODELS: Final = tuple(f"openrouter:{it}" for it in ("advisor", "subagent", "fusion", "image_generation"))
_PLAIN_PLUGINS: Final = ("web", "web-fetch", "file-parser", "response-healing", "context-compression", "moderation")
"""OpenRouter's other plugins, such as `fusion` and its routers, choose models, even if the request names none."""


@dataclass(slots=True)
class Key:
    """A virtual key. `tenant` is "" for the open gateway. `digest` identifies the key, which is never stored.

    A team is one, too, without a digest: its `tenant` is `team:` and its name, and nobody can show it.
    """

    tenant: str
    digest: bytes = b""
    models: tuple[str, ...] = ()
    tools: tuple[str, ...] = ()
    requests: Bucket | None = None
    tokens: Bucket | None = None
    spending: Spending = field(default_factory=lambda: Spending(None))
    budget_period: str = "month"
    expires: date | None = None
    is_open: bool = False
    team_name: str = ""
    team: "Key | None" = None
    parallel_requests_max: int | None = None
    groups: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    """Of a team: its settings of `GROUPS`."""
    owner_has_left: bool = False
    """Whether its owner is known to be in none of its team's groups. `Admission` keeps this current."""

    @property
    def accounts(self) -> "tuple[Key, ...]":
        """The accounts whose limits apply to this key's requests: the key and its team."""
        return (self,) if self.team is None else (self, self.team)

    @property
    def has_limits(self) -> bool:
        """Whether it, or its team, may not use as much as it likes."""
        return self.is_limited or (self.team is not None and self.team.is_limited)

    @property
    def is_limited(self) -> bool:
        """Whether it has limits of its own."""
        return self.requests is not None or self.tokens is not None or self.spending.budget_nano_usd is not None

    @property
    def has_budget(self) -> bool:
        """Whether it, or its team, may spend so much and no more."""
        return self.spending.budget_nano_usd is not None or (self.team is not None and self.team.has_budget)

    @property
    def is_spent(self) -> bool:
        """Whether it, or its team, has used up its budget."""
        return any(each.spending.is_exhausted(period_of(each.budget_period)) for each in self.accounts)

    @property
    def needs_reservations(self) -> bool:
        """Whether it, or its team, has a budget or a limit on parallel requests."""
        is_own = self.spending.budget_nano_usd is not None or self.parallel_requests_max is not None
        return is_own or (self.team is not None and self.team.needs_reservations)

    @property
    def has_expired(self) -> bool:
        """Whether its last day is over."""
        return self.expires is not None and datetime.now(UTC).date() > self.expires

    @property
    def is_valid(self) -> bool:
        """Whether it has not expired, its team still exists, and its owner has not left that team."""
        return not self.has_expired and not self.owner_has_left and (self.team is not None or not self.team_name)

    def inherit_usage(self, before: "Key") -> None:
        """Take over what another key has used."""
        if self.requests is not None and before.requests is not None:
            self.requests.inherit_usage(before.requests)
        if self.tokens is not None and before.tokens is not None:
            self.tokens.inherit_usage(before.tokens)
        if self.budget_period == before.budget_period:
            self.spending.inherit_usage(before.spending)

    def may_use(self, *names: str) -> bool:
        """Whether it may ask for a model that has these names."""
        return _is_among(self.models, *names) and (self.team is None or self.team.may_use(*names))

    def may_call(self, tool: str) -> bool:
        """Whether it may call this tool."""
        return all(_is_among(each.tools, tool) for each in self.accounts)


class Admission:
    """The keys of one run. Synchronous: nothing here waits for anything.

    `mark` is a file that says of later runs that there has been a key. `open_tenant` names requests without a key.
    """

    def __init__(
        self,
        keys: Mapping[str, KeySettings],
        authorize: Callable[[Scope], None],
        mark: Path | None,
        require_keys: RequireKeys = "auto",
        teams: Mapping[str, TeamSettings] | None = None,
        open_tenant: str = "",
    ) -> None:
        self.administrator = Administrator(authorize)
        self._mark = mark
        self._has_had_keys = mark is not None and mark.exists()
        self._require_keys = require_keys
        self._open = Key(open_tenant, is_open=True)
        self._by_digest: dict[bytes, Key] = {}
        self.by_name: dict[str, Key] = {}
        self.owners: dict[str, tuple[str, str]] = {}
        self.owner_groups: Mapping[str, frozenset[str]] = {}
        """The newest known groups of the keys' owners, by their ids."""
        self.temporary: dict[str, Key] = {}
        """Keys for the gateway's own requests. They have no text, and no list shows them."""
        self.configured: frozenset[str] = frozenset()
        self.teams: dict[str, Key] = {}
        self.configured_teams: frozenset[str] = frozenset()
        self.awaits_stored_keys = False
        """The run began without Postgres, whose keys, teams and spend are still unknown."""
        self.configure(keys, require_keys, teams or {})

    @property
    def needs_keys(self) -> bool:
        """Whether every request must show a key."""
        return self._has_had_keys if self._require_keys == "auto" else self._require_keys

    def remember_keys_existed(self) -> None:
        """There is a key, or there was one."""
        if not self._has_had_keys:
            self._has_had_keys = True
            if self._mark is not None:
                self._mark.touch()

    def configure(
        self, keys: Mapping[str, KeySettings], require_keys: RequireKeys, teams: Mapping[str, TeamSettings]
    ) -> None:
        """Have these keys and teams of the configuration, beside those made at run time."""
        self._require_keys = require_keys
        for name in self.configured_teams - teams.keys():
            self.remove_team(name)
        self.configured_teams = frozenset(teams)
        for name, limits in teams.items():
            self.add_team(name, limits)
        for name in self.configured - keys.keys():
            self.remove(name)
        self.configured = frozenset(keys)
        for name, settings in keys.items():
            self.add(key_of(name, settings, _digest(settings.key.reveal().encode())))

    def add(self, key: Key) -> None:
        """Let this key in from now on. What one of its name has used of the same limits, it has used."""
        known = self.by_name.get(key.tenant)
        if known is not None:
            self._forget_secret(known)
            key.inherit_usage(known)
        key.team = self.teams.get(key.team_name)
        self._check_owner(key)
        self._by_digest[key.digest] = key
        self.by_name[key.tenant] = key
        # A member must not lock out the apps that have no key.
        if not any(self.owner_of(key.tenant)):
            self.remember_keys_existed()

    def owner_of(self, name: str) -> tuple[str, str]:
        """The id and the name of the person who has or had this key, or two empty texts."""
        return self.owners.get(name.rpartition(".")[2], ("", ""))

    def set_owner_groups(self, groups: Mapping[str, frozenset[str]]) -> None:
        """Replace `owner_groups`. Keys stop, or work again, at once."""
        self.owner_groups = groups
        for key in self.by_name.values():
            self._check_owner(key)

    def has_left(self, person_id: str, team_name: str) -> bool:
        """Whether an owner of keys is known to be in none of the team's groups."""
        groups = self.owner_groups.get(person_id)
        team = self.teams.get(team_name)
        if groups is None or team is None:
            return False
        return all(groups.isdisjoint(team.groups[role]) for role in GROUPS)

    def _check_owner(self, key: Key) -> None:
        person_id, _ = self.owner_of(key.tenant)
        key.owner_has_left = self.has_left(person_id, key.team_name)

    def remove(self, name: str) -> bool:
        """Let it in no more; False when there is none of that name."""
        key = self.by_name.pop(name, None)
        if key is None:
            return False
        self._forget_secret(key)
        return True

    def _forget_secret(self, key: Key) -> None:
        # A reload may have given the secret to another key already.
        if self._by_digest.get(key.digest) is key:
            del self._by_digest[key.digest]

    def add_team(self, name: str, settings: LimitedSettings) -> None:
        """Have this team from now on, for all keys that name it. What one of its name has used, it has used."""
        team = account_of(f"{TEAM}{name}", settings)
        team.groups = {role: getattr(settings, role, ()) for role in GROUPS}
        known = self.teams.get(name)
        if known is not None:
            team.inherit_usage(known)
        self.teams[name] = team
        self._note_team(name)

    def remove_team(self, name: str) -> bool:
        """Have it no more; False when there is none of that name. Keys that it leaves behind are refused."""
        found = self.teams.pop(name, None) is not None
        self._note_team(name)
        return found

    def account_named(self, tenant: str) -> Key | None:
        """A key or a team as it is now. None if it was revoked or has expired."""
        if tenant.startswith(TEAM):
            return self.teams.get(tenant.removeprefix(TEAM))
        key = self.by_name.get(tenant) or self.temporary.get(tenant)
        return key if key is not None and key.is_valid else None

    def keys_of(self, team: str) -> list[str]:
        """The names of a team's keys."""
        return [name for name, key in self.by_name.items() if key.team_name == team]

    def _note_team(self, name: str) -> None:
        for key in self.keys_of(name):
            self.by_name[key].team = self.teams.get(name)
            self._check_owner(self.by_name[key])

    def shows_key(self, headers: Mapping[bytes, bytes]) -> bool:
        """Whether a request shows a key, good or bad, which then counts instead of its person."""
        shown = shown_key(headers)
        return bool(shown) and (not is_jwt(shown) or _digest(shown) in self._by_digest)

    def identify(self, headers: Mapping[bytes, bytes], tenant: str | None = None, scope: Scope | None = None) -> Key:
        """Identify a request's key. `tenant` identifies it for the gateway's internal requests.

        Raises:
            ApiError: 401 without a key that is good, 503 while the answer depends on what is not loaded yet.
        """
        if scope is not None and SIGNED_IN in scope and not self.shows_key(headers):
            if isinstance(scope[SIGNED_IN], ApiError):
                raise scope[SIGNED_IN]
            tenant = scope[SIGNED_IN]
        if tenant is not None:
            named = (self.by_name.get(tenant) or self.temporary.get(tenant)) if tenant else self._open
            if named is None or not named.is_valid:
                if named is not None and named.owner_has_left:
                    raise _owner_has_left(named)
                raise ApiError(401, "invalid_api_key", f"The key {tenant} was revoked, or it has expired")
            return named
        shown = shown_key(headers)
        key = self._by_digest.get(_digest(shown)) if shown and self._by_digest else None
        if self.awaits_stored_keys and (key is None or key.needs_reservations or (key.team_name and key.team is None)):
            raise ApiError(503, "keys_unavailable", NOT_LOADED, retry_after_s=NOT_LOADED_RETRY_S)
        if key is None and scope is not None and is_jwt(shown) and (outage := sign_in_outage(scope)):
            raise ApiError(503, "sign_in_unavailable", f"This token cannot be checked: {outage}.", retry_after_s=5)
        if key is None and not self.needs_keys and not shown.startswith(PREFIX.encode()):
            if scope is not None and is_stranger(scope) and not self.administrator.has_sent(scope):
                raise ApiError(401, "key_required", "This site is private. Sign in, or send a key of this gateway.")
            # Clients that cannot do without a key send anything.
            return self._open
        if not shown:
            raise ApiError(401, "invalid_api_key", "You did not provide an API key: send Authorization: Bearer KEY")
        if key is None and is_jwt(shown):
            raise ApiError(401, "invalid_api_key", "This token signs nobody in. Send it to /-/person for the reason.")
        if key is None or key.has_expired:
            raise ApiError(401, "invalid_api_key", "Incorrect API key provided, or it has expired")
        if key.team is None and key.team_name:
            raise ApiError(401, "invalid_api_key", f"The team {key.team_name} of this key no longer exists")
        if key.owner_has_left:
            raise _owner_has_left(key)
        return key

    def check(self, key: Key, name: str, route: Route, scope: Scope, headers: Mapping[bytes, bytes]) -> Route:
        """The part of a model's route that this key may use. With a budget, a target needs a price.

        Raises:
            ApiError: 403, or 401 for an open gateway that is asked by a stranger.
        """
        if key.is_open:
            if not route.is_simulated:
                self.check_spender(scope, headers)
            return route
        members = [each for each in route.members if not each.allowed_as or key.may_use(each.allowed_as)]
        if len(members) < len(route.members):
            route = replace(route, members=tuple(members), cost_bounds={})
        if not members or not key.may_use(name, route.name):
            message = f"This key may not use the model {name[:200]!r}"
            raise ApiError(403, "model_not_allowed", message, param="model")
        if key.has_budget and (target := route.unpriced) is not None:
            if route.priced is not None:
                return route.priced
            message = f"This key has a budget, and {target.name[:200]} has no price. {REMEDY}"
            raise ApiError(403, "model_without_price", message, param="model")
        return route

    def check_fallbacks(self, key: Key, body: Mapping[str, Any], *, is_confined: bool = False) -> None:
        """Raise `ApiError` 403 if a provider could use a model past a key's limits, or past `direct_models`."""
        has_list = is_confined or key.models or (key.team and key.team.models)
        for name in _PROVIDER_FALLBACKS:
            if body.get(name) and (key.has_budget or has_list):
                message = f"A key with a budget or limited models may not send '{name}'. Use a model group instead."
                raise ApiError(403, "model_not_allowed", message, param=name)
        for tool in all_tools(body) if has_list else ():
            if tool.get("type") in _TOOLS_WITH_MODELS:
                message = f"This key may use only some models, and '{tool['type']}' calls others."
                raise ApiError(403, "model_not_allowed", message, param="tools")
        if has_list and (plugins := body.get("plugins")):
            for plugin in plugins if isinstance(plugins, list) else [plugins]:
                if nested(plugin, "id") not in _PLAIN_PLUGINS and nested(plugin, "enabled") is not False:
                    message = f"This key may use only some models. Use only these plugins: {', '.join(_PLAIN_PLUGINS)}."
                    raise ApiError(403, "model_not_allowed", message, param="plugins")

    def may_spend(self, scope: Scope, headers: Mapping[bytes, bytes]) -> bool:
        """Whether an open gateway lets this request reach real providers."""
        try:
            self.check_spender(scope, headers)
        except ApiError:
            return False
        return True

    def check_spender(self, scope: Scope, headers: Mapping[bytes, bytes]) -> None:
        """Like `may_spend`, but raises `ApiError` 401 or 403."""
        if _MAY_SPEND in scope or TENANT in scope:
            return
        if _is_foreign_page(headers):
            # Any site could have its visitors' browsers spend this machine's money.
            raise ApiError(403, "key_required", "Pages of other sites need a key of this gateway: configure one")
        if not self.administrator.has_sent(scope):
            message = "This gateway has no keys configured, so only its administrator may use real providers"
            raise ApiError(401, "key_required", message)
        scope[_MAY_SPEND] = True


def key_of(name: str, settings: KeySettings, digest: bytes) -> Key:
    """The key that a section of the configuration, or a request to the admin API, describes."""
    key = account_of(name, settings)
    key.digest = digest
    key.team_name = settings.team
    key.expires = date.fromisoformat(settings.expires) if settings.expires else None
    return key


def account_of(tenant: str, settings: LimitedSettings) -> Key:
    """The account data common to keys and teams: models and limits."""
    budget = None if settings.budget_usd is None else round(settings.budget_usd * NANO)
    return Key(
        tenant,
        models=settings.models,
        tools=settings.tools,
        requests=Bucket(settings.requests_per_minute) if settings.requests_per_minute else None,
        tokens=Bucket(settings.tokens_per_minute) if settings.tokens_per_minute else None,
        spending=Spending(budget),
        budget_period=settings.budget_period,
        parallel_requests_max=settings.parallel_requests_max,
    )


def _owner_has_left(key: Key) -> ApiError:
    message = (
        f"This key has stopped, because its owner is no longer in the team {key.team_name}. "
        "It works again when the owner signs in with one of the team's groups."
    )
    return ApiError(401, "invalid_api_key", message)


def _is_among(patterns: tuple[str, ...], *names: str) -> bool:
    """Whether one of these names fits; no patterns allow all."""
    return not patterns or any(fnmatchcase(name, pattern) for pattern in patterns for name in names)


def shown_key(headers: Mapping[bytes, bytes]) -> bytes:
    """The key that a request shows, as the clients of LiteLLM, OpenAI, Anthropic or Azure do."""
    if own := headers.get(b"x-litellm-api-key"):
        return own.rpartition(b" ")[2]
    scheme, _, shown = headers.get(b"authorization", b"").partition(b" ")
    other = headers.get(b"x-api-key", b"") or headers.get(b"api-key", b"")
    # A sign-in proxy may put its ID token into Authorization.
    return shown.strip() if scheme.lower() == b"bearer" and shown and not (other and is_jwt(shown)) else other


def _digest(key: bytes) -> bytes:
    return hashlib.sha256(key).digest()


def _is_foreign_page(headers: Mapping[bytes, bytes]) -> bool:
    origin = headers.get(b"origin")
    if origin is None:
        return False
    return origin.lower().partition(b"://")[2] != headers.get(b"host", b"").lower()
