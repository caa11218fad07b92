"""Adapts a request to the rules of its model.

A parameter is renamed where the provider uses another name. A hint that the model refuses is left out, a number above
its limit is lowered, and an effort becomes the nearest one. `Outgoing.left_out` names all three. A parameter that would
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
from plugins.gateway.core.translation.efforts import EFFORTS, nearest_effort
from plugins.gateway.core.translation.unwritten import in_words_of_client
from plugins.gateway.core.usage import nested

_OUTPUT_LIMIT: Final = re.compile(rb'"max_(?:completion_|output_)?tokens"\s*:\s*(\d{1,20})')
LONG_BYTES: Final = 2048
"""The prompt of a longer request is set aside, so that it is neither searched nor parsed again."""
_PROMPT: Final = ("messages", "input", "system", "instructions", "tools")
_SAMPLING_TABLES: Final = ("inferenceConfig", "additionalModelRequestFields", "generationConfig")
"""Converse and Gemini have the sampling in tables of their own."""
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
        outgoing.left_out = tuple(dict.fromkeys((*outgoing.left_out, *_for_client(left_out, outgoing.names))))


def _for_client(left_out: list[str], names: Mapping[str, str] | None) -> Iterable[str]:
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
    if most is not None and any(int(tokens) > most for tokens in _OUTPUT_LIMIT.findall(content)):
        return True
    return bool(accepted.names) and accepted.any_name.search(content) is not None


def _fit_parameters(body: dict[str, Any], accepted: Accepted, left_out: list[str]) -> None:
    for name in accepted.refused:
        value = body.pop(name, None)
        if value and value != _DEFAULTS.get(name):
            raise lacking(name, "unsupported_parameter", name)
    _fit_effort(body, accepted, left_out)
    limits = {**accepted.limited, **dict.fromkeys(OUTPUT_LIMITS if accepted.output_max else (), accepted.output_max)}
    for name, most in limits.items():
        if most is not None and isinstance(body.get(name), int | float) and body[name] > most:
            body[name] = most
            left_out.append(name)
    for ours, theirs in accepted.renamed.items():
        if (value := body.pop(ours, None)) is None:
            continue
        if body.get(theirs) is None:
            body[theirs] = value
        elif body[theirs] != value:
            left_out.append(ours)
    dropped = [*accepted.dropped, *(name for name, bad in accepted.dropped_values.items() if body.get(name) in bad)]
    effort = body.get("reasoning_effort") or nested(body, "reasoning", "effort")
    if effort not in (None, "none"):
        dropped += accepted.dropped_thinking
    holders = (body, *(body.get(name) or {} for name in _SAMPLING_TABLES))
    if accepted.one_of is not None and any(holder.get(accepted.one_of[0]) is not None for holder in holders):
        dropped += accepted.one_of[1:]
    for holder in holders:
        for name in dropped:
            for spelling in spellings_of(name):
                if _is_worth_naming(name, holder.pop(spelling, None)):
                    left_out.append(name)


def _is_worth_naming(name: str, value: Any) -> bool:
    if name in _DEFAULTS:
        return value not in (None, _DEFAULTS[name])
    return value is not None and value is not False and name not in _OF_GATEWAY


def _fit_effort(body: dict[str, Any], accepted: Accepted, left_out: list[str]) -> None:
    """Replace the effort by the nearest one that the model has."""
    efforts, is_chat = accepted.efforts, "input" not in body
    holder, member = (body, "reasoning_effort") if is_chat else (body.get("reasoning") or {}, "effort")
    effort = holder.get(member)
    if efforts is None or effort is None or effort in efforts:
        return
    if efforts and effort not in (*EFFORTS, "default"):
        # The provider may know an effort that the gateway does not.
        return
    if effort == "none" and is_chat and "reasoning_format" not in body:
        for name, value in accepted.without_thinking.items():
            body.setdefault(name, value)
    # A switch that turns thinking off needs no effort beside it. `include_reasoning` only hides the thoughts.
    is_off = effort == "none" and bool(accepted.without_thinking.keys() - {"include_reasoning"})
    if efforts and not is_off:
        holder[member] = nearest_effort(effort, efforts)
    else:
        del holder[member]
    is_switched_off = is_off and all(body.get(name) == value for name, value in accepted.without_thinking.items())
    if effort != "none" or (accepted.thinks and not is_switched_off) or member in holder:
        left_out.append("reasoning_effort" if is_chat else "reasoning")
