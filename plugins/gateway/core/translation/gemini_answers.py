"""Answers of Gemini's generateContent, read for other APIs."""

from collections.abc import Sequence
from dataclasses import replace
from typing import Any, Final

from pydantic_core import to_json

from plugins.gateway.core.chat_forms import call_id_of
from plugins.gateway.core.families.gemini import SECOND_GENERATION
from plugins.gateway.core.finish_reasons import broken_off, overrules, untranslatable
from plugins.gateway.core.reading import Malformed, has_content, parse_object, raise_if_error
from plugins.gateway.core.translation.answer import FINAL_STOPS, AnswerWriter, Citation, Stop
from plugins.gateway.core.translation.conversation import Thought, own_thought
from plugins.gateway.core.translation.own_parts import GEMINI_TOOL_MEMBERS
from plugins.gateway.core.usage import Usage, nested, usage_of_gemini

_FILTERED: Final = (
    *("SAFETY", "RECITATION", "BLOCKLIST", "PROHIBITED_CONTENT", "SPII", "LANGUAGE", "ESCALATION", "MODEL_ARMOR"),
    *("IMAGE_SAFETY", "IMAGE_PROHIBITED_CONTENT", "IMAGE_RECITATION"),
)
STOPS: Final[dict[str, Stop]] = {
    "STOP": "end",
    "MAX_TOKENS": "length",
    "CONTINUATION": "pause",
    **dict.fromkeys(_FILTERED, "filter"),
}
"""Every other finish reason breaks the answer off, as an unusable tool call does. A retry usually succeeds."""
_NOTES: Final = ("thoughtSignature", "partMetadata", "videoMetadata", "mediaResolution")
"""Members that only describe a part. A part with any other content that the reader does not know is refused."""


class GeminiAnswers:
    """Reads one answer. Its stream has no end mark: the last chunk has a finishReason. `seed_id` makes ids of calls.

    A long answer comes in parts, and `usage` is that of the last. The client is told the sum.
    """

    def __init__(self, seed_id: str, earlier_parts: Sequence[bytes] = ()) -> None:
        self.is_done = self.is_final = False
        self.usage: Usage | None = None
        self._seed_id = seed_id
        self._earlier_parts = earlier_parts
        self._earlier_usages: list[Usage] = []
        self._token = ""
        self._has_begun = False
        self._calls = self._searches = 0
        self._texts: list[str] = []
        # Signatures of texts wait for the text's end, so that they part it neither in two nor from its citations.
        self._text_signatures: list[str] = []
        self._stop: Stop | None = None
        self._broken_by: Exception | None = None

    @property
    def continuation_token(self) -> str:
        return self._token if self._stop == "pause" and not self._broken_by else ""

    def resume(self) -> None:
        """The next part begins. Until it reports its usage, it has at least read all that came before."""
        self._stop = None
        self._token = ""
        if self.usage is not None:
            self._earlier_usages.append(self.usage)
            self.usage = Usage(self.usage.total_tokens, is_estimated=True)

    def whole(self, document: dict[str, Any], writer: AnswerWriter) -> None:
        for part in self._earlier_parts:
            self._read(parse_object(part), writer)
            self.resume()
        self._read(document, writer)
        if not self._has_begun:
            raise Malformed("there are no candidates in it")
        self._finish(writer)

    def feed(self, name: str, data: bytes, writer: AnswerWriter) -> None:
        self._read(parse_object(data), writer)

    def end(self, writer: AnswerWriter) -> None:
        self._finish(writer)

    def _finish(self, writer: AnswerWriter) -> None:
        if self._broken_by or self._stop is None:
            raise self._broken_by or Malformed("it ended without a finishReason")
        if self.usage and self._searches:
            self.usage = self.usage._replace(kinds=(*self.usage.kinds, ("web_searches", self._searches)))
        self.is_done, self.is_final = True, self._stop in FINAL_STOPS
        if self._stop == "end":
            self._sign_text(writer, is_optional=not self._calls)
        usage = self.usage
        if usage is not None and self._earlier_usages:
            usage = usage._replace(parts=tuple(self._earlier_usages)).summed()
        writer.finish("tool_calls" if self._stop == "end" and self._calls else self._stop, None, usage)

    def _read(self, document: dict[str, Any], writer: AnswerWriter) -> None:
        self.usage = usage_of_gemini(document.get("usageMetadata")) or self.usage
        raise_if_error(document)
        candidate = _candidate(document)
        if candidate is None:
            return
        self._token = candidate.get("continuationToken") or self._token
        if queries := (candidate.get("groundingMetadata") or {}).get("webSearchQueries"):
            # Gemini 2 charges for the prompt, and later models for each distinct query that is not empty.
            queries = set(filter(None, queries))
            self._searches = 1 if str(document.get("modelVersion")).startswith(SECOND_GENERATION) else len(queries)
        if (reason := candidate.get("finishReason")) and reason != "FINISH_REASON_UNSPECIFIED":
            if reason not in STOPS:
                # The text of this event still goes out, unless another target can take over.
                self._broken_by = broken_off(reason, self.usage)
                if not self._has_begun:
                    raise self._broken_by
            elif overrules(STOPS[reason], self._stop):
                self._stop = STOPS[reason]
        if not self._has_begun:
            self._has_begun = True
            writer.begin(document.get("responseId") or "", document.get("modelVersion") or "")
        for part in (candidate.get("content") or {}).get("parts") or ():
            self._read_part(part, writer)
        for citation in _sources(candidate):
            writer.citation(self._placed(citation))

    def _placed(self, citation: Citation) -> Citation:
        """Gemini sends all citations after the text, each with its words."""
        start = "".join(self._texts).find(citation.text)
        if not citation.text or start < 0:
            return citation
        return replace(citation, start=start, length=len(citation.text))

    def _read_part(self, part: dict[str, Any], writer: AnswerWriter) -> None:
        if has_content(part.get("functionCall")):
            call = part["functionCall"]
            self._sign_text(writer)
            if signature := part.get("thoughtSignature"):
                writer.signed(Thought("", signature, "google"))
            number = writer.call(call.get("id") or call_id_of(self._seed_id, self._calls), call.get("name") or "")
            writer.arguments(number, to_json(call.get("args") or {}).decode())
            self._calls += 1
        elif any(map(part.get, GEMINI_TOOL_MEMBERS)):
            self._sign_text(writer)
            members = filter(part.get, (*GEMINI_TOOL_MEMBERS, "thoughtSignature"))
            writer.signed(own_thought("google", {name: part[name] for name in members}))
        else:
            self._read_text(part, writer)

    def _read_text(self, part: dict[str, Any], writer: AnswerWriter) -> None:
        if text := part.get("text"):
            (writer.thought if part.get("thought") else writer.text)(text)
            if not part.get("thought"):
                self._texts.append(text)
        elif not part.get("thought"):
            for name, value in part.items():
                if name not in _NOTES and has_content(value):
                    raise untranslatable(name)
        if signature := part.get("thoughtSignature"):
            self._text_signatures.append(signature)

    def _sign_text(self, writer: AnswerWriter, *, is_optional: bool = False) -> None:
        for signature in self._text_signatures:
            writer.signed(own_thought("google", {"thoughtSignature": signature}, is_optional=is_optional))
        self._text_signatures.clear()


def token_in(document: dict[str, Any]) -> str:
    """The token for the next part, if this body is a part of a whole answer."""
    candidates = document.get("candidates")
    candidate = candidates[0] if isinstance(candidates, list) and candidates else None
    token = nested(candidate, "continuationToken")
    return token if isinstance(token, str) and nested(candidate, "finishReason") == "CONTINUATION" else ""


def _candidate(document: dict[str, Any]) -> dict[str, Any] | None:
    """The candidate, a placeholder if the prompt was blocked, or else None."""
    candidates = document.get("candidates")
    if isinstance(candidates, list) and candidates and isinstance(candidates[0], dict):
        return candidates[0]
    if (document.get("promptFeedback") or {}).get("blockReason"):
        return {"content": {"parts": []}, "finishReason": "SAFETY"}
    return None


def _sources(candidate: dict[str, Any]) -> list[Citation]:
    """The web search results: URL, title, and the text that each supports."""
    grounding = candidate.get("groundingMetadata") or {}
    chunks = [chunk.get("web") or {} for chunk in grounding.get("groundingChunks") or ()]
    return [
        Citation(web.get("uri") or "", web.get("title") or "", (support.get("segment") or {}).get("text") or "")
        for support in grounding.get("groundingSupports") or ()
        for web in (chunks[index] for index in support.get("groundingChunkIndices") or ())
    ]
