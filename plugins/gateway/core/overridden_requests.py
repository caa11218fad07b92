"""Writes the request for a target with overrides, after `Overrides.of_client` has changed the client's.

Each remaining override goes one of four ways:

- A member that no client API has is the provider's own. It is written last, and no rule changes it.
- A member that the codec can carry goes into the client's request.
- A member that only the provider's API has goes into the translated request, before the model's rules apply.
- Any other member is left out by name, or refused if it would change the answer.
"""

from collections.abc import Callable, Container, Mapping
from dataclasses import replace
from typing import Any, Final, cast

from plugins.gateway.core.compaction import SummaryCodec, summary_request
from plugins.gateway.core.errors import ApiError
from plugins.gateway.core.fitting import fit
from plugins.gateway.core.member_forms import apis_with
from plugins.gateway.core.model_rules import Accepted
from plugins.gateway.core.overrides import COMMON, Overrides
from plugins.gateway.core.reading import Codec, Outgoing, reading_client_input
from plugins.gateway.core.reasoning_overrides import EFFORT_PATHS
from plugins.gateway.core.tables import merged, with_member, without_member, without_names
from plugins.gateway.core.translation import schemas
from plugins.gateway.core.translation.claude_rules import MODEL_FIELDS
from plugins.gateway.core.translation.codec import READERS, TranslatingCodec
from plugins.gateway.core.translation.conversation import API_NAMES, Api
from plugins.gateway.core.translation.converse_requests import CLAUDE_FIELDS, is_metadata
from plugins.gateway.core.translation.efforts import is_thinking, reasoning_of
from plugins.gateway.core.translation.settings import CHANGES_ANSWER, PLACES, asks_for_something
from plugins.gateway.core.usage import nested

_Members = dict[str, Any]
Write = Callable[[Codec, _Members], Outgoing]
"""Has a codec write a client's request for the target."""

_TRANSLATABLE: Final = (*READERS, "responses/compact", "embeddings")
_INSTRUCTIONS: Final = {"responses": "instructions", "messages": "system"}
_SHAPES_ANSWER: Final = ("tools", "tool_choice", "response_format", *_INSTRUCTIONS.values())
_NOT_FOR_SUMMARIES: Final = frozenset((*COMMON, *_SHAPES_ANSWER, "stop", "web_search_options"))
_UNREAD: Final = {"responses": ("store", "metadata", "include"), "messages": ("metadata",)}
"""Members that the reader of a client's API does not pass on."""
_SAMPLING: Final = ("top_k", "seed", "presence_penalty", "frequency_penalty")


def overridden_request(
    overrides: Overrides, endpoint: str, codec: Codec, body: _Members, write: Write, accepted: Accepted | None
) -> Outgoing:
    """The request as the target gets it. Raises `ApiError` 400 if the target cannot take it."""
    if isinstance(codec, SummaryCodec):
        overrides = overrides.without(_NOT_FOR_SUMMARIES)
        endpoint = "responses"
        codec = codec.inner
        with reading_client_input():
            body = overrides.of_client(endpoint, summary_request(body, overrides.destination.model))
    plan = _Plan(overrides, endpoint, codec, body)
    if endpoint in _TRANSLATABLE:
        with reading_client_input():
            plan.place_all()
    outgoing = write(codec, plan.body)
    for added in plan.added:
        outgoing.content = added.of_provider(outgoing.content)
    if accepted is not None:
        fit(outgoing, accepted)
    outgoing.content = plan.own.of_provider(outgoing.content)
    outgoing.left_out = tuple(dict.fromkeys((*outgoing.left_out, *plan.left_out)))
    return outgoing


class _Plan:
    """Sorts the overrides into the client's `body`, those `added` after the codec, and the provider's `own`."""

    def __init__(self, overrides: Overrides, endpoint: str, codec: Codec, body: _Members) -> None:
        self.body = body
        self.added: list[Overrides] = []
        self.own = overrides.without(overrides.written_by_client(endpoint))
        self.left_out: list[str] = []
        self._destination = overrides.destination
        self._values = overrides.values
        self._endpoint = endpoint
        self._api: str = endpoint
        if isinstance(codec, TranslatingCodec):
            self._api = codec.api
        elif endpoint == "embeddings" and self._destination.dialect not in ("openai", "azure"):
            self._api = ""
        elif self._destination.dialect == "bedrock" and not self._destination.is_claude_at_bedrock:
            self._api = "converse"

    def place_all(self) -> None:
        if self._api == "messages" and self._destination.is_claude_at_bedrock:
            self.own = replace(self.own, forced=_for_invoke(self.own.forced), defaults=_for_invoke(self.own.defaults))
        if self._endpoint in READERS and not self._destination.may_take("thinking") and "thinking" in self._values:
            self.own = self.own.without(("thinking",))
            self._thinking_as_effort()
        if self._endpoint in ("messages", "responses") and self._values.get("n", 1) != 1:
            self.left_out.append("n")
        for name, value in self.own.values.items():
            if apis := apis_with(name, value):
                others = self.own.without((name,))
                one = self.own.without({*others.values, *others.removed})
                self.own = others
                self._place(name, one, apis)
        if self._endpoint == self._api == "messages":
            self._keep_to_messages()

    def _place(self, name: str, one: Overrides, apis: Container[str]) -> None:
        value = one.values[name]
        is_taken = self._api in apis or self._destination.may_take(name)
        if name in ("thinking", "reasoning") and not one.forced and self._stops_thinking() and _thinks(value):
            return
        if self._endpoint not in READERS:
            if is_taken:
                self.body = one.with_own(self.body)
            else:
                self.left_out.append(name)
        elif name in _INSTRUCTIONS.values() and self._api not in apis and isinstance(value, str):
            self._put_instructions(value, is_forced=bool(one.forced or one.removed))
        elif self._api == self._endpoint:
            self._place_untranslated(name, one, is_taken=is_taken)
        elif self._is_translated(name):
            self.body = one.with_own(self.body)
        elif is_taken:
            self._add(name, one)
        elif self._api == "converse" and name == "metadata" and is_metadata(value):
            self.added.append(_moved(one, name, ("requestMetadata",)))
        elif self._destination.is_claude_at_bedrock and name == "output_config" and list(value) == ["effort"]:
            self.added.append(_moved(one, name, ("outputConfig",)))
        elif self._endpoint in apis and name not in _UNREAD.get(self._endpoint, ()):
            self.body = one.with_own(self.body)
        else:
            self._leave_out(name, value)

    def _place_untranslated(self, name: str, one: Overrides, *, is_taken: bool) -> None:
        if is_taken:
            self.body = one.with_own(self.body)
        elif place := PLACES[cast(Api, self._api)].get(name):
            self.body = _moved(one, name, tuple(place.split("."))).with_own(self.body)
        else:
            self._leave_out(name, one.values[name])

    def _is_translated(self, name: str) -> bool:
        """Whether the translation has a place for a member, even if the client's API lacks it."""
        if self._destination.is_claude_at_bedrock and name in CLAUDE_FIELDS:
            return True
        return name in PLACES[cast(Api, self._api)] and name not in _UNREAD.get(self._endpoint, ())

    def _add(self, name: str, one: Overrides) -> None:
        if name in _SAMPLING:
            # The translation would leave out the client's value, to which a default has to yield.
            one = Overrides({name: one.with_own(self.body)[name]})
            self.body = without_names(self.body, (name,))
        self.added.append(one)

    def _leave_out(self, name: str, value: Any) -> None:
        if name in CHANGES_ANSWER or name in _SHAPES_ANSWER:
            if asks_for_something(name, value):
                raise self._refusal(name)
        elif value is not False:
            self.left_out.append(name)

    def _refusal(self, name: str) -> ApiError:
        message = (
            f"The overrides of this model set {name}, which has no equivalent in the API of "
            f"{API_NAMES[cast(Api, self._api)]}. Take {name} out of this target's overrides."
        )
        return ApiError(400, "unsupported_parameter", message, param=name)

    def _stops_thinking(self) -> bool:
        effort = nested(self.body, *EFFORT_PATHS.get(self._endpoint, ()))
        return bool(effort == "none" or nested(self.body, "thinking", "type") == "disabled")

    def _thinking_as_effort(self) -> None:
        """No translation reads the `thinking` of a request that is passed on in one of OpenAI's APIs."""
        thinking = self.body.get("thinking")
        if self._api != self._endpoint or self._api == "messages" or thinking is None:
            return
        self.body = without_names(self.body, ("thinking",))
        path = EFFORT_PATHS[self._endpoint]
        reasoning = reasoning_of(thinking, nested(self.body, *path)) if is_thinking(thinking) else None
        if reasoning is None:
            self.left_out.append("thinking")
        else:
            self.body = with_member(self.body, path, reasoning.effort)

    def _put_instructions(self, text: str, *, is_forced: bool) -> None:
        if name := _INSTRUCTIONS.get(self._endpoint):
            if is_forced or not self.body.get(name):
                self.body = self.body | {name: text}
            return
        others = [each for each in self.body["messages"] if each.get("role") not in ("system", "developer")]
        if is_forced or len(others) == len(self.body["messages"]):
            self.body = self.body | {"messages": [{"role": "system", "content": text}, *others]}

    def _keep_to_messages(self) -> None:
        """Messages lack some of the tiers and formats that an override may have given them."""
        is_foreign = self.body.get("service_tier") not in (None, "auto", "standard_only")
        if is_foreign and "service_tier" in self._values and not self._destination.may_take("service_tier"):
            self.body = without_names(self.body, ("service_tier",))
            self.left_out.append("service_tier")
        if "response_format" not in self._values:
            return
        for path in (("output_format",), ("output_config", "format")):
            form = nested(self.body, *path)
            if form is None or form.keys() == {"type", "schema"}:
                continue
            schema = _enforceable(form.get("schema"))
            if schema is not None:
                self.body = with_member(self.body, path, {"type": "json_schema", "schema": schema})
            elif self._destination.may_take("response_format"):
                self.body = without_member(self.body, path) | {"response_format": self._values["response_format"]}
            else:
                raise self._refusal("response_format")


def _enforceable(schema: schemas.Schema | None) -> schemas.Schema | None:
    try:
        return None if schema is None else schemas.for_claude(schema)
    except schemas.Unenforceable:
        return None


def _thinks(value: Any) -> bool:
    """Whether a provider's own `thinking` or `reasoning` leaves the thinking on."""
    is_off = nested(value, "type") == "disabled" or nested(value, "enabled") is False
    return not is_off and nested(value, "effort") != "none"


def _moved(one: Overrides, name: str, path: tuple[str, ...]) -> Overrides:
    """The override of one parameter, for another place."""
    forced = with_member({}, path, one.forced[name]) if one.forced else {}
    defaults = with_member({}, path, one.defaults[name]) if one.defaults else {}
    return Overrides(forced, defaults)


def _for_invoke(parameters: Mapping[str, Any]) -> Mapping[str, Any]:
    fields = parameters.get(MODEL_FIELDS)
    return merged(fields, without_names(parameters, [MODEL_FIELDS])) if isinstance(fields, dict) else parameters
