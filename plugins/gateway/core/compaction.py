"""Compacts a conversation of Responses: natively at OpenAI, and elsewhere by a summary that the model writes.

The summary goes to the client as a `compaction` item, encoded but not encrypted. In a later request the gateway turns
that item into a message, so any provider can read it.
"""

from base64 import b64decode, b64encode
from collections.abc import Iterable, Iterator, Mapping
from typing import Any, Final

from pydantic_core import to_json

from plugins.gateway.core.dialects.openai import with_model
from plugins.gateway.core.errors import ApiError
from plugins.gateway.core.reading import (
    Codec,
    Outgoing,
    Reader,
    Seed,
    UpstreamError,
    Whole,
    WholeCodec,
    parse_object,
    parse_with_list,
)
from plugins.gateway.core.response_items import input_items, response_in
from plugins.gateway.core.sse import frame
from plugins.gateway.core.translation.responses_writer import empty_response
from plugins.gateway.core.usage import Usage, reported_by_openai

COMPACT: Final = "responses/compact"
TRIGGER: Final = "compaction_trigger"
"""The last input item of a request to `/v1/responses` that asks for compaction. Codex sends it."""
_MARK: Final = "quartet-summary:"
_TASK: Final = (
    "Summarize the conversation below for an assistant that will continue it and will see only your summary. Keep the "
    "user's goals and rules, the decisions, facts, names, paths and numbers, the results of tools, and the open steps. "
    "Do not answer the conversation. Reply with the summary alone."
)
_LEAD: Final = "This is a summary of the conversation so far:\n\n"
_TEXTS: Final = ("text", "refusal")
_DETAILS: Final = ("name", "arguments", "input", "action", "operation", "code", "content", "output", "outputs")
"""The members of items that a transcript shows."""


def has_trigger(items: list[dict[str, Any]]) -> bool:
    """Whether this input asks for compaction."""
    return bool(items) and items[-1].get("type") == TRIGGER


def is_summary(item: Mapping[str, Any]) -> bool:
    """Whether an item holds a summary that the gateway made."""
    return item.get("type") == "compaction" and str(item.get("encrypted_content")).startswith(_MARK)


def readable(items: Iterable[dict[str, Any]]) -> list[dict[str, Any]]:
    """The items with the gateway's summaries as messages. Raises `ApiError` 400 for a damaged summary."""
    return [_message(_LEAD + summary_in(item)) if is_summary(item) else item for item in items]


class CompactCodec(WholeCodec):
    """OpenAI's own compaction."""

    def request(self, body: dict[str, Any], raw: bytes, model: str, *, stream: bool) -> Outgoing:
        return Outgoing(f"/{COMPACT}", with_model(body, raw, model))

    def whole(self, content: bytes, seed: Seed) -> Whole:
        document = parse_with_list(content, "output", "there is no output in it")
        return Whole(content, reported_by_openai(document), is_final=False)


def summary_request(body: dict[str, Any], model: str) -> dict[str, Any]:
    """The request of Responses that asks for a summary. Raises `ApiError` 400.

    The conversation goes as text, because some providers refuse calls of undeclared tools.
    """
    if body.get("conversation"):
        message = "This provider cannot compact a conversation that is given by its id."
        raise ApiError(400, "unsupported_parameter", message, param="conversation")
    lines = list(_transcript(readable(input_items(body.get("input")))))
    if not lines:
        raise ApiError(400, None, "There is nothing to compact. Send input or previous_response_id.", param="input")
    rules = [f"[instructions]\n{body['instructions']}"] if body.get("instructions") else []
    asked = {"model": model, "instructions": _TASK, "input": "\n\n".join(rules + lines), "store": False}
    if body.get("max_output_tokens") is not None:
        asked["max_output_tokens"] = body["max_output_tokens"]
    return asked


class SummaryCodec:
    """Compacts with `inner`, a codec for Responses. It serves `/responses/compact`, or a request with a trigger.

    `items` are the whole conversation. Without them, the client's request has it.
    """

    streams = True

    def __init__(self, inner: Codec, items: list[dict[str, Any]] | None = None) -> None:
        self.inner = inner
        self._items = items

    def request(self, body: dict[str, Any], raw: bytes, model: str, *, stream: bool) -> Outgoing:
        return self.inner.request(summary_request(body, model), b"", model, stream=stream)

    def whole(self, content: bytes, seed: Seed) -> Whole:
        answer = self.inner.whole(content, seed)
        response = _compacted(parse_object(answer.body), seed, answer.usage)
        items = input_items((seed.body or {}).get("input")) if self._items is None else self._items
        if not has_trigger(items):
            said = [item for item in items if item.get("role") == "user"]
            kept = [_kept(item, f"msg_{seed.id[-24:]}_{at}") for at, item in enumerate(said)]
            head = {name: response[name] for name in ("id", "created_at", "usage")}
            response = head | {"object": "response.compaction", "output": kept + response["output"]}
        return Whole(to_json(response), answer.usage, is_final=False)

    def reader(self, seed: Seed) -> Reader:
        return SummaryReader(self.inner.reader(seed), seed)


class SummaryReader:
    """Reads the stream of a summary, and writes the events of a response with one compaction item."""

    usage_frame = trailer = b""
    is_final = False

    def __init__(self, inner: Reader, seed: Seed) -> None:
        self._inner = inner
        self._seed = seed
        self._number = 0

    @property
    def has_started(self) -> bool:
        return self._inner.has_started

    @property
    def is_done(self) -> bool:
        return self._inner.is_done

    @property
    def usage(self) -> Usage | None:
        return self._inner.usage

    @property
    def output_bytes(self) -> int:
        return self._inner.output_bytes

    def feed(self, name: str, data: bytes) -> list[bytes]:
        return self._events(self._inner.feed(name, data))

    def end(self) -> list[bytes]:
        return self._events(self._inner.end())

    def _events(self, frames: list[bytes]) -> list[bytes]:
        if not frames:
            return []
        # A client that waits for events, as Codex does, gets one for each piece of the summary.
        kind = "response.in_progress" if self._number else "response.created"
        begun = empty_response(Seed(self._seed.id, self._seed.created, self._seed.model), "in_progress")
        made = [self._event(kind, response=begun)]
        if self._inner.is_done:
            response = _compacted(response_in(frames[-1]), self._seed, self.usage)
            for step in ("added", "done"):
                made.append(self._event(f"response.output_item.{step}", output_index=0, item=response["output"][0]))
            made.append(self._event("response.completed", response=response))
        return made

    def _event(self, kind: str, **members: Any) -> bytes:
        self._number += 1
        return frame(to_json({"type": kind, "sequence_number": self._number - 1, **members}), kind.encode())


def _compacted(answer: dict[str, Any], seed: Seed, usage: Usage | None) -> dict[str, Any]:
    """A response whose only item holds the answer's text.

    Raises:
        UpstreamError: the summary is missing or cut short. The client would replace its conversation with it.
    """
    text = "\n".join(_text_of(item.get("content")) for item in answer["output"] if item.get("type") == "message")
    reason = (answer.get("incomplete_details") or {}).get("reason")
    is_limited = reason == "max_output_tokens" and (seed.body or {}).get("max_output_tokens") is not None
    if not text.strip() or (answer.get("status", "completed") != "completed" and not is_limited):
        message = "The model did not write a complete summary. Try again, or use another model."
        error = UpstreamError(message, code="summary_incomplete", status=400)
        error.usage = usage
        raise error
    content = encoded_summary(text)
    item = {"id": f"cmp_{seed.id[-24:]}", "type": "compaction", "encrypted_content": content}
    return empty_response(seed, "completed") | {"output": [item], "usage": (usage or Usage()).as_responses()}


def encoded_summary(text: str) -> str:
    """The `encrypted_content` of the item that holds this summary."""
    return _MARK + b64encode(text.encode()).decode()


def summary_in(item: Mapping[str, Any]) -> str:
    """The text of a summary that the gateway made. Raises `ApiError` 400 if it is damaged."""
    try:
        return b64decode(item["encrypted_content"].removeprefix(_MARK), validate=True).decode()
    except ValueError:
        raise ApiError(400, "invalid_encrypted_content", "A compaction item is damaged.", param="input") from None


def _message(text: str) -> dict[str, Any]:
    return {"type": "message", "role": "user", "content": [{"type": "input_text", "text": text}]}


def _kept(item: dict[str, Any], item_id: str) -> dict[str, Any]:
    """A message of the user as an item of the output."""
    spelled_out = _message(item["content"]) if isinstance(item.get("content"), str) else item
    return spelled_out | {"id": item_id, "type": "message", "status": "completed"}


def _transcript(items: Iterable[dict[str, Any]]) -> Iterator[str]:
    for item in items:
        kind = item.get("type") or "message"
        if kind in ("compaction", "item_reference"):
            message = f"Only the provider that made an item of type {kind!r} can read it."
            raise ApiError(400, "unsupported_content", message, param="input")
        if kind not in (TRIGGER, "reasoning"):
            details = "\n".join(_text_of(item[name]) for name in _DETAILS if item.get(name))
            yield f"[{item.get('role') or kind}]\n{details}"


def _text_of(value: Any) -> str:
    """A member as text. Pictures and files are only named."""
    if isinstance(value, list):
        return "\n".join(map(_text_of, value))
    if not isinstance(value, dict):
        return str(value or "")
    kind = str(value.get("type"))
    if kind.endswith(("image", "file", "audio", "screenshot")) and "diff" not in value:
        return f"({kind} {value.get('filename') or value.get('path') or ''})"
    texts = [str(value[name] or "") for name in _TEXTS if name in value]
    return texts[0] if texts else to_json(value).decode()
