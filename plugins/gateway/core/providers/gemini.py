"""Google's Gemini API. `families.gemini` has the rules of its models."""

from typing import Final

from plugins.gateway.core.descriptions import Description, InLiteLlm, Wording
from plugins.gateway.core.families.gemini import LITELLM_MODES
from plugins.gateway.core.model_rules import Accepted

DESCRIPTION: Final = Description(
    dialect="gemini",
    base_url="https://generativelanguage.googleapis.com/v1beta",
    key_variable="GEMINI_API_KEY",
    prefixes=("gemini-", "gemma-"),
    other_variable="GOOGLE_API_KEY",
    address_variables=("GOOGLE_GEMINI_BASE_URL",),
    position=30,
    source='The package google-genai, and Gemini, "batchEmbedContents"',
    key_header=b"x-goog-api-key",
    accepted=Accepted(batch_max=100),
    wordings=(
        Wording(meaning="auth", words=r"api[ _]key not valid|api_key_invalid|api key expired", source="Its 400"),
        Wording(meaning="refused", words=r"permission to access the file", source="Its 403 for a file that it lacks"),
        Wording(meaning="context_length", words=r"exceeds the maximum number of tokens", source="Its 400"),
        Wording(meaning="unsupported", words='unknown name "', source="Its 400"),
    ),
    otel_name="gcp.gemini",
    price_list_name="google",
    litellm=InLiteLlm(modes=LITELLM_MODES),
)
