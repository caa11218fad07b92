"""Google's Gemini API. `families.gemini` has the rules of its models."""

from typing import Final

from plugins.gateway.core.descriptions import Description, HintWording, InLiteLlm, ListForm, Rule, Wording
from plugins.gateway.core.families.gemini import IGNORING_SAMPLING, LITELLM_MODES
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
    rules=(
        Rule(
            models=r"gemini-3\.5-flash(?!-lite)",
            accepted=IGNORING_SAMPLING,
            source="`google_ignores_sampling_params` in Pydantic AI. At Vertex AI the sampling has an effect",
        ),
    ),
    wordings=(
        Wording(meaning="auth", words=r"api[ _]key not valid|api_key_invalid|api key expired", source="Its 400"),
        Wording(meaning="refused", words=r"permission to access the file", source="Its 403 for a file that it lacks"),
        Wording(meaning="context_length", words=r"exceeds the maximum number of tokens", source="Its 400"),
        Wording(meaning="unsupported", words='unknown name "', source="Its 400"),
    ),
    hint_wordings=(
        HintWording(
            words=r"penalty is not enabled",
            hints=("presence_penalty", "frequency_penalty"),
            source="Its 400: PublicAffairs/openai-gemini#63",
        ),
        HintWording(
            words=r"thinking is not (enabled for|supported (for|by)|configurable)",
            hints=("thinking", "reasoning_effort", "include_thoughts"),
            source="Its 400, also at Vertex AI",
        ),
        HintWording(
            words=r"only works in thinking mode|thinking cant be disabled", hints=("thinking",), source="Its 400"
        ),
        HintWording(words=r"(unknown name |invalid value at [\w.]*){hint}", source="Its 400 for a member or an enum"),
        HintWording(words=r"{hint} (\d+ is invalid|is only enabled when)", source="Its 400"),
    ),
    # Its `outputTokenLimit` holds for one request, and an answer can continue beyond that.
    model_list=ListForm(window="inputTokenLimit", source="google.genai.types.Model"),
    otel_name="gcp.gemini",
    price_list_name="google",
    litellm=InLiteLlm(modes=LITELLM_MODES),
)
