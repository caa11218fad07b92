"""Jina AI, for embeddings and reranking."""

from typing import Final

from plugins.gateway.core.descriptions import Description, InLiteLlm

DESCRIPTION: Final = Description(
    dialect="openai",
    base_url="https://api.jina.ai/v1",
    key_variable="JINA_API_KEY",
    prefixes=("jina-",),
    position=130,
    source='Jina, "Reranker API"',
    litellm=InLiteLlm(names=("jina_ai",)),
)
