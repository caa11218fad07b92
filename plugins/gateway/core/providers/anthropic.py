"""Anthropic. `families.claude` has the rules of its models."""

from typing import Final

from plugins.gateway.core.descriptions import Description, InLiteLlm, Wording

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
    litellm=InLiteLlm(needs_v1=True),
    request_id_header=b"request-id",
)
