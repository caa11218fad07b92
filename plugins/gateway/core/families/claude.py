"""Anthropic's Claude models, under the ids of every provider.

Unless a rule names another, the sources are Anthropic's pages "Models overview", "Thinking" and "Effort",
and its migration guides.
"""

import re
from dataclasses import dataclass
from functools import lru_cache
from typing import Final

from plugins.gateway.core.descriptions import Family, Rule, TraitRule
from plugins.gateway.core.model_rules import THREE_EFFORTS, Accepted

MAX_TOKENS: Final = 16_384
"""The limit for a client that sends none. Messages demand a limit, and Converse may stop at 4,096 without one."""
MAX_TOKENS_OF_CLAUDE_3: Final = 4096
"""The most that its first models take."""
UNFORCED: Final = re.compile(r"claude-((fable|mythos)-5-[1-9]|(opus|sonnet)-5-[5-9]|[a-z]+-([6-9]|1\d))(?!\d)")
"""These models refuse a forced tool choice."""
WITHOUT_SCHEMAS: Final = re.compile(r"claude-(3|(opus|sonnet)-4(-0|[-@]2025|$))")
"""These models have structured outputs at no provider. The source is the page "Structured outputs"."""
WITHOUT_PREFILL: Final = re.compile(r"claude-[a-z]+-(4-[6-9]|[5-9]|1\d)(?!\d)")
"""These models refuse a conversation that ends with their own message."""
WITHOUT_SYSTEM_TURNS: Final = re.compile(r"claude-(3|[a-z]+-4(?![-.][89]))")
"""These models take no system messages inside a conversation."""
BINDS_THOUGHTS: Final = re.compile(r"claude-[a-z]+-(5-[1-9]|[6-9]|1\d)(?!\d)")
"""These models refuse their own thoughts once the instructions or the tools have changed."""
THINKS_UNASKED: Final = re.compile(r"claude-(fable|mythos|[a-z]+-([5-9]|1\d\b))")
"""These models think if a request has no `thinking`."""
_MODELS_KEPT_MAX: Final = 1024


@dataclass(frozen=True, slots=True)
class Claude:
    """The rules of one model. The defaults are for a model that is newer than this table, and refuse nothing."""

    tokens_default: int = MAX_TOKENS
    tokens_max: int | None = None
    takes_budget: bool = True
    is_adaptive: bool = True
    can_stop_thinking: bool = True
    efforts: tuple[str, ...] = (*THREE_EFFORTS, "xhigh", "max")
    thinks_when_forced: bool = True
    """Whether every provider takes its adaptive thinking beside a forced tool. Bedrock refuses that before 4.8."""


@dataclass(frozen=True, slots=True, kw_only=True)
class _Version:
    """`names` matches the text after `claude-`, with dashes for dots."""

    names: str
    claude: Claude


def _without_thinking(tokens_max: int | None) -> Claude:
    return Claude(
        tokens_default=MAX_TOKENS_OF_CLAUDE_3, tokens_max=tokens_max, takes_budget=False, is_adaptive=False, efforts=()
    )


def _with_budget(tokens_max: int, efforts: tuple[str, ...] = ()) -> Claude:
    return Claude(tokens_max=tokens_max, is_adaptive=False, efforts=efforts)


_NO_MINOR: Final = r"(?!-\d\d?\b)"
"""A date may follow a version."""
_VERSIONS: Final = (
    _Version(names=r"instant|v?[12]\b", claude=_without_thinking(tokens_max=None)),
    _Version(names=r"3-[hos]", claude=_without_thinking(tokens_max=MAX_TOKENS_OF_CLAUDE_3)),
    _Version(names=r"3-5", claude=_without_thinking(tokens_max=8192)),
    # Above 64,000 tokens it needs a beta header.
    _Version(names=r"3-7", claude=_with_budget(tokens_max=128_000)),
    _Version(names=rf"4-opus|opus-4(-[01])?\b{_NO_MINOR}", claude=_with_budget(tokens_max=32_000)),
    _Version(names=r"opus-4-5\b", claude=_with_budget(tokens_max=64_000, efforts=THREE_EFFORTS)),
    _Version(names=rf"4-sonnet|[a-z]+-4(-[015])?\b{_NO_MINOR}", claude=_with_budget(tokens_max=64_000)),
    _Version(
        names=r"[a-z]+-4-6\b",
        claude=Claude(tokens_max=128_000, efforts=(*THREE_EFFORTS, "max"), thinks_when_forced=False),
    ),
    _Version(names=r"[a-z]+-4-7\b", claude=Claude(tokens_max=128_000, takes_budget=False, thinks_when_forced=False)),
    _Version(
        names=r"(fable|mythos)-5\b|(opus|sonnet)-5-5\b",
        claude=Claude(tokens_max=128_000, takes_budget=False, can_stop_thinking=False),
    ),
    _Version(names=r"mythos-preview", claude=Claude(can_stop_thinking=False)),
    _Version(names=r"[a-z]+-(4-8|5)\b", claude=Claude(tokens_max=128_000, takes_budget=False)),
    _Version(names="", claude=Claude()),
)
"""The first match counts."""

FAMILY: Final = Family(
    rules=(
        Rule(
            models=r"claude-(fable|mythos|(opus|sonnet|haiku)-(4[-.][7-9]|[5-9]|\d\d)(?!\d))",
            accepted=Accepted(dropped=("temperature", "top_p", "top_k"), thinks=True),
            source='Anthropic, "Migration guide"',
        ),
        Rule(
            models=r"claude-(opus|sonnet|haiku)-4[-.][156](?!\d)",
            accepted=Accepted(one_of=("temperature", "top_p"), thinks=True),
            source='Anthropic, "Migration guide"',
        ),
    ),
    traits=(TraitRule(models="claude", trait="claude", source='Anthropic, "Thinking" and "Prompt caching"'),),
)


@lru_cache(_MODELS_KEPT_MAX)
def claude_of(model: str) -> Claude | None:
    """The model's rules, or None if its id does not name Claude."""
    _, found, name = model.lower().replace(".", "-").rpartition("claude-")
    if not found:
        return None
    return next(version.claude for version in _VERSIONS if re.match(version.names, name))
