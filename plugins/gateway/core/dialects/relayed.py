"""Relays image and audio requests to OpenAI-compatible providers. Only the model's name changes.

A JSON or text answer is read completely, so that another target can take over if it is broken. Events and audio go
to the client as they arrive.
"""

from typing import Any, Final

from pydantic_core import to_json
from werkzeug.http import parse_options_header

from plugins.gateway.core.dialects.openai import with_model
from plugins.gateway.core.reading import (
    Malformed,
    Outgoing,
    ReaderState,
    Seed,
    Whole,
    WholeCodec,
    parse_object,
    raise_if_error,
)
from plugins.gateway.core.sse import DONE, Event, frame
from plugins.gateway.core.usage import usage_of_openai

PATHS: Final = (
    "/images/generations",
    "/images/edits",
    "/images/variations",
    "/audio/speech",
    "/audio/transcriptions",
    "/audio/translations",
)
CONTENT_TYPE: Final = "content-type"
"""Under this name the body of a call that came as a form keeps its type, with the boundary."""
LEAD: Final = "lead"
"""The body key for the form's bytes before the model name. `raw` holds the bytes after it."""


class RelayCodec(WholeCodec):
    """One endpoint. Whether its answer is a stream is seen from the answer: see `stream_of`."""

    def __init__(self, path: str) -> None:
        self._path = path

    def request(self, body: dict[str, Any], raw: bytes, model: str, *, stream: bool) -> Outgoing:
        content_type = body.get(CONTENT_TYPE)
        if content_type is None:
            return Outgoing(self._path, with_model(body, raw, model))
        return Outgoing(self._path, body[LEAD] + model.encode() + raw, ((b"content-type", content_type),))

    def whole(self, content: bytes, seed: Seed) -> Whole:
        """See `Codec`. What looks like JSON must not be an error."""
        usage = None
        if content[:1] == b"{":
            document = parse_object(content)
            raise_if_error(document)
            usage = usage_of_openai(document.get("usage"))
            if usage is None and document.get("duration"):
                usage = usage_of_openai({"seconds": document["duration"]})
        return Whole(content, usage, is_final=False)


class RelayedEvents(ReaderState):
    """Reads a stream of events, which is whole once one of them has said that something is complete."""

    content_type = b"text/event-stream"

    def __init__(self) -> None:
        super().__init__()
        self._has_completed = False

    def feed(self, name: str, data: bytes) -> list[bytes]:
        if data.startswith(b"[DONE]"):
            return [DONE]
        event = parse_object(data)
        kind = event.get("type") or name
        if kind == "error":
            raise_if_error({"error": event.get("error") or event})
        raise_if_error(event)
        self.has_started = True
        if isinstance(kind, str) and kind.endswith((".completed", ".done")):
            self._has_completed = True
            self.usage = usage_of_openai(event.get("usage")) or self.usage
        return [frame(data if b"\n" not in data else to_json(event), name.encode())]

    def end(self) -> list[bytes]:
        if not self._has_completed:
            raise Malformed("its stream ended before anything was complete")
        self.is_done = True
        return []


class RelayedBytes(ReaderState):
    """Reads bytes that mean nothing to the gateway: whole once their connection says that they are."""

    def __init__(self, content_type: bytes) -> None:
        super().__init__()
        self.content_type = content_type

    def feed(self, name: str, data: bytes) -> list[bytes]:
        """See `Reader`. `data` is what one read gave."""
        self.has_started = True
        return [data]

    def end(self) -> list[bytes]:
        self.is_done = True
        return []


class NoDecoder:
    """Stands where events are decoded, for bytes that are none."""

    def feed(self, data: bytes) -> list[Event]:
        """Pass the received data through unchanged."""
        return [("", data)]

    def end(self) -> list[Event]:
        """Return no events, since nothing is buffered."""
        return []


def stream_of(content_type: bytes) -> RelayedEvents | RelayedBytes | None:
    """The stream reader for this content type, or None if the response must be read whole."""
    kind = parse_options_header(content_type.decode("latin-1"))[0].lower()
    if kind == "text/event-stream":
        return RelayedEvents()
    if kind.startswith(("audio/", "video/")) or kind == "application/octet-stream":
        return RelayedBytes(content_type)
    return None
