"""Settles Claude's token limit, thinking and effort, which depend on each other.

Every request to Claude passes `settled`, translated or not, at every provider. A writer only puts the result in place.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from typing import Any, Final

from plugins.gateway.core.families.claude import STOP_MODES, Claude, claude_of
from plugins.gateway.core.translation.conversation import Conversation, Reasoning, Result, Thought, Turn
from plugins.gateway.core.translation.efforts import BUDGETS, adaptive, budget_of, effort_of, is_thinking
from plugins.gateway.core.usage import nested

MODEL_FIELDS: Final = "additionalModelRequestFields"
"""Bedrock's Converse has a model's own parameters in this member. InvokeModel has them at the top."""
_SETTLED: Final = ("max_tokens", "thinking", "temperature", "top_p", "top_k")
_ON: Final = ("enabled", "adaptive")


@dataclass(slots=True)
class ClaudeParameters:
    """The parameters in the form of Messages. `left_out` names those that were dropped or changed."""

    max_tokens: int | None = None
    thinking: dict[str, Any] | None = None
    effort: str | None = None
    left_out: list[str] = field(default_factory=list)

    @property
    def mode(self) -> Any:
        return nested(self.thinking, "type")

    @property
    def budget(self) -> Any:
        return nested(self.thinking, "budget_tokens")


def settled(
    asked: ClaudeParameters, claude: Claude, *, allows_budget: bool = True, allows_adaptive: bool = True
) -> ClaudeParameters:
    """The nearest parameters that the model accepts.

    A request allows no thinking budget if it forces a tool, or continues a turn that has no signed thoughts.
    """
    made = replace(asked, left_out=[])
    _choose_mode(made, claude)
    _fit_effort(made, claude)
    _fit_limit(made, claude)
    if made.mode == "enabled":
        budget = budget_of(Reasoning(budget=made.budget), made.max_tokens) if allows_budget else None
        if budget is None or (asked.budget and budget != asked.budget):
            made.left_out.append("thinking")
        if budget != made.budget and asked.effort and not made.effort:
            # The budget stood for the effort.
            made.left_out.append("effort")
        made.thinking = {**(made.thinking or {}), "budget_tokens": budget} if budget else None
    elif made.mode == "adaptive" and not allows_adaptive:
        made.thinking = None
        made.left_out.append("thinking")
    return made


def _choose_mode(made: ClaudeParameters, claude: Claude) -> None:
    """Turn a budget into an effort or the reverse, if the model takes only the other."""
    if made.mode == "enabled" and made.budget == 0:
        made.thinking = {"type": "disabled"}
    if made.mode is None and made.effort and not claude.takes_effort and claude.takes_budget:
        made.thinking = {"type": "adaptive"}
    if made.mode in STOP_MODES and made.mode not in claude.stop_modes:
        _stop_thinking(made, claude)
    if made.thinking is None or made.mode not in _ON:
        return
    if made.mode == "enabled" and made.budget and claude.takes_budget:
        return
    options = {name: value for name, value in made.thinking.items() if name != "budget_tokens"}
    if claude.is_adaptive:
        if made.budget:
            made.effort = made.effort or effort_of(made.budget)
            made.left_out.append("thinking")
        made.thinking = options | {"type": "adaptive"}
    elif claude.takes_budget:
        made.thinking = {"type": "enabled", "budget_tokens": budget_of(Reasoning(made.effort or ""), None)}
        # These models show their thoughts unless they are told otherwise.
        if options.get("display") == "omitted":
            made.thinking["display"] = "omitted"
        if options.keys() - {"type", "display"}:
            made.left_out.append("thinking")
        if made.effort and made.effort not in BUDGETS:
            made.left_out.append("effort")
        made.effort = None
    else:
        made.thinking = None
        made.left_out.append("thinking")


def _stop_thinking(made: ClaudeParameters, claude: Claude) -> None:
    """Switch thinking off in this model's way. One that cannot stop thinks as little as it can."""
    made.left_out.append("thinking")
    if claude.stop_modes:
        made.thinking = {"type": claude.stop_modes[0]}
    else:
        made.thinking = None
        made.effort = made.effort or "low"


def _fit_effort(made: ClaudeParameters, claude: Claude) -> None:
    if made.effort is not None and not claude.takes_effort:
        made.effort = None
        made.left_out.append("effort")
    elif made.effort in ("none", "minimal"):
        # Messages lack these two.
        made.effort = "low"
        made.left_out.append("effort")


def _fit_limit(made: ClaudeParameters, claude: Claude) -> None:
    if made.max_tokens is None:
        # The limit includes the thoughts.
        wanted = claude.tokens_default + max(made.budget or 0, 0)
        made.max_tokens = min(wanted, claude.tokens_max or wanted)
    elif claude.tokens_max is not None and made.max_tokens > claude.tokens_max:
        made.max_tokens = claude.tokens_max
        made.left_out.append("max_tokens")


def with_model_fields(members: Mapping[str, Any]) -> dict[str, Any]:
    """A copy in which the settled parameters have moved out of Converse's `MODEL_FIELDS`, to the top."""
    made = dict(members)
    if not isinstance(made.get(MODEL_FIELDS), dict):
        return made
    for name, value in made.pop(MODEL_FIELDS).items():
        holder = made if name in _SETTLED else made.setdefault(MODEL_FIELDS, {})
        holder[name] = value
    return made


def asked_in(members: Mapping[str, Any], reasoning: Reasoning | None = None) -> ClaudeParameters:
    """What a client asks for. Its `thinking` member decides over `reasoning`."""
    asked = ClaudeParameters(members.get("max_tokens"))
    if is_thinking(members.get("thinking")):
        asked.thinking = members["thinking"]
    if reasoning is None or reasoning.effort == "none":
        return asked
    if reasoning.budget:
        asked.thinking = {"type": "enabled", "budget_tokens": reasoning.budget}
    else:
        asked.thinking = asked.thinking or adaptive(reasoning)
        asked.effort = reasoning.effort or None
    return asked


def settle_conversation(conversation: Conversation, model: str, turns: list[Turn]) -> ClaudeParameters:
    """Settle a translated request whose model gets these turns. The limit goes into its settings."""
    settings = conversation.settings
    reasoning = conversation.reasoning
    # Other makers speak Messages too.
    claude = claude_of(model) or Claude()
    choice = conversation.tool_choice
    is_forced = bool(conversation.tools) and choice is not None and choice.mode == "required"
    allows_budget = not is_forced and not continues_without_thoughts(turns)
    allows_adaptive = not is_forced or claude.thinks_when_forced
    asked = asked_in(settings, reasoning)
    if reasoning is not None and reasoning.effort == "none" and claude.thinks_unasked and asked.thinking is None:
        asked.thinking = {"type": next(iter(claude.stop_modes), "disabled")}
    made = settled(asked, claude, allows_budget=allows_budget, allows_adaptive=allows_adaptive)
    names = {"effort": "reasoning_effort", "thinking": "reasoning_effort"}
    if is_thinking(settings.get("thinking")):
        del settings["thinking"], names["thinking"]
    conversation.left_out += [conversation.name_of(names.get(name, name)) for name in made.left_out]
    settings["max_tokens"] = made.max_tokens
    return made


def continues_without_thoughts(turns: list[Turn]) -> bool:
    """Whether Claude is to continue a tool loop or an answer that has no thoughts.

    With a budget it thinks only before the first call of a loop, so the later calls need none.
    """
    has_begun = False
    for turn in reversed(turns):
        if turn.role == "user" and not any(isinstance(part, Result) for part in turn.parts):
            break
        if any(isinstance(part, Thought) and part.own is None for part in turn.parts):
            return False
        has_begun = has_begun or turn.role == "assistant"
    return has_begun
