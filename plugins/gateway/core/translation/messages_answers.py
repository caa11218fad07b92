"""Answers of Anthropic's Messages, read for other APIs."""

from functools import partial
from typing import Any, Final

from pydantic_core import to_json

from plugins.gateway.core.dialects.anthropic import check_message, raise_if_message_error, usage_in
from plugins.gateway.core.finish_reasons import broken_off, untranslatable
from plugins.gateway.core.reading import Malformed, object_in, parse_object
from plugins.gateway.core.translation.answer import FINAL_STOPS, AnswerWriter, Citation, Delta, Stop, write_delta
from plugins.gateway.core.translation.conversation import own_thought
from plugins.gateway.core.translation.own_parts import CLAUDE_BLOCKS
from plugins.gateway.core.translation.signatures import thought_of_block
from plugins.gateway.core.usage import Usage, usage_of_anthropic

STOPS: Final[dict[str, Stop]] = {
    "end_turn": "end",
    "stop_sequence": "stop_sequence",
    "pause_turn": "pause",
    "max_tokens": "length",
    "model_context_window_exceeded": "context",
    "tool_use": "tool_calls",
    "refusal": "filter",
}
_THOUGHTS: Final = ("thinking", "redacted_thinking")


class MessagesAnswers:
    """Reads one message."""

    def __init__(self) -> None:
        self.is_done = self.is_final = False
        self.usage: Usage | None = None
        self._usage: dict[str, Any] = {}
        # By their indexes: the blocks as they began, and the numbers of the calls.
        self._blocks: dict[Any, dict[str, Any]] = {}
        self._calls: dict[Any, int] = {}
        self._queries: dict[Any, list[str]] = {}
        self._stop: Stop | None = None
        self._sequence: str | None = None

    def whole(self, document: dict[str, Any], writer: AnswerWriter) -> None:
        self.usage = usage_of_anthropic(document.get("usage"))
        check_message(document)
        writer.begin(document.get("id") or "", document.get("model") or "")
        for index, block in enumerate(document["content"]):
            self._begin(index, block, writer)
            self._finish_block(index, writer)
        self._read_stop(document)
        self._finish(writer)

    def feed(self, name: str, data: bytes, writer: AnswerWriter) -> Delta | None:
        event = parse_object(data)
        raise_if_message_error(event)
        kind = event.get("type") or name
        if kind == "content_block_delta":
            return self._continue(event["index"], event["delta"], writer)
        if kind == "message_start":
            message = event.get("message") or {}
            self._read_usage(event)
            writer.begin(message.get("id") or "", message.get("model") or "")
        elif kind == "content_block_start":
            self._begin(event["index"], event["content_block"], writer)
        elif kind == "content_block_stop":
            self._finish_block(event.get("index"), writer)
        elif kind == "message_delta":
            self._read_usage(event)
            self._read_stop(event.get("delta") or {})
        elif kind == "message_stop":
            self._finish(writer)
        return None

    def end(self, writer: AnswerWriter) -> None:
        if not self.is_done:
            raise Malformed("its stream ended before message_stop")

    def _read_usage(self, event: dict[str, Any]) -> None:
        self._usage |= usage_in(event)
        self.usage = usage_of_anthropic(self._usage)

    def _read_stop(self, holder: dict[str, Any]) -> None:
        if reason := holder.get("stop_reason"):
            if reason not in STOPS:
                raise broken_off(reason, self.usage)
            self._stop, self._sequence = STOPS[reason], holder.get("stop_sequence")

    def _finish(self, writer: AnswerWriter) -> None:
        if self._stop is None:
            raise Malformed("its message stopped without a stop_reason")
        for index in [*self._blocks]:
            self._finish_block(index, writer)
        self.is_done, self.is_final = True, self._stop in FINAL_STOPS
        writer.finish(self._stop, self._sequence, self.usage)

    def _begin(self, index: Any, block: dict[str, Any], writer: AnswerWriter) -> None:
        self._finish_block(index, writer)
        kind, self._blocks[index] = block.get("type"), block
        if kind == "tool_use":
            self._calls[index] = writer.call(block["id"], block["name"])
        elif kind == "text" and block.get("text"):
            writer.text(block["text"])
        elif kind == "thinking" and block.get("thinking"):
            writer.thought(block["thinking"])
        elif kind not in ("text", *_THOUGHTS, *CLAUDE_BLOCKS):
            raise untranslatable(kind)

    def _continue(self, index: Any, delta: dict[str, Any], writer: AnswerWriter) -> Delta | None:
        kind = delta.get("type")
        if kind == "text_delta" and self._blocks.get(index, {}).get("citations") is not None:
            # Claude sends citations before their words. They wait for the block's end, and need its length.
            self._blocks[index]["text"] = (self._blocks[index].get("text") or "") + delta["text"]
            writer.text(delta["text"])
            return None
        if kind == "text_delta":
            return write_delta(delta, "text", writer.text)
        if kind == "input_json_delta" and delta.get("partial_json"):
            if self._blocks[index]["type"] in CLAUDE_BLOCKS:
                self._queries.setdefault(index, []).append(delta["partial_json"])
                return None
            self._blocks[index]["has_deltas"] = True
            return write_delta(delta, "partial_json", partial(writer.arguments, self._calls[index]))
        if kind == "thinking_delta" and delta.get("thinking"):
            return write_delta(delta, "thinking", writer.thought)
        if kind == "signature_delta":
            block = self._blocks.setdefault(index, {"type": "thinking"})
            block["signature"] = (block.get("signature") or "") + delta["signature"]
        elif kind == "citations_delta":
            block = self._blocks.setdefault(index, {"type": "text"})
            block["citations"] = [*(block.get("citations") or ()), delta["citation"]]
        return None

    def _finish_block(self, index: Any, writer: AnswerWriter) -> None:
        block = self._blocks.pop(index, {})
        for citation in block.get("citations") or ():
            writer.citation(_citation(citation, len(block.get("text") or "") or None))
        if block.get("type") in _THOUGHTS and (signed := thought_of_block(block)).signature:
            writer.signed(signed)
        elif block.get("type") in CLAUDE_BLOCKS:
            if pieces := self._queries.pop(index, None):
                block["input"] = object_in("".join(pieces).encode())
            writer.signed(own_thought("anthropic", block))
        elif block.get("type") == "tool_use" and "has_deltas" not in block:
            writer.arguments(self._calls[index], to_json(block.get("input") or {}).decode())


def _citation(own: dict[str, Any], length: int | None) -> Citation:
    title = own.get("title") or own.get("document_title") or ""
    return Citation(own.get("url") or own.get("source") or "", title, own.get("cited_text") or "", length, own)
