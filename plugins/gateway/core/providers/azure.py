"""Azure OpenAI. Each customer has an address of their own, so the configuration names it by `kind`."""

from typing import Final
from urllib.parse import quote

from plugins.gateway.core.descriptions import Address, Description, InLiteLlm, Wording
from plugins.gateway.core.dialects.relayed import PATHS as MEDIA_PATHS
from plugins.gateway.core.providers import openai

V1_PATH: Final = "/openai/v1"
MEDIA_VERSION: Final = "2025-04-01-preview"
"""Images and audio came late to the v1 API. This version has gpt-image and gpt-4o-transcribe."""


def _url_of(address: Address) -> str:
    version = address.api_version
    if address.path.startswith("/responses") or (version == "v1" and address.path not in MEDIA_PATHS):
        # These find the deployment in the body.
        return f"{address.base_url}{V1_PATH}{address.path}"
    if version == "v1":
        version = MEDIA_VERSION
    deployment = quote(address.model, safe="")
    return f"{address.base_url}/openai/deployments/{deployment}{address.path}?api-version={version}"


DESCRIPTION: Final = Description(
    dialect="azure",
    base_url="",
    key_variable="",
    source="openai.AzureOpenAI",
    key_header=b"api-key",
    wire_format="openai",
    url_of=_url_of,
    realtime_path=f"{V1_PATH}/realtime",
    # A deployment's name says too little about its limit on the output.
    rules=(openai.ONLY_IN_RESPONSES, *openai.OTHER_MODELS),
    further_members=(),
    # It also serves other makers' models.
    serves_unknown_models=True,
    stores_responses=True,
    has_all_of_responses=True,
    wordings=(Wording(meaning="refused", words=r"content_filter", source="Its 400"),),
    otel_name="azure.ai.openai",
    litellm=InLiteLlm(
        names=("azure_text",),
        without_address=("azure", "azure_text"),
        surplus_path=r"/openai(/.*)?$",
        modes={"video_generation": r"^sora(-|$)", "moderation": r"-moderation-"},
    ),
    # openai.types.chat.ChatCompletionAssistantMessageParam
    message_members=("refusal", "audio", "function_call"),
    request_id_header=b"apim-request-id",
)
