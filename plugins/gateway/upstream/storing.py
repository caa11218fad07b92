"""A sink that stores a response before its client receives it, so that the client can continue from it at once."""

from typing import Any, Final

import structlog
from pydantic_core import from_json

from plugins.gateway.core.dialects.openai import ResponsesCodec
from plugins.gateway.core.errors import ApiError
from plugins.gateway.core.reading import Reader, Whole
from plugins.gateway.responses.state import ResponseState, response_in
from plugins.gateway.upstream.calls import Call, Meta, Outcome, Sink

_BEGIN: Final = b"event: response.created"
_ENDS: Final = (b"event: response.completed", b"event: response.incomplete", b"event: response.failed")

log: structlog.stdlib.BoundLogger = structlog.get_logger("plugin.gateway")


def storing(call: Call, sink: Sink) -> Sink:
    """Wrap a call's sink to store the response before delivery, so the client can continue from it at once."""
    return sink if call.state is None or call.body.get("store") is False else _StoringSink(call.state, sink)


class _StoringSink:
    def __init__(self, state: ResponseState, sink: Sink) -> None:
        self._state = state
        self._sink = sink
        self._provider = ""

    async def begin(self, meta: Meta) -> None:
        if isinstance(meta.target.codec("responses"), ResponsesCodec):
            self._provider = meta.target.provider.name
        await self._sink.begin(meta)

    async def whole(self, whole: Whole) -> None:
        await self._keep(from_json(whole.body))
        await self._sink.whole(whole)

    async def frames(self, frames: list[bytes]) -> None:
        if self._state.is_background and frames[0].startswith(_BEGIN):
            await self._keep(response_in(frames[0]))
        if frames[-1].startswith(_ENDS):
            await self._keep(response_in(frames[-1]))
        await self._sink.frames(frames)

    async def end(self, reader: Reader | None, outcome: Outcome) -> None:
        await self._sink.end(reader, outcome)

    async def _keep(self, document: Any) -> None:
        stored = self._state.stored(document, self._provider)
        if stored is None:
            return
        try:
            await self._state.store.keep(stored)
        except ApiError as error:
            # The answer is good all the same.
            log.warning("a response could not be stored, so no request can continue it", reason=error.message)
