"""What the overrides of a target need to know about its provider and its model."""

from collections.abc import Mapping
from dataclasses import dataclass
from functools import cached_property
from typing import Any, Final

from plugins.gateway.core.accepted import accepted_by
from plugins.gateway.core.families.claude import Claude, claude_of
from plugins.gateway.core.member_forms import NESTED_NAMES
from plugins.gateway.core.providers import described, wire_format_of
from plugins.gateway.core.tables import Path, merged, without_member
from plugins.gateway.core.translation.claude_rules import with_model_fields
from plugins.gateway.core.translation.converse_requests import is_claude
from plugins.gateway.core.usage import nested

_OWN_NAMES: Final[Mapping[str, Mapping[Path, str]]] = {
    "converse": {
        ("inferenceConfig", "maxTokens"): "max_tokens",
        ("inferenceConfig", "temperature"): "temperature",
        ("inferenceConfig", "topP"): "top_p",
        ("inferenceConfig", "stopSequences"): "stop",
    },
    "gemini": {("generationConfig", "maxOutputTokens"): "max_tokens"},
}
"""Parameters in a provider's own form that a model's rules or a budget depend on."""


@dataclass(frozen=True)
class Destination:
    """`seller` is the known provider whose rules apply. The defaults stand for any target."""

    dialect: str = ""
    seller: str = ""
    model: str = ""

    @cached_property
    def claude(self) -> Claude | None:
        return claude_of(self.model)

    @cached_property
    def is_claude_by_converse(self) -> bool:
        """Whether it is Claude at a provider whose own API is Converse."""
        return wire_format_of(self.dialect) == "converse" and is_claude(self.model)

    def api_at(self, endpoint: str) -> str:
        """The API in which it gets a request whose codec names none. Empty if no client speaks that API."""
        wire_format = wire_format_of(self.dialect)
        if endpoint == "embeddings" and wire_format != "openai":
            return ""
        return "converse" if wire_format == "converse" and not self.is_claude_by_converse else endpoint

    @cached_property
    def _further_members(self) -> tuple[str, ...] | None:
        if wire_format_of(self.dialect) != "openai":
            return ()
        description = described(self.seller)
        if description.serves_unknown_models and accepted_by(self.seller, self.model) is None:
            return None
        return description.further_members

    def may_take(self, name: str) -> bool:
        """Whether the provider may have this member although its API lacks it, as some servers have `top_k`."""
        return self._further_members is None or name in self._further_members

    def with_common_names(self, parameters: Mapping[str, Any]) -> dict[str, Any]:
        """The parameters, with those that stand in tables under their names in Chat Completions."""
        made = with_model_fields(parameters) if self.is_claude_by_converse else dict(parameters)
        names = {**NESTED_NAMES, **_OWN_NAMES.get(wire_format_of(self.dialect), {})}
        if self.may_take("reasoning"):
            del names["reasoning", "effort"]
        # Messages had this name before. Images have it too, for a text.
        if isinstance(made.get("output_format"), dict):
            made["response_format"] = made.pop("output_format")
        # At these models, an effort alone does not turn thinking on.
        has_own_effort = self.claude is not None and self.claude.takes_effort
        if has_own_effort and wire_format_of(self.dialect) in ("anthropic", "converse"):
            del names["output_config", "effort"]
        for path, name in names.items():
            if (value := nested(made, *path)) is not None:
                made = merged(without_member(made, path), {name: value})
        if (is_serial := nested(made, "tool_choice", "disable_parallel_tool_use")) is not None:
            made = without_member(made, ("tool_choice", "disable_parallel_tool_use"))
            made["parallel_tool_calls"] = not is_serial
        return made
