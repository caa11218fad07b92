"""OpenAI's dialect, which most other providers speak too.

Requests and whole answers pass as they are, unknown members included; streams are read so that what is cut off never
looks whole.
"""

from dataclasses import dataclass
from typing import Any, Final

from pydantic_core import to_json

from plugins.gateway.core.chat_forms import members_in, regulate_whole
from plugins.gateway.core.chat_stream import ChatReader
from plugins.gateway.core.chunk_shape import ShapeReader
from plugins.gateway.core.dialects.foreign_history import for_chat, for_responses
from plugins.gateway.core.embeddings import check_result_count, encode_embeddings
from plugins.gateway.core.finish_reasons import CACHED_REASONS, MODEL_ERROR, broken_off, finish_reason_of, overrules
from plugins.gateway.core.normal_form import normal_form
from plugins.gateway.core.reading import (
    Malformed,
    Outgoing,
    Reader,
    ReaderState,
    Seed,
    UpstreamError,
    Whole,
    WholeCodec,
    has_content,
    parse_object,
    parse_with_list,
    raise_if_error,
)
from plugins.gateway.core.sse import DONE, frame
from plugins.gateway.core.usage import reported_by_openai, served_as, usage_of_openai
from plugins.gateway.core.vectors import embeddings_json


def with_model(body: dict[str, Any], raw: bytes, model: str) -> bytes:
    """The body for this model, in normal form. `raw`, the client's own bytes, is never sent."""
    return normal_form(body | {"model": model})


@dataclass(slots=True, kw_only=True)
class PassedOn(Outgoing):
    """A request in the client's own dialect. `body` is its content, parsed. It shares its members with the call."""

    body: dict[str, Any]
    first_content: bytes = b""
    """While `content` is this very object, nothing has changed it, and `body` is up to date."""


def passed_on(
    path: str, body: dict[str, Any], model: str, *headers: tuple[bytes, bytes], left_out: tuple[str, ...] = ()
) -> PassedOn:
    """The request for this model."""
    body = body | {"model": model}
    content = normal_form(body)
    return PassedOn(path, content, headers, left_out, body=body, first_content=content)


class ChatCodec:
    """Chat Completions. The usage of a stream is always asked for, and shown to those who asked themselves."""

    streams = True
    path = "/chat/completions"

    def request(self, body: dict[str, Any], raw: bytes, model: str, *, stream: bool) -> Outgoing:
        own = for_chat(body)
        left_out = () if own is body else ("messages.extra_content",)
        body = own
        if not stream:
            if body.get("stream"):
                body = {name: value for name, value in body.items() if name not in ("stream", "stream_options")}
            return passed_on(self.path, body, model, left_out=left_out)
        options = body.get("stream_options")
        options = options if isinstance(options, dict) else {}
        if body.get("stream") is not True or options.get("include_usage") is not True:
            body = body | {"stream": True, "stream_options": options | {"include_usage": True}}
        return passed_on(self.path, body, model, left_out=left_out)

    def whole(self, content: bytes, seed: Seed) -> Whole:
        document = parse_object(content)
        is_changed, is_final = regulate_whole(document, seed.id)
        seed.members |= members_in(document)
        if is_changed:
            content = to_json(document)
        return Whole(content, reported_by_openai(document), is_final)

    def reader(self, seed: Seed) -> Reader:
        return ChatReader(seed)


class CompletionsCodec(ChatCodec):
    """The older Completions."""

    path = "/completions"

    def reader(self, seed: Seed) -> Reader:
        return CompletionsReader()


class CompletionsReader(ReaderState):
    """Reads a stream of Completions, whose chunks need no mending beyond the usage."""

    def __init__(self) -> None:
        super().__init__(DONE)
        # The finish reason of each choice, or "".
        self._finished: dict[int, str] = {}
        self._broken_by: UpstreamError | None = None

    def feed(self, name: str, data: bytes) -> list[bytes]:
        if self.is_done or self._broken_by:
            return self.end()
        if data.startswith(b"[DONE]"):
            if not self._finished:
                raise Malformed("its stream ended before it said anything")
            self.is_done = True
            self.is_final = CACHED_REASONS.issuperset(self._finished.values())
            return []
        chunk = parse_object(data)
        raise_if_error(chunk)
        usage = chunk.pop("usage", None)
        if usage is not None:
            self.usage = served_as(usage_of_openai(usage), chunk) or self.usage
            self.usage_frame = frame(to_json(chunk | {"choices": [], "usage": usage}))
        choices = chunk.get("choices")
        if not choices:
            return []
        for choice in choices:
            if not isinstance(choice, dict):
                raise Malformed("a choice is not an object")
            index = choice.get("index", 0)
            if has_content(choice.get("error")):
                raise_if_error(choice)
            given = choice.get("finish_reason")
            reason = finish_reason_of(given) if given else ""
            if reason is None:
                self._broken_by = broken_off(given, self.usage)
                if not self.has_started or not choice.get("text"):
                    raise self._broken_by
                return [frame(to_json(chunk | {"choices": [each | {"finish_reason": None} for each in choices]}))]
            if overrules(reason, self._finished.setdefault(index, "")):
                self._finished[index] = reason
            text = choice.get("text") or ""
            self.output_bytes += len(text.encode())
            self.has_started = self.has_started or bool(text or reason)
        return [frame(data if usage is None and b"\n" not in data else to_json(chunk))]

    def end(self) -> list[bytes]:
        if not self.is_done:
            if self._broken_by or not self._finished or not all(self._finished.values()):
                raise self._broken_by or Malformed("its stream ended without a finish_reason")
            self.is_done = True
            self.is_final = CACHED_REASONS.issuperset(self._finished.values())
        return []


class EmbeddingsCodec(WholeCodec):
    """Embeddings: never a stream."""

    path = "/embeddings"
    member = "data"

    def request(self, body: dict[str, Any], raw: bytes, model: str, *, stream: bool) -> Outgoing:
        return passed_on(self.path, body, model)

    def whole(self, content: bytes, seed: Seed) -> Whole:
        document = parse_with_list(content, self.member, f"there is no {self.member} in it")
        check_result_count(document[self.member], seed.body)
        if self.member == "data" and encode_embeddings(document["data"], seed.encoding):
            content = embeddings_json(document)
        return Whole(content, reported_by_openai(document))


class ModerationsCodec(EmbeddingsCodec):
    """Moderations: the same with other names."""

    path = "/moderations"
    member = "results"


_ENDS: Final = ("response.completed", "response.incomplete", "response.failed")
_OF_PROVIDER: Final = ("server_error", "server_is_overloaded", "rate_limit_exceeded", "insufficient_quota")
"""The codes of failed responses that are the provider's fault. The others are about the prompt or its images."""


class ResponsesCodec:
    """Responses: a stream of named events, each with its number in the sequence."""

    streams = True

    def request(self, body: dict[str, Any], raw: bytes, model: str, *, stream: bool) -> Outgoing:
        own = for_responses(body)
        left_out = () if own is body else ("input.reasoning",)
        if bool(body.get("stream")) != stream:
            own = own | {"stream": stream}
        return passed_on("/responses", own, model, left_out=left_out)

    def whole(self, content: bytes, seed: Seed) -> Whole:
        document = parse_object(content)
        raise_if_failed(document)
        if "output" not in document:
            raise Malformed("there is no output in it")
        is_final = document.get("status", "completed") == "completed"
        return Whole(content, reported_by_openai(document), is_final)

    def reader(self, seed: Seed) -> Reader:
        return ResponsesReader()


class ResponsesReader(ShapeReader):
    """Reads the events of a response up to the one that ends it."""

    def feed(self, name: str, data: bytes) -> list[bytes]:
        if self.is_done or data.startswith(b"[DONE]"):
            return []
        if frames := self.quick(frame(data, name.encode())):
            return frames
        self._shape.forget()
        event = parse_object(data)
        kind = event.get("type") or name
        if not isinstance(kind, str):
            raise Malformed("an event has no type")
        if kind == "error" or (not kind and event.get("error")):
            raise_if_error({"error": event.get("error") or event})
        if kind in _ENDS:
            response = event.get("response") or {}
            self.usage = reported_by_openai(response)
            if not self.has_started:
                raise_if_failed(response | {"status": "failed"} if kind == "response.failed" else response)
            self.is_done = True
            self.is_final = kind == "response.completed" and response.get("status", "completed") == "completed"
            # The cache answers a request without a stream from this event alone.
            self.is_final &= bool(response.get("output"))
        framed = frame(data if b"\n" not in data else to_json(event), kind.encode())
        if kind.endswith(".delta") or kind in _ENDS:
            self.has_started = True
            if isinstance(delta := event.get("delta"), str) and not self.is_done:
                self.output_bytes += len(delta.encode())
                self._shape.learn(framed, delta, "delta")
        return [framed]

    def end(self) -> list[bytes]:
        if not self.is_done:
            raise Malformed("its stream ended before response.completed")
        return []


def raise_if_failed(response: dict[str, Any]) -> None:
    """Raise `UpstreamError` for a response that failed or that the provider cancelled."""
    status = response.get("status")
    if status not in ("incomplete", "completed"):
        try:
            raise_if_error(response)
        except UpstreamError as error:
            if error.code and error.code not in _OF_PROVIDER:
                error.type = error.type or MODEL_ERROR
            raise
    if status in ("failed", "cancelled"):
        raise broken_off(status, reported_by_openai(response))


def error_of(content: bytes) -> tuple[str | None, str, str, str | None]:
    """Code, message, type and param of an error body, of OpenAI's shape or of one of the shapes near to it."""
    try:
        document = parse_object(content)
        raise_if_error({"error": document.get("error")})
    except UpstreamError as said:
        error = document["error"] if isinstance(document["error"], dict) else {}
        param = error.get("param")
        return said.code, said.message, said.type, param if isinstance(param, str) else None
    except Malformed:
        return None, "", "", None
    message = document.get("message") or document.get("detail") or ""
    return None, str(message)[:2000], "", None
