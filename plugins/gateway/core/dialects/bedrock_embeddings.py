"""Translates embedding requests for Titan and Cohere on Bedrock's InvokeModel."""

from typing import Any

from pydantic_core import to_json

from plugins.gateway.core.embeddings import TRANSLATED, check_result_count, encode_embeddings, texts_to_embed
from plugins.gateway.core.errors import ApiError
from plugins.gateway.core.reading import Malformed, Outgoing, Seed, Whole, WholeCodec, members_besides, parse_object
from plugins.gateway.core.translation.converse_requests import path_of
from plugins.gateway.core.usage import Usage
from plugins.gateway.core.vectors import embeddings_json


class EmbeddingsOverInvokeCodec(WholeCodec):
    """Embeddings to InvokeModel. Titan takes one text a request, Cohere many."""

    def request(self, body: dict[str, Any], raw: bytes, model: str, *, stream: bool) -> Outgoing:
        texts = texts_to_embed(body, "Bedrock")
        dimensions = body.get("dimensions")
        request: dict[str, Any]
        if "titan-embed-text" in model:
            if len(texts) > 1:
                raise ApiError(400, "unsupported_parameter", "Titan embeds one text a request", param="input")
            request = {"inputText": texts[0]} | ({"dimensions": dimensions} if dimensions else {})
        elif "cohere.embed" in model:
            # It wants to know what for; documents are what is embedded in numbers.
            request = {"texts": texts, "input_type": body.get("input_type") or "search_document"}
            request |= {"output_dimension": dimensions} if dimensions else {}
        else:
            message = f"Bedrock embeddings support Titan and Cohere models, not {model[:200]}"
            raise ApiError(400, "unsupported_endpoint", message, param="model")
        left_out = members_besides(body, (*TRANSLATED, *request.keys() & {"input_type"}))
        return Outgoing(path_of(model, "invoke"), to_json(request), left_out=left_out)

    def whole(self, content: bytes, seed: Seed) -> Whole:
        document = parse_object(content)
        embeddings = document.get("embeddings")
        if isinstance(embeddings, dict):
            embeddings = embeddings.get("float")
        if "embedding" in document:
            embeddings = [document["embedding"]]
        if not isinstance(embeddings, list):
            raise Malformed("there are no embeddings in it")
        data = [{"object": "embedding", "index": index, "embedding": each} for index, each in enumerate(embeddings)]
        check_result_count(data, seed.body)
        encode_embeddings(data, seed.encoding)
        tokens = document.get("inputTextTokenCount")
        usage = Usage(tokens) if isinstance(tokens, int) else None
        told = {"prompt_tokens": tokens or 0, "total_tokens": tokens or 0}
        return Whole(embeddings_json({"object": "list", "data": data, "model": seed.model, "usage": told}), usage)
