"""Finds the texts in the JSON of any API, and the parts that a filter cannot read.

Every string counts as a text unless it is known to be something else. So filters also see what providers add later.
"""

import json
import re
from collections.abc import Mapping
from typing import Any, Final

from plugins.gateway.core.compaction import encoded_summary, is_summary, summary_in
from plugins.gateway.core.reading import has_content, is_json
from plugins.gateway.core.translation import own_parts
from plugins.gateway.extension import Role, Text

Trail = tuple[tuple[Any, Any], ...]
"""The way to a value: each list or object from the top, with the index or name that leads on."""

PROSE: Final = frozenset(
    {
        *(
            "content",
            "text",
            "input",
            "output",
            "prompt",
            "suffix",
            "system",
            "instructions",
            "query",
            "documents",
            "data",
        ),
        *("refusal", "thinking", "reasoning", "reasoning_content", "summary", "transcript", "delta", "output_text"),
        *("arguments", "partial_json", "code", "command", "commands", "diff", "stdout", "stderr"),
    }
)
"""The members whose text has the role of its message. Any other has the role "other"."""
_PROTOCOL: Final = frozenset(
    {
        *("type", "role", "object", "model", "status", "finish_reason", "stop_reason", "service_tier", "media_type"),
        *("id", "call_id", "tool_call_id", "tool_use_id", "item_id", "previous_response_id", "system_fingerprint"),
        *("signature", "thought_signature", "encrypted_content", "encrypted_index", "redactedContent", "obfuscation"),
        *("thoughtSignature", "toolUseId"),
    }
)
_SIGNATURES: Final = ("signature", "encrypted_content")
_IDENTIFIER: Final = re.compile(r"[\w.:/+=-]*", re.ASCII)
_FREE_FORM: Final = frozenset({"metadata", "parameters", "input_schema", "schema", "input_examples", "arguments"})
_JSON_OF_TOOLS: Final = {"tool_call": ("input", "arguments", "args"), "tool_result": ("response", "json")}
_MEDIA: Final = frozenset(
    {
        *(
            "image",
            "images",
            "image_url",
            "input_audio",
            "audio_url",
            "video_url",
            "document_url",
            "file_data",
            "file_url",
        ),
        *("file_id", "file_ids", "inline_data", "inlineData", "b64_json", "partial_image_b64", "bytes"),
    }
)
_MEDIA_BY_TYPE: Final = (("base64", "data"), ("image_generation_call", "result"))
_DATA_URL: Final = re.compile(r"data:[\w/+.;=-]*;base64,")
_ROLES: Final[Mapping[str, Role]] = {
    **dict.fromkeys(("system", "developer", "instructions"), "system"),
    **dict.fromkeys(("tool_calls", "function_call", "arguments", "partial_json"), "tool_call"),
    **dict.fromkeys(("toolCall", "toolUse"), "tool_call"),
    **dict.fromkeys(("toolResponse", "toolResult"), "tool_result"),
    **dict.fromkeys(("thinking", "reasoning", "reasoning_content", "reasoning_details"), "reasoning"),
    "tools": "other",
}
"""By a member's name."""
_SPEAKERS: Final[Mapping[str, Role]] = {
    **_ROLES,
    "user": "user",
    "assistant": "assistant",
    "tool": "tool_result",
    "function": "tool_result",
}
_TYPES: Final[tuple[tuple[str, Role], ...]] = (
    ("call_output", "tool_result"),
    ("tool_result", "tool_result"),
    ("_call", "tool_call"),
    ("tool_use", "tool_call"),
    ("reasoning", "reasoning"),
)
_JSON_TOKEN: Final = re.compile(r'("(?:[^"\\]++|\\.)*+")(?=(\s*:)?)|-?\d[\d.eE+-]*')


class Place:
    """A value in a document. The JSON of tools has one text per name, string and number, without escapes."""

    def __init__(self, trail: Trail, role: Role) -> None:
        self.trail, self.role = trail, role
        holder, name = trail[-1]
        self._value = value = holder[name]
        self.source = value if isinstance(value, str) else json.dumps(value)
        self._is_summary = name == "encrypted_content" and is_summary(holder)
        if self._is_summary:
            self.source = summary_in(holder)
        self._tokens: list[re.Match[str]] | None = None
        self.texts = [Text(self.source, role)]
        if not isinstance(value, str) or (role.startswith("tool") and is_json(value)):
            self._tokens = [each for each in _JSON_TOKEN.finditer(self.source) if each[1] or role != "other"]
            self.texts = [
                Text(json.loads(each[1]) if each[1] else each[0], "other" if each[2] else role) for each in self._tokens
            ]
        self._before = [text.value for text in self.texts]

    def put(self, value: Any) -> None:
        """Replace the value in the document."""
        holder, name = self.trail[-1]
        holder[name] = encoded_summary(value) if self._is_summary else value

    def save(self) -> bool:
        """Write changed texts into the document, and return whether there were any."""
        values = [text.value for text in self.texts]
        holder, name = self.trail[-1]
        if values == self._before or (isinstance(holder, dict) and name not in holder):
            return False
        for value in values:
            # Raises for anything but a string that can be sent.
            str.encode(value, errors="strict" if self._tokens is None else "replace")
        if holder[name] is not self._value:
            raise ValueError("a filter changed a text both in `texts` and in `body`")
        if self._tokens is None:
            self.put(values[0])
            return True
        parts, end = [], 0
        for token, before, value in zip(self._tokens, self._before, values, strict=True):
            if value != before:
                parts += [self.source[end : token.start()], json.dumps(value, ensure_ascii=token[0].isascii())]
                end = token.end()
        written = "".join(parts) + self.source[end:]
        self.put(written if isinstance(self._value, str) else json.loads(written))
        return True


class _OwnPartPlace(Place):
    """A signature in which the gateway carries a provider's own part. It is only encoded, so its texts count."""

    def __init__(self, trail: Trail) -> None:
        super().__init__(trail, "other")
        self._part = own_parts.unpack(self.source)
        self.inside = Found(self._part.document, "assistant")
        self.texts = [text for place in self.inside.places for text in place.texts]

    def save(self) -> bool:
        is_changed = self.inside.save()
        if is_changed:
            self.put(own_parts.pack(self._part))
        return is_changed


class Found:
    """The places of a document's texts. `role` is that of a text outside any message.

    Raises `ApiError` 400 for a damaged signature of the gateway.
    """

    def __init__(self, document: Any, role: Role, skipped: frozenset[str] = frozenset()) -> None:
        self.places: list[Place] = []
        self.has_media = False
        self.has_tokens = False
        self._document, self._role, self._skipped = document, role, skipped
        self._visit(document, "", role, ())

    def save(self) -> bool:
        """Write changed texts into the document, and return whether there were any."""
        changed = [place for place in self.places if place.save()]
        if not changed:
            return False
        holders, sources = {id(each.trail[-1][0]) for each in self.places}, {each.source for each in changed}
        for place in Found(self._document, self._role).places:
            if place.source in sources and id(place.trail[-1][0]) not in holders:
                raise ValueError("a filter changed a text in `texts`, and left a copy of the original in `body`")
        return True

    def _visit(self, value: Any, name: str, role: Role, trail: Trail) -> None:
        if isinstance(value, str):
            if name not in ("content", "text") and _DATA_URL.match(value) and " " not in value:
                self.has_media = True
            elif value and not (name in _PROTOCOL and _IDENTIFIER.fullmatch(value)):
                self.places.append(Place(trail, role if name in PROSE else "other"))
        elif isinstance(value, list):
            for index, item in enumerate(value):
                self._visit(item, name, role, (*trail, (value, index)))
        elif isinstance(value, dict):
            if name in _JSON_OF_TOOLS.get(role, ()):
                self.places.append(Place(trail, role))
            elif name in _FREE_FORM:
                self.places.append(Place(trail, "other"))
            else:
                self._visit_members(value, name, role, trail)

    def _visit_own_part(self, trail: Trail) -> None:
        place = _OwnPartPlace(trail)
        self.places.append(place)
        self.has_media |= place.inside.has_media
        self.has_tokens |= place.inside.has_tokens

    def _visit_members(self, holder: dict[str, Any], name: str, role: Role, trail: Trail) -> None:
        kind = str(holder.get("type"))
        role = next((each for word, each in _TYPES if word in kind), role)
        role = _SPEAKERS.get(str(holder.get("role")), role)
        for member, value in holder.items():
            is_encrypted = member == "data" and kind in ("redacted_thinking", "reasoning.encrypted")
            if not value or (not trail and member in self._skipped):
                continue
            if (is_encrypted or member in _SIGNATURES) and str(value).startswith(own_parts.MARK):
                self._visit_own_part((*trail, (holder, member)))
                continue
            if is_encrypted:
                continue
            is_attached = (name, member) in (("source", "url"), ("audio", "data"), ("audio", "id"))
            if member == "bytes" and "logprob" in holder and isinstance(value, list):
                self.has_tokens = True
            elif is_attached or member in _MEDIA or (kind, member) in _MEDIA_BY_TYPE:
                self.has_media |= has_content(value)
            elif member == "encrypted_content" and is_summary(holder):
                self.places.append(Place((*trail, (holder, member)), "assistant"))
            else:
                is_setting = not trail and member in ("reasoning", "thinking")
                inner = "other" if is_setting else _ROLES.get(member, role)
                self._visit(value, member, inner, (*trail, (holder, member)))
