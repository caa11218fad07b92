"""Applies the parameters that the configuration sets, defaults or removes for a model.

An override means what the same member means in a client's request. It takes effect in one of two steps:

1. `Overrides.of_client` writes the parameters that the client's API has. Budgets and the choice of a codec see them.
2. `overridden_request` places the others, once the provider's API is known. The table `_WAYS` says where.

`member_forms` knows how each API writes a parameter, and `destination` what the target takes.
"""

from collections.abc import Callable, Container, Mapping
from dataclasses import dataclass, field, replace
from enum import Flag, auto
from typing import Any, Final, cast

import orjson

from plugins.gateway.core.compaction import SummaryCodec, summary_request
from plugins.gateway.core.destination import Destination
from plugins.gateway.core.dialects.claude_messages import with_thinking
from plugins.gateway.core.errors import ApiError
from plugins.gateway.core.fitting import fit
from plugins.gateway.core.member_forms import (
    EFFORT,
    EFFORT_PATHS,
    INSTRUCTIONS,
    NESTED_NAMES,
    PATHS,
    WITH_TOOLS,
    apis_with,
    format_for_claude,
    has_instructions,
    in_form_of,
    paths_in,
    paths_of,
    turns_thinking_off,
    with_effort,
    with_instructions,
    with_parameter,
)
from plugins.gateway.core.member_forms import common_name as common_name
from plugins.gateway.core.model_rules import Accepted
from plugins.gateway.core.needs import needs_of
from plugins.gateway.core.reading import Codec, Outgoing, reading_client_input
from plugins.gateway.core.tables import Path, merged, with_member, without_member, without_names
from plugins.gateway.core.translation.claude_rules import MODEL_FIELDS, with_model_fields
from plugins.gateway.core.translation.codec import READERS, TranslatingCodec
from plugins.gateway.core.translation.conversation import API_NAMES, Api
from plugins.gateway.core.translation.converse_requests import CLAUDE_FIELDS, is_metadata
from plugins.gateway.core.translation.efforts import is_thinking, reasoning_of
from plugins.gateway.core.translation.settings import CHANGES_ANSWER, PLACES, asks_for_something
from plugins.gateway.core.usage import nested

_Members = dict[str, Any]
Write = Callable[[Codec, _Members], Outgoing]
"""Has a codec write a client's request for the target."""

COMMON: Final = frozenset(("max_tokens", "temperature", "top_p", EFFORT, "n"))
"""Only `of_client` changes these. They never reach an endpoint that lacks them."""
_TRANSLATABLE: Final = (*READERS, "responses/compact", "embeddings")
_SHAPES_ANSWER: Final = ("tools", "tool_choice", "response_format", *INSTRUCTIONS.values())
_NOT_FOR_SUMMARIES: Final = frozenset((*COMMON, *_SHAPES_ANSWER, "stop", "web_search_options"))
_UNREAD: Final = {"responses": ("store", "metadata", "include"), "messages": ("metadata",)}
"""Members that the reader of a client's API does not pass on."""
_SAMPLING: Final = ("top_k", "seed", "presence_penalty", "frequency_penalty")


@dataclass(frozen=True, slots=True)
class Overrides:
    """`forced` replaces the client's values, `defaults` fill in missing ones, and `removed` are left out."""

    forced: Mapping[str, Any] = field(default_factory=dict)
    defaults: Mapping[str, Any] = field(default_factory=dict)
    removed: frozenset[str] = frozenset()
    destination: Destination = field(default_factory=Destination)
    _bound: dict[Destination, "Overrides"] = field(default_factory=dict, init=False, compare=False, repr=False)
    _plans: dict[tuple[str, str], "_Plan"] = field(default_factory=dict, init=False, compare=False, repr=False)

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

    def only(self, name: str, path: Path = ()) -> "Overrides":
        """The override of one parameter. With a `path`, it writes its value there."""
        forced = with_member({}, path or (name,), self.forced[name]) if name in self.forced else {}
        defaults = with_member({}, path or (name,), self.defaults[name]) if name in self.defaults else {}
        return Overrides(forced, defaults, frozenset() if path else self.removed & {name})

    def written_by_client(self, endpoint: str) -> list[str]:
        """The parameters whose values `of_client` writes, apart from the reasoning."""
        values = {**self.defaults, **self.forced}
        names = [name for name in PATHS.get(endpoint, ()) if name in values]
        names = [name for name in names if in_form_of(endpoint, name, values[name]) is not None]
        if "tools" in values and "tools" not in names:
            # The choice goes where a provider's own tools go.
            return [name for name in names if name not in WITH_TOOLS]
        return names

    def of_client(self, endpoint: str, body: dict[str, Any]) -> dict[str, Any]:
        """A copy of the client's request without the removed parameters, and with those of its API changed."""
        if self.destination.is_claude_by_converse:
            body = with_model_fields(body)
        made = {name: value for name, value in body.items() if self.removed.isdisjoint((name, common_name(name)))}
        for name in self.removed.intersection(PATHS.get(endpoint, ())):
            for path in paths_of(endpoint, name):
                made = without_member(made, path)
        for name in self.written_by_client(endpoint):
            if name in WITH_TOOLS and "tools" not in needs_of(made):
                continue
            if name in self.forced:
                made = with_parameter(endpoint, made, name, self.forced[name])
            elif not paths_in(endpoint, made, name):
                made = with_parameter(endpoint, made, name, self.defaults[name])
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

    def changed_in(self, given: Mapping[str, Any], made: Mapping[str, Any]) -> tuple[str, ...]:
        """The names of the client's values that the overrides replace or remove. `of_client` has made `made`."""
        sent = self.with_own(made)
        return tuple(name for name, value in given.items() if not _has_arrived(value, sent.get(name)))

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


def _has_arrived(given: Any, sent: Any) -> bool:
    """A table may have gained members."""
    if isinstance(given, dict) and isinstance(sent, dict):
        return all(_has_arrived(value, sent.get(name)) for name, value in given.items())
    return given is None or given is sent or bool(given == sent)


class ReasoningRequest:
    """Overrides `reasoning_effort` and `thinking` together, because both say how much a model thinks.

    With `has_own_thinking`, the provider has a `thinking` in OpenAI's APIs that is independent of the effort.
    """

    def __init__(self, endpoint: str, body: dict[str, Any], *, is_for_claude: bool, has_own_thinking: bool) -> None:
        self.body = body
        self._endpoint = endpoint
        self._path = EFFORT_PATHS[endpoint]
        self._is_messages = endpoint == "messages"
        self._is_for_claude = is_for_claude
        self._has_own_thinking = has_own_thinking
        self._is_coupled = self._is_messages or not has_own_thinking

    def override(self, forced: Mapping[str, Any], defaults: Mapping[str, Any], removed: Container[str]) -> None:
        """A default yields to what the client or `forced` says in either member."""
        if EFFORT in removed:
            # A summary alone would make a translated request of Responses think.
            self.body = without_member(self.body, self._path if self._is_messages else self._path[:1])
        if "thinking" in removed or (EFFORT in removed and self._is_coupled):
            self._set_thinking(None)
        effort = forced.get(EFFORT)
        if effort is None and self._leaves_effort_open(defaults.get(EFFORT)):
            effort = defaults.get(EFFORT)
        default = None if self._has_own_thinking else defaults.get("thinking")
        if default and self._leaves_thinking_open(default, forced.get(EFFORT)):
            self._set_thinking(merged({"thinking": default}, self.body)["thinking"])
            # Of two defaults, `thinking` is the more exact one.
            if EFFORT not in forced and self._mode != "adaptive":
                effort = None
        if effort is not None:
            self.body = with_effort(self._endpoint, self.body, effort, self._mode, is_for_claude=self._is_for_claude)
        if forced.get("thinking") and not self._has_own_thinking:
            self._force_thinking(forced["thinking"], keeps_effort=EFFORT in forced)

    @property
    def _effort(self) -> Any:
        return nested(self.body, *self._path)

    @property
    def _mode(self) -> Any:
        return nested(self.body, "thinking", "type") if self._is_coupled else None

    def _leaves_effort_open(self, default: Any) -> bool:
        # Adaptive thinking says that the model thinks, and leaves open how much.
        is_open = self._mode is None or (self._mode == "adaptive" and default != "none")
        return is_open and self._effort is None

    def _leaves_thinking_open(self, default: Any, forced_effort: Any) -> bool:
        effort = forced_effort or self._effort
        return effort is None or (effort != "none" and nested(default, "type") == "adaptive")

    def _set_thinking(self, thinking: Any) -> None:
        self.body = with_thinking(self.body, thinking)

    def _force_thinking(self, thinking: Any, *, keeps_effort: bool) -> None:
        self._set_thinking(merged(self.body, {"thinking": thinking})["thinking"])
        says_how_much = self._mode == "disabled" or nested(thinking, "budget_tokens") is not None
        if self._effort == "none" or (says_how_much and not keeps_effort):
            self.body = without_member(self.body, self._path)


def overridden_request(
    overrides: Overrides, endpoint: str, codec: Codec, body: _Members, write: Write, accepted: Accepted | None
) -> Outgoing:
    """The request as the target gets it. `body` comes from `of_client`. Raises `ApiError` 400."""
    with reading_client_input():
        if isinstance(codec, SummaryCodec):
            overrides = overrides.without(_NOT_FOR_SUMMARIES)
            endpoint = "responses"
            codec = codec.inner
            body = overrides.of_client(endpoint, summary_request(body, overrides.destination.model))
        api = codec.api if isinstance(codec, TranslatingCodec) else overrides.destination.api_at(endpoint)
        plan = _plan_of(overrides, endpoint, api)
        draft = _Draft(endpoint, api, body)
        for step in plan.steps:
            if not draft.overrules(step.name, step.override):
                step.action(draft, step.name, step.override)
    outgoing = write(codec, draft.body)
    for override in draft.after_codec:
        outgoing.content = override.of_provider(outgoing.content)
    if accepted is not None:
        fit(outgoing, accepted)
    outgoing.content = plan.own.of_provider(outgoing.content)
    outgoing.left_out = tuple(dict.fromkeys((*outgoing.left_out, *draft.left_out)))
    return outgoing


@dataclass(slots=True)
class _Draft:
    """A client's request on its way to a codec, with the actions of `_WAYS`."""

    endpoint: str
    api: str
    body: _Members
    after_codec: list[Overrides] = field(default_factory=list)
    left_out: list[str] = field(default_factory=list)

    def put_before_codec(self, name: str, override: Overrides) -> None:
        self.body = override.with_own(self.body)

    def put_after_codec(self, name: str, override: Overrides) -> None:
        if name in _SAMPLING:
            # The translation would leave out the client's value, to which a default has to yield.
            override = Overrides({name: override.with_own(self.body)[name]})
            self.body = without_names(self.body, (name,))
        self.after_codec.append(override)

    def put_instructions(self, name: str, override: Overrides) -> None:
        is_given = has_instructions(self.endpoint, self.body)
        if is_given and (override.forced or override.removed):
            self.left_out.append(name)
        if override.forced or override.removed or not is_given:
            self.body = with_instructions(self.endpoint, self.body, override.values[name])

    def leave_out(self, name: str, override: Overrides) -> None:
        self.left_out.append(name)

    def leave_out_or_refuse(self, name: str, override: Overrides) -> None:
        value = override.values[name]
        if name in CHANGES_ANSWER or name in _SHAPES_ANSWER:
            if asks_for_something(name, value):
                raise self._refusal(name)
        elif value is not False:
            self.left_out.append(name)

    def turn_thinking_into_effort(self, name: str, override: Overrides) -> None:
        """No translation reads the `thinking` of a request that is passed on in one of OpenAI's APIs."""
        thinking = self.body.get(name)
        if thinking is None:
            return
        self.body = without_names(self.body, (name,))
        path = EFFORT_PATHS[self.endpoint]
        reasoning = reasoning_of(thinking, nested(self.body, *path)) if is_thinking(thinking) else None
        if reasoning is None:
            self.left_out.append(name)
        else:
            self.body = with_member(self.body, path, reasoning.effort)

    def keep_to_tiers_of_messages(self, name: str, override: Overrides) -> None:
        if self.body.get(name) not in (None, "auto", "standard_only"):
            self.body = without_names(self.body, (name,))
            self.left_out.append(name)

    def keep_to_formats_of_messages(self, name: str, override: Overrides) -> None:
        for path in reversed(paths_in("messages", self.body, name)):
            if form := format_for_claude(nested(self.body, *path)):
                self.body = with_member(self.body, path, form)
            elif override.destination.may_take(name):
                self.body = without_member(self.body, path) | {name: override.values[name]}
            else:
                raise self._refusal(name)

    def overrules(self, name: str, override: Overrides) -> bool:
        """Whether this is a default that would turn on the thinking that the request turns off."""
        if name not in ("thinking", "reasoning") or override.forced or name not in override.defaults:
            return False
        if turns_thinking_off(override.defaults[name]):
            return False
        effort = nested(self.body, *EFFORT_PATHS.get(self.endpoint, ()))
        return bool(effort == "none" or nested(self.body, "thinking", "type") == "disabled")

    def _refusal(self, name: str) -> ApiError:
        message = (
            f"The overrides of this model set {name}, which has no equivalent in the API of "
            f"{API_NAMES[cast(Api, self.api)]}. Take {name} out of this target's overrides."
        )
        return ApiError(400, "unsupported_parameter", message, param=name)


_Action = Callable[[_Draft, str, Overrides], None]


class _Fact(Flag):
    """What is true of a member of some client API, for one client's API and one target."""

    NO_CONVERSATION = auto()
    """The endpoint is none of the three that have a conversation."""
    PASSED_ON = auto()
    TRANSLATED = auto()
    OTHER_INSTRUCTIONS = auto()
    """It is a system prompt under a name that the provider's API lacks."""
    TAKEN = auto()
    """The provider takes it as it is written."""
    CARRIED = auto()
    """The translation has a place for it, even if the client's API lacks it."""
    RENAMED = auto()
    """The provider's API has it under another name."""
    READ = auto()
    """The client's API has it, and the translation reads it."""


@dataclass(frozen=True, slots=True)
class _Way:
    needs: _Fact
    action: _Action
    takes_other_name: bool = False


_WAYS: Final = (
    _Way(_Fact.NO_CONVERSATION | _Fact.TAKEN, _Draft.put_before_codec),
    _Way(_Fact.NO_CONVERSATION, _Draft.leave_out),
    _Way(_Fact.OTHER_INSTRUCTIONS, _Draft.put_instructions),
    _Way(_Fact.PASSED_ON | _Fact.TAKEN, _Draft.put_before_codec),
    _Way(_Fact.PASSED_ON | _Fact.RENAMED, _Draft.put_before_codec, takes_other_name=True),
    _Way(_Fact.TRANSLATED | _Fact.CARRIED, _Draft.put_before_codec),
    _Way(_Fact.TRANSLATED | _Fact.TAKEN, _Draft.put_after_codec),
    _Way(_Fact.TRANSLATED | _Fact.RENAMED, _Draft.put_after_codec, takes_other_name=True),
    _Way(_Fact.TRANSLATED | _Fact.READ, _Draft.put_before_codec),
    _Way(_Fact(0), _Draft.leave_out_or_refuse),
)
"""The first way whose facts all hold counts. The model's rules apply to whatever it writes."""


@dataclass(frozen=True, slots=True)
class _Step:
    action: _Action
    name: str
    override: Overrides


@dataclass(frozen=True, slots=True)
class _Plan:
    """What the overrides of a target do to each request of one API."""

    steps: list[_Step]
    own: Overrides
    """The members that no client API has. They are written last, and no rule changes them."""


def _plan_of(overrides: Overrides, endpoint: str, api: str) -> _Plan:
    if (endpoint, api) not in overrides._plans:
        overrides._plans[endpoint, api] = _new_plan(overrides, endpoint, api)
    return overrides._plans[endpoint, api]


def _new_plan(overrides: Overrides, endpoint: str, api: str) -> _Plan:
    own = overrides.without(overrides.written_by_client(endpoint))
    if endpoint not in _TRANSLATABLE:
        return _Plan([], own)
    destination = overrides.destination
    values = overrides.values
    steps: list[_Step] = []
    if api == "messages" and destination.is_claude_by_converse:
        own = replace(own, forced=_for_invoke(own.forced), defaults=_for_invoke(own.defaults))
    if endpoint in READERS and "thinking" in values and not destination.may_take("thinking"):
        # `of_client` has written it.
        own = own.without(("thinking",))
        if api == endpoint != "messages":
            steps.append(_Step(_Draft.turn_thinking_into_effort, "thinking", Overrides()))
    if endpoint in ("messages", "responses") and values.get("n", 1) != 1:
        steps.append(_Step(_Draft.leave_out, "n", overrides))
    placed = [name for name, value in own.values.items() if apis_with(name, value)]
    steps += [_step_for(name, own, endpoint, api) for name in placed]
    if endpoint == api == "messages":
        if "service_tier" in values and not destination.may_take("service_tier"):
            steps.append(_Step(_Draft.keep_to_tiers_of_messages, "service_tier", overrides))
        if "response_format" in values:
            steps.append(_Step(_Draft.keep_to_formats_of_messages, "response_format", overrides))
    return _Plan(steps, own.without(placed))


def _step_for(name: str, overrides: Overrides, endpoint: str, api: str) -> _Step:
    value = overrides.values[name]
    destination = overrides.destination
    apis = apis_with(name, value)
    places = PLACES.get(cast(Api, api), {})
    is_read = name not in _UNREAD.get(endpoint, ())
    is_claudes = destination.is_claude_by_converse and name in CLAUDE_FIELDS
    other_name = places.get(name, "") if api == endpoint else _name_in_converse(name, value, api, destination)
    truths = {
        _Fact.NO_CONVERSATION: endpoint not in READERS,
        _Fact.PASSED_ON: api == endpoint,
        _Fact.TRANSLATED: api != endpoint,
        _Fact.OTHER_INSTRUCTIONS: name in INSTRUCTIONS.values() and isinstance(value, str) and api not in apis,
        _Fact.TAKEN: api in apis or destination.may_take(name),
        _Fact.CARRIED: is_claudes or (name in places and is_read),
        _Fact.RENAMED: bool(other_name),
        _Fact.READ: endpoint in apis and is_read,
    }
    way = next(way for way in _WAYS if all(truths[fact] for fact in way.needs))
    path = tuple(other_name.split(".")) if way.takes_other_name else ()
    return _Step(way.action, name, overrides.only(name, path))


def _name_in_converse(name: str, value: Any, api: str, destination: Destination) -> str:
    if api == "converse" and name == "metadata" and is_metadata(value):
        return "requestMetadata"
    is_effort = name == "output_config" and isinstance(value, dict) and list(value) == ["effort"]
    return "outputConfig" if is_effort and destination.is_claude_by_converse else ""


def _for_invoke(parameters: Mapping[str, Any]) -> Mapping[str, Any]:
    fields = parameters.get(MODEL_FIELDS)
    return merged(fields, without_names(parameters, [MODEL_FIELDS])) if isinstance(fields, dict) else parameters
