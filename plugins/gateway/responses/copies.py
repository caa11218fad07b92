"""Gives an answer from the cache, or from another request's call, a stored response of its own.

With a shared id, deleting one response would delete the other, and a cache hit would bring a deleted response back.
The items keep their ids, because a client may send them back to the provider that knows them.
"""

from collections.abc import Mapping
from secrets import token_hex
from typing import Any, Final

import structlog
from pydantic_core import from_json, to_json

from plugins.gateway.core.errors import ApiError
from plugins.gateway.core.sse import frame
from plugins.gateway.responses.state import ResponseState

_ENDS: Final = (b"event: response.completed", b"event: response.incomplete", b"event: response.failed")
_WITH_RESPONSE: Final = (b"event: response.created", b"event: response.queued", b"event: response.in_progress", *_ENDS)

log: structlog.stdlib.BoundLogger = structlog.get_logger("plugin.gateway")


class ResponseCopy:
    """Renames one answer, and stores it before the client has its end. `request` is the request's body."""

    def __init__(self, state: ResponseState, request: Mapping[str, Any]) -> None:
        self._state = state
        self._request = request
        self._id = f"resp_{token_hex(24)}"

    async def of_body(self, body: bytes) -> bytes:
        """The whole answer with the new id."""
        renamed = to_json(from_json(body) | {"id": self._id})
        await self._keep(renamed)
        return renamed

    async def of_events(self, data: bytes) -> bytes:
        """Complete events of the answer's stream, with the new id."""
        made: list[bytes] = []
        for event in data.split(b"\n\n")[:-1]:
            has_response = event.startswith(_WITH_RESPONSE)
            made.append(await self._renamed(event) if has_response else event + b"\n\n")
        return b"".join(made)

    async def _renamed(self, event: bytes) -> bytes:
        name, _, data = event.removeprefix(b"event: ").partition(b"\ndata: ")
        document = from_json(data)
        response = document.get("response")
        if isinstance(response, dict):
            response["id"] = self._id
            if event.startswith(_ENDS):
                await self._keep(to_json(response))
        return frame(to_json(document), name)

    async def _keep(self, response: bytes) -> None:
        try:
            await self._state.keep_again(response, self._request)
        except ApiError as error:
            # The client can still use the answer.
            log.warning("a response could not be stored, so no request can continue it", reason=error.message)


def copy_for(state: ResponseState | None, request: Mapping[str, Any]) -> ResponseCopy | None:
    """The copy for a request. None if the request stores no response."""
    if state is None or request.get("store") is False:
        return None
    return ResponseCopy(state, request)
