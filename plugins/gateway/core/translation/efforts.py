"""Converts between reasoning efforts and token budgets, for each model family."""

from collections.abc import Collection
from typing import Any, Final

from plugins.gateway.core.families.claude import STOP_MODES, claude_of
from plugins.gateway.core.translation.conversation import Reasoning

EFFORTS: Final = ("none", "minimal", "low", "medium", "high", "xhigh", "max")
THREE: Final = dict(zip(EFFORTS, ("low", "low", "low", "medium", "high", "high", "high"), strict=True))
"""For models that know three of them."""
BUDGETS: Final = {"low": 1024, "medium": 4096, "high": 16384}
"""Thinking budgets in tokens, for models that take a budget. Their minimum is 1,024."""


def has_budget(model: str) -> bool:
    """Whether this Claude model takes a token budget instead of an effort."""
    claude = claude_of(model)
    return claude is not None and claude.takes_budget and not claude.is_adaptive


def budget_of(reasoning: Reasoning, tokens_max: int | None) -> int | None:
    """Tokens to think with, fewer than the answer may have in all; None when that is too few."""
    wanted = reasoning.budget or BUDGETS[THREE.get(reasoning.effort, "medium")]
    budget = min(wanted, (tokens_max or 2**31) - 1)
    return budget if budget >= BUDGETS["low"] else None


def adaptive(reasoning: Reasoning) -> dict[str, str]:
    """Claude's `thinking` without a budget. Some models hide their thoughts unless they are asked for them."""
    return {"type": "adaptive"} | ({"display": "summarized"} if reasoning.is_shown else {})


def effort_of(budget: int) -> str:
    """The effort that corresponds to a token budget."""
    return next((effort for effort, tokens in BUDGETS.items() if budget <= tokens), "high")


def nearest_effort(effort: str, efforts: Collection[str]) -> str:
    """The nearest of a model's efforts. Of two, the one toward "high" wins. An unknown word counts as "medium"."""

    def distance(other: str) -> tuple[bool, int, int, int]:
        stops_unasked = other == "none" != effort
        rank = _rank_of(other)
        return stops_unasked, abs(rank - _rank_of(effort)), abs(rank - _rank_of("high")), rank

    return min(efforts, key=distance)


def _rank_of(effort: str) -> int:
    return EFFORTS.index(effort if effort in EFFORTS else "medium")


def is_thinking(value: Any) -> bool:
    """Whether a value has the shape of the `thinking` of Messages."""
    if not isinstance(value, dict):
        return False
    return isinstance(value.get("type"), str) and isinstance(value.get("budget_tokens"), int | None)


def reasoning_of(thinking: dict[str, Any], effort: Any) -> Reasoning | None:
    """What a `thinking` and an effort ask for together. None if the client has sent neither."""
    kind = thinking.get("type")
    budget = thinking.get("budget_tokens")
    if kind in STOP_MODES or budget == 0:
        return Reasoning("none")
    if kind is None and effort is None:
        return None
    is_shown = None if kind is None else thinking.get("display") != "omitted"
    return Reasoning(str(effort or (effort_of(budget) if budget else "medium")), budget, is_shown)
