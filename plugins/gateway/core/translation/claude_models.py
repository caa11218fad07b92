"""What each Claude model takes, under the ids of Anthropic, Bedrock, Vertex and OpenRouter.

The sources are Anthropic's pages "Models overview", "Thinking" and "Effort", and its migration guides.
"""

import re
from dataclasses import dataclass, replace
from functools import lru_cache
from typing import Final

MAX_TOKENS: Final = 16_384
"""The limit for a client that sends none. Messages demand a limit, and Converse may stop at 4,096 without one."""
MAX_TOKENS_OF_CLAUDE_3: Final = 4096
"""The most that its first models take."""
_MODELS_KEPT_MAX: Final = 1024
_THREE: Final = ("low", "medium", "high")


@dataclass(frozen=True, slots=True)
class Claude:
    """The rules of one model. The defaults are for a model that is newer than this table, and refuse nothing."""

    tokens_default: int = MAX_TOKENS
    tokens_max: int | None = None
    takes_budget: bool = True
    is_adaptive: bool = True
    can_stop_thinking: bool = True
    efforts: tuple[str, ...] = (*_THREE, "xhigh", "max")
    thinks_when_forced: bool = True
    """Whether every provider takes its adaptive thinking beside a forced tool. Bedrock refuses that before 4.8."""


_WITH_BUDGET: Final = Claude(tokens_max=64_000, is_adaptive=False, efforts=())
_WITHOUT_THINKING: Final = Claude(MAX_TOKENS_OF_CLAUDE_3, takes_budget=False, is_adaptive=False, efforts=())
_ADAPTIVE: Final = Claude(tokens_max=128_000, takes_budget=False)
_NO_MINOR: Final = r"(?!-\d\d?\b)"
"""A date may follow a version."""
_MODELS: Final = {
    r"instant|v?[12]\b": _WITHOUT_THINKING,
    r"3-[hos]": replace(_WITHOUT_THINKING, tokens_max=MAX_TOKENS_OF_CLAUDE_3),
    r"3-5": replace(_WITHOUT_THINKING, tokens_max=8192),
    # Above 64,000 tokens it needs a beta header.
    r"3-7": replace(_WITH_BUDGET, tokens_max=128_000),
    rf"4-opus|opus-4(-[01])?\b{_NO_MINOR}": replace(_WITH_BUDGET, tokens_max=32_000),
    r"opus-4-5\b": replace(_WITH_BUDGET, efforts=_THREE),
    rf"4-sonnet|[a-z]+-4(-[015])?\b{_NO_MINOR}": _WITH_BUDGET,
    r"[a-z]+-4-6\b": Claude(tokens_max=128_000, efforts=(*_THREE, "max"), thinks_when_forced=False),
    r"[a-z]+-4-7\b": replace(_ADAPTIVE, thinks_when_forced=False),
    r"(fable|mythos)-5\b|(opus|sonnet)-5-5\b": replace(_ADAPTIVE, can_stop_thinking=False),
    r"mythos-preview": Claude(can_stop_thinking=False),
    r"[a-z]+-(4-8|5)\b": _ADAPTIVE,
    r"": Claude(),
}
"""By the text after `claude-`. The first match counts."""


@lru_cache(_MODELS_KEPT_MAX)
def claude_of(model: str) -> Claude | None:
    """The model's rules, or None if its id does not name Claude."""
    _, found, name = model.lower().replace(".", "-").rpartition("claude-")
    if not found:
        return None
    return next(claude for names, claude in _MODELS.items() if re.match(names, name))
