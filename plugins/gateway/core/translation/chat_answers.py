"""Answers of Chat Completions, read for other APIs: whatever the provider's quirks, they are made regular first."""

from functools import partial
from typing import Any, Final

from plugins.gateway.core.chat_forms import call_id_of, members_in, merge_delta, regulate_whole
from plugins.gateway.core.chat_stream import ChatReader, only_text_in
from plugins.gateway.core.finish_reasons import broken_off, untranslatable
from plugins.gateway.core.reading import Malformed, Seed, has_content, parse_object
from plugins.gateway.core.translation.answer import AnswerWriter, Citation, Delta, Stop
from plugins.gateway.core.translation.conversation import own_thought
from plugins.gateway.core.translation.own_parts import CHAT_MAKER, CHAT_MEMBERS
from plugins.gateway.core.translation.signatures import thoughts_in
from plugins.gateway.core.usage import Usage, reported_by_openai

STOPS: Final[dict[str, Stop]] = {
    "stop": "end",
    "length": "length",
    "tool_calls": "tool_calls",
    "function_call": "tool_calls",
    "content_filter": "filter",
}
"""The other APIs have no word for any other reason, so the answer is refused."""


class ChatAnswers:
    """Reads the first choice of a completion."""

    def __init__(self, seed: Seed) -> None:
        self.is_done = self.is_final = False
        self.usage: Usage | None = None
        self._seed_id = seed.id
        self._members = seed.members
        self._chunks = ChatReader(seed)
        self._has_begun = False
        self._calls: dict[int, int] = {}
        self._names: dict[int, str | None] = {}
        self._own_members: dict[str, Any] = {}

    def whole(self, document: dict[str, Any], writer: AnswerWriter) -> None:
        self.usage = reported_by_openai(document)
        _, self.is_final = regulate_whole(document, self._seed_id)
        self._members |= members_in(document)
        choices = document["choices"]
        message = choices[0]["message"]
        writer.begin(document.get("id") or "", document.get("model") or "")
        calls = [call | {"index": at} for at, call in enumerate(message.get("tool_calls") or ())]
        self._say(message | {"tool_calls": calls}, writer)
        self._say_end(choices[0].get("finish_reason"), writer)
        self.is_done = True

    def feed(self, name: str, data: bytes, writer: AnswerWriter) -> Delta | None:
        if data.startswith(b"[DONE]"):
            self._chunks.finish()
            self._finish(writer)
            return None
        chunk = parse_object(data)
        try:
            _, is_kept = self._chunks.regulate(chunk)
        finally:
            self.usage = self._chunks.usage
        if not is_kept:
            return None
        if not self._has_begun:
            self._has_begun = True
            writer.begin(chunk["id"], chunk["model"])
        for choice in chunk["choices"]:
            if choice["index"] == 0:
                self._say(choice["delta"], writer)
        said, choice = only_text_in(chunk["choices"]), chunk["choices"][0]
        if said is None or choice["index"] != 0 or self._chunks.awaits_name:
            return None
        if said[1] == "arguments":
            return *said, partial(writer.arguments, self._calls[choice["delta"]["tool_calls"][0]["index"]])
        return *said, {"content": writer.text, "refusal": writer.refusal}.get(said[1], writer.thought)

    def end(self, writer: AnswerWriter) -> None:
        self._chunks.end()
        self._finish(writer)

    def _finish(self, writer: AnswerWriter) -> None:
        if not self._has_begun:
            raise Malformed("its stream ended before it said anything")
        self._say_end(self._chunks.first_reason, writer)
        self.is_done, self.is_final = True, self._chunks.is_final

    def _say_end(self, reason: str | None, writer: AnswerWriter) -> None:
        stop = self._stop_of(reason)
        if stop in ("end", "tool_calls"):
            self._sign(writer, is_optional=not self._calls)
        writer.finish(stop, None, self.usage)

    def _sign(self, writer: AnswerWriter, *, is_optional: bool = False) -> None:
        """Pass on the members that the provider wants back, once they have a signature."""
        details = self._own_members.get("reasoning_details") or ()
        is_signed = any(each.get("signature") or each.get("data") for each in details)
        if is_signed or thoughts_in(self._own_members.get("extra_content")):
            writer.signed(own_thought(CHAT_MAKER, self._own_members, is_optional=is_optional))
            self._own_members = {}

    def _stop_of(self, reason: str | None) -> Stop:
        stop = STOPS.get(reason or "stop")
        if stop is None:
            raise broken_off(reason, self.usage)
        return "tool_calls" if stop == "end" and self._calls else stop

    def _say(self, delta: dict[str, Any], writer: AnswerWriter) -> None:
        delta = {name: value for name, value in delta.items() if has_content(value)}
        for kind in filter(delta.get, ("images", "audio")):
            raise untranslatable(kind)
        details = (each.get("text") or each.get("summary") or "" for each in delta.get("reasoning_details") or ())
        if thought := delta.get("reasoning_content") or delta.get("reasoning") or "".join(details):
            writer.thought(thought)
        merge_delta(self._own_members, {name: delta[name] for name in CHAT_MEMBERS if name in delta})
        if delta.get("content"):
            writer.text(delta["content"])
        if delta.get("refusal"):
            writer.refusal(delta["refusal"])
        for annotation in delta.get("annotations") or ():
            own = annotation.get("url_citation")
            if not has_content(own):
                continue
            length = own["end_index"] - own["start_index"] if "end_index" in own else None
            start = own.get("start_index")
            writer.citation(Citation(own.get("url") or "", own.get("title") or "", "", length, own, start))
        for call in delta.get("tool_calls") or ():
            self._call(call, writer)
        if older := delta.get("function_call"):
            self._call({"index": 0, "id": call_id_of(self._seed_id, 0), "function": older}, writer)

    def _call(self, call: dict[str, Any], writer: AnswerWriter) -> None:
        function, number = call.get("function") or {}, self._calls.get(call["index"])
        name = self._names.setdefault(call["index"], function.get("name"))
        if not name or function.get("name") not in (None, "", name):
            raise broken_off("malformed_tool_name")
        if number is None:
            if not self._calls:
                self._sign(writer)
            for thought in thoughts_in(call.get("extra_content")):
                writer.signed(thought)
            number = self._calls[call["index"]] = writer.call(call.get("id") or "", name)
        if function.get("arguments"):
            writer.arguments(number, function["arguments"])
