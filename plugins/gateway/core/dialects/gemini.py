"""Translates embedding requests for the Gemini API (v1beta)."""

from typing import Any
from urllib.parse import quote

from pydantic_core import to_json

from plugins.gateway.core.embeddings import TRANSLATED, check_result_count, encode_embeddings, texts_to_embed
from plugins.gateway.core.reading import (
    Outgoing,
    Seed,
    Whole,
    WholeCodec,
    members_besides,
    parse_with_list,
)
from plugins.gateway.core.usage import usage_of_gemini
from plugins.gateway.core.vectors import embeddings_json


class EmbeddingsOverGeminiCodec(WholeCodec):
    """Embeddings to Gemini's batchEmbedContents."""

    def request(self, body: dict[str, Any], raw: bytes, model: str, *, stream: bool) -> Outgoing:
        one: dict[str, Any] = {"model": f"models/{model}"}
        if body.get("dimensions"):
            one["outputDimensionality"] = body["dimensions"]
        requests = [one | {"content": {"parts": [{"text": text}]}} for text in texts_to_embed(body, "Gemini")]
        path = f"/models/{quote(model, safe='')}:batchEmbedContents"
        return Outgoing(path, to_json({"requests": requests}), left_out=members_besides(body, TRANSLATED))

    def whole(self, content: bytes, seed: Seed) -> Whole:
        document = parse_with_list(content, "embeddings", "there are no embeddings in it")
        data = [
            {"object": "embedding", "index": index, "embedding": item.get("values")}
            for index, item in enumerate(document["embeddings"])
        ]
        check_result_count(data, seed.body)
        encode_embeddings(data, seed.encoding)
        usage = usage_of_gemini(document.get("usageMetadata"))
        told = dict.fromkeys(("prompt_tokens", "total_tokens"), usage.input_tokens if usage else 0)
        return Whole(embeddings_json({"object": "list", "data": data, "model": seed.model, "usage": told}), usage)
