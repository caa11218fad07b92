"""The models that a name in the configuration can refer to."""

import fnmatch
from collections.abc import Iterable
from functools import cached_property
from typing import Final

from host.api import nearest_name
from plugins.gateway.config.settings import Settings
from plugins.gateway.core.catalog import KNOWN
from plugins.gateway.demo.sandbox import simulated_providers
from plugins.gateway.providers.names import canonical, published_as
from plugins.gateway.providers.price_list import SIMULATED_MODELS, PriceList
from plugins.gateway.providers.targets import Targets

_SEARCHES_MAX: Final = 20
"""A search for a similar name reads all names, and a reload holds up requests meanwhile."""


class KnownModels:
    """The models that the configuration or a price list names. A provider may offer further ones."""

    def __init__(self, settings: Settings, price_list: PriceList) -> None:
        simulated = {} if settings.simulated.enabled == "off" else simulated_providers(settings.simulated)
        self.targets = Targets(settings, list(simulated.values()), price_list=price_list)
        self._configured: dict[str, set[str]] = {}
        self._direct_models = settings.direct_models
        self._grouped: set[str] = set()
        self._searches = 0
        self._known: dict[str, set[str]] = {}
        for name, provider in self.targets.providers.items():
            self._configured[name] = {*provider.models, *provider.deployments}
        for name in simulated:
            self._configured[name].update(SIMULATED_MODELS)
        for group in settings.models.values():
            for target in (*(each.model for each in group.targets), group.shadow):
                name, _, model = canonical(target).partition("/")
                if name in self._configured:
                    self._configured[name].add(model)
                    self._grouped.add(f"{name}/{model}")

    def configured(self, provider: str) -> set[str]:
        """The models that the configuration names at a provider."""
        return self._configured[provider]

    def of(self, provider: str) -> set[str]:
        """A provider's known models. If there are none, any name may be one of its models."""
        if provider not in self._known:
            found = self.targets.providers[provider]
            listed: list[str] = []
            if not found.is_simulated:
                listed = self.targets.price_list.model_ids(found.known_as, provider, found.base_url)
            self._known[provider] = self._configured[provider].union(listed)
        return self._known[provider]

    def may_offer(self, provider: str, pattern: str) -> bool:
        """Whether a name, or a pattern with wildcards, may match one of the provider's models."""
        known = self.of(provider)
        if not known or pattern in known:
            return True
        if not has_wildcard(pattern):
            return self._is_variant(provider, pattern)
        # A list has one entry for all dated versions of a model.
        is_of_versions = any(pattern.startswith((f"{model}-20", f"{model}@")) for model in known)
        return is_of_versions or bool(fnmatch.filter(known, pattern)) or self._is_variant(provider, pattern.rstrip("*"))

    def may_be_asked_for(self, pattern: str) -> bool:
        """Whether a pattern may match a group, a model or `provider/model`."""
        if pattern in self.targets.groups or fnmatch.filter(self.targets.groups, pattern):
            return True
        return self.may_match_target(pattern) or bool(self._providers_of(pattern))

    def may_match_target(self, pattern: str) -> bool:
        """Whether a pattern may match a `provider/model`."""
        head, slash, model = pattern.partition("/")
        providers = fnmatch.filter(self.targets.providers, head)
        if slash and any(self.may_offer(provider, model) for provider in providers):
            return True
        return "*" in head and bool(fnmatch.filter(self._full_names, pattern))

    def priced_by(self, name: str) -> list[str]:
        """The targets, as `provider/model`, to which the entry `name` of `prices` may apply."""
        if has_wildcard(name):
            return []
        found = list(self._deployments.get(name, ()))
        head, _, model = name.partition("/")
        if model and head in self.targets.providers and self.may_offer(head, model):
            return [*found, name]
        providers = self._providers_of(name)
        if name in self.targets.groups:
            providers = [provider for provider in providers if self.of(provider)]
        return found + [f"{provider}/{name}" for provider in providers]

    def is_reachable(self, target: str) -> bool:
        """Whether a group or `direct_models` lets requests go to `provider/model`."""
        if target in self._grouped or self.targets.providers[target.partition("/")[0]].is_simulated:
            return True
        return any(fnmatch.fnmatchcase(target, pattern) for pattern in self._direct_models)

    def suggestion(self, name: str, provider: str = "") -> str:
        """The end of a remark about a name that matches nothing, or none of one provider's models."""
        if self._searches >= _SEARCHES_MAX:
            return ""
        self._searches += 1
        return suggestion(name, self.of(provider) if provider else self._all_names)

    def _providers_of(self, pattern: str) -> list[str]:
        """The providers that may have a model of this name, which has no provider's prefix."""
        providers = self.targets.providers
        certain = [name for name in providers if self.of(name) and self.may_offer(name, pattern)]
        unknown = [name for name in providers if not self.of(name)]
        if certain or not unknown:
            return certain
        head, slash, _ = pattern.partition("/")
        has_provider_prefix = slash and nearest_name(head, [*providers, *KNOWN])
        if has_provider_prefix or self.suggestion(pattern):
            return []
        return unknown

    def _is_variant(self, provider: str, model: str) -> bool:
        """A list also knows dated and regional names of its models. Unlike a setting, it ignores the case."""
        if model != model.lower() and model.lower() in self.of(provider):
            return False
        return not has_wildcard(model) and self.targets.listed_tariff(f"{provider}/{model}") is not None

    @cached_property
    def _deployments(self) -> dict[str, list[str]]:
        """The deployments of each published model, under both names that its price can have."""
        found: dict[str, list[str]] = {}
        for name, provider in self.targets.providers.items():
            for deployment in provider.deployments:
                _, published = published_as(provider, deployment)
                for priced_as in (published, f"{name}/{published}"):
                    found.setdefault(priced_as, []).append(f"{name}/{deployment}")
        return found

    @cached_property
    def _full_names(self) -> list[str]:
        return [f"{provider}/{model}" for provider in self.targets.providers for model in self.of(provider) or ["*"]]

    @cached_property
    def _all_names(self) -> set[str]:
        names = set(self.targets.groups)
        for provider in self.targets.providers:
            for model in self.of(provider):
                names.update((model, f"{provider}/{model}"))
        return names


def has_wildcard(name: str) -> bool:
    return "*" in name or "?" in name


def suggestion(name: str, known: Iterable[str]) -> str:
    """` — did you mean "x"?`, or "" if no known name is near."""
    near = nearest_name(name, known)
    return "" if near in (None, name) else f' — did you mean "{near}"?'
