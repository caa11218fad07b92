"""The earlier responses that a request continues.

A provider that stores the previous response itself gets the request unchanged. Any other provider gets the whole
conversation.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from pydantic_core import from_json, to_json

from plugins.gateway.core.dialects.openai import ResponsesCodec
from plugins.gateway.core.errors import ApiError
from plugins.gateway.core.reading import Codec
from plugins.gateway.core.response_items import input_items, references_in, repeated, resolved
from plugins.gateway.responses.store import ResponseStore, StoredResponse, is_id


@dataclass(frozen=True, slots=True)
class ResponseState:
    """The state behind one request. `earlier` is its conversation so far, from the first response on; `named` are those
    whose items it refers to; `items` is its input, with these items in it."""

    store: ResponseStore
    tenant: str
    previous: str | None
    earlier: tuple[StoredResponse, ...]
    named: tuple[StoredResponse, ...]
    items: list[dict[str, Any]]
    is_background: bool = False

    @property
    def size(self) -> int:
        """Bytes that the conversation so far adds to the request."""
        return sum(response.size for response in (*self.earlier, *self.named))

    def body_for(self, provider: str, codec: Codec, body: dict[str, Any]) -> dict[str, Any]:
        """The request body for a provider: `body` itself if the provider has everything it refers to.

        Raises:
            ApiError: 400, it is not known what came before.
        """
        is_native = isinstance(codec, ResponsesCodec)
        sources = (*self.earlier[-1:], *self.named)
        if self.previous is None and not sources:
            return body
        if is_native and all(response.provider == provider for response in sources):
            return body
        if self.previous is not None and not self.earlier:
            message = f"Previous response with id {self.previous[:100]!r} not found."
            raise ApiError(400, "previous_response_not_found", message, param="previous_response_id")
        before = [
            item for response in self.earlier for item in (*from_json(response.input), *repeated(response.output()))
        ]
        whole = {name: value for name, value in body.items() if name != "previous_response_id"}
        return whole | {"input": before + repeated(self.items)}

    def stored(self, document: Any, provider: str) -> StoredResponse | None:
        """The answer to this request as it is kept; None for one without an id."""
        response_id = document.get("id") if isinstance(document, dict) else None
        if not is_id(response_id):
            return None
        items = [item["id"] for item in document.get("output") or () if is_id(item.get("id"))]
        given, made = to_json(self.items), to_json(document | {"background": self.is_background})
        return StoredResponse(response_id, self.tenant, self.previous, provider, items, given, made)


async def recall(store: ResponseStore, tenant: str, body: Mapping[str, Any]) -> ResponseState:
    """The state behind a request. What is not there may be at its provider."""
    previous: str | None = body.get("previous_response_id")
    items = input_items(body.get("input"))
    references = references_in(items)
    named = await store.holding(tenant, references)
    known = {item["id"]: item for response in named for item in response.output() if item.get("id")}
    earlier = [] if previous is None else await store.conversation(tenant, previous)
    unknown = [item for item in references if item not in known] + ([previous] if previous and not earlier else [])
    if unknown and await store.belong_to_others(tenant, unknown):
        # All keys share the operator's account, so the provider would continue another key's conversation.
        message = "The previous response, or an item that the input refers to, was not found."
        raise ApiError(400, "previous_response_not_found", message, param="previous_response_id")
    is_background = bool(body.get("background"))
    return ResponseState(store, tenant, previous, tuple(earlier), tuple(named), resolved(items, known), is_background)


def response_in(frame: bytes) -> Any:
    """The response in an event of a stream."""
    return from_json(frame.partition(b"\ndata: ")[2].partition(b"\n")[0]).get("response")
