"""Parameters that the configuration sets, defaults or removes for a model.

Parameters that every client API has are changed in the client's request, under that API's name. Translation then
carries them to any provider. All other parameters are the provider's own, and are changed in the outgoing request.
"""

from collections.abc import Container, Mapping
from dataclasses import dataclass, field
from typing import Any, Final

import orjson

from plugins.gateway.core.callers import OUTPUT_LIMITS
from plugins.gateway.core.translation.conversation import Reasoning
from plugins.gateway.core.translation.efforts import budget_of
from plugins.gateway.core.usage import nested

Path = tuple[str, ...]

_EFFORT: Final = "reasoning_effort"
_EFFORT_OF_MESSAGES: Final = ("output_config", "effort")
_SAMPLING: Final[Mapping[str, tuple[Path, ...]]] = {name: ((name,),) for name in ("temperature", "top_p")}
_PATHS: Final[Mapping[str, Mapping[str, tuple[Path, ...]]]] = {
    "chat": {
        **_SAMPLING,
        "max_tokens": (("max_tokens",), ("max_completion_tokens",)),
        "reasoning_effort": (("reasoning_effort",),),
        "n": (("n",),),
    },
    "completions": {**_SAMPLING, "max_tokens": (("max_tokens",),), "n": (("n",),)},
    "messages": {**_SAMPLING, "max_tokens": (("max_tokens",),)},
    "responses": {**_SAMPLING, "max_tokens": (("max_output_tokens",),), "reasoning_effort": (("reasoning", "effort"),)},
}
"""By endpoint, the places of each common parameter. A new value goes to the first. Messages have their
effort in two members that depend on each other: see `Overrides._with_thinking`."""
COMMON: Final = frozenset(_PATHS["chat"])
MODEL_FIELDS: Final = "additionalModelRequestFields"
"""Bedrock's Converse has a model's own parameters in this member. InvokeModel has them at the top."""


@dataclass(frozen=True, slots=True)
class Overrides:
    """`forced` replaces the client's values, `defaults` fill in missing ones, and `removed` are left out."""

    forced: Mapping[str, Any] = field(default_factory=dict)
    defaults: Mapping[str, Any] = field(default_factory=dict)
    removed: frozenset[str] = frozenset()

    def __bool__(self) -> bool:
        return bool(self.forced or self.defaults or self.removed)

    @property
    def meaning(self) -> str:
        """The same text for the same overrides, for cache keys."""
        return orjson.dumps([self.forced, self.defaults, sorted(self.removed)], option=orjson.OPT_SORT_KEYS).decode()

    def under(self, other: "Overrides") -> "Overrides":
        """Both together. For a parameter that both name, `other` decides."""
        named = {*other.forced, *other.defaults, *other.removed}
        forced = {**_except(self.forced, named), **other.forced}
        defaults = {**_except(self.defaults, named), **other.defaults}
        return Overrides(forced, defaults, self.removed - named | other.removed)

    def of_client(self, endpoint: str, body: dict[str, Any]) -> dict[str, Any]:
        """A copy of the client's request without the removed parameters, and with the common ones changed."""
        made = _except(body, self.removed)
        if endpoint == "responses" and _EFFORT in self.removed:
            # A summary alone would make a translated request think.
            made.pop("reasoning", None)
        for name, paths in _PATHS.get(endpoint, {}).items():
            given = [path for path in paths if nested(made, *path) is not None]
            if name in self.removed:
                for path in given:
                    made = _without(made, path)
                given = []
            if name in self.forced:
                for path in given or paths[:1]:
                    made = _with(made, path, self.forced[name])
            elif name in self.defaults and not given:
                made = _with(made, paths[0], self.defaults[name])
        return self._with_thinking(made) if endpoint == "messages" else made

    def _with_thinking(self, body: dict[str, Any]) -> dict[str, Any]:
        """A Messages request with the effort changed, in `output_config` and in `thinking`."""
        if _EFFORT in self.removed:
            body = _without_thinking(body)
        if _EFFORT in self.forced:
            return _with_effort(body, self.forced[_EFFORT])
        if _EFFORT not in self.defaults or nested(body, *_EFFORT_OF_MESSAGES) is not None:
            return body
        effort, kind = self.defaults[_EFFORT], nested(body, "thinking", "type")
        # Adaptive thinking says that the model thinks, and leaves open how much.
        return _with_effort(body, effort) if kind is None or (kind == "adaptive" and effort != "none") else body

    def of_provider(self, content: bytes) -> bytes:
        """The outgoing JSON without the removed parameters, and with the provider's own ones changed."""
        if COMMON.issuperset((*self.forced, *self.defaults, *self.removed)):
            return content
        body = orjson.loads(content)
        if "anthropic_version" in body:
            invoked = Overrides(_for_invoke(self.forced), _for_invoke(self.defaults), self.removed)
            return orjson.dumps(invoked.with_own(body))
        return orjson.dumps(self.with_own(body))

    def with_own(self, body: Mapping[str, Any]) -> dict[str, Any]:
        """A copy of a request with the provider's own parameters set, defaulted or removed."""
        kept = _except(body, self.removed - COMMON)
        return merged(merged(_except(self.defaults, COMMON), kept), _except(self.forced, COMMON))


def common_name(name: str) -> str:
    """`max_tokens` for each name of the output limit, else the name itself."""
    return "max_tokens" if name in OUTPUT_LIMITS else name


def _for_invoke(parameters: Mapping[str, Any]) -> Mapping[str, Any]:
    fields = parameters.get(MODEL_FIELDS)
    return merged(fields, _except(parameters, [MODEL_FIELDS])) if isinstance(fields, dict) else parameters


def _with_effort(body: dict[str, Any], effort: Any) -> dict[str, Any]:
    """A Messages request with this effort, and a `thinking` that agrees with it."""
    if effort == "none":
        return _without_thinking(body) | {"thinking": {"type": "disabled"}}
    if nested(body, "thinking", "type") == "disabled":
        body = _without(body, ("thinking",))
    elif nested(body, "thinking", "budget_tokens") is not None:
        limit = body.get("max_tokens")
        budget = budget_of(Reasoning(str(effort)), limit if isinstance(limit, int) else None)
        body = _with(body, ("thinking", "budget_tokens"), budget) if budget else _without_thinking(body)
    return _with(body, _EFFORT_OF_MESSAGES, effort)


def _without_thinking(body: dict[str, Any]) -> dict[str, Any]:
    """A Messages request that says nothing about thinking."""
    made = _without(body, ("thinking",))
    if nested(made, *_EFFORT_OF_MESSAGES) is not None:
        made = _without(made, _EFFORT_OF_MESSAGES)
    edits = nested(made, "context_management", "edits")
    if isinstance(edits, list):
        # Claude refuses to clear thoughts in a request without `thinking`.
        kept = [edit for edit in edits if not str(nested(edit, "type")).startswith("clear_thinking")]
        made = _with(made, ("context_management", "edits"), kept) if kept else _without(made, ("context_management",))
    return made


def merged(lower: Mapping[str, Any], upper: Mapping[str, Any]) -> dict[str, Any]:
    """Both objects, merged at every depth. `upper` wins unless its value is null."""
    made = dict(lower)
    for name, value in upper.items():
        if _can_merge(made.get(name), value):
            made[name] = merged(made[name], value)
        elif value is not None or name not in made:
            made[name] = value
    return made


def _can_merge(lower: Any, upper: Any) -> bool:
    """Objects of different types have different members: Claude refuses a budget in a disabled `thinking`."""
    if not isinstance(lower, dict) or not isinstance(upper, dict):
        return False
    types = [each["type"] for each in (lower, upper) if isinstance(each.get("type"), str)]
    return len(set(types)) < 2


def _with(body: dict[str, Any], path: Path, value: Any) -> dict[str, Any]:
    for name in reversed(path):
        value = {name: value}
    return merged(body, value)


def _without(body: dict[str, Any], path: Path) -> dict[str, Any]:
    if len(path) > 1 and (rest := _without(body[path[0]], path[1:])):
        return body | {path[0]: rest}
    return _except(body, path[:1])


def _except(given: Mapping[str, Any], names: Container[str]) -> dict[str, Any]:
    return {name: value for name, value in given.items() if name not in names}
