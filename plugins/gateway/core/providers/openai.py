"""OpenAI. Azure shares the rules that have public names here."""

from typing import Final

from plugins.gateway.core.descriptions import Description, HintWording, InLiteLlm, ListForm, Rule, Wording
from plugins.gateway.core.families import gpt
from plugins.gateway.core.model_rules import OF_OTHERS, REASONING, Accepted

_OF_MESSAGES: Final = (*REASONING, *OF_OTHERS, "index")
_CHAT_TYPE: Final = "openai.types.chat.CompletionCreateParams"
_LIMITS: Final = "OpenAI's list of models"


def _before_reasoning(output_max: int | None) -> Accepted:
    # `reasoning` has more members than the effort.
    return Accepted(dropped=("reasoning",), dropped_of_messages=_OF_MESSAGES, output_max=output_max)


ONLY_IN_RESPONSES: Final = Rule(
    models=r"o\d.*-(pro|deep-research)|gpt-[\d.]+-(pro|codex)|codex-|computer-use",
    accepted=Accepted(
        renamed=gpt.MAX_TOKENS_RENAMED, dropped_of_messages=_OF_MESSAGES, thinks=True, apis=("responses",)
    ),
    source="openai.types.ResponsesModel",
)
OTHER_MODELS: Final = (
    Rule(
        models=r"o\d|gpt-(?![34]|oss)",
        accepted=Accepted(renamed=gpt.MAX_TOKENS_RENAMED, dropped_of_messages=_OF_MESSAGES),
        source=_CHAT_TYPE,
    ),
    Rule(models=r"(chat)?gpt-[34]", accepted=_before_reasoning(output_max=None), source=_CHAT_TYPE),
    Rule(models=r"text-embedding-", accepted=Accepted(batch_max=2048), source='OpenAI, "Create embeddings"'),
)

DESCRIPTION: Final = Description(
    dialect="openai",
    base_url="https://api.openai.com/v1",
    key_variable="OPENAI_API_KEY",
    prefixes=(
        *("gpt-", "o1", "o3", "o4", "chatgpt-"),
        *("text-embedding-", "whisper-", "tts-", "dall-e-", "omni-moderation"),
    ),
    position=10,
    source="The types of the package openai",
    rules=(
        ONLY_IN_RESPONSES,
        # They can continue their reasoning only in Responses.
        Rule(
            models=gpt.REASONERS,
            accepted=Accepted(dropped_of_messages=_OF_MESSAGES, apis=("responses", "chat")),
            source='OpenAI, "Reasoning models"',
        ),
        Rule(
            models=r"gpt-(3\.5-turbo|4-turbo|4o-2024-05)", accepted=_before_reasoning(output_max=4096), source=_LIMITS
        ),
        Rule(models=r"(chat)?gpt-4o", accepted=_before_reasoning(output_max=16_384), source=_LIMITS),
        Rule(models=r"gpt-4\.1", accepted=_before_reasoning(output_max=32_768), source=_LIMITS),
        *OTHER_MODELS,
    ),
    further_members=(),
    # People give the name `openai` to their own servers.
    serves_unknown_models=True,
    stores_responses=True,
    has_all_of_responses=True,
    wordings=(
        Wording(
            meaning="too_large",
            words=r"request too large for .{0,200}per (min|day)",
            source="Its 429 for a request above the account's whole limit",
        ),
        Wording(
            meaning="quota",
            words=r"insufficient[ _]quota|credit_balance_exhausted|billing_hard_limit",
            source="Its error codes",
        ),
        Wording(meaning="auth", words=r"incorrect api key|invalid[ _]api[ _]key", source="Its 401"),
        Wording(meaning="refused", words=r"content_policy_violation", source="Its 400"),
        Wording(
            meaning="context_length",
            words=r"context_length_exceeded|maximum context length|input exceeds the context window",
            source="Its 400",
        ),
        Wording(
            meaning="context_length",
            words=r"string_above_max_length.{0,80}'[^']*(content|text|input|output|instructions|prompt)'",
            source="Its 400. A name or an id that is too long has the same code",
        ),
        Wording(
            meaning="not_found",
            words=r"model_not_found|model\b.{0,120}\b(does not exist|not found|has been (deprecated|retired|removed))",
            source="Its recorded 400 and 404, and the like at other servers",
        ),
        Wording(
            meaning="unsupported",
            words=r"unsupported[_ ](parameter|value|content)|unknown_parameter|unrecognized request argument",
            source="Its 400",
        ),
        Wording(
            meaning="unsupported",
            words=r"does not support|\b(not supported|unsupported|deprecated|not enabled) (for|with|by|on|in) ",
            source="Its recorded 400, and the like at other servers",
        ),
        Wording(meaning="invalid", words=r"'messages': empty array", source="Its 400"),
    ),
    hint_wordings=(
        HintWording(
            words=r"(unrecognized request arguments? supplied|(unsupported|unknown) (parameter|value)s?): {hint}",
            source="Its 400. Without `param`, only the message has the name",
        ),
        HintWording(words=r"tools with {hint} are not supported", source="Its 400 at Chat Completions"),
        HintWording(words=r"invalid (value for |type for )?{hint}", source="Its recorded 400"),
        HintWording(
            words=r"{hint}( \S+){0,3}? (is|are) (not (supported|enabled|allowed|permitted)|unsupported|deprecated)",
            source="Its 400, and the like at other servers",
        ),
        HintWording(
            words=r"(does not|doesnt) support( \S+){0,2}? \[?{hint}", source="Its 400, and the like at other servers"
        ),
    ),
    model_list=ListForm(ends_at="shutdown_date", source="openai.types.Model"),
    litellm=InLiteLlm(
        names=("text-completion-openai", "custom_openai", "openai_like", "litellm_proxy"),
        without_address=("litellm_proxy", "openai_like"),
        means_any_server=True,
        organization_header="OpenAI-Organization",
        modes={"video_generation": r"^sora(-|$)"},
    ),
    # openai.types.chat.ChatCompletionAssistantMessageParam
    message_members=("refusal", "audio", "function_call"),
)
