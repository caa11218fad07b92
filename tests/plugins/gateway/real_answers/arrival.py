"""Compares a client's request with the one that the provider got. It shares no code with the gateway.

Each value of the client has a path of members and types, such as `messages content tool_use id`. The value has arrived
if the provider got it under that member's name in any API. A name in the header covers the paths that have its words.
"""

import json
import re
from base64 import b64decode
from collections import Counter
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import dataclass
from typing import Any

from tests.plugins.gateway.real_answers.assembling import Json

_OF_GATEWAY = ("model", "stream", "stream_options", "store")
_CONVERSATIONS = ("system", "instructions", "systemInstruction", "messages", "input", "contents")
_SYSTEM_ROLES = ("system", "developer")
_SCHEMAS = ("parameters", "input_schema", "schema")
_ARGUMENTS = ("arguments", "input")
_MARKERS = ("cache_control", "prompt_cache_breakpoint", "cachePoint")
_TEXTS = {
    *("text", "content", "output", "refusal", "system", "instructions", "input", "description", "definition"),
    *("thinking", "reasoning", "reasoning_content", "context", "title", "source", "data", "url", "image_url"),
    *("file_data", "file_url", "file_id", "signature", "encrypted_content", "namespace", "tool_name"),
}
"""Their values may arrive inside a longer text."""
_SAME_MEMBERS = (
    ("max_tokens", "max_completion_tokens", "max_output_tokens"),
    ("stop", "stop_sequences"),
    ("seed", "random_seed"),
    ("user", "user_id", "safety_identifier"),
    ("id", "call_id", "tool_call_id", "tool_use_id"),
    ("effort", "reasoning_effort", "thinking_level", "max_reasoning_effort"),
    ("budget_tokens", "thinking_budget"),
    ("name", "allowed_function_names"),
)
_SAME_WORDS = (
    ("messages", "input", "system", "instructions"),
    ("image", "image_url", "input_image"),
    ("id", "call_id", "tool_call_id", "tool_use_id"),
    ("thinking", "redacted_thinking"),
    ("cache_control", "prompt_cache_breakpoint"),
    ("web_search", "web_search_options"),
    ("document", "search_result"),
)
_DEFAULTS = {
    "n": 1,
    "modalities": "text",
    "function_call": "none",
    "service_tier": "default",
    "detail": "auto",
    "parallel_tool_calls": True,
    "presence_penalty": 0,
    "frequency_penalty": 0,
    "ttl": "5m",
    "include": "reasoning.encrypted_content",
}
_BUDGETS = {"low": 1024, "medium": 4096, "high": 16384}
"""The manual gives these as the meaning of an effort."""
_WITHOUT_THOUGHTS = re.compile(r"gpt-4|claude-[a-z]+-4|llama")
"""These models think only on request, or never."""
_CHOICES = {"required": ("required", "any", "ANY"), "any": ("required", "any", "ANY"), "none": ("none", "NONE")}


@dataclass(frozen=True)
class Value:
    path: tuple[str, ...]
    value: Any

    def __str__(self) -> str:
        return ".".join(self.path)


def unnamed_changes(asked: Json, sent: Json, header: str, model: str) -> list[Value]:
    """The client's values that the provider did not get, and that no name in the header covers."""
    got = _Got(sent, model)
    given = {name: value for name, value in asked.items() if name not in _OF_GATEWAY}
    if "input" in asked:
        # The gateway stores this with the response.
        given.pop("metadata", None)
        # A search may load a tool that the request has already.
        loaded = [tool.get("name") for item in _objects(asked["input"]) for tool in item.get("tools") or ()]
        given["tools"] = [tool for tool in asked.get("tools") or () if tool.get("name", "") not in loaded]
    names = [name.split(".") for name in header.split(", ") if name]

    def is_named(each: Value) -> bool:
        return any(_covers(name, each.path) for name in names)

    lost = [each for each in _values(given) if _says_something(each) and not is_named(each) and not got.has(each)]
    return lost + [each for each in _displaced(asked, sent) if not is_named(each)]


def _covers(name: list[str], path: tuple[str, ...]) -> bool:
    words = iter(_first_of(_SAME_WORDS, re.sub(r"_\d{8}$", "", word)) for word in path)
    if name == ["tools", "tool_search"]:
        return path[0] == "tools" and path[1].startswith("tool_search")
    if path[0] == "web_search_options":
        name = name[1:] or name
    return all(_first_of(_SAME_WORDS, word) in words for word in name)


def _first_of(groups: tuple[tuple[str, ...], ...], word: str) -> str:
    return next((group[0] for group in groups if word in group), word)


def _member(name: str) -> str:
    return _first_of(_SAME_MEMBERS, re.sub(r"(?<=[a-z])[A-Z]", lambda found: f"_{found[0].lower()}", name))


def _values(value: Any, path: tuple[str, ...] = ()) -> Iterator[Value]:
    """A schema and the arguments of a call are one value each."""
    if isinstance(value, list):
        for each in value:
            kind = each.get("type") if isinstance(each, dict) else None
            yield from _values(each, (*path, kind) if isinstance(kind, str) else path)
    elif isinstance(value, dict) and not (path and path[-1] in (*_SCHEMAS, *_ARGUMENTS) and len(path) > 1):
        for name, each in value.items():
            yield from _values(each, (*path, name))
    else:
        yield Value(path, value)


def _says_something(each: Value) -> bool:
    """False for empty and default values, and for the words with which an API builds and numbers its objects."""
    path, name = each.path, each.path[-1]
    if each.value is False:
        return name in ("parallel_tool_calls", "external_web_access")
    if each.value is None or each.value == {} or each.value == _DEFAULTS.get(name):
        return False
    if each.value == "":
        return path[-2:] == ("text", "text")
    if name == "type":
        return path[0] in ("thinking", "tool_choice") or path[-2] in _MARKERS
    if path[0] == "input" and len(path) <= 3 and name in ("id", "status", "execution"):
        return False
    return name not in ("role", "index", "execution")


class _Got:
    """What the provider got. A short value counts once for each time that it is there."""

    def __init__(self, sent: Json, model: str) -> None:
        self._sent = sent
        self._model = model
        self._objects = list(_objects(sent))
        self._members: Counter[tuple[str, Any]] = Counter()
        for holder in self._objects:
            for name, value in holder.items():
                for each in value if isinstance(value, list) else [value]:
                    self._members[_member(name), None if isinstance(each, dict | list) else each] += 1
        self._text = "".join(f"{value}\0" for _, value in self._members if isinstance(value, str))
        self._markers = sum(name in _MARKERS for holder in self._objects for name in holder)

    def has(self, each: Value) -> bool:
        name, value = each.path[-1], each.value
        if name in ("type", "mode") and each.path[-2] in _MARKERS:
            self._markers -= 1
            return self._markers >= 0
        if isinstance(value, dict) and name in _SCHEMAS:
            wanted = set(_keywords(value))
            return any(wanted <= set(_keywords(holder)) for holder in self._objects if holder.keys() & value.keys())
        if isinstance(value, dict) or name == "arguments":
            return self._has_arguments(value)
        if self._members[_member(name), value] > 0:
            self._members[_member(name), value] -= name not in _TEXTS
            return True
        if name in _TEXTS and isinstance(value, str):
            return any(form in self._text for form in _forms_of(value))
        return self._has_other_spelling(each)

    def _has_arguments(self, value: Any) -> bool:
        with suppress(ValueError):
            value = json.loads(value) if isinstance(value, str) else value
        if isinstance(value, str):
            return value in self._text
        return not value or value in self._objects or all(str(each.value) in self._text for each in _values(value))

    def _any(self, name: str, *values: Any) -> bool:
        return any((name, value) in self._members for value in values)

    def _has_other_spelling(self, each: Value) -> bool:
        name, value = _member(each.path[-1]), each.value
        if each.path[0] == "tool_choice" and name in ("tool_choice", "type", "mode"):
            holders = [self._sent.get(member) for member in ("tool_choice", "additionalModelRequestFields")]
            config = self._sent.get("toolConfig") or {}
            said = json.dumps([holders, config.get("toolChoice"), config.get("functionCallingConfig")])
            is_off = value == "none" and not config and "tools" not in self._sent
            return value not in _CHOICES or is_off or any(f'"{word}"' in said for word in _CHOICES[value])
        if (name, value) in (("effort", "none"), ("type", "disabled")):
            is_off = self._any("effort", "none") or self._any("budget_tokens", 0) or self._any("type", "disabled")
            return is_off or self._any("enabled", False) or bool(_WITHOUT_THOUGHTS.search(self._model))
        if name == "effort":
            return value in _BUDGETS and self._any("budget_tokens", _BUDGETS[value])
        if each.path == ("thinking", "type"):
            has_amount = any(member in ("effort", "budget_tokens") for member, _ in self._members)
            return has_amount or self._any("type", "adaptive")
        if (name, value) in (("summary", "auto"), ("display", "summarized")):
            is_shown = self._any("summary", "auto") or self._any("display", "summarized")
            return is_shown or self._any("include_thoughts", True) or self._any("type", "enabled")
        if name in ("parallel_tool_calls", "disable_parallel_tool_use"):
            return self._any("parallel_tool_calls", False) or self._any("disable_parallel_tool_use", True)
        if name == "strict":
            # These enforce every schema.
            is_enforced = self._any("type", "json_schema") or self._any("response_json_schema", None)
            return self._any("mode", "VALIDATED", "ANY", "NONE") if "tools" in each.path else is_enforced
        if name == "is_error":
            return self._any("status", "error") or any(map(self._is_error, self._objects))
        if name == "service_tier":
            return self._any("type", value) or value == "standard_only"
        if name in ("format", "media_type"):
            return value.rpartition("/")[2] in self._text or value == "text/plain"
        if name == "filename":
            return value.rpartition(".")[0] in self._text
        if each.path[0] == "tools" and each.path[1].startswith("web_search") and name == "name":
            return "web_search" in self._text or self._any("google_search", None)
        if name == "name" and "namespace" in each.path:
            return value in self._text
        # A call may become a text, and a namespace goes before a name.
        return name in ("id", "name") and re.search(rf"(\s|__){re.escape(str(value))}\b", self._text) is not None

    @staticmethod
    def _is_error(holder: Json) -> bool:
        return "error" in holder or any(str(value).startswith("Error:") for value in holder.values())


def _objects(value: Any) -> Iterator[Json]:
    """Every object, also inside a text that is JSON."""
    if isinstance(value, str) and value.startswith("{"):
        with suppress(ValueError):
            value = json.loads(value)
    if isinstance(value, dict):
        yield value
        value = list(value.values())
    for each in value if isinstance(value, list) else ():
        yield from _objects(each)


def _keywords(schema: Any, path: str = "") -> Iterator[tuple[str, str]]:
    """`const` is an `enum` with one value, and an `anyOf` with one option is that option."""
    if isinstance(schema, dict):
        for name, value in schema.items():
            is_lone = name == "anyOf" and len(value) == 1
            yield from _keywords(value, path if is_lone else f"{path}.{'enum' if name == 'const' else name}")
    elif isinstance(schema, list):
        for each in schema:
            yield from _keywords(each, path)
    else:
        yield path, json.dumps(schema)


def _forms_of(text: str) -> Iterator[str]:
    if not text.strip():
        # A blank text shows only where it was joined to another one.
        yield f"\n\n{text}\n\n"
        yield (text or "\n\n") + "\0"
        return
    yield text
    if text.startswith("data:"):
        yield text.partition(",")[2]
        with suppress(ValueError):
            yield b64decode(text.partition(",")[2]).decode()


@dataclass(frozen=True)
class _Said:
    is_instruction: bool
    text: str


def _displaced(asked: Json, sent: Json) -> Iterator[Value]:
    """The texts that have arrived with another role, or before a text that they followed."""
    arrived = list(_said(sent))
    at = 0
    for said in _said(asked):
        places = [place for place, each in enumerate(arrived) if said.text in each.text]
        same_role = [place for place in places if arrived[place].is_instruction == said.is_instruction]
        later = [place for place in same_role if place >= at]
        if later:
            at = later[0]
        elif places:
            yield Value(("messages", "order" if same_role else "role"), said.text)


def _said(request: Json) -> Iterator[_Said]:
    """The texts of the instructions and of the messages, apart from the results of tools."""
    for member in _CONVERSATIONS:
        given = request.get(member) or []
        is_prompt = member in _CONVERSATIONS[:3]
        if is_prompt or isinstance(given, str):
            given = [given if isinstance(given, dict) else {"content": given}]
        for message in given:
            content = message.get("content") or message.get("parts") or []
            if message.get("role") == "tool" or message.get("type") == "reasoning":
                continue
            for part in [{"text": content}] if isinstance(content, str) else content:
                if (part.get("text") or "").strip():
                    yield _Said(is_prompt or message.get("role") in _SYSTEM_ROLES, part["text"])
