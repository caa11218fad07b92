"""Answers of Responses, read for other APIs."""

from collections import Counter, defaultdict
from dataclasses import replace
from functools import partial
from typing import Any, Final

from pydantic_core import to_json

from plugins.gateway.core.dialects.openai import raise_if_failed
from plugins.gateway.core.finish_reasons import broken_off, untranslatable
from plugins.gateway.core.reading import Malformed, parse_object, raise_if_error
from plugins.gateway.core.translation.answer import FINAL_STOPS, AnswerWriter, Citation, Delta, Stop, write_delta
from plugins.gateway.core.translation.conversation import CUSTOM_INPUT, Thought, own_thought
from plugins.gateway.core.usage import Usage, reported_by_openai

_ENDS: Final = ("response.completed", "response.incomplete", "response.failed")
_CALLS: Final = ("function_call", "custom_tool_call")
_INCOMPLETE: Final[dict[Any, Stop]] = {"max_output_tokens": "length", "content_filter": "filter"}
_THOUGHTS: Final = ("response.reasoning_summary_text.delta", "response.reasoning_text.delta")


class ResponsesAnswers:
    """Reads one response. Some servers send an item without deltas: when it is done, or only in the last event."""

    def __init__(self) -> None:
        self.is_done = self.is_final = False
        self.usage: Usage | None = None
        # The id of an item to the number of the call that it is, and whether it has had arguments.
        self._calls: dict[str, tuple[int, bool]] = {}
        # By their type: the places, or else the ids, of the items that have begun to go out.
        self._begun: defaultdict[str, set[Any]] = defaultdict(set)
        # The letters of the texts that came whole.
        self._letters = 0

    def whole(self, document: dict[str, Any], writer: AnswerWriter) -> None:
        self.usage = reported_by_openai(document)
        raise_if_failed(document)
        writer.begin(document.get("id") or "", document.get("model") or "")
        self._finish(document, document["output"], writer)

    def feed(self, name: str, data: bytes, writer: AnswerWriter) -> Delta | None:
        event = parse_object(data)
        kind = event.get("type") or name
        place = event.get("output_index", event.get("item_id"))
        if kind in ("response.output_text.delta", "response.refusal.delta") and event["delta"]:
            self._begun["message"].add(place)
            return write_delta(event, "delta", writer.refusal if "refusal" in kind else writer.text)
        if kind == "response.function_call_arguments.delta" and event["delta"]:
            number, _ = self._calls[event["item_id"]]
            self._calls[event["item_id"]] = number, True
            return write_delta(event, "delta", partial(writer.arguments, number))
        if kind in _THOUGHTS and event["delta"]:
            self._begun["reasoning"].add(place)
            return write_delta(event, "delta", writer.thought)
        if kind == "response.output_text.annotation.added":
            writer.citation(_citation(event["annotation"]))
        elif kind == "response.created":
            writer.begin(event["response"].get("id") or "", event["response"].get("model") or "")
        elif kind == "response.output_item.added" and event["item"]["type"] in _CALLS and event["item"].get("name"):
            self._begin_item(event["item"], place, writer)
        elif kind == "response.reasoning_summary_part.added" and self._begun["reasoning"]:
            writer.thought("\n\n")
        elif kind == "response.output_item.done":
            if self._begun[event["item"]["type"]].isdisjoint((place, _id_of(event["item"]), None)):
                self._begin_item(event["item"], place, writer)
            self._finish_item(event["item"], writer)
        elif kind in _ENDS:
            response = {"status": kind.removeprefix("response.")} | event["response"]
            self._finish(response, response.get("output") or [], writer)
        elif kind == "error":
            raise_if_error({"error": event.get("error") or event})
        return None

    def end(self, writer: AnswerWriter) -> None:
        if not self.is_done:
            raise Malformed("its stream ended before response.completed")

    def _read_message(self, item: dict[str, Any], writer: AnswerWriter) -> None:
        for part in item["content"]:
            if part["type"] == "refusal":
                writer.refusal(part["refusal"])
                continue
            writer.text(part["text"])
            for annotation in part.get("annotations") or ():
                start = self._letters + (annotation.get("start_index") or 0)
                writer.citation(replace(_citation(annotation), start=start))
            self._letters += len(part["text"])

    def _begin_item(self, item: dict[str, Any], place: int | None, writer: AnswerWriter) -> None:
        self._begun[item["type"]].add(_id_of(item) if place is None else place)
        if item["type"] == "message":
            self._read_message(item, writer)
        elif item["type"] == "reasoning":
            for said in item.get("summary") or item.get("content") or ():
                writer.thought(said["text"])
        elif item["type"] in _CALLS:
            self._calls[_id_of(item)] = writer.call(item["call_id"], item["name"]), False
        elif item["type"] != "web_search_call":
            # The findings of a web search arrive as the text's citations.
            raise untranslatable(item["type"])

    def _finish_item(self, item: dict[str, Any], writer: AnswerWriter) -> None:
        if item["type"] == "web_search_call":
            # With its id, OpenAI would look for a stored item.
            writer.signed(own_thought("openai", {name: item[name] for name in item if name != "id"}))
        elif item.get("encrypted_content"):
            writer.signed(Thought("", item["encrypted_content"], "openai"))
        number, has_arguments = self._calls.get(_id_of(item), (0, True))
        if not has_arguments:
            self._calls[_id_of(item)] = number, True
            writer.arguments(number, _arguments_of(item))

    def _finish(self, response: dict[str, Any], items: list[dict[str, Any]], writer: AnswerWriter) -> None:
        self.usage = reported_by_openai(response)
        raise_if_failed(response)
        # Items are counted, because their ids may differ from those in the events.
        begun = Counter({kind: len(places) for kind, places in self._begun.items()})
        for item in items:
            begun[item["type"]] -= 1
            if is_new := begun[item["type"]] < 0:
                self._begin_item(item, None, writer)
            if is_new or item["type"] in _CALLS:
                self._finish_item(item, writer)
        status = response.get("status") or "completed"
        stop: Stop = "tool_calls" if self._calls else "end"
        if status == "incomplete":
            stop = _INCOMPLETE.get((response.get("incomplete_details") or {}).get("reason"), "pause")
        elif status != "completed":
            raise broken_off(status, self.usage)
        self.is_done, self.is_final = True, stop in FINAL_STOPS
        writer.finish(stop, None, self.usage)


def _id_of(item: dict[str, Any]) -> str:
    return item.get("id") or item.get("call_id") or ""


def _arguments_of(item: dict[str, Any]) -> str:
    if item["type"] == "custom_tool_call":
        return to_json({CUSTOM_INPUT: item.get("input") or ""}).decode()
    return item.get("arguments") or "{}"


def _citation(own: dict[str, Any]) -> Citation:
    length = own["end_index"] - own["start_index"] if "end_index" in own else None
    return Citation(own.get("url") or "", own.get("title") or own.get("filename") or "", "", length, own)
