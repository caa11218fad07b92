"""Answers of Gemini's generateContent, read for other APIs."""

from typing import Any, Final

from pydantic_core import to_json

from plugins.gateway.core.reading import Malformed, UpstreamError, parse_object, raise_if_error
from plugins.gateway.core.translation.answer import AnswerWriter, Citation, Stop
from plugins.gateway.core.translation.conversation import Thought
from plugins.gateway.core.usage import Usage, usage_of_gemini

_FILTERED: Final = ("SAFETY", "RECITATION", "BLOCKLIST", "PROHIBITED_CONTENT", "SPII", "IMAGE_SAFETY", "LANGUAGE")
_FAILED: Final = ("MALFORMED_FUNCTION_CALL", "UNEXPECTED_TOOL_CALL", "TOO_MANY_TOOL_CALLS", "MALFORMED_RESPONSE")
"""Finish reasons for an unusable tool call. A retry usually succeeds."""


class GeminiAnswers:
    """Reads one answer. Its stream has no end mark: the last chunk has a finishReason. `seed_id` makes ids of calls."""

    def __init__(self, seed_id: str) -> None:
        self.is_done = False
        self.usage: Usage | None = None
        self._seed_id = seed_id
        self._has_begun = False
        self._calls = 0
        self._stop: Stop | None = None

    def whole(self, document: dict[str, Any], writer: AnswerWriter) -> None:
        """See `AnswerReader`."""
        self._read(document, writer)
        if not self._has_begun:
            raise Malformed("there are no candidates in it")
        self._stop = self._stop or "end"
        self.end(writer)

    def feed(self, name: str, data: bytes, writer: AnswerWriter) -> None:
        """See `AnswerReader`."""
        self._read(parse_object(data), writer)

    def end(self, writer: AnswerWriter) -> None:
        """See `AnswerReader`."""
        if self._stop is None:
            raise Malformed("its stream ended without a finishReason")
        self.is_done = True
        stop = "tool_calls" if self._stop == "end" and self._calls else self._stop
        writer.finish(stop, None, self.usage)

    def _read(self, document: dict[str, Any], writer: AnswerWriter) -> None:
        raise_if_error(document)
        self.usage = usage_of_gemini(document.get("usageMetadata")) or self.usage
        candidate = _candidate(document)
        if candidate is None:
            return
        if not self._has_begun:
            self._has_begun = True
            writer.begin(document.get("responseId") or "", document.get("modelVersion") or "")
        for part in (candidate.get("content") or {}).get("parts") or ():
            self._read_part(part, writer)
        for url, title, text in _sources(candidate):
            writer.citation(Citation(url, title, text))
        self._stop = _stop_of(candidate) or self._stop

    def _read_part(self, part: dict[str, Any], writer: AnswerWriter) -> None:
        if call := part.get("functionCall"):
            if signature := part.get("thoughtSignature"):
                writer.signed(Thought("", signature, "google"))
            number = writer.call(call.get("id") or f"call_{self._seed_id[-16:]}_{self._calls}", call.get("name") or "")
            writer.arguments(number, to_json(call.get("args") or {}).decode())
            self._calls += 1
        elif text := part.get("text"):
            (writer.thought if part.get("thought") else writer.text)(text)


def _candidate(document: dict[str, Any]) -> dict[str, Any] | None:
    """The candidate, a placeholder if the prompt was blocked, or else None."""
    candidates = document.get("candidates")
    if isinstance(candidates, list) and candidates and isinstance(candidates[0], dict):
        return candidates[0]
    if (document.get("promptFeedback") or {}).get("blockReason"):
        return {"content": {"parts": []}, "finishReason": "SAFETY"}
    return None


def _sources(candidate: dict[str, Any]) -> list[tuple[str, str, str]]:
    """The web search results: URL, title, and the text that each supports."""
    grounding = candidate.get("groundingMetadata") or {}
    chunks = [chunk.get("web") or {} for chunk in grounding.get("groundingChunks") or ()]
    found = []
    for support in grounding.get("groundingSupports") or ():
        for index in support.get("groundingChunkIndices") or ():
            web = chunks[index]
            found.append(
                (web.get("uri") or "", web.get("title") or "", (support.get("segment") or {}).get("text") or "")
            )
    return found


def _stop_of(candidate: dict[str, Any]) -> Stop | None:
    reason = candidate.get("finishReason")
    if not reason:
        return None
    if reason in _FAILED:
        raise UpstreamError(f"the model ended with {reason}", code=reason.lower(), status=500)
    return "filter" if reason in _FILTERED else "length" if reason == "MAX_TOKENS" else "end"
