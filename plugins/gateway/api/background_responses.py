"""Generates responses in the background. Clients fetch them later by id."""

import time
from collections.abc import Callable
from dataclasses import replace
from functools import partial
from secrets import token_hex
from typing import Any, Final

import structlog
import trio
from pydantic_core import from_json, to_json

from plugins.gateway.cache.flights import Flight, Subscriber
from plugins.gateway.core.errors import ApiError
from plugins.gateway.core.provider_state import made_in
from plugins.gateway.core.reading import Seed, Whole
from plugins.gateway.core.translation.responses_writer import empty_response
from plugins.gateway.responses.state import ResponseState, response_in
from plugins.gateway.responses.store import ResponseStore, StoredResponse, is_id
from plugins.gateway.upstream.calls import Call, StreamInterrupted
from plugins.gateway.upstream.pipeline import DiscardingSink, Pipeline

BACKGROUND_MAX: Final = 1000
"""Maximum concurrent background responses per host."""
LOG_BYTES_MAX: Final = 4 * 2**20
"""Maximum bytes of a stream buffered for a slow client."""
UNDER_WAY: Final = ("queued", "in_progress")

log: structlog.stdlib.BoundLogger = structlog.get_logger("plugin.gateway")


class Background:
    """Makes responses in the plugin's nursery. One for a run of the plugin."""

    def __init__(self, store: ResponseStore) -> None:
        self._store = store
        # By the tenant and id of a response that is being made here: what ends it.
        self._stops: dict[tuple[str, str], Callable[[], None]] = {}

    def makes(self, response_id: str, tenant: str = "") -> bool:
        """Whether this response is being made here."""
        return (tenant, response_id) in self._stops

    async def stop(self, response_id: str, tenant: str = "") -> None:
        """Make this response no longer, and end its call of the provider."""
        if self.makes(response_id, tenant):
            self._stops[tenant, response_id]()

    async def begin(self, call: Call, pipeline: Pipeline, nursery: trio.Nursery) -> dict[str, Any]:
        """Make the response to a call in the background. Returns it as it is now."""
        state = self._admit(call)
        seed = Seed(token_hex(24), int(time.time()), str(call.body.get("model")), body=call.body)
        stored = state.stored(empty_response(seed, "queued"), "")
        assert stored is not None
        await self._store.keep(stored)
        scope = trio.CancelScope()
        self._stops[stored.tenant, stored.id] = partial(scope.cancel, "its client has cancelled it")
        nursery.start_soon(self._make, call, pipeline, stored, scope)
        document: dict[str, Any] = from_json(stored.document)
        return document

    def stream(self, call: Call, pipeline: Pipeline, nursery: trio.Nursery) -> Subscriber:
        """Start a response that continues if its client disconnects. Returns a reader of its stream."""
        state = self._admit(call)
        flight = Flight(b"", call, LOG_BYTES_MAX, on_answer=lambda *_: None, on_over=lambda _: None)
        reader = flight.join()
        nursery.start_soon(self._read_on, flight.join(), state)
        nursery.start_soon(flight.run, pipeline)
        return reader

    def _admit(self, call: Call) -> ResponseState:
        """Prepare a call to run in the background. After this it is an ordinary call for any provider."""
        assert call.state is not None
        if call.body.get("store") is False:
            message = "A background response must be stored. Remove store: false."
            raise ApiError(400, "unsupported_parameter", message, param="store")
        if len(self._stops) >= BACKGROUND_MAX:
            message = f"{BACKGROUND_MAX} background responses are already running. Try again later."
            raise ApiError(429, "rate_limit_exceeded", message, retry_after_s=5.0)
        call.body = {name: value for name, value in call.body.items() if name != "background"}
        call.raw = b""
        return call.state

    async def _read_on(self, reader: Subscriber, state: ResponseState) -> None:
        """Read a stream to its end: with its last reader it would be cancelled."""
        flight, response_id = reader.flight, ""
        try:
            while frames := await reader.next_frames():
                reader.sent(sum(map(len, frames)))
                if not response_id and (response_id := (response_in(frames[0]) or {}).get("id") or ""):
                    cancelled = ApiError(409, "cancelled", "The background response was cancelled.")
                    self._stops[state.tenant, response_id] = partial(flight.stop, cancelled)
            found = await self._store.get(state.tenant, response_id)
            if flight.entry is None and found is not None:
                document = from_json(found.document)
                if document["status"] in UNDER_WAY:
                    document = failed(document, "server_error", "the answer broke off")
                    await self._store.keep(replace(found, document=to_json(document)))
        except ApiError as error:
            log.warning("a background response could not be stored", reason=error.message)
        finally:
            reader.leave()
            self._stops.pop((state.tenant, response_id), None)

    async def _make(self, call: Call, pipeline: Pipeline, stored: StoredResponse, scope: trio.CancelScope) -> None:
        try:
            with scope:
                document = await _answer_of(call, pipeline, from_json(stored.document))
                found = await self._store.get(stored.tenant, stored.id)
                if found is not None and from_json(found.document)["status"] in UNDER_WAY:
                    # Nobody has cancelled or deleted it, here or at another host.
                    items = [item["id"] for item in document["output"] if is_id(item.get("id"))]
                    await self._store.keep(replace(stored, document=to_json(document), items=items))
        except ApiError as error:
            log.warning("a background response could not be stored", reason=error.message)
        finally:
            self._stops.pop((stored.tenant, stored.id), None)


async def _answer_of(call: Call, pipeline: Pipeline, queued: dict[str, Any]) -> dict[str, Any]:
    """The response to a call, under the id that its client knows."""
    answer = _Answer()
    try:
        await pipeline.execute(call, answer)
        document: dict[str, Any] = from_json(answer.body)
        if call.owner is not None:
            await call.owner.receives([*filter(is_id, made_in(call.endpoint, document))])
        return document | {name: queued[name] for name in ("id", "created_at", "background", "previous_response_id")}
    except ApiError as error:
        return failed(queued, error.code, error.message)
    except StreamInterrupted as broken:
        return failed(queued, broken.failure.error.code, broken.failure.error.message)
    except Exception:
        # In the plugin's nursery it would end all other answers.
        log.exception("a response in the background failed")
        return failed(queued, "server_error", "the gateway failed")


def failed(document: dict[str, Any], code: str | None, message: str) -> dict[str, Any]:
    """The response as one that is not to come."""
    return document | {"status": "failed", "error": {"code": code or "server_error", "message": message}}


class _Answer(DiscardingSink):
    """Keeps a whole answer."""

    body = b""

    async def whole(self, whole: Whole) -> None:
        self.body = whole.body
