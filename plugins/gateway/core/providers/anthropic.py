"""Anthropic. `families.claude` has the rules of its models."""

from typing import Final

from plugins.gateway.core.descriptions import Description, HintWording, InLiteLlm, ListForm, Wording

DESCRIPTION: Final = Description(
    dialect="anthropic",
    base_url="https://api.anthropic.com/v1",
    key_variable="ANTHROPIC_API_KEY",
    prefixes=("claude-",),
    position=20,
    source="The package anthropic",
    key_header=b"x-api-key",
    wordings=(
        Wording(
            meaning="quota",
            words=r"credit balance is too low|billing_error|specified (workspace )?api usage limits",
            source="Its 400 and 402",
        ),
        Wording(meaning="context_length", words=r"prompt is too long", source="Its 400"),
        Wording(meaning="unsupported", words=r"extra inputs are not permitted", source="Its 400"),
        Wording(meaning="invalid", words=r"messages: at least one message is required", source="Its 400"),
        Wording(
            meaning="context_length",
            words=r"exceed context limit|too many total text bytes",
            source="Its 400, also at Bedrock: BEDROCK_CONTEXT_WINDOW_OVERFLOW_MESSAGES in Amazon's Strands SDK",
        ),
    ),
    hint_wordings=(
        HintWording(words=r"does not support (the )?{hint} (level|parameter)", source="Its recorded 400"),
        HintWording(words=r"{hint} (is deprecated|may only be set|may not be enabled|must be)", source="Its 400"),
        HintWording(words=r"(^|errors: |\w\.){hint}: ", source="Its 400, which begins with the member's path"),
        HintWording(words=r"temperature and top_p cannot both be", hints=("top_p",), source="Its 400"),
    ),
    model_list=ListForm(
        lifecycle="lifecycle",
        deprecated_at="deprecated_at",
        ends_at="retires_at",
        window="max_input_tokens",
        output_max="max_tokens",
        efforts=("capabilities", "effort"),
        modes=("capabilities", "thinking", "types"),
        source="anthropic.types.ModelInfo",
    ),
    litellm=InLiteLlm(needs_v1=True),
    request_id_header=b"request-id",
)
