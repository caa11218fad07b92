"""OpenRouter, a gateway to many other providers. It speaks Anthropic's Messages beside OpenAI's API."""

from typing import Any, Final

from plugins.gateway.core.descriptions import Description, ModelChoices, TraitRule, UsageForm, Wording
from plugins.gateway.core.dialects.forwarded_messages import ForwardedMessagesCodec
from plugins.gateway.core.model_rules import Accepted
from plugins.gateway.core.usage import NANO, is_amount, nested

_TOOL_PREFIX: Final = "openrouter:"


def _cost_of(usage: dict[str, Any]) -> int | None:
    """Perplexity has the same member, with a table in it."""
    usd = nested(usage, "cost", "total_cost") or usage["cost"]
    if not is_amount(usd):
        return None
    if not usage.get("is_byok"):
        return round(usd * NANO)
    # With the operator's own key behind OpenRouter, `cost` is only the fee.
    upstream = nested(usage, "cost_details", "upstream_inference_cost")
    return round((usd + upstream) * NANO) if is_amount(upstream) else None


DESCRIPTION: Final = Description(
    dialect="openai",
    base_url="https://openrouter.ai/api/v1",
    key_variable="OPENROUTER_API_KEY",
    position=100,
    source="OpenRouter's documentation, and recorded answers",
    # Its list of models is public.
    key_check_path="/key",
    namespaced_models=("openrouter/auto",),
    accepted=Accepted(thinks=True),
    traits=(
        TraitRule(
            models=":online|@preset/",
            trait="has_own_tools",
            source="The variant adds its web search, and a preset may add tools",
        ),
    ),
    messages_codec=ForwardedMessagesCodec(),
    model_choices=ModelChoices(
        tools=tuple(f"{_TOOL_PREFIX}{name}" for name in ("advisor", "subagent", "fusion", "image_generation")),
        tool_prefixes=(_TOOL_PREFIX,),
        # Others, such as `fusion` and its routers, choose models even if the request names none.
        plain_plugins=("web", "web-fetch", "file-parser", "response-healing", "context-compression", "moderation"),
    ),
    wordings=(
        Wording(meaning="too_large", words=r"or fewer max_tokens", source="Its 402"),
        Wording(meaning="quota", words=r"insufficient[ _]credits", source="Its 402"),
        Wording(
            meaning="refused",
            words=r"requires moderation|was flagged",
            source="Its 403 for a prompt that its moderation refuses",
        ),
        Wording(meaning="not_found", words=r"not a valid model|no endpoints found", source="Its 400 and 404"),
        Wording(
            meaning="context_length",
            words=r"exceeds the maximum allowed input length",
            source="A reported 400 of one of its providers",
        ),
    ),
    capacity_words="routing requirements",
    usage=UsageForm(costs={"cost": _cost_of}, source="Recorded answers"),
    false_signature=r"openrouter\.",
    # OpenRouter, "Reasoning tokens"
    message_members=("reasoning", "reasoning_content"),
    signs_calls=True,
    request_id_header=b"x-generation-id",
)
