"""Answers of Bedrock's Converse and ConverseStream, read for other APIs."""

from base64 import b64decode, b64encode
from typing import Any, Final

from pydantic_core import to_json

from plugins.gateway.core.dialects.bedrock_errors import raise_if_exception
from plugins.gateway.core.finish_reasons import broken_off, untranslatable
from plugins.gateway.core.reading import Malformed, has_content, object_in, parse_object
from plugins.gateway.core.translation.answer import FINAL_STOPS, AnswerWriter, Citation, Stop
from plugins.gateway.core.translation.conversation import own_thought
from plugins.gateway.core.translation.own_parts import is_of_bedrock
from plugins.gateway.core.translation.signatures import thought_of_converse
from plugins.gateway.core.usage import Usage, served_as, usage_of_converse

STOPS: Final[dict[str, Stop]] = {
    "end_turn": "end",
    "stop_sequence": "stop_sequence",
    "max_tokens": "length",
    "model_context_window_exceeded": "context",
    "tool_use": "tool_calls",
    "guardrail_intervened": "filter",
    "content_filtered": "filter",
}
"""Every other reason breaks the answer off."""
_READ: Final = ("text", "toolUse", "reasoningContent", "citationsContent", "citation", "toolResult")
"""The kinds of blocks and deltas that can be translated. A result is that of a tool that Bedrock ran itself."""


class ConverseAnswers:
    """Reads one answer. After `messageStop` only the usage is still to come."""

    def __init__(self) -> None:
        self.is_done = self.is_final = False
        self.usage: Usage | None = None
        # The index of a content block to the number of the call that it is, and whether it has had arguments.
        self._calls: dict[Any, tuple[int, bool]] = {}
        # The index of a content block to what it thinks: the pieces of each member.
        self._reasoning: dict[Any, dict[str, list[str]]] = {}
        # The blocks of tools that Bedrock runs itself, by their indexes, as far as they have arrived.
        self._own: dict[Any, dict[str, Any]] = {}
        self._begun: set[Any] = set()
        self._reason: str | None = None

    def whole(self, document: dict[str, Any], writer: AnswerWriter) -> None:
        self.usage = served_as(usage_of_converse(document.get("usage")), document)
        stop = self._stop_of(document["stopReason"])
        writer.begin("", "")
        calls = 0
        for block in document["output"]["message"]["content"]:
            _check_kind(block)
            if block.get("text"):
                writer.text(block["text"])
            cited = block.get("citationsContent") or {}
            for said in cited.get("content") or ():
                writer.text(said.get("text") or "")
            for citation in cited.get("citations") or ():
                writer.citation(_citation(citation))
            if thought := block.get("reasoningContent"):
                read = thought_of_converse(thought)
                if read.text:
                    writer.thought(read.text)
                if read.signature:
                    writer.signed(read)
            if is_of_bedrock(block):
                writer.signed(own_thought("amazon", block))
            use = block.get("toolUse")
            if _is_clients(use):
                calls += 1
                number = writer.call(str(use.get("toolUseId")), use.get("name") or "")
                writer.arguments(number, to_json(use.get("input") or {}).decode())
        writer.finish("tool_calls" if stop == "end" and calls else stop, None, self.usage)
        self.is_done = True

    def feed(self, name: str, data: bytes, writer: AnswerWriter) -> None:
        raise_if_exception(name, data)
        event = parse_object(data)
        if name == "contentBlockDelta":
            self._continue(event["contentBlockIndex"], event["delta"], writer)
        elif name == "messageStart":
            writer.begin("", "")
        elif name == "contentBlockStart":
            _check_kind(event["start"])
            self._begun.add(event["contentBlockIndex"])
            if is_of_bedrock(event["start"]):
                self._own[event["contentBlockIndex"]] = event["start"]
            use = event["start"].get("toolUse")
            if _is_clients(use):
                number = writer.call(str(use.get("toolUseId")), use.get("name") or "")
                self._calls[event["contentBlockIndex"]] = number, False
        elif name == "contentBlockStop":
            self._finish_block(event["contentBlockIndex"], writer)
        elif name == "messageStop":
            self._reason = event["stopReason"]
        elif name == "metadata":
            self.usage = served_as(usage_of_converse(event.get("usage")), event)
            self.end(writer)

    def end(self, writer: AnswerWriter) -> None:
        """See `AnswerReader`. Without the usage the answer is whole all the same."""
        if self._reason is None:
            raise Malformed("its stream ended before messageStop")
        for block in [*self._reasoning]:
            self._finish_block(block, writer)
        writer.finish(self._stop_of(self._reason), None, self.usage)
        self.is_done = True

    def _stop_of(self, reason: str) -> Stop:
        if reason not in STOPS:
            raise broken_off(reason, self.usage)
        self.is_final = STOPS[reason] in FINAL_STOPS
        return STOPS[reason]

    def _continue(self, block: Any, delta: dict[str, Any], writer: AnswerWriter) -> None:
        if delta.get("text"):
            writer.text(delta["text"])
        elif block in self._own:
            _add_piece(self._own[block], delta)
        elif thought := delta.get("reasoningContent"):
            known = self._reasoning.setdefault(block, {})
            for member, piece in thought.items():
                known.setdefault(member, []).append(piece)
            if thought.get("text"):
                writer.thought(thought["text"])
        elif (use := delta.get("toolUse")) and block in self._calls and use.get("input"):
            number, _ = self._calls[block]
            self._calls[block] = number, True
            writer.arguments(number, use["input"])
        elif use and block not in self._begun:
            raise Malformed("arguments came before their tool call")
        elif citation := delta.get("citation"):
            writer.citation(_citation(citation))
        else:
            _check_kind(delta)

    def _finish_block(self, block: Any, writer: AnswerWriter) -> None:
        number, has_arguments = self._calls.get(block, (0, True))
        if not has_arguments:
            # A call without arguments has no deltas, or empty ones, and clients parse what there is.
            writer.arguments(number, "{}")
        own = self._own.pop(block, {})
        if use := own.get("toolUse"):
            use["input"] = object_in(use.get("input", "").encode())
        if is_of_bedrock(own):
            writer.signed(own_thought("amazon", own))
        pieces = self._reasoning.pop(block, {})
        if redacted := pieces.get("redactedContent"):
            # Pieces of bytes, each padded on its own.
            joined = b64encode(b"".join(map(b64decode, redacted))).decode()
            writer.signed(thought_of_converse({"redactedContent": joined}))
        elif "signature" in pieces:
            writer.signed(thought_of_converse({"reasoningText": {"signature": "".join(pieces["signature"])}}))


def _add_piece(own: dict[str, Any], delta: dict[str, Any]) -> None:
    if use := delta.get("toolUse"):
        own["toolUse"]["input"] = own["toolUse"].get("input", "") + use["input"]
    elif "toolResult" in delta:
        own["toolResult"].setdefault("content", []).extend(delta["toolResult"])
    else:
        _check_kind(delta)


def _check_kind(block: dict[str, Any]) -> None:
    for kind in dict(block):
        if kind not in _READ and has_content(block[kind]):
            raise untranslatable(kind)


def _is_clients(use: Any) -> bool:
    """Whether a call is for the client: tools of the service's own are run there."""
    return has_content(use) and use.get("type") != "server_tool_use"


def _citation(own: dict[str, Any]) -> Citation:
    texts = "".join(each.get("text") or "" for each in own.get("sourceContent") or ())
    url = ((own.get("location") or {}).get("web") or {}).get("url") or own.get("source") or ""
    return Citation(url, own.get("title") or "", texts, None, own)
