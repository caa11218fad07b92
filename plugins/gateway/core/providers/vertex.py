"""Google's Vertex AI, which serves Gemini and Claude in their makers' formats."""

from typing import Final

from plugins.gateway.core.descriptions import Description, HintWording, InLiteLlm, Rule, Wording
from plugins.gateway.core.families.gemini import LITELLM_MODES
from plugins.gateway.core.model_rules import Accepted

DESCRIPTION: Final = Description(
    dialect="vertex",
    base_url="https://aiplatform.googleapis.com",
    key_variable="GOOGLE_VERTEX_API_KEY",
    address_variables=("GOOGLE_VERTEX_BASE_URL",),
    position=50,
    source="The packages google-genai and anthropic",
    key_header=b"x-goog-api-key",
    # Its address for OpenAI's clients has other models and rules than the kind `vertex`.
    is_known_by_address=False,
    shared_name=True,
    has_default_credentials=True,
    token_advice=(
        "Google refused the token. Check that the project has the Vertex AI API and billing enabled, "
        "and that the account has the role Vertex AI User."
    ),
    rules=(
        Rule(
            models=r"gemini-.*embedding",
            accepted=Accepted(batch_max=100, batch_bytes_max=20_000),
            source="google-genai's batchEmbedContents names no limit. These are the Gemini API's and `predict`'s",
        ),
        Rule(
            models=r"text-.*embedding",
            accepted=Accepted(batch_max=250, batch_bytes_max=20_000),
            source='Google, "Get text embeddings". The limit is 20,000 tokens, and a token has at least one byte',
        ),
    ),
    wordings=(
        Wording(meaning="refused", words=r"storage\.objects\.get", source="Its 403 for a bucket that it may not read"),
        Wording(
            meaning="context_length",
            words=r"input token count is \d+ but (the )?model (only )?supports up to",
            source="Its reported 400",
        ),
    ),
    hint_wordings=(HintWording(words=r"it has an? {hint} value of", source="Its 400 for a number out of range"),),
    otel_name="gcp.vertex_ai",
    price_list_name="google",
    litellm=InLiteLlm(names=("vertex_ai", "vertex_ai_beta"), keeps_prefix=True, ignores_key=True, modes=LITELLM_MODES),
)
