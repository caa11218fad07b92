"""Parameters that the configuration sets, defaults or removes for a model.

An override means what the same member means in a client's request. `Overrides.of_client` writes those that have a
place in the client's API. `overridden_requests` places the others, once the provider's API is known.
"""

from collections.abc import Container, Mapping
from dataclasses import dataclass, field, replace
from typing import Any, Final

import orjson

from plugins.gateway.core.callers import OUTPUT_LIMITS
from plugins.gateway.core.destination import Destination
from plugins.gateway.core.member_forms import NESTED_NAMES, PATHS, SECOND_NAMES, in_form_of
from plugins.gateway.core.needs import needs_of
from plugins.gateway.core.reasoning_overrides import EFFORT, EFFORT_PATHS, ReasoningRequest
from plugins.gateway.core.tables import Path as Path
from plugins.gateway.core.tables import merged, with_member, without_member, without_names
from plugins.gateway.core.translation.claude_rules import MODEL_FIELDS, with_model_fields
from plugins.gateway.core.usage import nested

COMMON: Final = frozenset(("max_tokens", "temperature", "top_p", EFFORT, "n"))
"""Only `of_client` changes these. They never reach an endpoint that lacks them."""
_COMMON_NAMES: Final = {
    **dict.fromkeys(OUTPUT_LIMITS, "max_tokens"),
    "stop_sequences": "stop",
}
_WITH_TOOLS: Final = ("tool_choice", "parallel_tool_calls")
"""Providers refuse these in a request without tools."""


@dataclass(frozen=True, slots=True)
class Overrides:
    """`forced` replaces the client's values, `defaults` fill in missing ones, and `removed` are left out."""

    forced: Mapping[str, Any] = field(default_factory=dict)
    defaults: Mapping[str, Any] = field(default_factory=dict)
    removed: frozenset[str] = frozenset()
    destination: Destination = field(default_factory=Destination)
    _bound: dict[Destination, "Overrides"] = field(default_factory=dict, init=False, compare=False, repr=False)

    def __bool__(self) -> bool:
        return bool(self.forced or self.defaults or self.removed)

    @property
    def meaning(self) -> str:
        """The same text for the same overrides, for cache keys."""
        return orjson.dumps([self.forced, self.defaults, sorted(self.removed)], option=orjson.OPT_SORT_KEYS).decode()

    @property
    def values(self) -> dict[str, Any]:
        """The parameters that a request gets if it has none."""
        return merged(self.defaults, self.forced)

    def under(self, other: "Overrides") -> "Overrides":
        """Both together. For a parameter that both name, in whichever API's words, `other` decides."""
        named = {*other.values, *other.removed}
        named.update(name for path, name in NESTED_NAMES.items() if nested(other.values, *path) is not None)
        forced = without_names(self.forced, named)
        defaults = without_names(self.defaults, named)
        for path, name in NESTED_NAMES.items():
            if name in named:
                forced = without_member(forced, path)
                defaults = without_member(defaults, path)
        removed = self.removed - named | other.removed
        return Overrides({**forced, **other.forced}, {**defaults, **other.defaults}, removed)

    def at(self, destination: Destination) -> "Overrides":
        """The overrides as they apply to one target."""
        if destination not in self._bound:
            forced = destination.with_common_names(self.forced)
            defaults = destination.with_common_names(self.defaults)
            self._bound[destination] = Overrides(forced, defaults, self.removed, destination)
        return self._bound[destination]

    def without(self, names: Container[str]) -> "Overrides":
        """The overrides of all other parameters."""
        forced = without_names(self.forced, names)
        defaults = without_names(self.defaults, names)
        removed = frozenset(name for name in self.removed if name not in names)
        return replace(self, forced=forced, defaults=defaults, removed=removed)

    def written_by_client(self, endpoint: str) -> list[str]:
        """The parameters whose values `of_client` writes, apart from the reasoning."""
        values = {**self.defaults, **self.forced}
        names = [name for name in PATHS.get(endpoint, ()) if name in values]
        names = [name for name in names if in_form_of(endpoint, name, values[name]) is not None]
        if "tools" in values and "tools" not in names:
            # The choice goes where a provider's own tools go.
            return [name for name in names if name not in _WITH_TOOLS]
        return names

    def of_client(self, endpoint: str, body: dict[str, Any]) -> dict[str, Any]:
        """A copy of the client's request without the removed parameters, and with those of its API changed."""
        if self.destination.is_claude_at_bedrock:
            body = with_model_fields(body)
        made = {name: value for name, value in body.items() if self.removed.isdisjoint((name, common_name(name)))}
        for name in self.removed.intersection(PATHS.get(endpoint, ())):
            for path in _paths_of(endpoint, name):
                made = without_member(made, path)
        for name in self.written_by_client(endpoint):
            if name not in _WITH_TOOLS or "tools" in needs_of(made):
                made = self._with_value(endpoint, made, name)
        if endpoint not in EFFORT_PATHS:
            return made
        reasoning = ReasoningRequest(
            endpoint,
            made,
            is_for_claude=self.destination.claude is not None,
            has_own_thinking=self.destination.may_take("thinking"),
        )
        reasoning.override(self.forced, self.defaults, self.removed)
        return reasoning.body

    def _with_value(self, endpoint: str, body: dict[str, Any], name: str) -> dict[str, Any]:
        paths = _paths_of(endpoint, name)
        given = [path for path in paths if nested(body, *path) is not None]
        if given and name not in self.forced:
            return body
        value = in_form_of(endpoint, name, self.forced[name] if name in self.forced else self.defaults[name])
        if endpoint == "messages" and name in _WITH_TOOLS:
            return body | {"tool_choice": _choice_of_messages(body.get("tool_choice"), name, value)}
        for path in given or paths[:1]:
            is_plain = endpoint == "messages" and value == {"type": "text"}
            body = without_member(body, path) if is_plain else with_member(body, path, value)
        return body

    def of_provider(self, content: bytes) -> bytes:
        """The outgoing JSON with each parameter but the `COMMON` ones changed as it is written."""
        if COMMON.issuperset((*self.forced, *self.defaults, *self.removed)):
            return content
        return orjson.dumps(self.with_own(orjson.loads(content)))

    def with_own(self, body: Mapping[str, Any]) -> dict[str, Any]:
        """`of_provider` for a parsed request."""
        removed = self.removed - COMMON
        kept = without_names(body, removed)
        for name in removed:
            kept = without_member(kept, (MODEL_FIELDS, name))
        kept = merged(without_names(self.defaults, COMMON), kept)
        return merged(kept, without_names(self.forced, COMMON))


def common_name(name: str) -> str:
    """The name of a top-level parameter in Chat Completions, such as `max_tokens` for each name of the limit."""
    return _COMMON_NAMES.get(name, name)


def _paths_of(endpoint: str, name: str) -> list[Path]:
    second = SECOND_NAMES.get(endpoint, {}).get(name)
    return [PATHS[endpoint][name], (second,)] if second else [PATHS[endpoint][name]]


def _choice_of_messages(given: Any, name: str, value: Any) -> dict[str, Any]:
    """The `tool_choice` of Messages holds two parameters. This changes one and keeps the other."""
    serial = "disable_parallel_tool_use"
    choice = given if isinstance(given, dict) else {"type": "auto"}
    if name == "parallel_tool_calls":
        choice = choice | {serial: value}
    else:
        choice = value | {serial: choice[serial]} if serial in choice else value
    return {"type": "none"} if choice.get("type") == "none" else choice
