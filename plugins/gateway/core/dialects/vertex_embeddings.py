"""Translates embedding requests for Vertex AI.

As in Google's SDK, Gemini's models get `embedContent` or `batchEmbedContents`, and the older ones get `predict`.
"""

from dataclasses import replace
from typing import Any, Final
from urllib.parse import quote

from pydantic_core import from_json, to_json

from plugins.gateway.core.embeddings import TRANSLATED, encode_embeddings, texts_to_embed
from plugins.gateway.core.errors import ApiError
from plugins.gateway.core.reading import (
    Malformed,
    Outgoing,
    Seed,
    Whole,
    WholeCodec,
    members_besides,
    parse_object,
    raise_if_error,
)
from plugins.gateway.core.usage import Usage, nested, usage_of_gemini
from plugins.gateway.core.vectors import embeddings_json

BATCH_METHOD: Final = "batchEmbedContents"


class EmbeddingsOverVertexCodec(WholeCodec):
    """Embeds one batch. Its path has the form of the Gemini API, until `vertex_gemini` addresses it."""

    def request(self, body: dict[str, Any], raw: bytes, model: str, *, stream: bool) -> Outgoing:
        if "embedding" not in model:
            message = f"{model[:200]} makes no embeddings. Use one of Google's models for text embeddings."
            raise ApiError(400, "unsupported_endpoint", message, param="model")
        texts = texts_to_embed(body, "Vertex AI")
        request: dict[str, Any]
        options = "embedContentConfig"
        if not _is_gemini(model):
            method = "predict"
            options = "parameters"
            request = {"instances": [{"content": text} for text in texts]}
        elif len(texts) == 1:
            method = "embedContent"
            request = _content(texts[0])
        else:
            method = BATCH_METHOD
            request = {"requests": [_content(text) for text in texts]}
        if body.get("dimensions"):
            request[options] = {"outputDimensionality": body["dimensions"]}
        left_out = members_besides(body, TRANSLATED)
        return Outgoing(f"/models/{quote(model, safe='')}:{method}", to_json(request), left_out=left_out)

    def whole(self, content: bytes, seed: Seed) -> Whole:
        document = parse_object(content)
        raise_if_error(document)
        if document.get("embedding"):
            embeddings = [document["embedding"]]
            usage = usage_of_gemini(document.get("usageMetadata"))
        elif document.get("embeddings"):
            embeddings = document["embeddings"]
            usage = usage_of_gemini(document.get("usageMetadata")) or _usage_of_predictions(embeddings)
        else:
            embeddings = [each["embeddings"] for each in document.get("predictions") or ()]
            usage = _usage_of_predictions(embeddings)
        if seed.body is not None and len(embeddings) != len(texts_to_embed(dict(seed.body), "Vertex AI")):
            raise Malformed("it lacks an embedding for each text")
        data = [{"object": "embedding", "index": at, "embedding": each["values"]} for at, each in enumerate(embeddings)]
        encode_embeddings(data, seed.encoding)
        told = dict.fromkeys(("prompt_tokens", "total_tokens"), usage.input_tokens if usage else 0)
        return Whole(embeddings_json({"object": "list", "data": data, "model": seed.model, "usage": told}), usage)


def with_options_for_each_text(outgoing: Outgoing) -> Outgoing:
    """A batch has no options of its own. They stand beside `requests` until here, where overrides find them."""
    options = from_json(outgoing.content)
    texts = options.pop("requests")
    requests = [each | options for each in texts]
    return replace(outgoing, content=to_json({"requests": requests}))


def _content(text: str) -> dict[str, Any]:
    return {"content": {"role": "user", "parts": [{"text": text}]}}


def _is_gemini(model: str) -> bool:
    return model.startswith("gemini-")


def _usage_of_predictions(embeddings: list[dict[str, Any]]) -> Usage | None:
    counts = [nested(each, "statistics", "token_count") for each in embeddings]
    if None in counts:
        return None
    return usage_of_gemini({"promptTokenCount": sum(counts)})
