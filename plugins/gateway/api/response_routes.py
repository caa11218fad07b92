"""Stored responses: looks up those that a request continues, and serves `/v1/responses/{id}`."""

import time
from collections.abc import Callable
from dataclasses import replace
from typing import Any, Final
from urllib.parse import parse_qsl

from pydantic_core import from_json, to_json

from plugins.gateway.api.background_responses import UNDER_WAY, Background, failed
from plugins.gateway.api.exchange import Exchange
from plugins.gateway.api.paging import page_of, paging_of, unknown_after
from plugins.gateway.api.sending import list_document, send_whole
from plugins.gateway.core.dialects.relayed import CONTENT_TYPE
from plugins.gateway.core.errors import ApiError
from plugins.gateway.core.estimate import estimate_prompt, media_parts
from plugins.gateway.core.normal_form import normal_form
from plugins.gateway.core.provider_state import MADE, api_of
from plugins.gateway.large_work import computed, is_large
from plugins.gateway.responses.guard import admit
from plugins.gateway.responses.state import ResponseState, recall
from plugins.gateway.responses.store import ResponseStore, StoredResponse
from plugins.gateway.upstream.calls import Call
from plugins.gateway.workers import Workers

PATH: Final = "/v1/responses/"
PAGE_MAX: Final = 100
VISITORS: Final = "visitors:"
"""Stores the responses of visitors apart from the administrator's, whose ids may be short enough to guess."""


def _add_history(call: Call, state: ResponseState) -> None:
    call.is_large |= state.is_large
    call.stored_items = state.history()
    history = {"input": call.stored_items}
    call.stored_media = media_parts(history)
    call.prompt_tokens += estimate_prompt(history, normal_form(history), call.stored_media)


class Responses:
    """Answers for responses by their ids. One for a run of the plugin."""

    def __init__(self, store: ResponseStore, total_s: float, workers: Workers) -> None:
        self.store = store
        self.background = Background(store)
        self._total_s = total_s
        self._workers = workers
        workers.register("stop_response", self.background.stop)

    async def prepare(
        self, call: Call, *, is_granted: Callable[[str], bool], is_visitor: bool = False, names_file: bool = True
    ) -> None:
        """Give a call its history and its owner. `names_file` is false if it surely has no file id.

        `is_granted` says whether the key may use an object of the operator.

        Raises:
            ApiError: 400, it names state that is not its key's; 503, the store is unavailable.
        """
        tenant = VISITORS if is_visitor else call.tenant
        if api_of(call.endpoint) == "responses":
            call.state = await recall(self.store, tenant, call.body, is_large=call.is_large)
            if call.state.earlier:
                self._check_answered(call.state.earlier[-1])
            if call.state.size:
                await computed(call.state.is_large, _add_history, call, call.state)
        if call.route.is_simulated:
            # The simulated providers store nothing.
            return
        is_edit_in_json = call.endpoint == "images/edits" and CONTENT_TYPE not in call.body
        if is_edit_in_json:
            await self._name_edit_as_stored(call)
        owner, is_foreign = await admit(
            self.store.owners,
            tenant,
            call.endpoint,
            call.body,
            stored=() if call.state is None else call.state.stored_ids,
            # The provider's account is the administrator's own.
            passes_unknown=not tenant or self.store.settings.unknown_ids == "pass",
            is_granted=is_granted,
            names_file=names_file,
            is_large=call.is_large,
        )
        # The answers of other APIs create no state, and need not be JSON.
        may_store_edit = is_edit_in_json and call.body.get("store") is not False
        call.owner = owner if may_store_edit or api_of(call.endpoint) in MADE else None
        if call.state is not None:
            call.state = replace(call.state, is_foreign=is_foreign)

    async def _name_edit_as_stored(self, call: Call) -> None:
        """Replace the gateway's id in `previous_request_id` with the provider's."""
        previous = call.body.get("previous_request_id")
        if not isinstance(previous, str):
            return
        provider_id = await self.store.owners.provider_id_of_edit(call.tenant, previous)
        if provider_id is not None:
            call.body["previous_request_id"] = provider_id
            call.raw = normal_form(call.body)

    async def serve(self, exchange: Exchange, tenant: str, *, is_visitor: bool = False) -> None:
        """Serve a request below `PATH`. Raises `ApiError`."""
        tenant = VISITORS if is_visitor else tenant
        method, path = exchange.scope["method"], exchange.scope["path"]
        wanted, _, action = path.removeprefix(PATH).partition("/")
        document: dict[str, Any]
        if (method, action) == ("DELETE", ""):
            if not await self.store.delete(tenant, wanted):
                raise _not_found(wanted)
            await self._workers.call_all("stop_response", wanted, tenant)
            document = {"id": wanted, "object": "response", "deleted": True}
        else:
            found = await self.store.get(tenant, wanted)
            if found is None:
                raise _not_found(wanted)
            document = self._present(from_json(found.document), tenant)
            if (method, action) == ("GET", "input_items"):
                document = await computed(
                    is_large(found.input), _page, found.input, wanted, exchange.scope["query_string"]
                )
            elif (method, action) == ("POST", "cancel"):
                document = await self._cancel(tenant, document)
            elif (method, action) != ("GET", ""):
                raise ApiError(405, "method_not_allowed", f"{path} does not take {method}")
            elif b"stream=true" in exchange.scope["query_string"].lower():
                message = "A stored response cannot be streamed. Poll for it without stream=true."
                raise ApiError(400, "unsupported_parameter", message, param="stream")
        exchange.status = 200
        await send_whole(exchange.send, to_json(document), ())

    def _check_answered(self, previous: StoredResponse) -> None:
        """Refuse to continue a response that lacks its answer. A client that has cancelled one knows of the gap."""
        status = self._present(from_json(previous.document), previous.tenant).get("status")
        if status in UNDER_WAY:
            message = "The previous response is still running. Wait until it is completed, or cancel it."
        elif status == "failed":
            message = "The previous response has failed. Send its input again, and continue the response before it."
        else:
            return
        raise ApiError(400, "invalid_value", message, param="previous_response_id")

    async def _cancel(self, tenant: str, document: dict[str, Any]) -> dict[str, Any]:
        if not document.get("background"):
            message = "only a background response can be cancelled"
            raise ApiError(400, None, message, param="response_id")
        if document["status"] in UNDER_WAY:
            document["status"] = "cancelled"
            found = await self.store.get(tenant, document["id"])
            if found is not None:
                await self.store.keep(replace(found, document=to_json(document)))
            await self._workers.call_all("stop_response", document["id"], tenant)
        return document

    def _present(self, document: dict[str, Any], tenant: str) -> dict[str, Any]:
        """A response as it is now: one whose host has stopped meanwhile does not come any more."""
        if document.get("status") not in UNDER_WAY:
            return document
        if self.background.makes(document["id"], tenant):
            return document | {"status": "in_progress"}
        if time.time() - document.get("created_at", time.time()) > self._total_s:
            return failed(document, "server_error", "the gateway stopped while it made this response")
        return document


def _page(given: bytes, response: str, query: bytes) -> dict[str, Any]:
    """Items of a request as a list. They have no ids of their own, and get some by their places."""
    asked = dict(parse_qsl(query.decode("latin-1")))
    limit = asked.get("limit", "20")
    if not limit.isdecimal() or len(limit) > len(str(PAGE_MAX)) or not 1 <= int(limit) <= PAGE_MAX:
        raise ApiError(400, "invalid_value", f"limit must be from 1 to {PAGE_MAX}", param="limit")
    items = from_json(given)
    shown = [{"type": "message", "id": f"{response}_{at}", **_spelled_out(item)} for at, item in enumerate(items)]
    shown.reverse()
    ids = [item["id"] for item in shown]
    paging = paging_of(asked, limit=int(limit), limit_max=PAGE_MAX)
    if paging.after and paging.after not in ids:
        raise unknown_after()
    page = page_of(ids, paging)
    return list_document([shown[place] for place in page.places], has_more=page.has_more)


def _spelled_out(item: dict[str, Any]) -> dict[str, Any]:
    """An item whose content is a list of parts, also where its client sent text."""
    content = item.get("content")
    if not isinstance(content, str):
        return item
    kind = "output_text" if item.get("role") == "assistant" else "input_text"
    return item | {"content": [{"type": kind, "text": content}]}


def _not_found(wanted: str) -> ApiError:
    return ApiError(404, "response_not_found", f"Response with id {wanted[:100]!r} not found.")
