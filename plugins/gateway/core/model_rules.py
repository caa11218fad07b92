"""The rules that say what one model accepts. `accepted` has the table of them, and `fitting` applies them."""

import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from functools import cached_property
from typing import Any, Final, Literal

from plugins.gateway.core.needs import Need
from plugins.gateway.core.translation.namespaces import all_tools

OpenAiApi = Literal["chat", "responses"]
BOTH: Final[tuple[OpenAiApi, ...]] = ("chat", "responses")
ChatVariant = Literal["groq", "mistral", "together", "deepseek"]
"""Providers whose Chat Completions differ from OpenAI's in the structure of messages and tools."""
Trait = Literal[
    "claude", "thinks_beyond_limit", "costly_pictures", "hears_answers", "uncounted_searches", "no_chat_tools"
]
"""A fact about a model that its bill or its history depends on. The rows of `accepted` explain each."""
_MARKS_OF_STRUCTURE: Final = (b'"type"', b'"tool_calls"', b'"developer"', b'"name"', b'"stop"', b"null")
"""A conversation of plain texts has none of these."""
_CAMEL_CASE: Final = {
    "top_p": "topP",
    "top_k": "topK",
    "presence_penalty": "presencePenalty",
    "frequency_penalty": "frequencyPenalty",
}


def spellings_of(name: str) -> tuple[str, ...]:
    """The names of a parameter in the providers' APIs."""
    return (name, _CAMEL_CASE[name]) if name in _CAMEL_CASE else (name,)


@dataclass(frozen=True)
class Accepted:
    """The request adjustments that one model needs."""

    renamed: Mapping[str, str] = field(default_factory=dict)
    dropped: tuple[str, ...] = ()
    """Hints that the model refuses."""
    dropped_thinking: tuple[str, ...] = ()
    """Hints that it refuses while `reasoning_effort` has it think."""
    one_of: tuple[str, str] | None = None
    """It takes only the first of these two, if both are given."""
    dropped_of_messages: tuple[str, ...] = ()
    """Members of messages, of their parts and of their tool calls."""
    thinks: bool = False
    """It may be silent for minutes before its first token."""
    batch_max: int | None = None
    """How many texts it embeds in one request."""
    apis: tuple[OpenAiApi, ...] = BOTH
    """OpenAI's APIs that it has. Requests for another API are translated into the first."""
    limited: Mapping[str, float] = field(default_factory=dict)
    """The highest values of numbers."""
    lacks: frozenset[Need] = frozenset()
    """Other targets are asked first for requests that need these."""
    refused: tuple[str, ...] = ()
    """Parameters that it lacks, and that would change the answer."""
    dropped_values: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    """Hints that it has, with the values that it refuses."""
    output_max: int | None = None
    """The most tokens that a request may ask for."""
    efforts: tuple[str, ...] | None = None
    """The values of `reasoning_effort` that it takes, from low to high. None means all."""
    without_thinking: Mapping[str, Any] = field(default_factory=dict)
    """The members that stand for the effort "none", if `efforts` lacks that."""
    when_translated: Mapping[str, Any] = field(default_factory=dict)
    """Members for the requests that the gateway writes itself."""
    reasoning_member: str = ""
    """The name under which it takes earlier reasoning back, if it takes only one of the two usual names."""
    variant: ChatVariant | None = None
    hosted_tools: tuple[str, ...] = ()
    """Types of tools that the provider runs itself. A Responses request with one of them is not translated."""

    def has_hosted_tool(self, body: Mapping[str, Any]) -> bool:
        """Whether a Responses request has one of the `hosted_tools`."""
        return bool(self.hosted_tools) and any(tool.get("type") in self.hosted_tools for tool in all_tools(body))

    @cached_property
    def names(self) -> tuple[bytes, ...]:
        """The pieces of JSON to look for. A request with none of them needs no adjustment, except for `output_max`."""
        given = (
            *self.limited,
            *self.renamed,
            *self.dropped,
            *self.dropped_thinking,
            *(self.one_of or ()),
            *self.dropped_of_messages,
            *self.refused,
            *self.dropped_values,
            *(("reasoning_effort", "reasoning") if self.efforts is not None else ()),
            *(("reasoning_content", "reasoning") if self.reasoning_member else ()),
            # The order of roles matters there.
            *(("assistant",) if self.variant == "mistral" else ()),
        )
        quoted = tuple(b'"%b"' % name.encode() for each in dict.fromkeys(given) for name in spellings_of(each))
        return (*_MARKS_OF_STRUCTURE, *quoted) if self.variant else quoted

    @cached_property
    def any_name(self) -> re.Pattern[bytes]:
        """Finds any of the `names` in one pass over a request."""
        return re.compile(b"|".join(map(re.escape, self.names)))
