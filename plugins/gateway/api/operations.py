"""The gateway's entries in `/openapi.json`."""

from collections.abc import Mapping
from typing import Any, Final

from pydantic import BaseModel, ConfigDict

from host.api import Operation
from plugins.gateway.core.dialects.relayed import PATHS
from plugins.gateway.providers.listed_models import LIFECYCLES


class ErrorAnswer(BaseModel):
    """An error in the shape of the API that was asked: OpenAI's, or Anthropic's."""

    model_config = ConfigDict(extra="allow")

    error: dict[str, Any]


_TEXTS: Final[Mapping[int, str]] = {
    400: "Invalid request",
    401: "The key is missing or invalid",
    403: "The key may not use this model",
    404: "No such model or object",
    409: "Not possible in the current state",
    415: "Neither JSON nor, where files are sent, a form",
    429: "A limit or a budget is used up",
    502: "The upstream failed, and so did all others that were tried",
    503: "No upstream takes requests now: Retry-After says when",
    504: "A timeout expired; `code` says which",
}
ERRORS: Final = {status: (text, ErrorAnswer) for status, text in _TEXTS.items()}
CHAT_EXAMPLE: Final = {"model": "demo", "messages": [{"role": "user", "content": "Hello!"}]}
_INPUT: Final = {"model": "demo", "input": "Hello!"}
_RANKING: Final = {"model": "demo", "query": "a red apple", "documents": ["a blue car", "an apple"]}
_RELAYED: Final = {
    "/audio/speech": _INPUT | {"voice": "alloy"},
    "/images/generations": {"model": "demo", "prompt": "A lighthouse"},
}
"""The other relayed endpoints take files."""


def _post(path: str, summary: str, example: Mapping[str, Any] | None) -> Operation:
    return Operation(
        "POST", path, summary, responses={200: "The answer, or a stream of events", **ERRORS}, example=example
    )


def _stored(method: str, suffix: str, summary: str) -> Operation:
    errors = {status: ERRORS[status] for status in (400, 401, 404, 429, 503)}
    return Operation(method, f"/v1/responses/{{response_id}}{suffix}", summary, responses={200: "The result", **errors})


V1: Final = (
    _post("/v1/chat/completions", "Chat Completions", CHAT_EXAMPLE),
    _post("/v1/completions", "Completions", {"model": "demo", "prompt": "Hello!"}),
    _post("/v1/embeddings", "Embeddings", _INPUT),
    _post("/v1/responses", "Responses", _INPUT),
    _post("/v1/messages", "Anthropic's Messages", CHAT_EXAMPLE | {"max_tokens": 100}),
    _post("/v1/messages/count_tokens", "Count the tokens of a Messages request", CHAT_EXAMPLE),
    _post("/v1/responses/input_tokens", "Count the tokens of a Responses request", _INPUT),
    _post("/v1/responses/compact", "Compact a conversation", _INPUT),
    _stored("GET", "", "Get a stored response"),
    _stored("DELETE", "", "Delete a stored response"),
    _stored("GET", "/input_items", "List the input of a stored response"),
    _stored("POST", "/cancel", "Cancel a background response"),
    _post("/v1/moderations", "Moderations", _INPUT),
    _post("/v1/rerank", "Rerank documents for a query", _RANKING),
    *(
        _post(f"/v1{path}", f"{path[1:].replace('/', ', ').capitalize()}: relayed", _RELAYED.get(path))
        for path in PATHS
    ),
    Operation(
        "GET",
        "/v1/balance",
        "What is left of the budgets of the key, its team, its owner and one of its customers",
        responses={200: "Amounts", 401: ERRORS[401]},
        parameters=({"name": "customer", "in": "query", "schema": {"type": "string"}},),
    ),
    Operation(
        "GET",
        "/v1/models",
        "The models that can be asked for",
        responses={200: "A list", 400: ERRORS[400], 401: ERRORS[401]},
        parameters=({"name": "lifecycle", "in": "query", "schema": {"enum": list(LIFECYCLES)}},),
    ),
    Operation(
        "GET",
        "/v1/models/{model}",
        "One model",
        responses={200: "The model", 401: ERRORS[401], 404: ERRORS[404]},
    ),
)
RERANK_V2: Final = (_post("/v2/rerank", "Rerank, at the path that some clients use", _RANKING),)
MCP_OPERATION: Final = Operation(
    "POST",
    "/mcp",
    "The tools of the configured MCP servers, by MCP's Streamable HTTP",
    responses={200: "JSON-RPC, or a stream of events with it", 401: ERRORS[401], 429: ERRORS[429]},
)
