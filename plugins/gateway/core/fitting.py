"""Adapts a request to the rules of its model.

A parameter is renamed where the provider uses another name. One that would have no effect is left out, and an output
limit above the model's is lowered. `Outgoing.left_out` names both. A parameter that the provider lacks and that would
change the answer is refused by name, so that the next target is tried. Other parameters pass unchanged.
"""

import re
from collections.abc import Iterable, Mapping
from dataclasses import replace
from typing import Any, Final

import orjson
from pydantic_core import from_json

from plugins.gateway.core.callers import OUTPUT_LIMITS
from plugins.gateway.core.chat_fitting import fit_chat, lacking, may_change_chat
from plugins.gateway.core.dialects.openai import PassedOn
from plugins.gateway.core.model_rules import Accepted, spellings_of
from plugins.gateway.core.normal_form import normal_form
from plugins.gateway.core.reading import WITH_USAGE, Outgoing, reading_client_input
from plugins.gateway.core.translation.unwritten import in_words_of_client
from plugins.gateway.core.usage import nested
from plugins.gateway.core.windows import has_match, windows

_OUTPUT_LIMIT: Final = re.compile(rb'"max_(?:completion_|output_)?tokens"\s*:\s*(\d{1,20})')
LONG_BYTES: Final = 2048
"""The prompt of a longer request is set aside, so that it is neither searched nor parsed again."""
_PROMPT: Final = ("messages", "input", "system", "instructions", "tools")
_CHAT_PATHS: Final = ("", "/chat/completions")
_DEFAULTS: Final[Mapping[str, Any]] = {
    "modalities": ["text"],
    "parallel_tool_calls": True,
    "function_call": "none",
    "service_tier": "default",
}
"""Values that only ask for what happens anyway."""
_OF_RESPONSES: Final = {"reasoning": "reasoning_effort", "max_output_tokens": "max_tokens"}
_OF_GATEWAY: Final = ("stream_options", "encoding_format")
"""The gateway itself gives the client what these ask for."""


def fit(outgoing: Outgoing, accepted: Accepted) -> None:
    """Adapt a request in place. Its bytes stay the same when there is nothing to do.

    Raises:
        ApiError: 400, with a code if this model lacks what the request needs.
    """
    whole = outgoing.content
    if len(whole) > LONG_BYTES and isinstance(outgoing, PassedOn) and (prompt := _untouched(outgoing, accepted)):
        rest = outgoing.content = normal_form(outgoing.body | dict.fromkeys(prompt))
        _fit_content(outgoing, accepted)
        outgoing.content = whole if outgoing.content is rest else normal_form(from_json(outgoing.content) | prompt)
    else:
        _fit_content(outgoing, accepted)


def _untouched(outgoing: PassedOn, accepted: Accepted) -> dict[str, Any]:
    """The members of the prompt that no rule concerns."""
    body, messages = outgoing.body, outgoing.body.get("messages")
    if outgoing.path in _CHAT_PATHS and isinstance(messages, list) and may_change_chat(messages, accepted):
        return {}
    return {name: body[name] for name in _PROMPT if name in body and b'"%b"' % name.encode() not in accepted.names}


def _fit_content(outgoing: Outgoing, accepted: Accepted) -> None:
    if "stream_options" in accepted.dropped and outgoing.content.endswith(WITH_USAGE):
        # The gateway appended this, and a plain stream needs no parsing.
        outgoing.content = outgoing.content.removesuffix(WITH_USAGE) + b"}"
    content = outgoing.content
    added = accepted.when_translated if outgoing.names is not None else {}
    if not added and not _may_need_change(content, accepted):
        return
    left_out: list[str] = []
    with reading_client_input():
        body: dict[str, Any] = orjson.loads(content)
        before = orjson.dumps(body)
        body |= added
        # The other names of parameters are those of OpenAI's APIs.
        is_messages = outgoing.path.startswith("/messages")
        _fit_parameters(body, replace(accepted, renamed={}) if is_messages else accepted, left_out)
        if isinstance(body.get("messages"), list) and outgoing.path in _CHAT_PATHS:
            fit_chat(body, accepted, left_out)
        after = orjson.dumps(body)
    if after != before:
        outgoing.content = after
        outgoing.left_out = tuple(dict.fromkeys((*outgoing.left_out, *for_client(left_out, outgoing.names))))


def for_client(left_out: list[str], names: Mapping[str, str] | None) -> Iterable[str]:
    """The client's names for members of a provider's request. `names` is the `Outgoing.names`."""
    if names is None:
        return left_out
    common = [_OF_RESPONSES.get(name, name) for name in left_out]
    if "reasoning_effort" in common and "thinking" in names:
        # The effort also stands for the client's `thinking`.
        common.append("thinking")
    return in_words_of_client(common, names)


def _may_need_change(content: bytes, accepted: Accepted) -> bool:
    """Decide without parsing, because most requests need nothing."""
    most = accepted.output_max
    if most is not None:
        for window in windows(content):
            if any(int(tokens) > most for tokens in _OUTPUT_LIMIT.findall(window)):
                return True
    return bool(accepted.names) and has_match(content, accepted.any_name)


def _fit_parameters(body: dict[str, Any], accepted: Accepted, left_out: list[str]) -> None:
    for name in accepted.refused:
        value = body.pop(name, None)
        if value and value != _DEFAULTS.get(name):
            raise lacking(name, "unsupported_parameter", name)
    if accepted.without_thinking and body.get("reasoning_effort") == "none" and "messages" in body:
        _stop_thinking(body, accepted.without_thinking, left_out)
    if accepted.output_max:
        _lower_limit(body, accepted.output_max, left_out)
    for ours, theirs in accepted.renamed.items():
        if (value := body.pop(ours, None)) is None:
            continue
        if body.get(theirs) is None:
            body[theirs] = value
        elif body[theirs] != value:
            left_out.append(ours)
    dropped = [*accepted.dropped, *(name for name, bad in accepted.dropped_values.items() if body.get(name) in bad)]
    for holder in (body, body.get("generationConfig") or {}):
        for name in dropped:
            for spelling in spellings_of(name):
                if _is_worth_naming(name, holder.pop(spelling, None)):
                    left_out.append(name)


def _is_worth_naming(name: str, value: Any) -> bool:
    if name in _DEFAULTS:
        return value not in (None, _DEFAULTS[name])
    return value is not None and value is not False and name not in _OF_GATEWAY


def _stop_thinking(body: dict[str, Any], members: Mapping[str, Any], left_out: list[str]) -> None:
    """The client's own way to show or to hide thoughts stays."""
    del body["reasoning_effort"]
    for name, value in members.items():
        if name != "include_reasoning" or "reasoning_format" not in body:
            body.setdefault(name, value)
    if "reasoning_effort" in body or any(body.get(name) != value for name, value in members.items()):
        left_out.append("reasoning_effort")


def _lower_limit(body: dict[str, Any], most: int, left_out: list[str]) -> None:
    for name in OUTPUT_LIMITS:
        if isinstance(body.get(name), int | float) and body[name] > most:
            body[name] = most
            left_out.append(name)
    budget = nested(body, "thinking", "budget_tokens")
    if body.get("max_tokens") == most and isinstance(budget, int) and budget >= most:
        # The limit includes the thoughts.
        body["thinking"]["budget_tokens"] = most - 1
        left_out.append("thinking")
