"""Sinks that store a response and record its owner before the client receives it, so it can be continued at once."""

from dataclasses import replace
from secrets import token_hex
from typing import Any, Final

import structlog
from pydantic_core import from_json, to_json

from plugins.gateway.core.errors import ApiError
from plugins.gateway.core.provider_state import made_in
from plugins.gateway.core.reading import Reader, Whole
from plugins.gateway.core.sse import frame
from plugins.gateway.large_work import computed
from plugins.gateway.responses.owners import Owner
from plugins.gateway.responses.state import ResponseState, response_in
from plugins.gateway.responses.store import is_id
from plugins.gateway.upstream.calls import Call, FramesNow, Meta, Outcome, Sink

_BEGIN: Final = b"event: response.created"
_ENDS: Final = (b"event: response.completed", b"event: response.incomplete", b"event: response.failed")
_WITH_RESPONSE: Final = (_BEGIN, b"event: response.in_progress", *_ENDS)
_WITH_IDS: Final = (b'"id"', b'"file_id"', b'token"')

log: structlog.stdlib.BoundLogger = structlog.get_logger("plugin.gateway")


def storing(call: Call, sink: Sink) -> Sink:
    """Wrap a call's sink to store the response before delivery, so the client can continue from it at once."""
    if call.state is not None:
        return _StoringSink(call, call.state, sink) if call.endpoint == "responses" else sink
    if call.owner is None:
        return sink
    if call.endpoint == "images/edits":
        return _EditSink(call.request_id, call.owner, sink)
    return _RecordingSink(call.endpoint, call.owner, sink)


class _PassingSink:
    def __init__(self, sink: Sink) -> None:
        self._sink = sink

    async def begin(self, meta: Meta) -> None:
        await self._sink.begin(meta)

    async def end(self, reader: Reader | None, outcome: Outcome) -> None:
        await self._sink.end(reader, outcome)


class _EditSink(_PassingSink):
    """Records the id under which the provider may store the edit of a picture."""

    def __init__(self, request_id: str, owner: Owner, sink: Sink) -> None:
        super().__init__(sink)
        self._request_id = request_id
        self._owner = owner

    async def begin(self, meta: Meta) -> None:
        if is_id(meta.provider_request_id):
            await self._owner.receives_edit(self._request_id, meta.provider_request_id)
        await self._sink.begin(meta)

    async def whole(self, whole: Whole) -> None:
        await self._sink.whole(whole)

    async def frames(self, frames: list[bytes]) -> None:
        await self._sink.frames(frames)


class _RecordingSink(_PassingSink):
    """Records the owner of the containers, threads, tokens, files and audio of Messages and Chat Completions."""

    def __init__(self, endpoint: str, owner: Owner, sink: Sink) -> None:
        super().__init__(sink)
        self._endpoint = endpoint
        self._owner = owner
        self._seen: set[str] = set()

    async def whole(self, whole: Whole) -> None:
        await self._record(from_json(whole.body))
        await self._sink.whole(whole)

    async def frames(self, frames: list[bytes]) -> None:
        for line in b"".join(frames).split(b"\n"):
            if line.startswith(b"data: {") and any(name in line for name in _WITH_IDS):
                await self._record(from_json(line.removeprefix(b"data: ")))
        await self._sink.frames(frames)

    async def _record(self, document: Any) -> None:
        new = set(made_in(self._endpoint, document)) - self._seen
        self._seen |= new
        await self._owner.receives(new)


class _StoringSink(_PassingSink):
    """Stores a response. A provider's own answer is amended where it does not fit the client's request:

    - It names the previous response, also if the provider got the whole conversation instead.
    - Its ids get a suffix if the key has a response with that id already. Some servers count, or draw six digits.
    """

    def __init__(self, call: Call, state: ResponseState, sink: Sink) -> None:
        super().__init__(sink)
        self._state = state
        self._is_stored = call.body.get("store") is not False
        self._is_large = call.is_large
        self._owner = call.owner
        self._provider = ""
        self._suffix: str | None = None
        self._frames_now: FramesNow | None = getattr(sink, "frames_now", None)

    async def begin(self, meta: Meta) -> None:
        self._provider = self._state.native.get(meta.target.name, "")
        if not self._provider or not meta.target.provider.may_store:
            self._owner = None
        await self._sink.begin(meta)

    async def whole(self, whole: Whole) -> None:
        response = from_json(whole.body)
        await self._record(response)
        await self._choose_suffix(response)
        if self._amend(response):
            whole = replace(whole, body=to_json(response))
        await self._keep(response)
        await self._sink.whole(whole)

    async def frames(self, frames: list[bytes]) -> None:
        sent = []
        for each in frames:
            has_response = each.startswith(_WITH_RESPONSE) and each.count(b"\ndata: ") == 1
            if has_response:
                await self._choose_suffix(response_in(each))
            if is_last := each.startswith(_ENDS):
                await self._record(response_in(each))
            sent.append(self._amended(each) if self._suffix or (has_response and self._provider) else each)
            if is_last or (has_response and self._state.is_background and each.startswith(_BEGIN)):
                await self._keep(response_in(sent[-1]))
        await self._sink.frames(sent)

    def frames_now(self, frames: list[bytes]) -> list[bytes]:
        """Pass on the frames that are neither stored nor amended. See `FramesNow`."""
        if self._frames_now is None or self._suffix:
            return frames
        for each in frames:
            if each.startswith(_WITH_RESPONSE):
                return frames
        return self._frames_now(frames)

    async def _choose_suffix(self, response: Any) -> None:
        if self._suffix is not None:
            return
        self._suffix = ""
        if self._provider and self._is_stored and isinstance(response, dict):
            try:
                is_taken = await self._state.store.get(self._state.tenant, response.get("id", "")) is not None
            except ApiError:
                return
            self._suffix = f"_{token_hex(12)}" if is_taken else ""

    def _amended(self, framed: bytes) -> bytes:
        name, _, data = framed.removeprefix(b"event: ").partition(b"\ndata: ")
        if not data:
            return framed
        event = from_json(data)
        is_changed = self._amend(event.get("response"))
        self._rename(event, "item_id")
        self._rename(event.get("item"), "id")
        return frame(to_json(event), name) if is_changed or self._suffix else framed

    def _amend(self, response: Any) -> bool:
        """Amend a response in place, and return whether it has changed."""
        if not isinstance(response, dict):
            return False
        for holder in (response, *(response.get("output") or ())):
            self._rename(holder, "id")
        previous = self._state.previous
        if previous is not None and response.get("previous_response_id") != previous:
            response["previous_response_id"] = previous
            return True
        return bool(self._suffix)

    def _rename(self, holder: Any, member: str) -> None:
        if self._suffix and isinstance(holder, dict) and is_id(holder.get(member)):
            holder[member] += self._suffix

    async def _record(self, response: Any) -> None:
        if self._owner is not None:
            await self._owner.receives([*filter(is_id, made_in("responses", response))])

    async def _keep(self, response: Any) -> None:
        if not self._is_stored:
            return
        stored = await computed(self._is_large, self._state.stored, response, "" if self._suffix else self._provider)
        if stored is None:
            return
        try:
            await self._state.store.keep(stored)
        except ApiError as error:
            # The answer is good all the same.
            log.warning("a response could not be stored, so no request can continue it", reason=error.message)
