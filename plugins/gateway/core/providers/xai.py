"""xAI. `families.grok` has the rules of its models."""

from typing import Any, Final

from plugins.gateway.core.descriptions import Description, HintWording, InLiteLlm, TraitRule, UsageForm, Wording
from plugins.gateway.core.usage import is_amount

TICKS_PER_NANO_USD: Final = 10
"""It counts 10¹⁰ ticks per dollar."""


def _cost_of(usage: dict[str, Any]) -> int | None:
    ticks = usage["cost_in_usd_ticks"]
    return round(ticks / TICKS_PER_NANO_USD) if is_amount(ticks) else None


DESCRIPTION: Final = Description(
    dialect="openai",
    base_url="https://api.x.ai/v1",
    key_variable="XAI_API_KEY",
    prefixes=("grok-",),
    position=110,
    source="xAI's API reference",
    traits=(
        TraitRule(
            models="",
            trait="thinks_beyond_limit",
            source="Its usage, which counts reasoning outside `completion_tokens`",
        ),
    ),
    further_members=(),
    stores_responses=True,
    wordings=(
        Wording(meaning="quota", words=r"used all available credits|monthly spending limit", source="Its 403 and 429"),
        Wording(meaning="refused", words=r"violates usage guidelines", source="Its 403 for an answer"),
        Wording(meaning="context_length", words=r"maximum prompt length", source="Its 400"),
        Wording(meaning="unsupported", words=r"argument not supported", source="Its 400"),
    ),
    hint_wordings=(
        HintWording(words=r"does not support parameter {hint}", source="Its 400: grok2api#814"),
        HintWording(words=r"argument not supported( on this model)?: {hint}", source="Its 400"),
    ),
    usage=UsageForm(costs={"cost_in_usd_ticks": _cost_of}, source="Its answers"),
    otel_name="x_ai",
    price_list_name="x-ai",
    litellm=InLiteLlm(modes={"video_generation": r"-imagine-video"}),
)
