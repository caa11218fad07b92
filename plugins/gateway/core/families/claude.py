"""Anthropic's Claude models, under the ids of every provider.

Unless a rule names another, the sources are Anthropic's pages "Models overview", "Thinking" and "Effort",
and its migration guides.
"""

import re
from dataclasses import dataclass, replace
from functools import lru_cache
from typing import Final

from plugins.gateway.core.descriptions import Family, Rule, TraitRule
from plugins.gateway.core.model_rules import Accepted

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
WITHOUT_SYSTEM_TURNS: Final = re.compile(r"claude-(3|[a-z]+-4(?![-.][89])|sonnet-5(?![-.]\d\d?\b))")
"""These models refuse a system message inside a conversation, or ignore it."""
BINDS_THOUGHTS: Final = re.compile(r"claude-[a-z]+-(5-[1-9]|[6-9]|1\d)(?!\d)")
"""These models refuse their own thoughts once the instructions or the tools have changed."""
STOP_MODES: Final = ("disabled", "between_tools")
"""The types of `thinking` that switch it off."""
_MODELS_KEPT_MAX: Final = 1024


@dataclass(frozen=True, slots=True)
class Claude:
    """The rules of one model. The defaults are for a model that is newer than this table, and refuse nothing."""

    tokens_default: int = MAX_TOKENS
    tokens_max: int | None = None
    takes_budget: bool = True
    is_adaptive: bool = True
    takes_effort: bool = True
    thinks_unasked: bool = True
    """Whether it thinks if a request has no `thinking`."""
    stop_modes: tuple[str, ...] = STOP_MODES
    thinks_when_forced: bool = True
    """Whether every provider takes its adaptive thinking beside a forced tool. Bedrock refuses that before 4.8."""


@dataclass(frozen=True, slots=True, kw_only=True)
class _Version:
    """`names` matches the text after `claude-`, with dashes for dots."""

    names: str
    claude: Claude


_ON_REQUEST: Final = Claude(tokens_max=128_000, thinks_unasked=False, stop_modes=("disabled",))
_WITH_BUDGET: Final = replace(_ON_REQUEST, is_adaptive=False, takes_effort=False)
_WITHOUT_THINKING: Final = replace(_WITH_BUDGET, tokens_default=MAX_TOKENS_OF_CLAUDE_3, takes_budget=False)
_FIFTH: Final = Claude(tokens_max=128_000, takes_budget=False, stop_modes=("disabled",))
_NO_MINOR: Final = r"(?!-\d\d?\b)"
"""A date may follow a version."""
_VERSIONS: Final = (
    _Version(names=r"instant|v?[12]\b", claude=replace(_WITHOUT_THINKING, tokens_max=None)),
    _Version(names=r"3-[hos]", claude=replace(_WITHOUT_THINKING, tokens_max=MAX_TOKENS_OF_CLAUDE_3)),
    _Version(names=r"3-5", claude=replace(_WITHOUT_THINKING, tokens_max=8192)),
    # Above 64,000 tokens it needs a beta header.
    _Version(names=r"3-7", claude=_WITH_BUDGET),
    _Version(names=rf"4-opus|opus-4(-[01])?\b{_NO_MINOR}", claude=replace(_WITH_BUDGET, tokens_max=32_000)),
    _Version(names=r"opus-4-5\b", claude=replace(_WITH_BUDGET, tokens_max=64_000, takes_effort=True)),
    _Version(names=rf"4-sonnet|[a-z]+-4(-[015])?\b{_NO_MINOR}", claude=replace(_WITH_BUDGET, tokens_max=64_000)),
    _Version(names=r"[a-z]+-4-6\b", claude=replace(_ON_REQUEST, thinks_when_forced=False)),
    _Version(names=r"[a-z]+-4-7\b", claude=replace(_ON_REQUEST, takes_budget=False, thinks_when_forced=False)),
    _Version(names=r"[a-z]+-4-8\b", claude=replace(_ON_REQUEST, takes_budget=False)),
    _Version(names=rf"((opus|sonnet)-5|haiku-5-5)\b{_NO_MINOR}", claude=_FIFTH),
    _Version(names=r"sonnet-5-5\b", claude=replace(_FIFTH, stop_modes=("between_tools",))),
    _Version(
        names=rf"((fable|mythos)-5(-[12])?|opus-5-[56]|sonnet-5-6)\b{_NO_MINOR}", claude=replace(_FIFTH, stop_modes=())
    ),
    _Version(names="", claude=Claude()),
)
"""The first match counts."""

FAMILY: Final = Family(
    rules=(
        Rule(
            models=r"claude-(?!instant|v?[123]\b|(haiku|sonnet|opus)-3)",
            accepted=Accepted(thinks=True),
            source='Anthropic, "Thinking"',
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
