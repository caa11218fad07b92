"""Answers written as Chat Completions: whole, or as the chunks of a stream."""

from collections.abc import Iterable
from typing import Any

from pydantic_core import from_json, to_json

from plugins.gateway.core.reading import Seed
from plugins.gateway.core.sse import DONE, frame
from plugins.gateway.core.translation.answer import STOPS_OF_CHAT, Citation, Collector, Said, Stop
from plugins.gateway.core.translation.chat_order import PlacedThought, order_of
from plugins.gateway.core.translation.conversation import CUSTOM_INPUT, Call, Thought
from plugins.gateway.core.translation.signatures import extra_content_of
from plugins.gateway.core.usage import Usage


def completion_of(answer: Collector, seed: Seed) -> dict[str, Any]:
    """A whole answer."""
    said = [part for part in answer.parts if isinstance(part, Said)]
    text = "".join(part.text for part in said if not part.is_refusal)
    refusal = "".join(part.text for part in said if part.is_refusal)
    message: dict[str, Any] = {
        "role": "assistant",
        "content": text or (None if answer.calls or refusal else ""),
        "refusal": refusal or None,
    }
    if annotations := list(_annotations(said)):
        message["annotations"] = annotations
    if thoughts := "".join(part.text for part in answer.parts if isinstance(part, Thought)):
        message["reasoning_content"] = thoughts
    if answer.calls:
        message["tool_calls"] = list(_calls(answer, custom_tools(seed.body)))
    if order := order_of(_placed_thoughts(answer), len(text)):
        holder = message["tool_calls"][-1] if answer.calls else message
        holder.setdefault("extra_content", {}).update(order)
    choice = {"index": 0, "message": message, "logprobs": None, "finish_reason": STOPS_OF_CHAT[answer.stop]}
    return {
        "id": answer.id or seed.id,
        "object": "chat.completion",
        "created": seed.created,
        "model": answer.model or seed.model,
        "choices": [choice],
        "usage": (answer.usage or Usage()).as_chat(),
    }


def custom_tools(body: Any) -> frozenset[str]:
    """The names of a client's tools that take free text."""
    tools = (body or {}).get("tools") or ()
    return frozenset((tool.get("custom") or tool).get("name") for tool in tools if tool.get("type") == "custom")


def input_of(arguments: str) -> str:
    """The free text in the arguments of a call, which its tool had to take as JSON."""
    try:
        return str(from_json(arguments)[CUSTOM_INPUT])
    except ValueError, LookupError, TypeError:
        return arguments


def _placed_thoughts(answer: Collector) -> list[PlacedThought]:
    placed = []
    letters = calls = 0
    for part in answer.parts:
        if isinstance(part, Call):
            calls += 1
        elif isinstance(part, Said):
            letters += 0 if part.is_refusal else len(part.text)
        elif part.signature:
            placed.append(PlacedThought(part, letters, calls))
    return placed


def _calls(answer: Collector, custom: frozenset[str]) -> Iterable[dict[str, Any]]:
    pending: list[Thought] = []
    for part in answer.parts:
        if isinstance(part, Thought):
            pending.append(part)
        elif isinstance(part, Call):
            yield _call(part, custom) | extra_content_of(pending)
            pending = []


def _call(call: Call, custom: frozenset[str]) -> dict[str, Any]:
    if call.name in custom:
        return {"id": call.id, "type": "custom", "custom": {"name": call.name, "input": input_of(call.arguments)}}
    return {"id": call.id, "type": "function", "function": {"name": call.name, "arguments": call.arguments}}


def _annotations(said: list[Said]) -> Iterable[dict[str, Any]]:
    before = 0
    for part in said:
        for start, end, citation in part.citations:
            yield _annotation(before + start, before + end, citation)
        before += len(part.text)


def _annotation(start: int, end: int, citation: Citation) -> dict[str, Any]:
    place = {"start_index": start, "end_index": end, "url": citation.url, "title": citation.title}
    return {"type": "url_citation", "url_citation": place}


class ChatWriter:
    """Writes the chunks of a stream, which `take` hands out."""

    def __init__(self, seed: Seed) -> None:
        self.has_started = self.is_filtered = False
        self.output_bytes = 0
        self.usage_frame = b""
        self.trailer = DONE
        self._seed = seed
        self._custom = custom_tools(seed.body)
        self._frames: list[bytes] = []
        self._head: dict[str, Any] = {}
        self._frame_head = b"data: {"
        self._thoughts: list[Thought] = []
        self._placed: list[PlacedThought] = []
        self._letters = self._cited = 0
        self._inputs: dict[int, str] = {}
        self._calls = 0

    def take(self) -> list[bytes]:
        """The frames since the last call."""
        frames, self._frames = self._frames, []
        return frames

    def begin(self, answer_id: str, model: str) -> None:
        seed = self._seed
        self._head = {
            "id": answer_id or seed.id,
            "object": "chat.completion.chunk",
            "created": seed.created,
            "model": model or seed.model,
        }
        self._frame_head = b"data: %b," % to_json(self._head)[:-1]
        self._say({"role": "assistant", "content": ""})

    def text(self, text: str) -> None:
        self._count(text)
        self._letters += len(text)
        self._say({"content": text})

    def refusal(self, text: str) -> None:
        self._count(text)
        self._say({"refusal": text})

    def thought(self, text: str) -> None:
        self._count(text)
        if self._thoughts and not self._thoughts[-1].signature:
            self._thoughts[-1].text += text
        else:
            self._thoughts.append(Thought(text))
        self._say({"reasoning_content": text})

    def signed(self, thought: Thought) -> None:
        last = self._thoughts[-1] if self._thoughts else None
        if last is not None and not last.signature and not thought.is_redacted:
            last.signature, last.maker = thought.signature, thought.maker
        else:
            self._thoughts.append(thought)
        self._placed.append(PlacedThought(self._thoughts[-1], self._letters, self._calls))

    def citation(self, citation: Citation) -> None:
        start, end = citation.span(self._letters, self._cited)
        self._cited = self._letters
        self._say({"annotations": [_annotation(start, end, citation)]})

    def call(self, call_id: str, name: str) -> int:
        number = self._calls
        self._calls += 1
        self.has_started = True
        call: dict[str, Any] = {"index": number, "id": call_id, "type": "function"}
        if name in self._custom:
            # Its text is known once all of the JSON around it is.
            self._inputs[number] = ""
            call |= {"type": "custom", "custom": {"name": name, "input": ""}}
        else:
            call["function"] = {"name": name, "arguments": ""}
        thoughts, self._thoughts = self._thoughts, []
        self._say({"tool_calls": [call | extra_content_of(thoughts)]})
        return number

    def arguments(self, number: int, text: str) -> None:
        self._count(text)
        if number in self._inputs:
            self._inputs[number] += text
        else:
            self._say({"tool_calls": [{"index": number, "function": {"arguments": text}}]})

    def finish(self, stop: Stop, sequence: str | None, usage: Usage | None) -> None:
        self.is_filtered = stop == "filter"
        for number, arguments in self._inputs.items():
            self._say({"tool_calls": [{"index": number, "custom": {"input": input_of(arguments)}}]})
        self._say(self._order_delta(), to_json(STOPS_OF_CHAT[stop]))
        if usage is not None:
            self.usage_frame = frame(to_json(self._head | {"choices": [], "usage": usage.as_chat()}))

    def _order_delta(self) -> dict[str, Any]:
        order = order_of(self._placed, self._letters)
        if not order:
            return {}
        if not self._calls:
            return {"extra_content": order}
        last = self._calls - 1
        # The AI SDK refuses a piece of a call without its function.
        nothing = {"custom": {"input": ""}} if last in self._inputs else {"function": {"arguments": ""}}
        return {"tool_calls": [{"index": last, **nothing, "extra_content": order}]}

    def _say(self, delta: dict[str, Any], finish_reason: bytes = b"null") -> None:
        form = b'%b"choices":[{"index":0,"delta":%b,"logprobs":null,"finish_reason":%b}]}\n\n'
        self._frames.append(form % (self._frame_head, to_json(delta), finish_reason))

    def _count(self, text: str) -> None:
        self.output_bytes += len(text.encode())
        self.has_started = True
