"""Resolves model names to targets, and keeps each target's health and figures.

A name is a configured alias or group, or else `providers.names` says what it means.
"""

import math
import os
import re
import time
from collections import OrderedDict
from collections.abc import Collection, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from fnmatch import fnmatchcase
from functools import cached_property, reduce
from hashlib import sha256
from typing import Any, Final, NamedTuple

import httpx

from host.api import RequestTemplate
from plugins.gateway.config.connectors import diverting_variable
from plugins.gateway.config.providers import OverrideSettings
from plugins.gateway.config.settings import GroupSettings, ProviderSettings, Settings, known_environment
from plugins.gateway.core.accepted import BOTH, Accepted, Trait, accepted_by, is_claude, traits_of
from plugins.gateway.core.breaker import Breaker
from plugins.gateway.core.callers import Caller
from plugins.gateway.core.catalog import KNOWN
from plugins.gateway.core.descriptions import Address
from plugins.gateway.core.dialects.table import Dialect, codec_of, dialect_of
from plugins.gateway.core.errors import ApiError
from plugins.gateway.core.families.claude import claude_of
from plugins.gateway.core.histogram import RollingHistogram
from plugins.gateway.core.needs import Need, needs_of
from plugins.gateway.core.overrides import Overrides
from plugins.gateway.core.providers import described, wire_format_of
from plugins.gateway.core.reading import Codec
from plugins.gateway.core.rests import Rest
from plugins.gateway.core.routing import Candidate, PeakEwma, Strategy, order
from plugins.gateway.core.usage import Price
from plugins.gateway.providers.identity import Issuer, issuers_at
from plugins.gateway.providers.listed_models import PLAIN, Listed
from plugins.gateway.providers.names import Names, canonical, not_found, published_as
from plugins.gateway.providers.price_list import INSTALLED, AwaitedPrices, PriceList
from plugins.gateway.providers.provider import Provider, provider_of
from plugins.gateway.providers.tariffs import ListedTariff, OwnTariff, Tariff
from plugins.gateway.simulated.server import SimulatedProvider

TARGETS_MAX: Final = 2000
"""Maximum targets kept, since clients supply model names. The oldest not recently used is evicted."""
_NO_MODEL: Final = re.compile(r"[\x00-\x1f\x7f]|(?:^|[/\\])\.\.?(?:[/\\]|$)")
"""Invalid in model names: control characters, and path traversal that an upstream might follow."""
SWITCHED_OFF: Final = "is switched off"
PRICES_NOT_LOADED: Final = "The gateway has not loaded its price lists yet, so it asks no provider."


@dataclass(slots=True)
class Target:
    """One model at one provider, with its health and its figures. `window` is the published one, in tokens.

    `tariff` prices its requests. `price` is the standard price when the target was made.
    """

    provider: Provider
    model: str
    breaker: Breaker
    price: Price
    accepted: Accepted | None = None
    window: int | None = None
    latency: PeakEwma = field(default_factory=PeakEwma)
    first_token: RollingHistogram = field(default_factory=RollingHistogram)
    in_flight: int = 0
    requests: int = 0
    failures: int = 0
    last_failure: str = ""
    route: "Route | None" = field(default=None, repr=False, compare=False)
    """The route to this target alone, once a client has asked for it."""
    _templates: dict[tuple[str, int], RequestTemplate] = field(default_factory=dict)
    _serves: dict[str, bool] = field(default_factory=dict, init=False, repr=False)
    rests: dict[int, Rest] = field(default_factory=dict)
    """By the index of the provider's account."""
    turn: int = 0
    """Counts the attempts, so that the provider's accounts take turns."""
    lacks_responses_until_s: float = 0.0
    listed: Listed = PLAIN
    list_due_s: float = field(default=math.inf, init=False)
    """From this time on, an attempt first reads the provider's list, because no rule knows the model's limit."""
    tariff: Tariff = field(default_factory=Tariff)
    published: tuple[str, str] = field(init=False)
    """The known provider and the model whose prices and rules apply."""
    meaning: str = field(init=False, repr=False)
    """The target's identity in cache keys. Another configuration can give its name to another server or model."""
    wire_format: str = field(init=False, repr=False)
    """The API that its dialect stands for: "openai", "anthropic", "gemini" or "converse"."""
    issuers: tuple[Issuer, ...] = field(init=False, repr=False)
    """Its names in the records of issued state, one for each of the provider's accounts."""
    needs_signed_calls: bool = field(init=False, repr=False)
    name: str = field(init=False, repr=False)
    dialect: Dialect = field(init=False, repr=False)
    """The dialect of its conversations. At a cloud, that may depend on the model."""
    traits: frozenset[Trait] = field(init=False, repr=False)

    def __post_init__(self) -> None:
        self.published = published_as(self.provider, self.model)
        seller, model = self.published
        self.name = f"{self.provider.name}/{self.model}"
        self.dialect = dialect_of(self.provider.dialect, model)
        self.traits = traits_of(model, seller)
        self.issuers = issuers_at(self.provider, model)
        self.meaning = _digest_of(self.name, self.provider.meaning, *self.published)
        self.needs_signed_calls = "demands_signatures" in self.traits and not described(seller).signs_calls
        self.wire_format = wire_format_of(self.dialect)
        if self.tariff == Tariff():
            self.tariff = Tariff(self.price)
        if self._needs_list():
            self.list_due_s = -math.inf

    def _needs_list(self) -> bool:
        """Whether only its provider's list knows its output limit. Another maker's server may share the API."""
        description = self.provider.described
        claude = claude_of(self.published[1])
        if description.model_list is None or not description.model_list.output_max or self.provider.is_simulated:
            return False
        has_limit = (self.accepted and self.accepted.output_max) or (claude and claude.tokens_max)
        return not has_limit and self.model.startswith(description.prefixes or "")

    @property
    def is_healthy(self) -> bool:
        """Whether nothing is known against it, so that it does not matter who asks."""
        return self.breaker.state == "closed" and not self.rests

    def serves(self, endpoint: str) -> bool:
        """Whether it has a codec for this endpoint."""
        if endpoint not in self._serves:
            self._serves[endpoint] = self.codec(endpoint) is not None
        return self._serves[endpoint]

    def codec(self, endpoint: str, body: Mapping[str, Any] | None = None) -> Codec | None:
        """This target's codec for an endpoint, or None if there is none."""
        dialect = self.provider.dialect if endpoint == "embeddings" else self.dialect
        if self.provider.responses == "chat":
            return codec_of(dialect, endpoint, ("chat",))
        own = self.provider.described.messages_codec if body and endpoint == "messages" else None
        lacks = self.accepted.lacks if own and self.accepted else None
        if own and self.provider.dialect == "openai" and not (body and lacks and lacks & needs_of(body)):
            return own
        return codec_of(dialect, endpoint, BOTH if self.accepted is None else self.accepted.apis)

    def may_have_responses(self, now_s: float) -> bool:
        """Whether nothing speaks against asking it through OpenAI's Responses."""
        has_api = self.provider.responses != "chat" and (self.accepted is None or "responses" in self.accepted.apis)
        return has_api and now_s >= self.lacks_responses_until_s

    def take_listed(self, listed: Listed) -> None:
        """Use what the provider's list says. Its output limit is newer than a rule's."""
        self.listed = listed
        self.window = self.window or listed.window
        if listed.output_max is not None:
            self.accepted = replace(self.accepted or Accepted(), output_max=listed.output_max)
            self.list_due_s = math.inf

    def wait_ms(self, now_ms: int, caller: Caller | None = None, *, is_last: bool = False) -> int:
        """How long the breaker or the provider's Retry-After keeps a caller out. The arguments are the breaker's."""
        wait_ms = self.breaker.wait_ms(now_ms, caller, is_last=is_last)
        rest = self.shortest_rest(now_ms, caller) if self.rests else None
        return wait_ms if rest is None else max(wait_ms, rest.until_ms - now_ms)

    def shortest_rest(self, now_ms: int, caller: Caller | None) -> Rest | None:
        """The Retry-After that ends first, if one keeps this caller from each of the provider's keys."""
        told = [rest for rest in self.rests.values() if rest.wait_ms(now_ms, caller.tokens if caller else None)]
        return min(told, key=lambda rest: rest.until_ms) if len(told) == len(self.provider.accounts) else None

    def template(self, path: str, account: int = 0) -> RequestTemplate:
        """The requests to a path of it, but for what each of them carries."""
        template = self._templates.get((path, account))
        if template is None or self.provider.lease is not None:
            url = httpx.URL(self._address_of(path))
            template = RequestTemplate("POST", url, self.provider.auth_headers(account))
            self._templates[path, account] = template
        return template

    def signature(self, path: str, content: bytes) -> tuple[tuple[bytes, bytes], ...]:
        """The signature headers for a request to `path`. Empty unless the target signs each request."""
        signer = (self.provider.lease or self.provider).signer
        return () if signer is None else signer.headers(httpx.URL(self._address_of(path)), content)

    def _address_of(self, path: str) -> str:
        base = self.provider.address()
        if not base:
            raise ApiError(503, "provider_not_ready", f"{self.provider.name} is not listening yet")
        url_of = self.provider.entrance.url_of
        if url_of is None:
            return f"{base}{path}"
        address = Address(base_url=base, path=path, model=self.model, api_version=self.provider.api_version)
        return url_of(address) or f"{base}{path}"


@dataclass(frozen=True, slots=True)
class Member:
    """A target as a member of a route."""

    target: Target
    weight: float = 1.0
    context: int | None = None
    lacks: frozenset[Need] = frozenset()
    allowed_as: str = ""

    @property
    def all_lacks(self) -> frozenset[Need]:
        """The capabilities that the target lacks, according to the configuration and the known model data."""
        return self.lacks if self.target.accepted is None else self.lacks | self.target.accepted.lacks

    def is_ready(self, endpoint: str, prompt_tokens: int) -> bool:
        """Whether nothing speaks against the target for a request that needs only text."""
        target = self.target
        window = self.context or target.window
        return target.is_healthy and (window is None or prompt_tokens <= window) and target.serves(endpoint)

    def is_unlikely_to_fit(self, prompt_tokens: int, needs: frozenset[Need]) -> bool:
        """Whether known model data says the target cannot serve the request. Configuration takes precedence."""
        window = self.target.window if self.context is None else None
        return bool(needs & self.all_lacks) or (window is not None and prompt_tokens > window)


@dataclass(frozen=True)
class Route:
    """The route that a name resolves to. All aliases of a route share the same `name`."""

    name: str
    members: tuple[Member, ...]
    strategy: Strategy = "priority"
    hedge: bool = False
    shadow: Target | None = None
    cache: bool = True
    overrides: Mapping[str, Overrides] = field(default_factory=dict, hash=False)
    """By target name, for the targets that have any."""
    cost_bounds: dict[tuple[object, ...], int] = field(default_factory=dict, compare=False, repr=False)
    """What plain requests can cost, by endpoint, prompt tokens, output limit and minute."""
    timeouts_s: Mapping[str, tuple[float, float]] = field(default_factory=dict, hash=False)
    """By target name: its own `clocks.attempt` without and with a stream, or 0."""
    is_of_client: bool = False
    """A request has chosen the fallbacks, so nothing is remembered under `name`."""

    def overridden(self, target: Target, endpoint: str, body: dict[str, Any]) -> dict[str, Any]:
        """The client's request as it goes to a target: `body` itself if the target has no overrides."""
        overrides = self.overrides.get(target.name) if self.overrides else None
        return body if overrides is None else overrides.of_client(endpoint, body)

    def with_all_overrides(self, target: Target, endpoint: str, body: dict[str, Any]) -> dict[str, Any]:
        """Like `overridden`, and with the parameters that only the provider knows."""
        overrides = self.overrides.get(target.name)
        return body if overrides is None else overrides.with_own(overrides.of_client(endpoint, body))

    @cached_property
    def meaning(self) -> str:
        """The route's identity in cache keys: all that decides which target answers, and what it is asked.

        The targets' health and speed are no part of it, so a fallback's answer outlives the failure.
        """
        parts = [self.name, self.strategy]
        for member in self.members:
            target = member.target
            parts += [target.meaning, f"{member.weight} {member.context} {sorted(member.lacks)}"]
            if target.name in self.overrides:
                parts.append(self.overrides[target.name].meaning)
            if len(self.members) > 1:
                parts.append(str(target.window))
            if self.strategy == "cheapest":
                parts.append(target.tariff.meaning)
        return _digest_of(*parts)

    def choice_for(self, sticky: float) -> str:
        """The target that the strategy `canary` gives to the caller with this place."""
        candidates = [Candidate(weight=member.weight) for member in self.members]
        first = order("canary", candidates, sticky=sticky)[0]
        return self.members[first].target.name

    @cached_property
    def depends_on_needs(self) -> bool:
        """Whether the eligible targets depend on the capabilities that a request needs."""
        has_choice = len(self.members) > 1
        return any(member.all_lacks if has_choice else member.lacks for member in self.members)

    @cached_property
    def has_restricted_members(self) -> bool:
        """Whether some keys may have to skip a member."""
        return any(member.allowed_as for member in self.members)

    @cached_property
    def has_own_tools(self) -> bool:
        """Whether a member searches or runs tools without being asked to."""
        return any("has_own_tools" in member.target.traits for member in self.members)

    @cached_property
    def is_simulated(self) -> bool:
        """Whether no request can reach a real provider."""
        return all(target.provider.is_simulated for target in self._all())

    @cached_property
    def unpriced(self) -> Target | None:
        """One of the route's targets with an unknown price."""
        return next((target for target in self._all() if not target.price.is_known), None)

    @property
    def first_choices(self) -> Sequence[Member]:
        """The members that are no fallbacks."""
        return [each for each in self.members if each.weight and self.strategy != "priority"] or self.members[:1]

    @cached_property
    def priced(self) -> "Route | None":
        """The route without its unpriced targets. None if that leaves only fallbacks."""
        if not any(each.target.price.is_known for each in self.first_choices):
            return None
        members = tuple(each for each in self.members if each.target.price.is_known)
        shadow = self.shadow if self.shadow and self.shadow.price.is_known else None
        return replace(self, members=members, shadow=shadow, cost_bounds={})

    def _all(self) -> Iterator[Target]:
        yield from (member.target for member in self.members)
        if self.shadow is not None:
            yield self.shadow


class Offer(NamedTuple):
    """A model name that clients can request, and its owner."""

    name: str
    owner: str
    is_simulated: bool


class Targets:
    """All providers and targets of one run of the plugin."""

    def __init__(
        self,
        settings: Settings,
        simulated: Sequence[SimulatedProvider],
        before: "Targets | None" = None,
        price_list: PriceList = INSTALLED,
    ) -> None:
        self.price_list = price_list
        self._settings = settings
        # Where to find the health and the figures of targets; not their forerunners in turn.
        self._before = (
            dict(before._targets) if before is not None and settings.breaker == before._settings.breaker else {}
        )
        self.providers: dict[str, Provider] = {}
        self._targets: OrderedDict[str, Target] = OrderedDict()
        self._routes: dict[str, Route] = {}
        self._hidden: dict[str, GroupSettings] = {}
        environment = os.environ if settings.providers_from_environment else {}
        found = dict(known_environment(environment))
        self.diverted: dict[str, str] = {}
        """The providers whose keys in the environment are left alone, each with the variable that is the reason."""
        for name in list(found):
            given = settings.providers.get(name, ProviderSettings())
            if not given.base_url and (variable := diverting_variable(name, environment)):
                self.diverted[name] = variable
                del found[name]
        for name in {**settings.providers, **found}:
            given = settings.providers.get(name, ProviderSettings())
            if given.enabled:
                self.providers[name] = provider_of(name, given, found.get(name), environment)
        self.names = Names(self.providers)
        if before is not None:
            same = {name for name, provider in before.providers.items() if provider == self.providers.get(name)}
            self.names.found |= {name: models for name, models in before.names.found.items() if name in same}
            for name in same:
                self.providers[name].lease = before.providers[name].lease
        self.accounts = {issuer.account for each in self.providers.values() for issuer in issuers_at(each, "")}
        self.has_real_providers = bool(self.providers)
        self.awaits_prices = self.has_real_providers and isinstance(price_list, AwaitedPrices)
        mode = settings.simulated.enabled
        self.offers_simulated = bool(simulated) and (mode == "on" or (mode == "auto" and not self.has_real_providers))
        for each in simulated:
            self.providers[each.name] = Provider(each.name, each.dialect, "", simulated=each, known_as=each.like)
        self.groups: dict[str, GroupSettings] = dict(settings.models)
        if self.offers_simulated:
            demo = [f"{each.name}/echo" for each in simulated if not each.name.startswith("proof")]
            self.groups.setdefault("demo", GroupSettings.model_validate({"targets": demo}))

        if any(each.name.startswith("proof") for each in simulated):
            proof = [f"{each.name}/echo" for each in simulated if each.name.startswith("proof")]
            self._hidden = {"proof": GroupSettings.model_validate({"targets": proof})}
        for name in self.groups:
            # The dashboard shows a group's targets before their first request.
            with suppress(ApiError):
                self.resolve(name)

    def resolve(self, name: str, *, is_offered: bool = False) -> Route:
        """The route of a name. One that `is_offered` need not be in `direct_models`. Raises `ApiError` 404."""
        route = self._routes.get(name)
        if route is not None:
            for member in route.members:
                self._targets.move_to_end(member.target.name)
            return route
        group = self.groups.get(name) or self._hidden.get(name)
        if group is not None:
            present = [each for each in group.targets if not self.absence(each.model)]
            if not present:
                message = f"No provider of the model {name!r} is configured. `quartet check-config` says why."
                raise ApiError(404, "model_not_found", message, param="model")
            members = tuple(
                Member(self.target(each.model), each.weight, each.context, each.lacks, each.allowed_as)
                for each in present
            )
            shadow = None if self.absence(group.shadow) else self.target(group.shadow)
            layers = {canonical(each.model): [group.overrides, each.overrides] for each in present}
            overrides = self._overrides(({shadow.name: [group.overrides]} if shadow else {}) | layers)
            timeouts = {canonical(each.model): (each.timeout, each.stream_timeout or each.timeout) for each in present}
            route = Route(name, members, group.strategy, group.hedge, shadow, group.cache, overrides, {}, timeouts)
            self._routes[name] = route
            return route
        if not self._is_direct(full_name := self.names.full_name(name)) and not is_offered:
            raise not_found(name)
        target = self.target(full_name)
        if target.route is None:
            target.route = Route(target.name, (Member(target),), overrides=self._overrides({target.name: []}))
        return target.route

    def require_prices(self, route: Route) -> None:
        """Raise `ApiError` 503 if a request on this route would be billed before the price lists are loaded."""
        if self.awaits_prices and not route.is_simulated:
            raise ApiError(503, "prices_unavailable", f"{PRICES_NOT_LOADED} Try again later.", retry_after_s=2)

    def confines(self, route: Route) -> bool:
        """Whether `direct_models` keeps clients from some models of the route's providers."""
        names = (f"{each.target.provider.name}/*" for each in route.members)
        return "*" not in self._settings.direct_models and not all(map(self._is_direct, names))

    def _is_direct(self, name: str) -> bool:
        patterns, provider = self._settings.direct_models, self.providers[name.partition("/")[0]]
        return "*" in patterns or provider.is_simulated or any(fnmatchcase(name, each) for each in patterns)

    def absence(self, name: str) -> str:
        """Why the target `provider/model` is absent, or "" if it is there. The text names no model."""
        provider, _, model = name.partition("/")
        if provider in self.providers:
            return "" if model and not _NO_MODEL.search(model) else "the model's name is invalid"
        if provider in self._settings.providers:
            return f"{provider} {SWITCHED_OFF}"
        if provider in self.diverted:
            return f"{provider} is off, because {self.diverted[provider]} names another address"
        known = described(provider)
        if known.has_default_credentials:
            return f"{provider} needs a section among the providers, or {known.key_variable}"
        if known.key_variable and self._settings.providers_from_environment:
            region = " and a region" if "{region}" in known.base_url else ""
            return f"{provider} needs {known.key_variable}{region}"
        return f"{provider} is not among the providers"

    def target(self, name: str) -> Target:
        """The target `provider/model`. Raises `ApiError` 404 when there is no such provider."""
        name = canonical(name)
        target = self._targets.get(name)
        if target is not None:
            self._targets.move_to_end(name)
            return target
        provider_name, _, model = name.partition("/")
        provider = self.providers.get(provider_name)
        if provider is None or not model or _NO_MODEL.search(model):
            raise not_found(name)
        if len(self._targets) >= TARGETS_MAX:
            self._forget_one()
        tariff = self._tariff(provider, model)
        target = self._before.pop(name, None)
        if target is None or (target.provider, target.tariff) != (provider, tariff):
            breaker = self._settings.breaker
            pauses_ms = round(breaker.pause * 1000), round(breaker.pause_max * 1000)
            accepted = accepted_by(*published_as(provider, model))
            health = Breaker(breaker.failures, breaker.window, *pauses_ms, probe_ms_max=pauses_ms[1])
            target = Target(provider, model, health, tariff.rates(0, (), time.time()), accepted, tariff=tariff)
        # A reload may have changed its overrides, and a new price list its window.
        target.route, target.window = None, self.price_list.window(*target.published)
        target.take_listed(self.listed(name))
        self._targets[name] = target
        return target

    def listed(self, name: str) -> Listed:
        """What its provider's list says about `provider/model`."""
        provider, _, model = name.partition("/")
        return self.names.found.get(provider, {}).get(model, PLAIN)

    def take_list(self, provider: str, models: Mapping[str, Listed]) -> None:
        """Keep a provider's list of models."""
        self.names.found[provider] = models
        for target in self._targets.values():
            if target.provider.name == provider:
                target.take_listed(self.listed(target.name))

    def breaker_state(self, name: str) -> str:
        """The state of a group's target. This look does not count as a use."""
        return self._targets[name].breaker.state

    def known(self) -> list[Target]:
        """The targets that were asked for, or that a group names, in no particular order."""
        return list(self._targets.values())

    def offers(self, found: Mapping[str, Collection[str]]) -> list[Offer]:
        """The names that can be asked for, as far as they are known before anybody has asked. `found` are the models of
        providers that the configuration does not name."""
        groups = [(name, route) for name, route in self._routes.items() if name in self.groups]
        listed = [Offer(name, "quartet", route.is_simulated) for name, route in groups]
        for provider in self.providers.values():
            models, owner = provider.models or found.get(provider.name, ()), provider.name
            models = [*models, *(name for name in provider.deployments if name not in models)]
            if provider.is_simulated:
                is_shown = self.offers_simulated and not provider.name.startswith("proof")
                models, owner = ("echo", "story", "embed") if is_shown else (), "simulated"
            names = filter(self._is_direct, (f"{provider.name}/{model}" for model in models))
            listed += [Offer(name, owner, provider.is_simulated) for name in names]
        return listed

    def is_priced(self, offer: Offer) -> bool:
        """Whether a key with a budget can use the offer."""
        route = self._routes.get(offer.name)
        if route is not None:
            return route.priced is not None
        return self.price_of(offer.name).is_known

    def unpriced(self) -> set[str]:
        """The configured models without a price, as `provider/model`."""
        listed = {f"{provider.name}/{model}" for provider in self.providers.values() for model in provider.models}
        grouped = {member.target.name for route in self._routes.values() for member in route.members}
        return {name for name in listed | grouped if not self.price_of(name).is_known}

    def price_of(self, name: str) -> Price:
        """The standard price of `provider/model` at present. It is unknown if there is no such provider."""
        provider, _, model = name.partition("/")
        if provider not in self.providers:
            return Price(is_known=False)
        return self._tariff(self.providers[provider], model).rates(0, (), time.time())

    def listed_tariff(self, name: str) -> ListedTariff | None:
        """What the price lists say about `provider/model`, whose provider must exist."""
        provider, _, model = name.partition("/")
        tariff = self._tariff(self.providers[provider], model)
        if isinstance(tariff, OwnTariff):
            return tariff.listed
        return tariff if isinstance(tariff, ListedTariff) else None

    def _overrides(self, layers: Mapping[str, Sequence[OverrideSettings]]) -> dict[str, Overrides]:
        """By target name: the overrides of the target's provider, and the given layers over them."""
        made: dict[str, Overrides] = {}
        for name, given in layers.items():
            provider, _, model = name.partition("/")
            patterns = self._settings.providers[provider].overrides if provider in self._settings.providers else {}
            own = [layer for pattern, layer in patterns.items() if fnmatchcase(model, pattern)]
            made[name] = reduce(Overrides.under, [layer.compiled() for layer in (*own, *given)], Overrides())
        return {name: overrides for name, overrides in made.items() if overrides}

    def _tariff(self, provider: Provider, model: str) -> Tariff:
        prices = self._settings.prices
        seller, base = published_as(provider, model)
        names = (f"{provider.name}/{model}", model, f"{provider.name}/{base}", base)
        given = next((prices[name] for name in names if name in prices), None)
        if seller == provider.known_as and not provider.is_simulated:
            seller = self.price_list.seller(seller, provider.name, provider.base_url, base)
        listed = None if provider.is_simulated else self.price_list.tariff(seller, base)
        if listed is not None:
            listed = replace(listed, factor=provider.price_factor(base))
        if given is not None:
            return OwnTariff(given=given, listed=listed, is_claude=is_claude(base))
        if provider.is_simulated:
            pretended = self._settings.simulated.price_per_million
            return Tariff(Price(pretended, pretended))
        if listed is not None:
            return listed
        # A provider that is known to need no key is on a machine of the operator's own.
        known = KNOWN.get(seller)
        return Tariff(Price(is_known=known is not None and not known.key_variable))

    def _forget_one(self) -> None:
        kept = {member.target.name for route in self._routes.values() for member in route.members}
        for name, target in self._targets.items():
            if not target.in_flight and name not in kept:
                del self._targets[name]
                return


def plan(
    route: Route,
    endpoint: str,
    now_ms: int,
    *,
    randoms: Sequence[float],
    sticky: float,
    prompt_tokens: int,
    needs: frozenset[Need] = frozenset(),
    caller: Caller | None = None,
) -> list[Target]:
    """The targets of a route in the order in which to try them.

    Raises:
        ApiError: 400, none of them can serve this endpoint, or has what the request needs.
    """
    if len(route.members) == 1 and not needs:
        only = route.members[0].target
        if only.serves(endpoint):
            return [only]
    if route.strategy == "priority" and not needs:
        ready = [member.target for member in route.members if member.is_ready(endpoint, prompt_tokens)]
        if len(ready) == len(route.members):
            return ready
    candidates = [
        Candidate(
            weight=member.weight,
            latency_ms=member.target.latency.value_ms,
            in_flight=member.target.in_flight,
            cost=_cost_now(member.target, prompt_tokens) if route.strategy == "cheapest" else 0.0,
            context_tokens=member.context,
            is_open=not member.target.is_healthy and member.target.wait_ms(now_ms, caller) > 0,
            is_capable=member.target.serves(endpoint) and not needs & member.lacks,
            is_unlikely_to_fit=member.is_unlikely_to_fit(prompt_tokens, needs),
        )
        for member in route.members
    ]
    ordered = order(route.strategy, candidates, randoms=randoms, sticky=sticky, prompt_tokens=prompt_tokens)
    if not ordered and needs:
        message = f"no target of {route.name} supports all that this request needs: {', '.join(sorted(needs))}"
        raise ApiError(400, "unsupported_capability", message, param="model")
    if not ordered:
        raise ApiError(400, "unsupported_endpoint", f"{route.name} does not support this endpoint", param="model")
    return [route.members[index].target for index in ordered]


def _digest_of(*parts: str) -> str:
    return sha256("\0".join(parts).encode(errors="backslashreplace")).hexdigest()


def _cost_now(target: Target, prompt_tokens: int) -> float:
    """An unknown price is not the lowest."""
    price = target.tariff.rates(prompt_tokens, (), time.time())
    return price.input + price.output if price.is_known else math.inf
