"""Authenticates requests by virtual key and checks which models they may use. `limits` enforces the quotas.

A gateway that needs no keys lets the host's administrator use all models, and everybody use the simulated ones. With
`require_keys = "auto"`, keys are needed once one has existed, also after a restart.
"""

from collections.abc import Awaitable, Callable, Mapping
from dataclasses import replace
from pathlib import Path
from typing import Any, Final

from host.api import Scope, is_jwt, is_stranger, sign_in_outage
from plugins.gateway.budgets.periods import period_of as period_of
from plugins.gateway.budgets.refusals import TEAM as TEAM
from plugins.gateway.budgets.refusals import revoked
from plugins.gateway.config.settings import KeySettings, RequireKeys, TeamSettings
from plugins.gateway.core.errors import UPGRADE_STEPS, ApiError
from plugins.gateway.core.key_refusals import UnknownSecretError
from plugins.gateway.core.providers import model_choices
from plugins.gateway.core.translation.namespaces import all_tools
from plugins.gateway.core.usage import nested
from plugins.gateway.keys import stops
from plugins.gateway.keys.accounts import Accounts
from plugins.gateway.keys.administrator import Administrator
from plugins.gateway.keys.key import GROUPS as GROUPS
from plugins.gateway.keys.key import Key as Key
from plugins.gateway.keys.key import account_of as account_of
from plugins.gateway.keys.key import digest_of
from plugins.gateway.keys.key import key_of as key_of
from plugins.gateway.providers.price_list import REMEDY
from plugins.gateway.providers.targets import Route

PREFIX: Final = "sk-quartet-"
"""How the text of a key begins that was made at run time."""
TENANT: Final = "quartet.gateway.tenant"
"""In the scope of a request that the gateway makes to itself: the key that it is for, "" for the administrator's."""
SIGNED_IN: Final = "quartet.gateway.signed_in"
"""In the scope of a person's request without a key: the id of the person's key, or the `ApiError` instead."""
WAIT_S: Final = "quartet.gateway.wait_s"
"""In the scope of such a request: the longest that it waits for open reservations."""
_MAY_SPEND: Final = "quartet.gateway.may_spend"
"""In the scope of a request that was found to be the administrator's, so that it is checked only once."""
FIRST_KEY: Final = f"Its administrator creates one with `quartet gateway keys create NAME`. See {UPGRADE_STEPS}"
NOT_LOADED: Final = "The gateway has not loaded its keys yet, because Postgres is unavailable. Try again later."
NOT_LOADED_RETRY_S: Final = 2.0
_PROVIDER_FALLBACKS: Final = ("models", "fallbacks")
"""Providers that are gateways themselves take further models in these parameters."""


class Admission(Accounts):
    """Admits the requests of one run. Only `authenticate` waits for anything.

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
        super().__init__(mark)
        self.administrator = Administrator(authorize)
        self._open = Key(open_tenant, is_open=True)
        self.awaits_stored_keys = False
        """The run began without Postgres, whose keys, teams and spend are still unknown."""
        self.look_up: Callable[[bytes], Awaitable[None]] | None = None
        """Loads the key with this digest, if the store has one."""
        self.configure(keys, require_keys, teams or {})

    @property
    def needs_keys(self) -> bool:
        """Whether every request must show a key."""
        return self.has_had_keys if self._require_keys == "auto" else self._require_keys

    def configure(
        self, keys: Mapping[str, KeySettings], require_keys: RequireKeys, teams: Mapping[str, TeamSettings]
    ) -> None:
        """Have these keys and teams of the configuration, beside those made at run time."""
        self._require_keys = require_keys
        self.configuration = keys, teams
        self._configure_teams(teams)
        self._configure_keys(keys)
        self.on_configuration()

    def shows_key(self, headers: Mapping[bytes, bytes]) -> bool:
        """Whether a request shows a key, good or bad, which then counts instead of its person."""
        shown = shown_key(headers)
        return bool(shown) and (not is_jwt(shown) or self.with_secret(shown) is not None)

    async def authenticate(
        self, headers: Mapping[bytes, bytes], scope: Scope | None = None, tenant: str | None = None
    ) -> Key:
        """Like `identify`, but first ask the store about a secret that this process does not know."""
        try:
            return self.identify(headers, tenant, scope)
        except UnknownSecretError:
            if self.look_up is None:
                raise
        await self.look_up(digest_of(shown_key(headers)))
        return self.identify(headers, tenant, scope)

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
            named = self.with_id(tenant) if tenant else self._open
            if named is None or not named.is_valid:
                raise self.refusal_of(tenant)
            return named
        shown = shown_key(headers)
        key = self.with_secret(shown) if shown and self.by_name else None
        if self.awaits_stored_keys and (key is None or key.needs_reservations or (key.team_name and key.team is None)):
            raise ApiError(503, "keys_unavailable", NOT_LOADED, retry_after_s=NOT_LOADED_RETRY_S)
        if key is None:
            return self._without_key(shown, scope)
        if not key.is_valid:
            raise self.refusal_of(key.tenant)
        return key

    def refusal_of(self, tenant: str) -> ApiError:
        """The error for an account that is gone or not valid."""
        key = self.with_id(tenant)
        if key is None:
            return revoked() if ":" in tenant else stops.key_revoked(tenant, "")
        if key.awaits_id:
            return UnknownSecretError(503, "keys_unavailable", NOT_LOADED, retry_after_s=NOT_LOADED_RETRY_S)
        return stops.why_stopped(key)

    def _without_key(self, shown: bytes, scope: Scope | None) -> Key:
        """The open gateway's key, for a request whose secret is no key's. Raises like `identify`."""
        if scope is not None and is_jwt(shown) and (outage := sign_in_outage(scope)):
            raise ApiError(503, "sign_in_unavailable", f"This token cannot be checked: {outage}.", retry_after_s=5)
        is_made_here = shown.startswith(PREFIX.encode())
        if not self.needs_keys and not is_made_here:
            if scope is not None and is_stranger(scope) and not self.administrator.has_sent(scope):
                raise ApiError(401, "key_required", "This site is private. Sign in, or send a key of this gateway.")
            # Clients that cannot do without a key send anything.
            return self._open
        if not shown:
            raise ApiError(401, "invalid_api_key", "You did not provide an API key: send Authorization: Bearer KEY")
        if ended := self.revocations.get(digest_of(shown)):
            key = self.with_id(ended.key_id)
            raise stops.key_rotated(key) if key and ended.is_rotation else stops.key_revoked(ended.key_id, ended.team)
        if is_jwt(shown):
            raise ApiError(401, "invalid_api_key", "This token signs nobody in. Send it to /-/person for the reason.")
        message = "Incorrect API key provided. Send a key of this gateway, not of a provider."
        if is_made_here:
            raise UnknownSecretError(401, "invalid_api_key", message)
        raise ApiError(401, "invalid_api_key", message)

    def check(self, key: Key, name: str, route: Route, scope: Scope, headers: Mapping[bytes, bytes]) -> Route:
        """The part of a model's route that this key may use. With a budget, a target needs a price.

        Raises:
            ApiError: 403, or 401 for an open gateway that is asked by a stranger.
        """
        if key.is_open:
            if not route.is_simulated:
                self.check_spender(scope, headers)
            return route
        if route.has_restricted_members:
            members = [each for each in route.members if not each.allowed_as or key.may_use(each.allowed_as)]
            if len(members) < len(route.members):
                route = replace(route, members=tuple(members), cost_bounds={})
        if not route.members or not key.may_use(name, route.name):
            message = f"This key may not use the model {name[:200]!r}. GET /v1/models lists the allowed models."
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
            if tool.get("type") in model_choices().tools:
                message = f"This key may use only some models, and '{tool['type']}' calls others."
                raise ApiError(403, "model_not_allowed", message, param="tools")
        if has_list and (plugins := body.get("plugins")):
            plain = model_choices().plain_plugins
            for plugin in plugins if isinstance(plugins, list) else [plugins]:
                if nested(plugin, "id") not in plain and nested(plugin, "enabled") is not False:
                    message = f"This key may use only some models. Use only these plugins: {', '.join(plain)}."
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
            # Any site could have its visitors' browsers spend the administrator's money.
            raise ApiError(403, "key_required", f"Pages of other sites need a key of this gateway. {FIRST_KEY}")
        if not self.administrator.has_sent(scope):
            message = f"Real providers need a key of this gateway. {FIRST_KEY}"
            raise ApiError(401, "key_required", message)
        scope[_MAY_SPEND] = True


def shown_key(headers: Mapping[bytes, bytes]) -> bytes:
    """The key that a request shows, in any of the headers that SDKs use for it."""
    if own := headers.get(b"x-litellm-api-key"):
        return own.rpartition(b" ")[2]
    scheme, _, shown = headers.get(b"authorization", b"").partition(b" ")
    other = headers.get(b"x-api-key", b"") or headers.get(b"api-key", b"")
    # A sign-in proxy may put its ID token into Authorization.
    return shown.strip() if scheme.lower() == b"bearer" and shown and not (other and is_jwt(shown)) else other


def _is_foreign_page(headers: Mapping[bytes, bytes]) -> bool:
    origin = headers.get(b"origin")
    if origin is None:
        return False
    return origin.lower().partition(b"://")[2] != headers.get(b"host", b"").lower()
