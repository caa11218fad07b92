"""What a whole answer says, in one form for all five APIs."""

import json
import re
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Any

from tests.plugins.gateway.real_answers.assembling import Json, leaves

_ENDINGS = {
    "finished": "stop end_turn stop_sequence tool_calls tool_use completed",
    "cut": "length max_tokens max_output_tokens model_context_window_exceeded",
    "blocked": "content_filter refusal safety model_armor spii guardrail_intervened content_filtered",
}
_SIGNATURES = r"ignature$|^\.output\.encrypted_content|redactedContent$|(^\.content|reasoning_details|thinking)\.data$"


@dataclass
class ToolCall:
    name: str
    arguments: Any
    id: str = field(compare=False)


@dataclass
class Meaning:
    """`ending` is "finished", "calls", "cut", "blocked", "error", or else the provider's word."""

    ending: str
    text: str = ""
    thoughts: str = ""
    calls: list[ToolCall] = field(default_factory=list)
    cited_urls: set[str] = field(default_factory=set)
    cited_words: set[str] = field(default_factory=set)
    signatures: list[str] = field(default_factory=list)


def meaning_of(api: str, answer: Json) -> Meaning:
    if answer.get("error"):
        return Meaning("error")
    readers = {"chat": _chat, "responses": _responses, "messages": _messages, "gemini": _gemini, "converse": _converse}
    meaning = readers[api](answer)
    meaning.signatures = found_in(answer, _SIGNATURES)
    word = str(meaning.ending).lower()
    meaning.ending = next((ending for ending, words in _ENDINGS.items() if word in words.split()), word)
    if meaning.ending == "finished" and meaning.calls:
        meaning.ending = "calls"
    return meaning


def found_in(value: Any, pattern: str) -> list[Any]:
    """The values whose dotted paths match."""
    return [leaf for path, leaf in leaves(value) if re.search(pattern, path)]


def _joined(value: Any, pattern: str) -> str:
    return "".join(found_in(value, f"^({pattern})$"))


def _typed(items: list[Json], kind: str) -> list[Json]:
    return [item for item in items if item.get("type") == kind]


def _call(holder: Json, member: str, call_id: str | None) -> ToolCall:
    arguments = holder.get(member) or {}
    with suppress(TypeError, ValueError):
        arguments = json.loads(arguments)
    return ToolCall(holder["name"], arguments, call_id or "")


def _marked(text: str, citations: list[Json]) -> set[str]:
    return {text[each.get("start_index", 0) : each.get("end_index", 0)] for each in citations if each.get("url")}


def _chat(answer: Json) -> Meaning:
    choice = answer["choices"][0]
    message = choice["message"]
    citations = [each["url_citation"] for each in _typed(message.get("annotations") or (), "url_citation")]
    return Meaning(
        ending=choice.get("finish_reason") or "unnamed",
        text=_joined(message, ".content|.refusal|.(content|parts).text"),
        thoughts=message.get("reasoning_content")
        or message.get("reasoning")
        or _joined(message, ".reasoning_details.(text|summary)|.(content|parts).thinking.text"),
        calls=[_call(each["function"], "arguments", each.get("id")) for each in message.get("tool_calls") or ()],
        cited_urls=set(found_in(message, r"url_citation\.url$")),
        cited_words=_marked(message.get("content"), citations),
    )


def _responses(answer: Json) -> Meaning:
    items = answer["output"]
    parts = [part for item in _typed(items, "message") for part in item["content"] if part.get("annotations")]
    return Meaning(
        ending=(answer.get("incomplete_details") or {}).get("reason") or answer["status"],
        text=_joined(_typed(items, "message"), ".content.(text|refusal)"),
        thoughts=_joined(_typed(items, "reasoning"), ".(summary|content).text"),
        calls=[_call(item, "arguments", item["call_id"]) for item in _typed(items, "function_call")],
        cited_urls=set(found_in(items, r"annotations\.url$")),
        cited_words={words for part in parts for words in _marked(part["text"], part["annotations"])},
    )


def _messages(answer: Json) -> Meaning:
    blocks = answer["content"]
    return Meaning(
        ending=answer["stop_reason"],
        text=_joined(blocks, ".text"),
        thoughts=_joined(blocks, ".thinking"),
        calls=[_call(block, "input", block["id"]) for block in _typed(blocks, "tool_use")],
        cited_urls=set(found_in(blocks, r"^\.citations\.url$")),
        cited_words={block["text"] for block in blocks if found_in(block, r"^\.citations\.url$")},
    )


def _gemini(answer: Json) -> Meaning:
    if answer.get("promptFeedback", {}).get("blockReason"):
        return Meaning("blocked")
    candidate = answer["candidates"][0]
    parts = candidate.get("content", {}).get("parts", [])
    calls = [part["functionCall"] for part in parts if "functionCall" in part]
    thoughts = [part for part in parts if part.get("thought")]
    grounding = candidate.get("groundingMetadata", {})
    cited = [at for each in grounding.get("groundingSupports", ()) for at in each.get("groundingChunkIndices", ())]
    urls = set(found_in([grounding["groundingChunks"][at] for at in cited], r"\.uri$"))
    return Meaning(
        ending=candidate.get("finishReason"),
        text=_joined([part for part in parts if not part.get("thought")], ".text"),
        thoughts=_joined(thoughts, ".text"),
        calls=[_call(call, "args", call.get("id")) for call in calls],
        cited_urls=urls,
        cited_words=set(found_in(grounding, r"\.segment\.text$")) if urls else set(),
    )


def _converse(answer: Json) -> Meaning:
    blocks = answer["output"]["message"]["content"]
    uses = [block["toolUse"] for block in blocks if "toolUse" in block]
    return Meaning(
        ending=answer["stopReason"],
        text=_joined(blocks, ".text|.citationsContent.content.text"),
        thoughts=_joined(blocks, ".reasoningContent(.reasoningText)?.text"),
        calls=[_call(use, "input", use["toolUseId"]) for use in uses if use.get("type") != "server_tool_use"],
        cited_urls=set(found_in(blocks, r"location\.web\.url$")),
    )
