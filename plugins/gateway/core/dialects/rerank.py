"""Rerank: documents in the order in which they answer a query, in a form that Cohere's and Jina's clients both read.

Cohere's API has `meta` and an `id`, Jina's `usage`, `model` and the documents themselves; an answer here has all of
them. The documents come from the request. Sources: Cohere's API reference, "Rerank v2";
Jina's, "Reranker API"; Amazon Bedrock's, "InvokeModel" for cohere.rerank and amazon.rerank.
"""

from collections.abc import Sequence
from typing import Any, Final

from pydantic_core import to_json

from plugins.gateway.core.errors import ApiError
from plugins.gateway.core.reading import (
    Outgoing,
    Seed,
    Whole,
    WholeCodec,
    members_besides,
    parse_with_list,
)
from plugins.gateway.core.translation.converse_requests import path_of
from plugins.gateway.core.usage import Usage, estimate_tokens, nested, usage_of_openai

PATH: Final = "/rerank"
_FORWARDED: Final = ("query", "documents", "top_n", "max_tokens_per_doc", "truncate", "truncation", "priority")
"""Parameters of the two APIs but `return_documents`, which Cohere's has no more and the gateway does itself."""
_READ: Final = (*_FORWARDED, "model", "return_documents", "rank_fields")


class RerankCodec(WholeCodec):
    """Reranking for providers with `/rerank`."""

    def request(self, body: dict[str, Any], raw: bytes, model: str, *, stream: bool) -> Outgoing:
        return Outgoing(PATH, to_json({"model": model} | _asked(body)), left_out=members_besides(body, _READ))

    def whole(self, content: bytes, seed: Seed) -> Whole:
        document = parse_with_list(content, "results", "there are no results in it")
        usage = _usage_of(document)
        asked = seed.body or {}
        documents = asked.get("documents", ())
        shown = documents if asked.get("return_documents") is not False else None
        tokens = usage.total_tokens if usage else estimate_tokens(sum(len(text_of(each)) for each in documents))
        answer = {
            "id": document.get("id") or seed.id.replace("chatcmpl-", "rerank-"),
            "object": "list",
            "model": document.get("model") or seed.model,
            "results": [_result(result, shown) for result in document["results"]],
            "usage": {"prompt_tokens": tokens, "total_tokens": tokens},
            "meta": document.get("meta") or {"api_version": {"version": "2"}},
        }
        return Whole(to_json(answer), usage)


class RerankOverInvokeCodec(RerankCodec):
    """Rerank by Bedrock's InvokeModel: Cohere's models and Amazon's."""

    def request(self, body: dict[str, Any], raw: bytes, model: str, *, stream: bool) -> Outgoing:
        request = _asked(body)
        if "cohere." in model:
            request["api_version"] = 2
        return Outgoing(path_of(model, "invoke"), to_json(request), left_out=members_besides(body, _READ))


def text_of(document: Any) -> str:
    """The text of a document, which is one or has one."""
    text = document.get("text") if isinstance(document, dict) else document
    return text if isinstance(text, str) else ""


def _asked(body: dict[str, Any]) -> dict[str, Any]:
    if not isinstance(body.get("query"), str):
        raise ApiError(400, "missing_required_parameter", "Missing required parameter: 'query'.", param="query")
    documents = body.get("documents")
    if not isinstance(documents, list) or not documents:
        raise ApiError(400, None, "documents must be a list of at least one document", param="documents")
    if body.get("rank_fields") not in (None, [], ["text"]):
        message = "The gateway cannot rank by rank_fields. Put those fields into each document's text."
        raise ApiError(400, "unsupported_parameter", message, param="rank_fields")
    # Cohere takes texts alone, Jina also objects; of these some are images, which only their model understands.
    texts = [text_of(each) or each for each in documents]
    return {name: body[name] for name in _FORWARDED if body.get(name) is not None} | {"documents": texts}


def _result(result: dict[str, Any], documents: Sequence[Any] | None) -> dict[str, Any]:
    made = {"index": result["index"], "relevance_score": result["relevance_score"]}
    if documents is not None:
        document = documents[result["index"]]
        made["document"] = document if isinstance(document, dict) else {"text": document}
    return made


def _usage_of(document: dict[str, Any]) -> Usage | None:
    """Jina's format counts tokens in `usage`, and Cohere's in `meta`, if at all."""
    usage = document.get("usage")
    if isinstance(usage, dict) and "total_tokens" in usage:
        return usage_of_openai(usage | {"prompt_tokens": usage["total_tokens"], "completion_tokens": 0})
    tokens = nested(document, "meta", "tokens")
    return usage_of_openai(tokens) if isinstance(tokens, dict) else None
