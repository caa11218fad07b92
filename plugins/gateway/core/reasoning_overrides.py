"""Overrides `reasoning_effort` and `thinking` in a client's request. Both say how much a model thinks."""

from collections.abc import Container, Mapping
from typing import Any, Final

from plugins.gateway.core.dialects.claude_messages import with_thinking
from plugins.gateway.core.tables import Path, merged, with_member, without_member, without_names
from plugins.gateway.core.translation.conversation import Reasoning
from plugins.gateway.core.translation.efforts import budget_of
from plugins.gateway.core.usage import nested

EFFORT: Final = "reasoning_effort"
EFFORT_PATHS: Final[Mapping[str, Path]] = {
    "chat": (EFFORT,),
    "responses": ("reasoning", "effort"),
    "messages": ("output_config", "effort"),
}


class ReasoningRequest:
    """A request whose reasoning is changed step by step. Each step replaces `body` by a copy.

    With `has_own_thinking`, the provider has a `thinking` in OpenAI's APIs that is independent of the effort.
    """

    def __init__(self, endpoint: str, body: dict[str, Any], *, is_for_claude: bool, has_own_thinking: bool) -> None:
        self.body = body
        self._path = EFFORT_PATHS[endpoint]
        self._is_messages = endpoint == "messages"
        self._is_for_claude = is_for_claude
        self._has_own_thinking = has_own_thinking
        self._is_coupled = self._is_messages or not has_own_thinking

    def override(self, forced: Mapping[str, Any], defaults: Mapping[str, Any], removed: Container[str]) -> None:
        """A default yields to what the client or `forced` says in either member."""
        if EFFORT in removed:
            # A summary alone would make a translated request of Responses think.
            self.body = without_member(self.body, self._path if self._is_messages else self._path[:1])
        if "thinking" in removed or (EFFORT in removed and self._is_coupled):
            self._set_thinking(None)
        effort = forced.get(EFFORT)
        if effort is None and self._leaves_effort_open(defaults.get(EFFORT)):
            effort = defaults.get(EFFORT)
        default = None if self._has_own_thinking else defaults.get("thinking")
        if default and self._leaves_thinking_open(default, forced.get(EFFORT)):
            self._set_thinking(merged({"thinking": default}, self.body)["thinking"])
            # Of two defaults, `thinking` is the more exact one.
            if EFFORT not in forced and self._mode != "adaptive":
                effort = None
        if effort is not None:
            self._set_effort(effort)
        if forced.get("thinking") and not self._has_own_thinking:
            self._force_thinking(forced["thinking"], keeps_effort=EFFORT in forced)

    @property
    def _effort(self) -> Any:
        return nested(self.body, *self._path)

    @property
    def _mode(self) -> Any:
        return nested(self.body, "thinking", "type") if self._is_coupled else None

    def _leaves_effort_open(self, default: Any) -> bool:
        # Adaptive thinking says that the model thinks, and leaves open how much.
        is_open = self._mode is None or (self._mode == "adaptive" and default != "none")
        return is_open and self._effort is None

    def _leaves_thinking_open(self, default: Any, forced_effort: Any) -> bool:
        effort = forced_effort or self._effort
        return effort is None or (effort != "none" and nested(default, "type") == "adaptive")

    def _set_thinking(self, thinking: Any) -> None:
        self.body = with_thinking(self.body, thinking)

    def _set_effort(self, effort: Any) -> None:
        if effort == "none" and self._is_messages:
            self.body = without_member(self.body, self._path)
            self._set_thinking({"type": "disabled"})
            return
        self.body = with_member(self.body, self._path, effort)
        if self._is_messages and self._is_for_claude:
            # Claude's rules turn this into a budget for the models that need one.
            display = nested(self.body, "thinking", "display")
            if self._mode != "adaptive":
                self._set_thinking({"type": "adaptive"} | ({"display": display} if display else {}))
        elif self._mode == "disabled" or (self._mode and effort == "none"):
            self._set_thinking(None)
        elif self._mode == "enabled" and self._is_messages:
            limit = self.body.get("max_tokens")
            budget = budget_of(Reasoning(str(effort)), limit if isinstance(limit, int) else None)
            self._set_thinking(self.body["thinking"] | {"budget_tokens": budget} if budget else None)
        elif self._mode == "enabled":
            self._set_thinking(without_names(self.body["thinking"], ("budget_tokens",)))

    def _force_thinking(self, thinking: Any, *, keeps_effort: bool) -> None:
        self._set_thinking(merged(self.body, {"thinking": thinking})["thinking"])
        says_how_much = self._mode == "disabled" or nested(thinking, "budget_tokens") is not None
        if self._effort == "none" or (says_how_much and not keeps_effort):
            self.body = without_member(self.body, self._path)
