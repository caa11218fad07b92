"""Converts between reasoning efforts and token budgets, for each model family."""

from typing import Any, Final

from plugins.gateway.core.families.claude import claude_of
from plugins.gateway.core.translation.conversation import Reasoning

EFFORTS: Final = ("none", "minimal", "low", "medium", "high", "xhigh", "max")
THREE: Final = {"minimal": "low", "low": "low", "medium": "medium", "high": "high", "xhigh": "high", "max": "high"}
"""For models that know three of them."""
BUDGETS: Final = {"low": 1024, "medium": 4096, "high": 16384}
"""Thinking budgets in tokens, for models that take a budget. Their minimum is 1,024."""


def thinks(model: str) -> bool:
    """Whether the model is a Claude that supports thinking."""
    claude = claude_of(model)
    return claude is not None and (claude.takes_budget or claude.is_adaptive)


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


def nearest_effort(effort: str, efforts: tuple[str, ...]) -> str:
    """The lowest of a model's efforts that is at least the given one, else the highest."""
    rank = EFFORTS.index(effort if effort in EFFORTS else "medium")
    return next((each for each in efforts if each in EFFORTS[rank:]), efforts[-1])


def is_thinking(value: Any) -> bool:
    """Whether a value has the shape of the `thinking` of Messages."""
    if not isinstance(value, dict):
        return False
    return isinstance(value.get("type"), str) and isinstance(value.get("budget_tokens"), int | None)


def reasoning_of(thinking: dict[str, Any], effort: Any) -> Reasoning | None:
    """What a `thinking` and an effort ask for together. None if the client has sent neither."""
    kind = thinking.get("type")
    budget = thinking.get("budget_tokens")
    if kind == "disabled" or budget == 0:
        return Reasoning("none")
    if kind is None and effort is None:
        return None
    is_shown = None if kind is None else thinking.get("display") != "omitted"
    return Reasoning(str(effort or (effort_of(budget) if budget else "medium")), budget, is_shown)
