"""Answers written as Anthropic's Messages: whole, or as the events of a stream."""

from collections.abc import Callable
from typing import Any, Final

from pydantic_core import from_json, to_json

from plugins.gateway.core.finish_reasons import broken_off
from plugins.gateway.core.reading import Seed, is_json
from plugins.gateway.core.sse import frame
from plugins.gateway.core.translation.answer import Citation, Collector, Said, Stop, parts_for
from plugins.gateway.core.translation.conversation import Thought, pack_signature
from plugins.gateway.core.translation.signatures import thinking_block
from plugins.gateway.core.usage import Usage, nested

_STOPS: Final[dict[Stop, str]] = {
    "end": "end_turn",
    "stop_sequence": "stop_sequence",
    "length": "max_tokens",
    "context": "model_context_window_exceeded",
    "tool_calls": "tool_use",
    "filter": "refusal",
    "pause": "pause_turn",
}
_COMPLETE: Final = ("end", "tool_calls")
"""After these stops, a client runs the calls."""


def message_of(answer: Collector, seed: Seed) -> dict[str, Any]:
    """A whole answer."""
    blocks: list[dict[str, Any]] = []
    for part in parts_for(answer, expects_thoughts=_expects_thoughts(seed)):
        if isinstance(part, Said):
            cited = [_citation(citation, part.text[start:end]) for start, end, citation in part.citations]
            # The AI SDK rejects "citations": null.
            blocks.append({"type": "text", "text": part.text} | ({"citations": cited} if cited else {}))
        elif isinstance(part, Thought):
            blocks.append(_thinking(part))
        else:
            arguments = _input_of(part.arguments, is_cut=answer.stop not in _COMPLETE)
            blocks.append({"type": "tool_use", "id": part.id, "name": part.name, "input": arguments})
    return _message(seed, answer.model) | {
        "content": blocks,
        "stop_reason": _STOPS[answer.stop],
        "stop_sequence": answer.sequence,
        "usage": (answer.usage or Usage()).as_messages(),
    }


def _expects_thoughts(seed: Seed) -> bool:
    return nested(seed.body, "thinking", "type") not in (None, "disabled")


def _input_of(arguments: str, *, is_cut: bool) -> dict[str, Any]:
    """The arguments of a call as an object. Those of an answer that stopped early may be incomplete."""
    try:
        parsed = from_json(arguments.strip() or "{}", allow_partial=is_cut) or {}
    except ValueError:
        parsed = None
    if not isinstance(parsed, dict):
        raise broken_off("the arguments of a tool call are not a JSON object")
    return parsed


def _thinking(thought: Thought) -> dict[str, Any]:
    """A thinking block that clients send back unchanged. Anthropic's signatures keep their native form."""
    if thought.maker == "anthropic" and thought.own is None:
        return thinking_block(thought)
    return {"type": "thinking", "thinking": thought.text, "signature": pack_signature(thought)}


def _citation(citation: Citation, said: str) -> dict[str, Any]:
    if "encrypted_index" in citation.own or "cited_text" in citation.own:
        return citation.own
    return {
        "type": "web_search_result_location",
        "url": citation.url,
        "title": citation.title,
        "cited_text": citation.text or said,
        "encrypted_index": "",
    }


def _message(seed: Seed, model: str) -> dict[str, Any]:
    return {
        "id": f"msg_{seed.id.removeprefix('chatcmpl-')}",
        "type": "message",
        "role": "assistant",
        "model": model or seed.model,
        "content": [],
        "stop_reason": None,
        "stop_sequence": None,
        "usage": {"input_tokens": 0, "output_tokens": 0},
    }


def _place_of(framed: bytes) -> tuple[int, bool]:
    event = from_json(framed.partition(b"data: ")[2])
    return event.get("index", -1), event["type"] == "content_block_stop"


class MessagesWriter:
    """Writes the events of a stream, which `take` hands out."""

    def __init__(self, seed: Seed) -> None:
        self.has_started = self.is_filtered = False
        self.output_bytes = 0
        self.usage_frame = self.trailer = b""
        # What the provider has counted so far.
        self.reported: Callable[[], Usage | None] = lambda: None
        self._seed = seed
        self._frames: list[bytes] = []
        # What kind of block is open, and how many there were with it.
        self._open = ""
        self._blocks = -1
        self._calls: list[int] = []
        self._arguments: list[list[str]] = []
        # Clients run a call at its block's end. If another block interrupts a call, all frames from here on wait.
        self._held_from: int | None = None

    def take(self) -> list[bytes]:
        """The frames since the last call."""
        if self._held_from is None:
            frames, self._frames = self._frames, []
        else:
            frames = self._frames[: self._held_from]
            self._frames[: self._held_from], self._held_from = [], 0
        return frames

    def begin(self, answer_id: str, model: str) -> None:
        # LibreChat and LangChain for JavaScript read the input tokens only here. Most providers count at the end.
        usage = self.reported()
        if usage is None or not usage.input_tokens:
            usage = Usage(self._seed.prompt_tokens)
        of_input = usage._replace(output_tokens=0, reasoning_tokens=0)
        message = _message(self._seed, model) | {"usage": of_input.as_messages()}
        self._event({"type": "message_start", "message": message})

    def text(self, text: str) -> None:
        if self._open != "text":
            self._begin("text", {"type": "text", "text": ""})
        self._count(text)
        self._delta(self._blocks, {"type": "text_delta", "text": text})

    def refusal(self, text: str) -> None:
        self.text(text)

    def thought(self, text: str) -> None:
        if self._open != "thinking":
            self._begin("thinking", {"type": "thinking", "thinking": "", "signature": ""})
        self._count(text)
        self._delta(self._blocks, {"type": "thinking_delta", "thinking": text})

    def signed(self, thought: Thought) -> None:
        if thought.is_optional:
            # It would be the last block. Some versions of Claude Code then show no answer.
            return
        if thought.is_redacted and thought.maker == "anthropic" and thought.own is None:
            self._begin("redacted", thinking_block(thought))
        else:
            if self._open != "thinking" or thought.is_redacted:
                self._begin("thinking", {"type": "thinking", "thinking": "", "signature": ""})
            self._delta(self._blocks, {"type": "signature_delta", "signature": _thinking(thought)["signature"]})
        self._end()

    def citation(self, citation: Citation) -> None:
        if self._open != "text":
            self.text("")
        self._delta(self._blocks, {"type": "citations_delta", "citation": _citation(citation, "")})

    def call(self, call_id: str, name: str) -> int:
        self._begin("tool_use", {"type": "tool_use", "id": call_id, "name": name, "input": {}})
        self._calls.append(self._blocks)
        self._arguments.append([])
        self.has_started = True
        return len(self._calls) - 1

    def arguments(self, number: int, text: str) -> None:
        self._count(text)
        self._arguments[number].append(text)
        self._delta(self._calls[number], {"type": "input_json_delta", "partial_json": text})

    def finish(self, stop: Stop, sequence: str | None, usage: Usage | None) -> None:
        """Raises `UpstreamError` for broken arguments, which Anthropic's SDKs would complete without a word."""
        if stop in _COMPLETE:
            for pieces in self._arguments:
                _input_of("".join(pieces), is_cut=False)
        self.is_filtered = stop == "filter"
        self._end()
        if self._held_from is not None:
            self._held_from = None
            self._frames.sort(key=_place_of)
        delta = {"stop_reason": _STOPS[stop], "stop_sequence": sequence}
        self._event({"type": "message_delta", "delta": delta, "usage": (usage or Usage()).as_messages()})
        self._event({"type": "message_stop"})

    def _begin(self, kind: str, block: dict[str, Any]) -> None:
        if self._open == "tool_use" and self._held_from is None and not is_json("".join(self._arguments[-1])):
            self._held_from = len(self._frames)
        self._end()
        self._blocks += 1
        self._open = kind
        self._event({"type": "content_block_start", "index": self._blocks, "content_block": block})

    def _end(self) -> None:
        if self._open:
            self._open = ""
            self._event({"type": "content_block_stop", "index": self._blocks})

    def _delta(self, block: int, delta: dict[str, Any]) -> None:
        form = b'event: content_block_delta\ndata: {"type":"content_block_delta","index":%d,"delta":%b}\n\n'
        self._frames.append(form % (block, to_json(delta)))

    def _event(self, event: dict[str, Any]) -> None:
        self._frames.append(frame(to_json(event), event["type"].encode()))

    def _count(self, text: str) -> None:
        self.output_bytes += len(text.encode())
        self.has_started = True
