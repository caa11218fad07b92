"""Writes the turns of a conversation as the `contents` of Gemini's generateContent."""

import re
from typing import Any, Final

from plugins.gateway.core.families.gemini import MATCHES_BY_NAME, WITHOUT_SIGNATURES
from plugins.gateway.core.translation.conversation import (
    Call,
    Media,
    Result,
    Text,
    Thought,
    Turn,
    arguments_of,
    text_in,
)

NO_SIGNATURE: Final = "skip_thought_signature_validator"
"""The placeholder for a missing signature, from Google's documentation ("Thought signatures")."""
_SIGNATURE: Final = "thoughtSignature"
_OUR_ID: Final = re.compile(r"call_.{1,16}_\d+")
"""The id that the gateway gives a call that came without one."""


def has_signatures(model: str) -> bool:
    """Whether the model is Gemini 3 or later. These demand signatures, and take the parts of Google's own tools."""
    return not model.startswith(WITHOUT_SIGNATURES)


def contents_of(turns: list[Turn], model: str, left_out: list[str] | None = None) -> list[dict[str, Any]]:
    """The contents for turns that `split_system` has prepared."""
    left_out = [] if left_out is None else left_out
    contents = []
    names: dict[str, str] = {}
    for turn in turns:
        names |= {part.id: part.name for part in turn.parts if isinstance(part, Call)}
        role = "model" if turn.role == "assistant" else "user"
        # Google's cloud refuses a text or a picture after a result in the same content.
        results = [_result(part, names, model) for part in turn.parts if isinstance(part, Result)]
        for parts in filter(None, (results, _other_parts(turn, model, left_out))):
            contents.append({"role": role, "parts": parts})
    return contents


def _other_parts(turn: Turn, model: str, left_out: list[str]) -> list[dict[str, Any]]:
    made: list[dict[str, Any]] = []
    # The first call of a turn is signed, also where its signature was lost on the way or never there.
    signature = NO_SIGNATURE if has_signatures(model) else ""
    for part in turn.parts:
        if isinstance(part, Thought) and part.own is None:
            signature = part.signature
            left_out += ["messages.reasoning_content"] if part.text else []
        elif isinstance(part, Thought) and part.own:
            if has_signatures(model) or part.own.keys() == {_SIGNATURE}:
                made.append(part.own)
            else:
                left_out.append("messages.extra_content")
        elif isinstance(part, Call):
            made.append(_call(part, signature, model))
            signature = ""
        elif isinstance(part, Result):
            made += [_media(each) for each in part.parts if isinstance(each, Media)]
        elif isinstance(part, Media):
            made.append(_media(part))
        elif isinstance(part, Text):
            made.append({"text": part.text})
    if signature not in ("", NO_SIGNATURE):
        left_out.append("messages.extra_content")
    return _with_signed_texts(made)


def _with_signed_texts(parts: list[dict[str, Any]]) -> list[dict[str, Any]]:
    """Join each lone signature with the text beside it. Without one it gets an empty text, as in a stream."""
    made: list[dict[str, Any]] = []
    for part in parts:
        if made and sorted([*made[-1], *part]) == ["text", _SIGNATURE]:
            made[-1] = made[-1] | part
        else:
            made.append(part)
    return [{"text": "", **part} if part.keys() == {_SIGNATURE} else part for part in made]


def _call(call: Call, signature: str, model: str) -> dict[str, Any]:
    made = {"functionCall": {**_id(call.id, model), "name": call.name, "args": arguments_of(call)}}
    return {**made, _SIGNATURE: signature} if signature else made


def _result(result: Result, names: dict[str, str], model: str) -> dict[str, Any]:
    name = names.get(result.call_id, result.call_id)
    response = {"error" if result.is_error else "result": text_in(result.parts)}
    return {"functionResponse": {**_id(result.call_id, model), "name": name, "response": response}}


def _id(call_id: str, model: str) -> dict[str, str]:
    if model.startswith(MATCHES_BY_NAME) and _OUR_ID.fullmatch(call_id):
        return {}
    return {"id": call_id}


def _media(media: Media) -> dict[str, Any]:
    if media.data:
        return {"inlineData": {"mimeType": media.media_type, "data": media.data}}
    return {"fileData": {"fileUri": media.url or media.file_id}}
