"""Token streams in the shapes that OpenAI and Anthropic send, for the simulated provider of the benchmarks.

They have what makes real streams costly: random padding, sequence numbers, escapes, other scripts and trailing spaces.
"""

import json
from dataclasses import dataclass
from typing import Any, Final

CHUNKS: Final = 400
INTERVAL_S: Final = 0.02
_WORDS: Final = (" The", " river", ",", " which", " runs", " north", ".\n\n", " “so”", " is", " it", " café", " and")
_ARGUMENTS: Final = ("def", " read", "(path", "):\\n", "   ", " return", " open", '(\\"', "a", '\\")', "\\n")
_STAMP: Final = "~%d~"
"""Each delta's text ends with the microsecond of the monotonic clock at which it was sent."""


@dataclass(frozen=True, slots=True)
class Shape:
    """The events before the deltas, each delta with a place for its time, and the events after them."""

    first: bytes
    deltas: list[bytes]
    last: bytes


def _event(members: dict[str, Any], spaces: int = 0) -> bytes:
    name = f"event: {members['type']}\n" if "type" in members else ""
    data = json.dumps(members, separators=(",", ":"), ensure_ascii=False)
    return f"{name}data: {data[:-1]}{' ' * spaces}}}\n\n".encode()


def _texts(words: tuple[str, ...]) -> list[tuple[int, str]]:
    return [(at, words[at % len(words)] + _STAMP) for at in range(CHUNKS)]


def _padding(at: int) -> str:
    return "k3Zq9XbT1mWc7Ry"[at * 7 % 16 :]


def _chat(*, is_call: bool) -> Shape:
    head = {"id": "chatcmpl-" + "C" * 29, "object": "chat.completion.chunk", "created": 1790000000, "model": "m"}
    head |= {"service_tier": "default", "system_fingerprint": "fp_0123456789"}

    def chunk(at: int, delta: dict[str, Any], reason: str | None = None) -> bytes:
        choice = {"index": 0, "delta": delta, "logprobs": None, "finish_reason": reason}
        return _event(head | {"choices": [choice], "usage": None, "obfuscation": _padding(at)})

    def call(text: str) -> dict[str, Any]:
        return {"tool_calls": [{"index": 0, "function": {"arguments": text}}]}

    usage = {"prompt_tokens": 9, "completion_tokens": CHUNKS, "total_tokens": CHUNKS + 9}
    end = _event(head | {"choices": [], "usage": usage}) + b"data: [DONE]\n\n"
    if not is_call:
        deltas = [chunk(at, {"content": text}) for at, text in _texts(_WORDS)]
        return Shape(chunk(0, {"role": "assistant", "content": ""}), deltas, chunk(0, {}, "stop") + end)
    begun = {"index": 0, "id": "call_1", "type": "function", "function": {"name": "write", "arguments": '{"text":"'}}
    return Shape(
        chunk(0, {"role": "assistant", "content": None, "tool_calls": [begun]}),
        [chunk(at, call(text)) for at, text in _texts(_ARGUMENTS)],
        chunk(0, call('"}')) + chunk(0, {}, "tool_calls") + end,
    )


def _messages() -> Shape:
    usage = {"input_tokens": 9, "output_tokens": 1}
    message = {"id": "msg_1", "type": "message", "role": "assistant", "model": "m", "content": [], "usage": usage}
    delta = {"type": "content_block_delta", "index": 0}
    return Shape(
        _event({"type": "message_start", "message": message})
        + _event({"type": "content_block_start", "index": 0, "content_block": {"type": "text", "text": ""}})
        + _event({"type": "ping"}),
        [_event(delta | {"delta": {"type": "text_delta", "text": text}}, at * 7 % 16) for at, text in _texts(_WORDS)],
        _event({"type": "content_block_stop", "index": 0})
        + _event({"type": "message_delta", "delta": {"stop_reason": "end_turn"}, "usage": {"output_tokens": CHUNKS}})
        + _event({"type": "message_stop"}),
    )


def _responses() -> Shape:
    def event(kind: str, number: int, **members: Any) -> bytes:
        return _event({"type": f"response.{kind}", "sequence_number": number, **members})

    said = "".join(text.removesuffix(_STAMP) for _, text in _texts(_WORDS))
    part = {"type": "output_text", "text": said, "annotations": []}
    item = {"id": "msg_" + "a" * 48, "type": "message", "role": "assistant", "status": "completed", "content": [part]}
    place = {"item_id": item["id"], "output_index": 0, "content_index": 0}
    response = {"id": "resp_" + "b" * 48, "object": "response", "created_at": 1790000000, "model": "m", "store": False}
    usage = {"input_tokens": 9, "output_tokens": CHUNKS, "total_tokens": CHUNKS + 9}
    return Shape(
        event("created", 0, response=response | {"status": "in_progress", "output": []})
        + event("output_item.added", 1, output_index=0, item=item | {"status": "in_progress", "content": []})
        + event("content_part.added", 2, **place, part=part | {"text": ""}),
        [
            event("output_text.delta", 3 + at, **place, delta=text, logprobs=[], obfuscation=_padding(at))
            for at, text in _texts(_WORDS)
        ],
        event("output_text.done", CHUNKS + 3, **place, text=said)
        + event("content_part.done", CHUNKS + 4, **place, part=part)
        + event("output_item.done", CHUNKS + 5, output_index=0, item=item)
        + event("completed", CHUNKS + 6, response=response | {"status": "completed", "output": [item], "usage": usage}),
    )


SHAPES: Final = {
    "text": _chat(is_call=False),
    "tools": _chat(is_call=True),
    "messages": _messages(),
    "responses": _responses(),
}
