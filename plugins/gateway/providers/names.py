"""Says which provider's model a name means, and which published model a deployment is."""

from collections.abc import Mapping
from typing import Final

from plugins.gateway.core.catalog import KNOWN
from plugins.gateway.core.errors import ApiError
from plugins.gateway.core.providers import descriptions
from plugins.gateway.providers.listed_models import Listed
from plugins.gateway.providers.provider import Provider

_OWN_NAMESPACE: Final = frozenset(model for known in KNOWN.values() for model in known.namespaced_models)
_DEFAULT_TAGS: Final = tuple(known.default_tag for known in KNOWN.values() if known.default_tag)


class Names:
    """`found` has the models that providers have listed, by provider. Whoever fetches the lists fills it."""

    def __init__(self, providers: Mapping[str, Provider]) -> None:
        self.found: dict[str, Mapping[str, Listed]] = {}
        self._providers = providers

    def full_name(self, name: str) -> str:
        """The name as `provider/model`. Raises `ApiError` 404 if no provider offers it, or several list it."""
        head, slash, _ = name.partition("/")
        if slash and head in self._providers:
            return name
        for provider in self._providers.values():
            if name in provider.models:
                return f"{provider.name}/{name}"
        for provider in self._providers.values():
            if provider.prefixes and name.startswith(provider.prefixes):
                return f"{provider.name}/{name}"
        offered = self._offered(name)
        if len(offered) > 1:
            message = f"Several providers offer this model. Ask for {' or '.join(offered)}."
            raise ApiError(404, "model_not_found", message, param="model")
        if not offered:
            raise not_found(name)
        return offered[0]

    def elsewhere(self, name: str) -> str | None:
        """The only `provider/model` that offers a name, if the provider that the name suggests does not list it."""
        suggested, _, model = self.full_name(name).partition("/")
        provider, offered = self._providers[suggested], self._offered(name)
        is_lacking = (provider.models or suggested in self.found) and not self._lists(provider, model)
        return offered[0] if is_lacking and len(offered) == 1 else None

    def _offered(self, name: str) -> list[str]:
        return [f"{provider.name}/{name}" for provider in self._providers.values() if self._lists(provider, name)]

    def _lists(self, provider: Provider, model: str) -> bool:
        listed = provider.models or self.found.get(provider.name, ())
        if model in listed or model in provider.deployments:
            return True
        return any(f"{model}{tag}" in listed for tag in _DEFAULT_TAGS)


def canonical(name: str) -> str:
    """`provider/model`, also for a model whose own name starts with its provider's."""
    return f"{name.partition('/')[0]}/{name}" if name in _OWN_NAMESPACE else name


def published_as(provider: Provider, model: str) -> tuple[str, str]:
    """The known provider and the model whose prices and rules apply."""
    declared = provider.deployments.get(model)
    if declared is None:
        return provider.known_as, model
    head, _, rest = canonical(declared).partition("/")
    # At a provider of open models, "openai/" belongs to the model's name. One without an address has no such names.
    is_prefix = provider.known_as not in KNOWN or provider.known_as == head
    if rest and head in descriptions() and is_prefix:
        return provider.known_as or head, rest
    maker = next((name for name, known in KNOWN.items() if declared.startswith(known.prefixes)), "")
    return provider.known_as or maker, declared


def not_found(name: str) -> ApiError:
    message = f"The model {name[:200]!r} does not exist. GET /v1/models lists the available models."
    return ApiError(404, "model_not_found", message, param="model")
