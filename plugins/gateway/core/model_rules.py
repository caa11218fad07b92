"""The rules that say what one model accepts. `accepted` finds a model's rules, and `fitting` applies them.

They have only what no refusal can teach. A hint that a model refuses needs no rule: see `lessons`.
"""

import math
import re
from collections.abc import Mapping
from dataclasses import dataclass, field, fields, replace
from functools import cached_property
from typing import Any, Final, Literal

from plugins.gateway.core.descriptions import ChatVariant
from plugins.gateway.core.needs import Need
from plugins.gateway.core.providers import described
from plugins.gateway.core.translation.namespaces import all_tools

OpenAiApi = Literal["chat", "responses"]
BOTH: Final[tuple[OpenAiApi, ...]] = ("chat", "responses")
Trait = Literal[
    # It checks the signatures of earlier thoughts, and writes to its prompt cache only on request.
    "claude",
    # It refuses an earlier tool call that has neither its signature nor a placeholder.
    "demands_signatures",
    # The limit on tokens does not cover reasoning.
    "thinks_beyond_limit",
    # It counts a picture 33 times as high as others do.
    "costly_pictures",
    # Its input includes the sound of its earlier answers, which a request names only by id.
    "hears_answers",
    # Its usage lacks the searches that it charges for.
    "uncounted_searches",
    # It searches the web or runs tools, although the request names none.
    "has_own_tools",
    # It may ignore `stream`, and answer with JSON or text.
    "never_streams",
    # It refuses a system message that is not the first message.
    "one_system_message",
]
"""A fact about a model that its bill, its history or its route depends on."""

# Groups of names that the descriptions share.
OLD_MAX_TOKENS: Final = {"max_completion_tokens": "max_tokens"}
NEWER_HINTS: Final = (
    *("stream_options", "store", "safety_identifier", "verbosity", "web_search_options"),
    *("prompt_cache_retention", "prompt_cache_options"),
)
"""Hints of OpenAI's that the variants of its API lack."""
NEWER_FEATURES: Final = ("audio", "modalities", "moderation")
"""Features of OpenAI's that the variants of its API lack."""
CACHE_MARKERS: Final = ("cache_control", "prompt_cache_breakpoint")
REASONING: Final = ("reasoning_content", "reasoning")
OF_OTHERS: Final = ("extra_content", "reasoning_details", "executed_tools", "provider_specific_fields")
OF_ANSWERS: Final = (
    *("refusal", "annotations", "audio", "index", "parsed", "parsed_arguments"),
    *(*OF_OTHERS, *CACHE_MARKERS),
)
"""Members that clients send back with the conversation, from an answer of any provider."""

_ADDING_UP: Final = ("dropped", "dropped_of_messages", "refused", "hosted_tools")
_MARKS_OF_STRUCTURE: Final = (b'"type"', b'"tool_calls"', b'"developer"', b'"name"', b'"stop"', b"null")
"""A conversation of plain texts has none of these."""
_CAMEL_CASE: Final = {"top_p": "topP", "top_k": "topK"}


def spellings_of(name: str) -> tuple[str, ...]:
    """The names of a parameter in the providers' APIs."""
    return (name, _CAMEL_CASE[name]) if name in _CAMEL_CASE else (name,)


@dataclass(frozen=True)
class Accepted:
    """The request adjustments that one model needs."""

    renamed: Mapping[str, str] = field(default_factory=dict)
    dropped: tuple[str, ...] = ()
    """Parameters that the model ignores, or that its provider's API lacks."""
    dropped_of_messages: tuple[str, ...] = ()
    """Members of messages, of their parts and of their tool calls."""
    thinks: bool = False
    """It may be silent for minutes before its first token."""
    batch_max: int | None = None
    """How many texts it embeds in one request."""
    batch_bytes_max: float = math.inf
    """How large those texts may be together."""
    apis: tuple[OpenAiApi, ...] = BOTH
    """OpenAI's APIs that it has. Requests for another API are translated into the first."""
    lacks: frozenset[Need] = frozenset()
    """Other targets are asked first for requests that need these."""
    refused: tuple[str, ...] = ()
    """Parameters that it lacks, and that would change the answer."""
    dropped_values: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    """Hints that it has, with the values that it refuses."""
    output_max: int | None = None
    """The most tokens that a request may ask for."""
    without_thinking: Mapping[str, Any] = field(default_factory=dict)
    """The members of Chat Completions that replace the effort "none"."""
    when_translated: Mapping[str, Any] = field(default_factory=dict)
    """Members for the requests that the gateway writes itself."""
    reasoning_member: str = ""
    """The name under which it takes earlier reasoning back, if it takes only one of the two usual names."""
    variant: str | None = None
    """The provider whose `chat_variant` it speaks. `accepted_by` sets this."""
    hosted_tools: tuple[str, ...] = ()
    """Types of tools that the provider runs itself. A Responses request with one of them is not translated."""

    def plus(self, other: "Accepted") -> "Accepted":
        """These rules with the other's. Lists of names and `lacks` add up, and any other given value replaces ours."""
        changes: dict[str, Any] = {"lacks": self.lacks | other.lacks}
        for name in _ADDING_UP:
            changes[name] = getattr(self, name) + getattr(other, name)
        defaults = Accepted()
        for each in fields(self):
            if getattr(other, each.name) != getattr(defaults, each.name):
                changes.setdefault(each.name, getattr(other, each.name))
        return replace(self, **changes)

    @cached_property
    def chat_variant(self) -> ChatVariant | None:
        return described(self.variant or "").chat_variant

    def has_hosted_tool(self, body: Mapping[str, Any]) -> bool:
        """Whether a Responses request has one of the `hosted_tools`."""
        return bool(self.hosted_tools) and any(tool.get("type") in self.hosted_tools for tool in all_tools(body))

    @cached_property
    def names(self) -> tuple[bytes, ...]:
        """The pieces of JSON to look for. A request with none of them needs no adjustment, except for `output_max`."""
        given = (
            *self.renamed,
            *self.dropped,
            *self.dropped_of_messages,
            *self.refused,
            *self.dropped_values,
            *(("reasoning_effort",) if self.without_thinking else ()),
            *(("reasoning_content", "reasoning") if self.reasoning_member else ()),
            *(self.chat_variant.marks if self.chat_variant else ()),
        )
        quoted = tuple(b'"%b"' % name.encode() for each in dict.fromkeys(given) for name in spellings_of(each))
        return (*_MARKS_OF_STRUCTURE, *quoted) if self.variant else quoted

    @cached_property
    def any_name(self) -> re.Pattern[bytes]:
        """Finds any of the `names` in one pass over a request."""
        return re.compile(b"|".join(map(re.escape, self.names)))
