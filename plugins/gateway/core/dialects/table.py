"""Selects the codec for an endpoint at a provider: pass-through or translation."""

from collections.abc import Mapping
from functools import cache
from typing import Final, Literal

from plugins.gateway.core.accepted import BOTH, OpenAiApi, is_claude
from plugins.gateway.core.compaction import COMPACT, SummaryCodec
from plugins.gateway.core.counting import COUNTED, CountingCodec
from plugins.gateway.core.dialects.anthropic import VERSION, MessagesCodec
from plugins.gateway.core.dialects.bedrock_embeddings import EmbeddingsOverInvokeCodec
from plugins.gateway.core.dialects.bedrock_messages import MessagesOverBedrockCodec
from plugins.gateway.core.dialects.gemini import EmbeddingsOverGeminiCodec
from plugins.gateway.core.dialects.openai import (
    ChatCodec,
    CompletionsCodec,
    EmbeddingsCodec,
    ModerationsCodec,
    ResponsesCodec,
)
from plugins.gateway.core.dialects.relayed import PATHS, RelayCodec
from plugins.gateway.core.dialects.rerank import RerankCodec, RerankOverInvokeCodec
from plugins.gateway.core.dialects.vertex_embeddings import EmbeddingsOverVertexCodec
from plugins.gateway.core.providers import wire_format_of
from plugins.gateway.core.reading import Codec
from plugins.gateway.core.translation.codec import READERS, TranslatingCodec

Dialect = Literal["openai", "azure", "anthropic", "gemini", "bedrock"]
Kind = Literal[Dialect, "vertex"]
"""The kind of a provider. Vertex AI speaks the dialect of each model's maker."""

_OPENAI: Final[Mapping[str, Codec]] = {
    "chat": ChatCodec(),
    "completions": CompletionsCodec(),
    "embeddings": EmbeddingsCodec(),
    "responses": ResponsesCodec(),
    "moderations": ModerationsCodec(),
    "rerank": RerankCodec(),
    **{path[1:]: RelayCodec(path) for path in PATHS},
}
CODECS: Final[Mapping[str, Mapping[str, Codec]]] = {
    "openai": _OPENAI,
    "azure": {endpoint: codec for endpoint, codec in _OPENAI.items() if endpoint not in ("moderations", "rerank")},
    "anthropic": {
        "chat": TranslatingCodec("chat", "messages", (VERSION,)),
        "responses": TranslatingCodec("responses", "messages", (VERSION,)),
        "messages": MessagesCodec(),
        **{name: CountingCodec(endpoint, "messages", (VERSION,)) for name, endpoint in COUNTED.items()},
    },
    "gemini": {
        "embeddings": EmbeddingsOverGeminiCodec(),
        **{endpoint: TranslatingCodec(endpoint, "gemini") for endpoint in READERS},
        **{name: CountingCodec(endpoint, "gemini") for name, endpoint in COUNTED.items()},
    },
    "bedrock": {
        "chat": TranslatingCodec("chat", "converse"),
        "responses": TranslatingCodec("responses", "converse"),
        "embeddings": EmbeddingsOverInvokeCodec(),
        "messages": MessagesOverBedrockCodec(),
        "rerank": RerankOverInvokeCodec(),
        **{name: CountingCodec(endpoint, "converse") for name, endpoint in COUNTED.items()},
    },
    "vertex": {"embeddings": EmbeddingsOverVertexCodec()},
}


def dialect_of(kind: Kind, model: str) -> Dialect:
    """The dialect in which a provider of this kind talks to a model."""
    if kind != "vertex":
        return kind
    return "anthropic" if is_claude(model) else "gemini"


@cache
def codec_of(dialect: str, endpoint: str, apis: tuple[OpenAiApi, ...] = BOTH) -> Codec | None:
    """The codec for `endpoint` on upstreams of `dialect`, or None if there is none.

    `apis` are those of OpenAI's that the provider has for this model: what it lacks is translated into the first.
    """
    if endpoint == COMPACT:
        inner = codec_of(dialect, "responses", apis)
        return inner and SummaryCodec(inner)
    if wire_format_of(dialect) == "openai" and endpoint in READERS and endpoint not in apis:
        return TranslatingCodec(endpoint, apis[0])
    if wire_format_of(dialect) == "openai" and endpoint in COUNTED:
        return CountingCodec(COUNTED[endpoint], "responses") if "responses" in apis else None
    return CODECS[dialect].get(endpoint)
