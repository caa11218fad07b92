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
    "openai": ("gpt-4o", "gpt-4.1", "o3", "gpt-5", "gpt-5.1", "gpt-5.4-mini", "gpt-6-astra"),
    "anthropic": ("claude-haiku-4-5", "claude-sonnet-4-6", "claude-opus-4-7", "claude-sonnet-5-5"),
    "gemini": ("gemini-2.5-flash", "gemini-3.1-pro-preview", "gemini-3.5-flash", "gemini-3.6-flash"),
    "groq": ("openai/gpt-oss-120b", "qwen/qwen3-32b", "qwen/qwen3.8-27b", "llama-3.3-70b-versatile"),
    "mistral": ("mistral-medium-latest", "codestral-latest"),
    "together": ("openai/gpt-oss-120b",),
    "deepseek": ("deepseek-chat",),
    "xai": ("grok-3-mini", "grok-4.3"),
}
"""Examples by provider. The rules themselves are patterns, which would tell a reader little."""
BUDGET: Final = "becomes a thinking budget"
INTRODUCTION: Final = """\
This page shows, for common models, how the gateway [adapts a request to its model](translation.md#what-models-refuse).
For any other model, the header `x-quartet-left-out` of an answer names what the gateway has changed. The gateway knows
a model by its name, or by the setting [`deployments`](providers.md#deployments-with-names-of-their-own).
The rules for Claude, for example, also apply at Bedrock and Vertex AI.

An effort that a model lacks becomes a nearby one, and a higher output limit is lowered. A dash means that the gateway
has no further rule. In a group, the gateway tries a target last if its model lacks something that the request needs."""


def pages() -> list[Page]:
    body = "\n\n".join((INTRODUCTION, *map(_section, MODELS)))
    return [Page("gateway/model-rules.md", "What models accept", "the gateway's rules for models", body)]


def _section(provider: str) -> str:
    common = described(provider).accepted or Accepted()
    parts = [f"## {provider}"]
    if sentences := _parameter_rules(common):
        parts.append(f"These rules apply to all models of this provider. {' '.join(sentences)}")
    head = ("model", "parameters", "reasoning efforts", "most output tokens", "lacks")
    rows = [_row(provider, model, common) for model in MODELS[provider]]
    parts.append(table(head, rows))
    return "\n\n".join(parts)


def _row(provider: str, model: str, common: Accepted) -> list[str]:
    accepted = accepted_by(provider, model)
    assert accepted is not None, f"{provider}/{model} has no rules, so it is no example"
    cells = (
        f"`{model}`",
        _own_parameter_rules(accepted, common),
        _efforts(model, accepted),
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
    if accepted.dropped_thinking:
        sentences.append(f"Left out while it thinks: {_names(accepted.dropped_thinking)}.")
    if accepted.one_of:
        kept, dropped = accepted.one_of
        sentences.append(f"`{dropped}` is left out beside `{kept}`.")
    if accepted.refused:
        sentences.append(f"Refused: {_names(accepted.refused)}.")
    sentences += [f"`{name}` is at most {highest}." for name, highest in accepted.limited.items()]
    sentences += [f"`{name}` becomes `{other}`." for name, other in accepted.renamed.items()]
    if accepted.without_thinking:
        sentences.append(f"The effort `none` adds `{json.dumps(accepted.without_thinking)}`.")
    return sentences


def _efforts(model: str, accepted: Accepted) -> str:
    if version := claude.claude_of(model):
        return _names(version.efforts) or (BUDGET if version.takes_budget else "left out")
    if thinking := gemini.thinking_of(model):
        return _names(thinking.levels) or BUDGET
    if accepted.efforts is None:
        return ""
    return _names(accepted.efforts) or "left out"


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
