"""Adapts the messages and tools of a Chat Completions request to a provider's variant of that API."""

import re
from collections.abc import Callable, Mapping
from hashlib import sha256
from typing import Any, Final

from plugins.gateway.core.dialects.foreign_history import blocks_of
from plugins.gateway.core.errors import ApiError
from plugins.gateway.core.model_rules import Accepted, ChatVariant
from plugins.gateway.core.translation.conversation import media_at, url_of

CACHE_MARKERS: Final = ("cache_control", "prompt_cache_breakpoint")
GROQ_TOOLS_MAX: Final = 128
MISTRAL_ID_LENGTH: Final = 9
_MISTRAL_ID: Final = re.compile(rf"[a-zA-Z0-9]{{{MISTRAL_ID_LENGTH}}}")
"""Mistral refuses every other id of a tool call."""
_AFTER_RESULTS: Final = {"role": "assistant", "content": "OK"}
"""Mistral refuses a user's message directly after a tool's. Agents send that order all the time."""
_REASONING: Final = ("reasoning_content", "reasoning")
_BOOKKEEPING: Final = ("index", "parsed", "parsed_arguments")
"""Members that the SDKs add to an answer. They tell the model nothing."""


def fit_chat(body: dict[str, Any], accepted: Accepted, left_out: list[str]) -> None:
    """Adapt a request in place, and add the names of omitted hints to `left_out`. Raises `ApiError` 400."""
    variant = accepted.variant
    for message in body["messages"]:
        if accepted.reasoning_member:
            thoughts = [message.pop(name, None) for name in _REASONING]
            if (thought := thoughts[0] or thoughts[1]) is not None:
                message[accepted.reasoning_member] = thought
        if variant is not None:
            _simplify(message, left_out)
        for holder in _holders(message):
            for name in accepted.dropped_of_messages:
                if holder.pop(name, None) and name not in _BOOKKEEPING:
                    left_out.append(f"messages.{name}")
    if variant is not None:
        for name in [name for name, value in body.items() if value is None]:
            del body[name]
        _fit_tools(body, left_out)
        _VARIANTS[variant](body, left_out)


def may_change_chat(messages: list[Any], accepted: Accepted) -> bool:
    """Whether `fit_chat` may have work to do on a request with these messages."""
    if accepted.variant is not None:
        return True
    names = {*accepted.dropped_of_messages, *(_REASONING if accepted.reasoning_member else ())}
    if not names:
        return False
    try:
        return not all(names.isdisjoint(holder.keys()) for message in messages for holder in _holders(message))
    except (AttributeError, TypeError):
        return True


def lacking(what: str, code: str, param: str) -> ApiError:
    """The error for a feature that this target lacks."""
    return ApiError(400, code, f"{what} is not supported by this model's provider", param=param)


def _holders(message: dict[str, Any]) -> list[dict[str, Any]]:
    """A message, its parts, its calls and their functions."""
    holders = [message, *blocks_of(message)]
    for call in _calls(message):
        holders += call, call.get("function") or {}
    return holders


def _calls(message: Mapping[str, Any]) -> list[dict[str, Any]]:
    return message.get("tool_calls") or []


def _simplify(message: dict[str, Any], left_out: list[str]) -> None:
    """Bring a message into the older form that all variants share. Their text models take no list of parts."""
    for name in [name for name, value in message.items() if name != "content" and value in (None, [])]:
        del message[name]
    if message.get("role") == "developer":
        message["role"] = "system"
    parts = blocks_of(message)
    if isinstance(message.get("content"), list) and all(part.get("type") in ("text", "refusal") for part in parts):
        left_out += [f"messages.{name}" for part in parts for name in CACHE_MARKERS if part.get(name)]
        message["content"] = "\n\n".join(part.get("text") or part.get("refusal") or "" for part in parts)
    if message.get("refusal") and not message.get("content"):
        message["content"] = message.pop("refusal")
    for part in blocks_of(message):
        if isinstance(image := part.get("image_url"), dict) and image.get("detail") == "original":
            image["detail"] = "high"
    if any(call.get("type") == "custom" for call in _calls(message)):
        raise lacking("a call of a custom tool", "unsupported_content", "messages")


def _fit_tools(body: dict[str, Any], left_out: list[str]) -> None:
    choice = body.get("tool_choice")
    if isinstance(choice, dict) and choice.get("type") == "allowed_tools":
        # Offering only the allowed tools has the same effect.
        allowed = {_name_of(tool) for tool in choice["allowed_tools"]["tools"]}
        body["tools"] = [tool for tool in body.get("tools") or () if _name_of(tool) in allowed]
        body["tool_choice"] = choice["allowed_tools"]["mode"]
    for tool in body.get("tools") or ():
        if tool.get("type") == "custom":
            raise lacking("a custom tool", "unsupported_parameter", "tools")
        if tool.pop("cache_control", None):
            left_out.append("tools.cache_control")
        if (function := tool.get("function") or {}).get("strict") is None:
            function.pop("strict", None)


def _name_of(tool: Mapping[str, Any]) -> Any:
    return (tool.get("function") or tool.get("custom") or tool).get("name")


def _functions(body: Mapping[str, Any]) -> list[dict[str, Any]]:
    return [tool["function"] for tool in body.get("tools") or () if "function" in tool]


def _refuse_parts(body: Mapping[str, Any], *kinds: str) -> None:
    for message in body["messages"]:
        for part in blocks_of(message):
            if part.get("type") in kinds:
                raise lacking(f"a part of type {part['type']!r}", "unsupported_content", "messages")


def _for_groq(body: dict[str, Any], left_out: list[str]) -> None:
    _refuse_parts(body, "file", "input_audio")
    if len(_functions(body)) > GROQ_TOOLS_MAX:
        raise lacking(f"a list of more than {GROQ_TOOLS_MAX} tools", "unsupported_parameter", "tools")
    is_json = (body.get("response_format") or {}).get("type") in ("json_object", "json_schema")
    if is_json and _functions(body) and body.get("tool_choice") != "none":
        raise lacking("a JSON format beside tools", "unsupported_parameter", "response_format")
    for message in body["messages"]:
        # Groq, "OpenAI Compatibility": a name gives 400, although its SDK has the member.
        if message.get("role") != "function" and message.pop("name", None) and message.get("role") != "tool":
            left_out.append("messages.name")


def _for_deepseek(body: dict[str, Any], left_out: list[str]) -> None:
    """While it thinks, it refuses a forced call, and beside tools every earlier answer without its thoughts."""
    thinks = (body.get("thinking") or {}).get("type") != "disabled"
    if thinks and body.get("tool_choice") not in (None, "auto", "none"):
        body["thinking"] = {"type": "disabled"}
        left_out.append("reasoning_effort" if body.pop("reasoning_effort", None) else "thinking")
    for message in body["messages"]:
        if _calls(message) or (body.get("tools") and message.get("role") == "assistant"):
            message.setdefault("reasoning_content", "")


def _for_together(body: dict[str, Any], left_out: list[str]) -> None:
    _refuse_parts(body, "file")
    if isinstance(body.get("stop"), str):
        body["stop"] = [body["stop"]]
    # Its `logprobs` is the number of alternatives.
    alternatives = body.pop("top_logprobs", None)
    if isinstance(body.get("logprobs"), bool) and body.pop("logprobs"):
        body["logprobs"] = alternatives or 1
    left_out += ["tools.strict" for function in _functions(body) if function.pop("strict", None)]
    for message in body["messages"]:
        for index, call in enumerate(_calls(message)):
            call["index"] = index
        for part in blocks_of(message):
            if isinstance(image := part.get("image_url"), dict) and image.pop("detail", "auto") != "auto":
                left_out.append("messages.detail")
            if part.get("input_audio", {}).get("format", "wav") != "wav":
                audio = part.pop("input_audio")
                url = f"data:audio/{audio['format']};base64,{audio['data']}"
                part |= {"type": "audio_url", "audio_url": {"url": url}}


def _for_mistral(body: dict[str, Any], left_out: list[str]) -> None:
    for function in _functions(body):
        function.setdefault("parameters", {"type": "object", "properties": {}})
    schema = (body.get("response_format") or {}).get("json_schema") or {}
    if schema.get("strict") is None:
        schema.pop("strict", None)
    kept: list[dict[str, Any]] = []
    for message in body["messages"]:
        _fit_mistral_message(message, left_out)
        before = kept[-1].get("role") if kept else None
        if message.get("role") == "system" and before not in (None, "system"):
            # It refuses instructions after an answer and as the last message. Claude Code sends both.
            message["role"] = "user"
        if message.get("role") == "user" and before == "tool":
            kept.append(_AFTER_RESULTS)
        if message.get("role") != "assistant" or message.get("content") or _calls(message):
            kept.append(message)
    body["messages"] = kept


def _fit_mistral_message(message: dict[str, Any], left_out: list[str]) -> None:
    if message.get("role") == "function":
        raise lacking("a message of the role 'function'", "unsupported_content", "messages")
    if message.get("role") != "tool" and message.pop("name", None):
        left_out.append("messages.name")
    for holder, member in ((message, "tool_call_id"), *((call, "id") for call in _calls(message))):
        if member in holder and not _MISTRAL_ID.fullmatch(holder[member]):
            holder[member] = sha256(holder[member].encode()).hexdigest()[:MISTRAL_ID_LENGTH]
    for part in blocks_of(message):
        if isinstance(part.get("input_audio"), dict):
            part["input_audio"] = part["input_audio"]["data"]
        file = part.pop("file", None)
        if file and file.get("file_id"):
            part["file_id"] = file["file_id"]
        elif file:
            part |= {"type": "document_url", "document_url": url_of(media_at("file", file["file_data"]))}


_VARIANTS: Final[Mapping[ChatVariant, Callable[[dict[str, Any], list[str]], None]]] = {
    "groq": _for_groq,
    "deepseek": _for_deepseek,
    "together": _for_together,
    "mistral": _for_mistral,
}
