"""What the overrides of a target need to know about its provider and its model."""

from collections.abc import Mapping
from dataclasses import dataclass
from functools import cached_property
from typing import Any, Final

from plugins.gateway.core.accepted import accepted_by
from plugins.gateway.core.families.claude import Claude, claude_of
from plugins.gateway.core.member_forms import NESTED_NAMES
from plugins.gateway.core.tables import Path, merged, without_member
from plugins.gateway.core.translation.claude_rules import with_model_fields
from plugins.gateway.core.translation.converse_requests import is_claude
from plugins.gateway.core.usage import nested

_FURTHER_MEMBERS: Final[Mapping[str, tuple[str, ...]]] = {
    **dict.fromkeys(("openai", "azure", "groq", "mistral", "xai"), ()),
    "deepseek": ("thinking",),
    "together": ("top_k", "reasoning"),
    "ollama": ("reasoning",),
}
"""The members of other APIs that a provider of OpenAI's dialect takes. An unlisted provider may take any."""
_OWN_NAMES: Final[Mapping[str, Mapping[Path, str]]] = {
    "bedrock": {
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

    @property
    def is_claude_at_bedrock(self) -> bool:
        return self.dialect == "bedrock" and is_claude(self.model)

    @cached_property
    def _further_members(self) -> tuple[str, ...] | None:
        if self.dialect not in ("openai", "azure"):
            return ()
        if self.seller in ("openai", "azure") and accepted_by(self.seller, self.model) is None:
            # Azure also serves other makers' models, and people give the name `openai` to their own servers.
            return None
        return _FURTHER_MEMBERS.get(self.seller)

    def may_take(self, name: str) -> bool:
        """Whether the provider may have this member although its API lacks it, as vLLM has `top_k`."""
        return self._further_members is None or name in self._further_members

    def with_common_names(self, parameters: Mapping[str, Any]) -> dict[str, Any]:
        """The parameters, with those that stand in tables under their names in Chat Completions."""
        made = with_model_fields(parameters) if self.is_claude_at_bedrock else dict(parameters)
        names = {**NESTED_NAMES, **_OWN_NAMES.get(self.dialect, {})}
        if self.may_take("reasoning"):
            del names["reasoning", "effort"]
        # Messages had this name before. Images have it too, for a text.
        if isinstance(made.get("output_format"), dict):
            made["response_format"] = made.pop("output_format")
        # At these models, an effort alone does not turn thinking on.
        has_own_effort = self.claude is not None and bool(self.claude.efforts)
        if has_own_effort and self.dialect in ("anthropic", "bedrock"):
            del names["output_config", "effort"]
        for path, name in names.items():
            if (value := nested(made, *path)) is not None:
                made = merged(without_member(made, path), {name: value})
        if (is_serial := nested(made, "tool_choice", "disable_parallel_tool_use")) is not None:
            made = without_member(made, ("tool_choice", "disable_parallel_tool_use"))
            made["parallel_tool_calls"] = not is_serial
        return made
