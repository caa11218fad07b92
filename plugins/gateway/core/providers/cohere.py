"""Cohere, at its address for OpenAI's clients."""

from typing import Final

from plugins.gateway.core.descriptions import Address, Description, InLiteLlm, Wording
from plugins.gateway.core.dialects import rerank

_FOR_OPENAI: Final = "/compatibility/v1"


def _url_of(address: Address) -> str | None:
    """It ranks at its own API only."""
    if address.path != rerank.PATH or not address.base_url.endswith(_FOR_OPENAI):
        return None
    return f"{address.base_url.removesuffix(_FOR_OPENAI)}/v2{address.path}"


DESCRIPTION: Final = Description(
    dialect="openai",
    base_url=f"https://api.cohere.ai{_FOR_OPENAI}",
    key_variable="COHERE_API_KEY",
    prefixes=("command-", "rerank-", "c4ai-"),
    position=120,
    source='Cohere\'s API reference, "Rerank v2"',
    url_of=_url_of,
    base_url_ending=_FOR_OPENAI,
    wordings=(
        Wording(
            meaning="context_length", words=r"too many tokens: (total number|size limit)", source='Cohere, "Errors"'
        ),
    ),
    litellm=InLiteLlm(names=("cohere_chat",), modes={"ocr": r"^parse-"}),
    request_id_header=b"x-debug-trace-id",
)
