"""The earlier responses that a request continues.

A provider that stores the previous response itself gets the request unchanged. Any other provider gets the whole
conversation.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any, Final

from pydantic_core import from_json, to_json

from plugins.gateway.core.compaction import has_trigger, is_summary, readable
from plugins.gateway.core.dialects.openai import ResponsesCodec
from plugins.gateway.core.normal_form import normal_form
from plugins.gateway.core.reading import Codec
from plugins.gateway.core.response_items import input_items, references_in, repeated, resolved
from plugins.gateway.core.response_items import response_in as response_in
from plugins.gateway.large_work import computed
from plugins.gateway.responses.guard import not_found
from plugins.gateway.responses.store import ResponseStore, StoredResponse, is_id

_LARGE_HISTORY_BYTES: Final = 256 * 1024


@dataclass(frozen=True, slots=True)
class ResponseState:
    """The state behind one request. `earlier` is its conversation so far, from the first response on; `named` are those
    whose items it refers to; `items` is its input, with these items in it.

    `is_foreign`: it continues a response that was made outside the gateway. `native` collects the targets that were
    last asked by their own Responses API, each with the account that was used. Their answers have their own ids.
    """

    store: ResponseStore
    tenant: str
    previous: str | None
    earlier: tuple[StoredResponse, ...]
    named: tuple[StoredResponse, ...]
    items: list[dict[str, Any]]
    is_background: bool = False
    is_foreign: bool = False
    native: dict[str, str] = field(default_factory=dict)

    @property
    def size(self) -> int:
        """Bytes that the conversation so far adds to the request."""
        return sum(response.size for response in (*self.earlier, *self.named))

    @property
    def is_large(self) -> bool:
        """Whether the conversation so far is too large to read on the event loop."""
        return self.size > _LARGE_HISTORY_BYTES

    @property
    def is_partial(self) -> bool:
        """Whether the request continues something that the gateway does not store. Only its provider may have it."""
        return (self.previous is not None and not self.earlier) or bool(references_in(self.items))

    @property
    def stored_ids(self) -> set[str]:
        """The ids of the stored responses behind the request, and of their items."""
        return {each for response in (*self.earlier, *self.named) for each in (response.id, *response.items)}

    def history(self) -> list[dict[str, Any]]:
        """The items that a provider reads besides those in the request."""
        return readable([*self._before(), *(item for response in self.named for item in response.output())])

    def body_for(self, provider: str, codec: Codec, body: dict[str, Any]) -> dict[str, Any]:
        """The request body for a provider that stores responses: `body` itself if it has everything referred to.

        Raises:
            ApiError: 400, it is not known what came before.
        """
        sources = (*self.earlier[-1:], *self.named)
        if not isinstance(codec, ResponsesCodec) or any(response.provider != provider for response in sources):
            return self.whole(body, provider)
        return body | {"input": readable(self.items)} if any(map(is_summary, self.items)) else body

    def whole(self, body: dict[str, Any], provider: str | None = None) -> dict[str, Any]:
        """The request body with the whole conversation in it: `body` itself if it has that already.

        `provider` is the account that will get it.

        Raises:
            ApiError: 400, it is not known what came before.
        """
        if self.previous is not None and not self.earlier:
            raise not_found(self.previous, "previous_response_id")
        if self.previous is None and not self.named and not any(map(is_summary, self.items)):
            return body
        whole = {name: value for name, value in body.items() if name != "previous_response_id"}
        return whole | {"input": readable(self.all_items(provider))}

    def all_items(self, provider: str | None = None) -> list[dict[str, Any]]:
        """The items of the whole conversation, as far as the gateway stores it."""
        return self._before(provider) + repeated(self.items)

    def stored(self, document: Any, provider: str) -> StoredResponse | None:
        """The answer to this request as it is kept; None for one without an id."""
        response_id = document.get("id") if isinstance(document, dict) else None
        if not is_id(response_id):
            return None
        items = [item["id"] for item in document.get("output") or () if is_id(item.get("id"))]
        given = normal_form(self.items)
        made = to_json(document | {"background": self.is_background})
        return StoredResponse(response_id, self.tenant, self.previous, provider, items, given, made)

    async def keep_again(self, answer: bytes, body: Mapping[str, Any]) -> None:
        """Store an answer that another request has received before. No provider knows the id that it has now."""
        stored = None if body.get("store") is False else self.stored(from_json(answer), "")
        if stored is not None:
            await self.store.keep(stored)

    def _before(self, provider: str | None = None) -> list[dict[str, Any]]:
        items: list[dict[str, Any]] = []
        for response in self.earlier:
            given = from_json(response.input)
            output = response.output()
            if has_trigger(given):
                # Its output stands for everything before it.
                items.clear()
            else:
                items += repeated(given)
                if provider not in (None, response.provider):
                    # Another account cannot read what was compacted along the way, and gets those turns themselves.
                    output = [item for item in output if item.get("type") != "compaction"]
            items += repeated(output, is_for_maker=response.provider == provider)
        return items


async def recall(
    store: ResponseStore, tenant: str, body: Mapping[str, Any], *, is_large: bool = False
) -> ResponseState:
    """The state behind a request. What is not there may be at its provider: `guard.admit` says who may use that."""
    previous: str | None = body.get("previous_response_id") or None
    items = await computed(is_large, input_items, body.get("input"))
    named = await store.holding(tenant, await computed(is_large, references_in, items))
    known = {item["id"]: item for response in named for item in response.output() if item.get("id")}
    items = await computed(is_large, resolved, items, known) if known else list(items)
    earlier = [] if previous is None else await store.conversation(tenant, previous)
    return ResponseState(store, tenant, previous, tuple(earlier), tuple(named), items, bool(body.get("background")))
