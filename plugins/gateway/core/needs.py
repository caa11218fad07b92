"""Detects the capabilities a request needs beyond text, so that targets without them can be skipped."""

from collections.abc import Iterable, Iterator, Mapping
from typing import Any, Final, Literal

from plugins.gateway.core.translation.namespaces import items_with_tools
from plugins.gateway.core.usage import nested

Need = Literal["tools", "images", "audio", "files", "structured_output"]

_OF_PARTS: Final[Mapping[str, Need]] = {
    "image_url": "images",
    "input_image": "images",
    "image": "images",
    "input_audio": "audio",
    "file": "files",
    "input_file": "files",
    "document": "files",
}
"""By the type of a part of a message: Chat Completions', Responses' and Anthropic's names."""


def needs_of(body: Mapping[str, Any], media: Iterable[Mapping[str, Any]] | None = None) -> frozenset[Need]:
    """The capabilities that a request body needs, for any endpoint. An unrecognised shape needs none.

    With the body's `media_parts`, its messages are not read again.
    """
    needs: set[Need] = set()
    if body.get("tools") or body.get("functions") or items_with_tools(body):
        needs.add("tools")
    forms = [body.get("response_format"), body.get("output_format")]
    forms += [nested(body.get(holder), "format") for holder in ("text", "output_config")]
    if any(nested(form, "type") == "json_schema" for form in forms):
        needs.add("structured_output")
    for part in _parts(body) if media is None else media:
        need = _OF_PARTS.get(str(part.get("type")))
        if need is not None:
            needs.add(need)
    return frozenset(needs)


def _parts(body: Mapping[str, Any]) -> Iterator[Mapping[str, Any]]:
    for messages in (body.get("messages"), body.get("input")):
        for message in messages if isinstance(messages, list) else ():
            for part in _parts_in(message):
                yield part
                # A tool's result in Messages.
                yield from _parts_in(part)


def _parts_in(holder: Any) -> Iterator[Mapping[str, Any]]:
    content = nested(holder, "content") or nested(holder, "output")
    return (part for part in (content if isinstance(content, list) else ()) if isinstance(part, dict))
