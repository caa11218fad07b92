"""Sends answers, streams and errors to the client over ASGI.

A failed stream ends with an error event and without [DONE]. Its body stays unfinished, so the server aborts the
connection.
"""

from collections.abc import Awaitable, Sequence
from typing import Any, Final

from pydantic_core import to_json

from host.api import Message, Send
from plugins.gateway.core.chat_forms import with_null_usage
from plugins.gateway.core.errors import ApiError
from plugins.gateway.core.sse import frame
from plugins.gateway.core.usage import NANO
from plugins.gateway.providers.targets import Route
from plugins.gateway.upstream.calls import Meta

Header = tuple[bytes, bytes]
JSON: Final[Header] = (b"content-type", b"application/json")
COST: Final = b"x-quartet-cost-usd"
NO_COST: Final[Header] = (COST, b"0.000000000")
EVENTS: Final = b"text/event-stream"
_STREAM: Final[tuple[Header, ...]] = (
    (b"cache-control", b"no-cache"),
    (b"x-accel-buffering", b"no"),
)


def headers_of(meta: Meta, cache: str, bypass_reason: str = "") -> list[Header]:
    """The gateway's headers that describe a response's origin."""
    provider = meta.target.provider
    made = [
        (b"x-quartet-provider", provider.name.encode()),
        (b"x-quartet-model", meta.target.model.encode("ascii", "replace")),
        (b"x-quartet-cache", cache.encode()),
        (b"x-quartet-attempts", b"%d" % meta.attempts),
        *meta.headers,
    ]
    if cache == "coalesced":
        made.append(NO_COST)
    elif meta.cost_nano_usd is not None:
        made.append((COST, b"%d.%09d" % divmod(meta.cost_nano_usd, NANO)))
    if bypass_reason:
        made.append((b"x-quartet-cache-reason", bypass_reason.encode()))
    if provider.is_simulated:
        made.append((b"x-quartet-simulated", b"true"))
    return made


def early_headers(route: Route, cache: str, bypass_reason: str) -> list[Header]:
    """The headers of `headers_of` that are certain before a target has answered."""
    unknown = [b"x-quartet-attempts"]
    if len(route.members) > 1:
        unknown += [b"x-quartet-provider", b"x-quartet-model"]
    if not all(member.target.provider.is_simulated for member in route.members):
        unknown.append(b"x-quartet-simulated")
    made = headers_of(Meta(route.members[0].target, 0), cache, bypass_reason)
    return [header for header in made if header[0] not in unknown]


def as_comments(headers: Sequence[Header]) -> bytes:
    """The gateway's own headers as comments, for a stream whose head has gone out without them."""
    return b"".join(b": %b: %b\n" % header for header in headers if header[0].startswith(b"x-quartet-")) + b"\n"


def send_with_id(send: Send, request_id: str, message: Message) -> Awaitable[None]:
    """Send a message. A head gets the request's id under the name that Anthropic's SDKs read."""
    if "status" in message:
        message = {**message, "headers": [*message["headers"], (b"request-id", request_id.encode())]}
    return send(message)


async def send_whole(
    send: Send, body: bytes, headers: Sequence[Header], status: int = 200, kind: Header = JSON
) -> None:
    """A complete answer, of JSON unless another content type is given."""
    sized = [kind, (b"content-length", b"%d" % len(body)), *headers]
    await send({"type": "http.response.start", "status": status, "headers": sized})
    await send({"type": "http.response.body", "body": body})


async def send_stream(send: Send, data: bytes, headers: Sequence[Header]) -> None:
    """A complete stream of events, at once."""
    await begin_stream(send, headers)
    await send({"type": "http.response.body", "body": data})


async def begin_stream(send: Send, headers: Sequence[Header], kind: bytes = EVENTS) -> None:
    """The head of a stream."""
    given = [(b"content-type", kind), *_STREAM, *headers]
    await send({"type": "http.response.start", "status": 200, "headers": given})


async def send_error(send: Send, error: ApiError, endpoint: str, request_id: str) -> None:
    """An error instead of an answer, in the shape that clients of the endpoint read."""
    is_messages = endpoint.startswith("messages")
    document = error.anthropic_document(request_id) if is_messages else error.document()
    await send_whole(send, to_json(document), error.headers(), error.status)


def list_document(data: Sequence[dict[str, Any]], *, has_more: bool) -> dict[str, Any]:
    """One page of a list, with the ids that clients send as cursors."""
    first_id, last_id = (data[0]["id"], data[-1]["id"]) if data else (None, None)
    return {"object": "list", "data": data, "first_id": first_id, "last_id": last_id, "has_more": has_more}


def error_frame(error: ApiError, endpoint: str, request_id: str) -> bytes:
    """An error inside a stream. The official SDKs raise it."""
    if endpoint == "messages":
        return frame(to_json(error.anthropic_document(request_id)), b"error")
    if endpoint == "responses":
        event = {"type": "error", "code": error.code, "message": error.message, "param": error.param}
        # The reference has the members at the top. The SDKs raise only if they are also under "error".
        return frame(to_json(event | {"sequence_number": 0} | error.document()), b"error")
    return frame(to_json(error.document()))


def joined(frames: Sequence[bytes], *, null_usage: bool) -> bytes:
    """Frames in one piece."""
    if null_usage:
        return b"".join(map(with_null_usage, frames))
    return frames[0] if len(frames) == 1 else b"".join(frames)
