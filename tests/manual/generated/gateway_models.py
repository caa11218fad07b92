"""What common models accept, as the descriptions of the gateway's providers and families have it."""

import json
import re
from collections.abc import Iterable
from dataclasses import replace
from typing import Final

from plugins.gateway.core.accepted import Accepted, accepted_by
from plugins.gateway.core.families import claude, gemini, output_limits
from plugins.gateway.core.providers import described
from tests.manual.generated.tools.markdown import table
from tests.manual.regenerate import Page

MODELS: Final = {
    "openai": ("gpt-4o", "gpt-4.1", "gpt-5.4-mini", "gpt-6-astra"),
    "anthropic": ("claude-haiku-4-5", "claude-sonnet-4-6", "claude-haiku-5-5", "claude-sonnet-5-5", "claude-opus-5-6"),
    "gemini": ("gemini-2.5-flash", "gemini-3.1-pro-preview", "gemini-3.8-flash", "gemini-4-neon"),
    "groq": ("openai/gpt-oss-120b", "qwen/qwen3-32b", "qwen/qwen3.8-27b", "llama-3.3-70b-versatile"),
    "mistral": ("mistral-medium-latest",),
    "together": ("openai/gpt-oss-120b",),
    "deepseek": ("deepseek-chat",),
}
"""Examples by provider. The rules themselves are patterns, which would tell a reader little."""
BUDGET: Final = "An effort becomes a thinking budget."
INTRODUCTION: Final = """\
This page shows, for common models, the gateway's fixed rules. The hints that a model refuses have no rule, because
[the gateway learns them](translation.md#what-models-refuse). The gateway knows
a model by its name, or by the setting [`deployments`](providers.md#deployments-with-names-of-their-own).
The rules for Claude, for example, also apply at Bedrock and Vertex AI.

A higher output limit is lowered. A dash means that the gateway has no further rule.
In a group, the gateway tries a target last if its model lacks something that the request needs."""


def pages() -> list[Page]:
    body = "\n\n".join((INTRODUCTION, *map(_section, MODELS)))
    return [Page("gateway/model-rules.md", "What models accept", "the gateway's rules for models", body)]


def _section(provider: str) -> str:
    common = described(provider).accepted or Accepted()
    parts = [f"## {provider}"]
    if sentences := _parameter_rules(common):
        parts.append(f"These rules apply to all models of this provider. {' '.join(sentences)}")
    head = ("model", "parameters", "thinking", "most output tokens", "lacks")
    rows = [_row(provider, model, common) for model in MODELS[provider]]
    parts.append(table(head, rows))
    return "\n\n".join(parts)


def _row(provider: str, model: str, common: Accepted) -> list[str]:
    accepted = accepted_by(provider, model)
    assert accepted is not None, f"{provider}/{model} has no rules, so it is no example"
    cells = (
        f"`{model}`",
        _own_parameter_rules(accepted, common),
        _thinking(model),
        _output_max(model, accepted),
        _names(sorted(accepted.lacks)),
    )
    return [cell or "–" for cell in cells]


def _own_parameter_rules(accepted: Accepted, common: Accepted) -> str:
    """The model's rules without those that all models of its provider have."""
    dropped = tuple(name for name in accepted.dropped if name not in common.dropped)
    sentences = _parameter_rules(replace(accepted, dropped=dropped))
    return " ".join(each for each in sentences if each not in _parameter_rules(common))


def _parameter_rules(accepted: Accepted) -> list[str]:
    sentences = []
    if accepted.dropped:
        sentences.append(f"Left out: {_names(accepted.dropped)}.")
    if accepted.refused:
        sentences.append(f"Refused: {_names(accepted.refused)}.")
    sentences += [f"`{name}` becomes `{other}`." for name, other in accepted.renamed.items()]
    if accepted.without_thinking:
        sentences.append(f"The effort `none` becomes `{json.dumps(accepted.without_thinking)}`.")
    return sentences


def _thinking(model: str) -> str:
    version = claude.claude_of(model)
    if version is None:
        return BUDGET if model.startswith(gemini.WITH_BUDGET) else ""
    if not version.stop_modes:
        return "It always thinks."
    if version.thinks_unasked:
        return f"It thinks unless `thinking` is `{version.stop_modes[0]}`."
    return "It thinks on request." if version.is_adaptive else f"It thinks on request. {BUDGET}"


def _output_max(model: str, accepted: Accepted) -> str:
    version = claude.claude_of(model)
    tokens = version.tokens_max if version else accepted.output_max
    if tokens:
        return f"{tokens:,}"
    for limit in output_limits():
        if re.search(limit.models, model):
            return f"{limit.tokens:,}"
    return ""


def _names(names: Iterable[str]) -> str:
    return ", ".join(f"`{name}`" for name in names)
