"""Converts an answer of Chat Completions or Completions between its whole and its streamed form.

One cache entry can then serve both kinds of client.
"""

from collections.abc import Iterable
from typing import Any, Final

from pydantic_core import from_json, to_json

from plugins.gateway.core.finish_reasons import CACHED_REASONS, broken_off, finish_reason_of, untranslatable
from plugins.gateway.core.reading import Malformed, UpstreamError, has_content, raise_if_error
from plugins.gateway.core.sse import DONE, frame
from plugins.gateway.core.usage import Usage, nested, reported_by_openai

NO_IDS: Final = (None, "", "null")
"""What providers write for a tool call without an id."""
_NOT_MERGED: Final = frozenset({"role", "index", "type", "id", "format", "channel"})
_IN_PIECES: Final = ("reasoning.text", "reasoning.summary")


def whole_of_frames(frames: Iterable[bytes], usage: Usage | None, usage_frame: bytes) -> bytes:
    """The completion that a complete stream amounts to."""
    completion: dict[str, Any] = {}
    choices: dict[int, dict[str, Any]] = {}
    for data in frames:
        if data == DONE:
            continue
        chunk = from_json(data.removeprefix(b"data: "))
        for name, value in chunk.items():
            if name not in ("choices", "usage", "obfuscation") and value is not None:
                completion[name] = value or completion.get(name, value)
        for part in chunk["choices"]:
            _add(choices.setdefault(index := part.get("index", 0), {"index": index}), part)
    is_chat = any("message" in choice for choice in choices.values())
    completion["object"] = "chat.completion" if is_chat else "text_completion"
    completion["choices"] = [_completed(choices[index], is_chat) for index in sorted(choices)]
    reported = from_json(usage_frame.removeprefix(b"data: "))["usage"] if usage_frame else None
    completion["usage"] = reported or (usage.as_chat() if usage else None)
    if completion["usage"] is None:
        del completion["usage"]
    return to_json(completion)


def frames_of_whole(body: bytes) -> tuple[list[bytes], bytes]:
    """The stream of a completion, and the frame of its usage.

    The SDKs rely on OpenAI's order: the role, the text, one chunk per call, and the finish reasons after all choices.
    """
    completion = from_json(body)
    is_chat = "message" in completion["choices"][0]
    head = {name: value for name, value in completion.items() if name not in ("choices", "usage")}
    head["object"] = "chat.completion.chunk" if is_chat else "text_completion"
    parts, lasts = [], []
    for index, choice in enumerate(completion["choices"]):
        nothing: dict[str, Any] = {"delta": {}} if is_chat else {"text": "", "logprobs": None}
        empty = {"index": choice.get("index", index), **nothing, "finish_reason": None}
        lasts.append(empty | {"finish_reason": choice.pop("finish_reason", None) or "stop"})
        said = {name: value for name, value in (choice.pop("message", None) or {}).items() if value is not None}
        calls = said.pop("tool_calls", ())
        if is_chat:
            parts.append(empty | {"delta": {"role": said.pop("role", "assistant")}})
            choice["delta"] = said
        parts.append(empty | choice)
        parts += [empty | {"delta": {"tool_calls": [call | {"index": at}]}} for at, call in enumerate(calls)]
    frames = [frame(to_json(head | {"choices": [part]})) for part in parts + lasts]
    usage = completion.get("usage")
    return frames, frame(to_json(head | {"choices": [], "usage": usage})) if usage else b""


def flatten_content(message: dict[str, Any]) -> bool:
    """Turn a list of parts, as some servers have for reasoning, into the texts that clients read. Whether it was one.

    Raises:
        UpstreamError: a part has no text form.
    """
    parts = message.get("content")
    if not isinstance(parts, list):
        return False
    message["content"] = "".join(_text_of(part) for part in parts if "thinking" not in part)
    thoughts = [part["thinking"] for part in parts if "thinking" in part]
    if thoughts:
        message["reasoning_content"] = "".join(
            thought if isinstance(thought, str) else "".join(map(_text_of, thought)) for thought in thoughts
        )
    return True


def regulate_whole(document: dict[str, Any], answer_id: str) -> tuple[bool, bool]:
    """Mend a whole completion in place. Whether it changed, and whether it may be cached.

    Raises:
        Malformed: it has no choices.
        UpstreamError: it is an error, or the provider broke it off.
    """
    raise_if_error(document)
    choices = document.get("choices")
    if not isinstance(choices, list) or not choices:
        raise Malformed("there are no choices in it")
    is_changed, is_final = False, True
    try:
        for choice in choices:
            if "error" in choice and has_content(choice["error"]):
                raise_if_error(choice)
            given = choice.get("finish_reason")
            reason = finish_reason_of(given) if given else given
            if given and reason is None:
                raise broken_off(given)
            if reason != given:
                choice["finish_reason"], is_changed = reason, True
            is_final &= bool(reason) and reason in CACHED_REASONS
            message = choice.get("message") or {}
            is_changed |= flatten_content(message)
            if not message.get("tool_calls"):
                continue
            is_changed |= _remove_empty_calls(message)
            for index, call in enumerate(message["tool_calls"] or ()):
                is_changed |= _regulate_call(call, call_id_of(answer_id, index))
    except UpstreamError as error:
        error.usage = reported_by_openai(document)
        raise
    return is_changed, is_final


def members_in(completion: dict[str, Any]) -> set[str]:
    """The names of the members of a whole answer's messages, and of their calls."""
    names: set[str] = set()
    for choice in completion["choices"]:
        message = choice.get("message") or {}
        names.update(message, *(message.get("tool_calls") or ()))
    return names


def call_id_of(answer_id: str, index: int) -> str:
    """An id for a tool call that came without one."""
    return f"call_{answer_id[-16:]}_{index}"


def with_null_usage(data: bytes) -> bytes:
    """A frame for a client that asked for the usage: all chunks before that of the usage say `"usage": null`."""
    if b'"usage":null' in data or b'"usage": null' in data or not data.endswith(b"}\n\n"):
        return data
    return data[:-3] + b',"usage":null}\n\n'


def _text_of(part: dict[str, Any]) -> str:
    kind = part.get("type", "text")
    if kind == "reference":
        return "".join(f"[{each}]" for each in part["reference_ids"])
    if kind == "tool_reference":
        return f"[{part['title']}]"
    if kind != "text":
        raise untranslatable(kind)
    return part.get("text") or ""


def _remove_empty_calls(message: dict[str, Any]) -> bool:
    calls = message.get("tool_calls") or ()
    if all(map(has_content, calls)):
        return False
    message["tool_calls"] = list(filter(has_content, calls)) or None
    return True


def _regulate_call(call: dict[str, Any], spare_id: str) -> bool:
    """A server may omit a call's id and type, and give its arguments as an object."""
    function, is_changed = call.get("function"), False
    if call.get("id") in NO_IDS:
        call["id"], is_changed = spare_id, True
    if has_content(call.get("custom")) and not has_content(function):
        return is_changed
    if function is not None and call.get("type") != "function":
        call["type"], is_changed = "function", True
    if function is not None and not isinstance(function.get("arguments"), str):
        function["arguments"], is_changed = to_json(function.get("arguments") or {}).decode(), True
    return is_changed


def _add(choice: dict[str, Any], part: dict[str, Any]) -> None:
    for name, value in part.items():
        if name in ("delta", "text", "logprobs", "token_ids"):
            merge_delta(choice, {"message" if name == "delta" else name: value})
        elif value or name not in choice:
            choice[name] = value


def merge_delta(into: dict[str, Any], delta: dict[str, Any]) -> None:
    """Add a delta to those before it: append texts and lists, and recurse into objects."""
    for name, value in delta.items():
        known = into.get(name)
        if isinstance(value, dict):
            into[name] = known if isinstance(known, dict) else {}
            merge_delta(into[name], value)
        elif isinstance(value, list):
            into[name] = known if isinstance(known, list) else []
            for item in value:
                _merge_item(into[name], item, name)
        elif isinstance(known, str) and isinstance(value, str):
            is_label = name in _NOT_MERGED or (name == "name" and value == known)
            into[name] = value or known if is_label else known + value
        elif value is not None or name not in into:
            into[name] = value


def _merge_item(items: list[Any], item: Any, name: str) -> None:
    if name == "tool_calls" and item["index"] < len(items):
        merge_delta(items[item["index"]], item)
    elif name == "reasoning_details" and items and _continues(items[-1], item):
        merge_delta(items[-1], item)
    else:
        items.append(item)


def _continues(last: Any, item: Any) -> bool:
    """Whether a piece of reasoning continues the last one. A server may give all blocks the index 0."""
    if nested(last, "type") not in _IN_PIECES or last["type"] != nested(item, "type") or last.get("signature"):
        return False
    return all(item.get(name) is None or last.get(name) in (None, item[name]) for name in ("index", "id"))


def _completed(choice: dict[str, Any], is_chat: bool) -> dict[str, Any]:
    if is_chat:
        message = choice.setdefault("message", {})
        message.setdefault("role", "assistant")
        message.setdefault("content", None)
        for call in message.get("tool_calls") or ():
            call.pop("index", None)
    choice.setdefault("logprobs", None)
    return choice
