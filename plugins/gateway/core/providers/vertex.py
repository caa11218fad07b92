"""Google's Vertex AI, which serves Gemini and Claude in their makers' formats."""

from typing import Final

from plugins.gateway.core.descriptions import Description, InLiteLlm, Wording
from plugins.gateway.core.families.gemini import LITELLM_MODES

DESCRIPTION: Final = Description(
    dialect="vertex",
    base_url="https://aiplatform.googleapis.com",
    key_variable="GOOGLE_VERTEX_API_KEY",
    position=50,
    source="The packages google-genai and anthropic",
    key_header=b"x-goog-api-key",
    # Its address for OpenAI's clients has other models and rules than the kind `vertex`.
    is_known_by_address=False,
    shared_name=True,
    has_default_credentials=True,
    wordings=(
        Wording(meaning="refused", words=r"storage\.objects\.get", source="Its 403 for a bucket that it may not read"),
        Wording(
            meaning="context_length",
            words=r"input token count is \d+ but (the )?model (only )?supports up to",
            source="Its reported 400",
        ),
    ),
    otel_name="gcp.vertex_ai",
    price_list_name="google",
    litellm=InLiteLlm(names=("vertex_ai", "vertex_ai_beta"), modes=LITELLM_MODES),
)
