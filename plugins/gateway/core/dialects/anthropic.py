"""Passes Messages requests (version 2023-06-01) on to providers that speak that API."""

from typing import Any, Final

from pydantic_core import to_json

from plugins.gateway.core.accepted import is_claude
from plugins.gateway.core.chunk_shape import ShapeReader
from plugins.gateway.core.dialects.claude_messages import settled_messages
from plugins.gateway.core.dialects.foreign_history import for_claude
from plugins.gateway.core.dialects.openai import passed_on
from plugins.gateway.core.dialects.plain_messages import for_older_claude
from plugins.gateway.core.reading import (
    Malformed,
    Outgoing,
    Reader,
    Seed,
    UpstreamError,
    Whole,
    parse_object,
)
from plugins.gateway.core.sse import frame
from plugins.gateway.core.usage import ADVISOR, Usage, nested, usage_of_anthropic

VERSION: Final = (b"anthropic-version", b"2023-06-01")
_TEXTS: Final = ("text", "partial_json", "thinking")
_FINAL: Final = ("end_turn", "stop_sequence", "tool_use", "max_tokens", "model_context_window_exceeded")
"""The stop reasons of answers that may be cached. The client sees every other reason by its name."""
_MODEL_OF_BLOCK: Final = {"advisor_tool_result": ADVISOR, "compaction": ""}
PART_TOKENS: Final = 2000
"""The estimated length of such an advice or summary. A stream reports the real one only at its end."""
_ERROR_STATUS: Final = {
    "invalid_request_error": 400,
    "authentication_error": 401,
    "permission_error": 403,
    "not_found_error": 404,
    "request_too_large": 413,
    "rate_limit_error": 429,
    "api_error": 500,
    "overloaded_error": 529,
    "timeout_error": 504,
}


class MessagesCodec:
    """Messages to an upstream that speaks them. Only what Claude would refuse is changed."""

    streams = True

    def request(self, body: dict[str, Any], raw: bytes, model: str, *, stream: bool) -> Outgoing:
        left_out: list[str] = []
        own = for_claude(body, left_out) if is_claude(model) else body
        own = for_older_claude(own, model, left_out)
        own = settled_messages(own, model, left_out)
        if bool(body.get("stream")) != stream:
            own = own | {"stream": stream}
        return passed_on("/messages", own, model, VERSION, left_out=tuple(dict.fromkeys(left_out)))

    def whole(self, content: bytes, seed: Seed) -> Whole:
        document = parse_object(content)
        check_message(document)
        return Whole(content, usage_of_anthropic(document.get("usage")), document.get("stop_reason") in _FINAL)

    def reader(self, seed: Seed) -> Reader:
        return MessagesReader()


class MessagesReader(ShapeReader):
    """Reads the events of a message up to message_stop."""

    def __init__(self) -> None:
        super().__init__()
        self._usage: dict[str, Any] = {}

    def feed(self, name: str, data: bytes) -> list[bytes]:
        if self.is_done:
            return []
        if frames := self.quick(frame(data, name.encode())):
            return frames
        self._shape.forget()
        event = parse_object(data)
        kind = event.get("type") or name
        if not isinstance(kind, str):
            raise Malformed("an event has no type")
        raise_if_message_error(event)
        framed = frame(data if b"\n" not in data else to_json(event), kind.encode())
        if kind in ("message_start", "message_delta"):
            self._usage |= usage_in(event)
            usage = usage_of_anthropic(self._usage)
            # A provider may begin with zeros, and a stream that stops early would then have a free prompt.
            self.usage = usage if kind == "message_delta" or (usage and usage.input_tokens) else None
            if kind == "message_delta":
                delta = event.get("delta")
                self.is_final = isinstance(delta, dict) and delta.get("stop_reason") in _FINAL
        elif kind == "content_block_delta":
            self.has_started = True
            delta = event.get("delta")
            if isinstance(delta, dict) and (member := next(filter(delta.get, _TEXTS), None)):
                self.output_bytes += len(delta[member].encode())
                self._shape.learn(framed, delta[member], member)
        elif self.usage and (model := _MODEL_OF_BLOCK.get(str(nested(event, "content_block", "type")))) is not None:
            part = Usage(self.usage.input_tokens, PART_TOKENS, model=model)
            self.usage = self.usage._replace(parts=(*self.usage.parts, part), is_estimated=True)
        elif kind == "message_stop":
            self.has_started = self.is_done = True
        return [framed]

    def end(self) -> list[bytes]:
        if not self.is_done:
            raise Malformed("its stream ended before message_stop")
        return []


def check_message(message: dict[str, Any]) -> None:
    """Raise `Malformed` or `UpstreamError` if the value is not a message."""
    raise_if_message_error(message)
    if not isinstance(message.get("content"), list):
        raise Malformed("there is no content in it")


def raise_if_message_error(document: dict[str, Any]) -> None:
    """Raise `UpstreamError` for an error in Anthropic's shape."""
    if document.get("type") != "error" and not document.get("error"):
        return
    error = document.get("error")
    error = error if isinstance(error, dict) else {"message": str(error)}
    kind = str(error.get("type") or "")
    raise UpstreamError(
        str(error.get("message") or "the upstream failed")[:2000], type=kind, status=_ERROR_STATUS.get(kind, 502)
    )


def usage_in(event: dict[str, Any]) -> dict[str, Any]:
    """The usage reported in an event."""
    holder = event.get("message") if event.get("type") == "message_start" else event
    return {name: value for name, value in (nested(holder, "usage") or {}).items() if value is not None}
