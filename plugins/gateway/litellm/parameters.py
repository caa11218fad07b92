"""Turns a deployment's request parameters into overrides, and finds those that would not arrive.

The gateway translates overrides. So this module lets it write a request with and without a parameter, and compares.
"""

from collections.abc import Mapping
from typing import Any, Final

from plugins.gateway.config.providers import NOT_OVERRIDDEN
from plugins.gateway.core.accepted import BOTH, accepted_by
from plugins.gateway.core.catalog import KNOWN
from plugins.gateway.core.destination import Destination
from plugins.gateway.core.dialects.table import codec_of, dialect_of
from plugins.gateway.core.errors import ApiError
from plugins.gateway.core.families import gemini, gpt
from plugins.gateway.core.overrides import COMMON, Overrides, common_name, overridden_request
from plugins.gateway.core.providers import described, wire_format_of
from plugins.gateway.core.reading import Codec, Outgoing, make_request
from plugins.gateway.core.tables import merged
from plugins.gateway.core.translation.claude_rules import MODEL_FIELDS
from plugins.gateway.core.translation.efforts import EFFORTS, has_budget
from plugins.gateway.core.usage import nested
from plugins.gateway.litellm.providers import Model
from plugins.gateway.litellm.secrecy import may_print
from plugins.gateway.litellm.source import Table

_Members = dict[str, Any]
_COUNTS: Final = ("max_tokens", "max_completion_tokens", "n", "dimensions")
_SAMPLING: Final = (
    *("temperature", "top_p", "top_k", "min_p", "seed"),
    *("frequency_penalty", "presence_penalty", "repetition_penalty"),
)
_TYPES: Final[Mapping[str, tuple[type, ...]]] = {
    **dict.fromkeys(_COUNTS, (int,)),
    **dict.fromkeys(_SAMPLING, (int, float)),
    **dict.fromkeys(("reasoning_effort", "verbosity", "service_tier", "user", "safety_identifier"), (str,)),
    **dict.fromkeys(("thinking", "response_format", "chat_template_kwargs", "provider", "guardrailConfig"), (dict,)),
    "stop": (str, list),
    "store": (bool,),
    "safety_settings": (list,),
}
_HINTS: Final = (*_SAMPLING, "reasoning_effort", "verbosity")
"""A model that lacks one of these gets a note. Any other parameter that does not arrive blocks."""
_IN_RESPONSES: Final = ("service_tier", "store", "user", "safety_identifier", "verbosity", "response_format")
_HELLO: Final[Mapping[str, _Members]] = {
    "chat": {"messages": [{"role": "user", "content": "Hello"}]},
    "messages": {"messages": [{"role": "user", "content": "Hello"}], "max_tokens": 1},
    "embeddings": {"input": "Hello"},
}
_OF_OTHER_SERVERS: Final = ("min_p", "repetition_penalty", "chat_template_kwargs", "provider")
"""Some servers of Chat Completions have these. No client API does, so the gateway sends them as written."""
_BUDGETS: Final = {"minimal": 1024, "low": 1024, "medium": 2048, "high": 4096, "xhigh": 8192, "max": 16384}
"""LiteLLM's thinking budget for each effort. The gateway's own are up to four times as high."""
_TOKENS_AFTER_THINKING: Final = 4096
"""Without a limit, LiteLLM gives Claude this many tokens beside its thinking budget."""
_DOES_NOT_ARRIVE: Final = "the gateway cannot send it to this model"


class Parameters:
    """The parameters of one deployment. `seller` is the known provider whose rules apply, or "".

    `needs_chat` says that one of them arrives only if the gateway asks the provider through Chat Completions.
    """

    def __init__(self, model: Model, seller: str, given: Table) -> None:
        self.needs_chat = False
        self._model = model
        self._seller = seller
        self._dialect = dialect_of(KNOWN[model.kind].dialect, model.name) if model.kind in KNOWN else "openai"
        self._wire_format = wire_format_of(self._dialect)
        self._only_parameters = model.in_litellm.parameters
        self._destination = Destination(self._dialect, seller, model.name)
        self._accepted = accepted_by(seller, model.name)
        self._apis = self._accepted.apis if self._accepted else BOTH
        self._defaults: _Members = {}
        self._forced: _Members = {}
        self._removed = self._take_removed(given)
        for name in _TYPES:
            if given.take(name) is not None and name not in self._removed:
                self._defaults = merged(self._defaults, self._checked(given, name))
        # In LiteLLM, a member of `extra_body` replaces the client's parameter.
        extra = given.table("extra_body")
        for name in extra:
            if name not in self._removed:
                self._forced = merged(self._forced, self._extra(extra, name))
        self._leave_room_after_thinking()

    def overrides(self) -> _Members:
        """The target's `overrides`."""
        defaults = _without_forced(self._defaults, self._forced)
        parts = {"default": defaults, "set": self._forced, "remove": self._removed}
        return {name: part for name, part in parts.items() if part}

    def _take_removed(self, given: Table) -> list[str]:
        removed = []
        for name in map(str, given.take("additional_drop_params", list) or ()):
            # `remove` takes no paths, and treats all names of the output limit as one.
            if name.isidentifier() and name not in NOT_OVERRIDDEN and common_name(name) != "max_tokens":
                removed.append(name)
            else:
                given.block("additional_drop_params", "the gateway cannot remove one of these parameters")
        return removed

    def _extra(self, extra: Table, name: str) -> _Members:
        """A member of `extra_body`, which is in the provider's form already."""
        is_limited = self._only_parameters is not None
        if name in _TYPES and (common_name(name) in COMMON or self._wire_format == "converse" or is_limited):
            return self._checked(extra, name)
        if name in NOT_OVERRIDDEN or common_name(name) in COMMON or is_limited:
            extra.block(name, _DOES_NOT_ARRIVE)
            return {}
        if not may_print(name, extra[name]):
            extra.block(name, "its value may be a secret, or TOML cannot hold it; add it to the overrides by hand")
            return {}
        member = {name: extra[name]}
        return {MODEL_FIELDS: member} if self._wire_format == "converse" else member

    def _checked(self, table: Table, name: str) -> _Members:
        """The overrides for a parameter of Chat Completions. Empty, with a finding, if it would not arrive."""
        value = table[name]
        if name in _COUNTS:
            count = table.number(name, 1)
            if count is None:
                return {}
            value = int(count)
        if not _is_readable(name, value):
            table.block(name, "the import cannot read or print its value; write a plain value of the usual type")
            return {}
        if common_name(name) == "max_tokens":
            return {"max_tokens": value}
        if name == "reasoning_effort" and self._takes_as_budget(value):
            return {"thinking": {"type": "enabled", "budget_tokens": _BUDGETS[value]}}
        if name == "safety_settings" and self._dialect == "gemini":
            return {"safetySettings": value}
        if name == "thinking" and not self._model.in_litellm.sends_thinking_budget:
            value = {"type": value["type"]}
        arrives = self._arrives(name, value)
        if not arrives and (name in _HINTS or (name == "n" and value == 1)):
            table.note(name, "ignored; the gateway does not send it to this model")
            return {}
        if not arrives or not self._arrives_through_every_api(table, name, value):
            table.block(name, _DOES_NOT_ARRIVE)
            return {}
        return {name: value}

    def _takes_as_budget(self, effort: str) -> bool:
        if self._dialect == "gemini":
            return self._model.name.startswith(gemini.WITH_BUDGET) and effort in ("low", "medium", "high")
        return self._wire_format in ("anthropic", "converse") and has_budget(self._model.name) and effort in _BUDGETS

    def _arrives_through_every_api(self, table: Table, name: str, value: Any) -> bool:
        """Some providers get Messages or Responses as they are. Where that would lose a parameter, choose Chat."""
        if name == "response_format" and self._dialect != "openai":
            return self._changes_request("messages", {name: value})
        if self._dialect != "openai" or "chat" not in self._apis or name in (*COMMON, "dimensions"):
            return True
        is_translated = name in _IN_RESPONSES or (name == "thinking" and not self._destination.may_take(name))
        if described(self._seller).messages_codec is None and (is_translated or "responses" not in self._apis):
            return True
        if self._seller and gpt.NO_CHAT_TOOLS.match(self._model.name):
            return False
        self.needs_chat = True
        table.note(name, 'its provider gets responses = "chat", so that it arrives from every API')
        return True

    def _arrives(self, name: str, value: Any) -> bool:
        """Whether the model gets a parameter in a request of the API that the parameter comes from."""
        if name == "safety_settings":
            return False
        if self._only_parameters is not None and name not in (*COMMON, *self._only_parameters):
            return False
        if name == "guardrailConfig":
            # Claude gets Messages through InvokeModel, which has only the model's own fields.
            return self._wire_format == "converse" and not self._destination.is_claude_by_converse
        if name in _OF_OTHER_SERVERS and (self._dialect != "openai" or "chat" not in self._apis):
            return False
        return self._changes_request("embeddings" if name == "dimensions" else "chat", {name: value})

    def _changes_request(self, endpoint: str, parameters: _Members) -> bool:
        codec = codec_of(self._dialect, endpoint, self._apis)
        if codec is None:
            return False
        try:
            return self._request(endpoint, codec, parameters) != self._request(endpoint, codec, {})
        except ApiError:
            return False

    def _request(self, endpoint: str, codec: Codec, parameters: _Members) -> bytes:
        overrides = Overrides(parameters).at(self._destination)
        body = overrides.of_client(endpoint, _HELLO[endpoint])
        return overridden_request(overrides, endpoint, codec, body, self._write, self._accepted).content

    def _write(self, codec: Codec, body: _Members) -> Outgoing:
        return make_request(codec, body, b"", self._model.name, stream=False)

    def _leave_room_after_thinking(self) -> None:
        """Keep LiteLLM's limit, which is lower than the gateway's."""
        if self._wire_format not in ("anthropic", "converse"):
            return
        members = merged(self._defaults, self._forced)
        budget = nested(members, "thinking", "budget_tokens")
        if isinstance(budget, int) and budget > 0:
            self._defaults.setdefault("max_tokens", budget + _TOKENS_AFTER_THINKING)


def _is_readable(name: str, value: Any) -> bool:
    if not isinstance(value, _TYPES[name]) or not may_print(name, value):
        return False
    if name == "reasoning_effort":
        return value in EFFORTS
    if name == "thinking":
        return nested(value, "type") in ("enabled", "disabled", "adaptive")
    return True


def _without_forced(defaults: _Members, forced: _Members) -> _Members:
    """A forced value leaves its default without effect. Tables are merged, so they stay."""
    return {name: value for name, value in defaults.items() if name not in forced or isinstance(value, dict)}
