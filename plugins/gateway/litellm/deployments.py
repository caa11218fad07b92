"""Turns the entries of LiteLLM's `model_list` into providers, targets and prices."""

from collections import defaultdict
from dataclasses import dataclass, field, replace
from typing import Any, Final

from plugins.gateway.core.catalog import KNOWN
from plugins.gateway.core.dialects.table import dialect_of
from plugins.gateway.core.providers import described
from plugins.gateway.litellm.modes import check_mode
from plugins.gateway.litellm.parameters import Parameters
from plugins.gateway.litellm.prices import price_of
from plugins.gateway.litellm.providers import Model, connection_of, model_of
from plugins.gateway.litellm.proxy_settings import timeout_of
from plugins.gateway.litellm.secrecy import REFERENCE
from plugins.gateway.litellm.source import Source, Table, unused

_FOREIGN: Final = "server"
"""The name "openai" would give another server OpenAI's key, rules and model names."""


@dataclass(frozen=True, slots=True)
class _Terms:
    """What a provider can say only once of each model."""

    price: dict[str, float] = field(default_factory=dict)
    base_model: str = ""


@dataclass(slots=True)
class _Provider:
    name: str
    terms: dict[str, _Terms] = field(default_factory=dict)
    has_wildcard: bool = False

    def can_serve(self, model: str, terms: _Terms) -> bool:
        # A wildcard serves the model too, at the listed price.
        if self.has_wildcard and terms.price:
            return False
        return self.terms.get(model, terms) == terms


class Deployments:
    """Entries with the same address and credentials share a provider, unless they give one model different terms."""

    def __init__(self, source: Source) -> None:
        self.providers: dict[str, dict[str, Any]] = {}
        self.prices: dict[str, dict[str, float]] = {}
        self._stream_timeout = timeout_of(source.root.table("router_settings"), "stream_timeout")
        self._by_connection: defaultdict[str, list[_Provider]] = defaultdict(list)
        self._with_listed_price: dict[str, Table] = {}
        self._credentials: dict[str, Table] = {}
        for entry in source.root.tables("credential_list"):
            self._credentials[entry.take("credential_name", str)] = entry.table("credential_values")
            entry.judge_rest()

    def target(self, entry: Table) -> dict[str, Any] | None:
        """The entry's target. None, with a blocking entry, if we lack its provider or its credentials."""
        given = entry.table("litellm_params")
        if not self._add_credentials(given):
            return None
        model = model_of(given)
        if model is None:
            return None
        info = entry.table("model_info")
        base_model = given.get("base_model") or info.get("base_model")
        published = replace(model, name=str(base_model).rpartition("/")[2]) if base_model else model
        if not check_mode(published, given, info):
            return None
        connection = connection_of(model, given)
        if "*" in model.name:
            provider = self._provider(model, connection, _Terms())
            provider.has_wildcard = True
            return {"model": f"{provider.name}/{model.name}"}
        target = self._named_target(model, connection, given, info)
        target["context"] = int(info.number("max_input_tokens", 1) or 0)
        target["timeout"] = timeout_of(given, "timeout")
        target["stream_timeout"] = timeout_of(given, "stream_timeout") or self._stream_timeout
        return {name: value for name, value in target.items() if value}

    def check_prices(self) -> None:
        """The gateway also finds a price by a target's bare model or its base model. That must not be another's."""
        for name, given in self._with_listed_price.items():
            if name in self.prices:
                given.block("input_cost_per_token", f"missing, so this deployment would get the price of {name}")

    def _named_target(self, model: Model, connection: dict[str, Any], given: Table, info: Table) -> dict[str, Any]:
        is_foreign = _is_foreign(model, connection)
        base_model = _base_model(model, given, info)
        if is_foreign and not base_model and model.name.startswith(KNOWN[model.kind].prefixes):
            base_model = model.name
        published = replace(model, name=base_model or model.name)
        seller = "" if is_foreign and not base_model else model.kind
        parameters = Parameters(_at_maker(published), seller, given)
        if parameters.needs_chat:
            connection = connection | {"responses": "chat"}
        price = price_of(published, given, info)
        provider = self._provider(model, connection, _Terms(price, base_model))
        name = f"{provider.name}/{model.name}"
        if base_model:
            self.providers[provider.name].setdefault("deployments", {})[model.name] = base_model
        if price:
            self.prices[name] = price
        else:
            self._with_listed_price[model.name] = given
            self._with_listed_price[f"{provider.name}/{published.name}"] = given
        return {"model": name, "overrides": parameters.overrides()}

    def _add_credentials(self, given: Table) -> bool:
        """Copy the named credentials into the deployment. False if the file lacks them."""
        name = given.take("litellm_credential_name", str)
        if not name:
            return True
        shared = self._credentials.get(name)
        if shared is None:
            # They may hold the address. Without it, prompts for a private server would go to OpenAI.
            given.block("litellm_credential_name", "add it to credential_list, or the deployment is left out")
            return False
        for key in shared:
            if key not in given:
                given[key] = shared[key]
                given.places[key] = shared.places[key]
        return True

    def _provider(self, model: Model, connection: dict[str, Any], terms: _Terms) -> _Provider:
        copies = self._by_connection[f"{model.kind} {connection}"]
        provider = next((each for each in copies if each.can_serve(model.name, terms)), None)
        if provider is None:
            provider = self._add_provider(model, connection)
            copies.append(provider)
        provider.terms[model.name] = terms
        return provider

    def _add_provider(self, model: Model, connection: dict[str, Any]) -> _Provider:
        kind = _FOREIGN if _is_foreign(model, connection) else model.kind
        if model.in_litellm.keeps_prefix:
            kind = model.prefix
        name = unused(kind, self.providers, "-")
        settings: dict[str, Any] = {}
        if kind in KNOWN and name != kind:
            settings["like"] = kind
            if "{region}" not in KNOWN[kind].base_url:
                settings["base_url"] = KNOWN[kind].base_url
        self.providers[name] = settings | connection
        return _Provider(name)


def _at_maker(model: Model) -> Model:
    """At a cloud that speaks each maker's dialect, a model takes its parameters as in its maker's own API."""
    kind = described(model.kind).dialect
    dialect = dialect_of(kind, model.name)
    return model if dialect == kind else replace(model, kind=dialect)


def _is_foreign(model: Model, connection: dict[str, Any]) -> bool:
    return model.in_litellm.means_any_server and connection.get("base_url") not in (None, KNOWN[model.kind].base_url)


def _base_model(model: Model, given: Table, info: Table) -> str:
    base_model = ""
    for table in (given, info):
        written = table.take("base_model", str) or ""
        if REFERENCE.search(written):
            table.block("base_model", "write the model's name itself")
        elif written:
            prefix = model.prefix if model.in_litellm.keeps_prefix else model.kind
            base_model = written.removeprefix(f"{prefix}/")
    return base_model
