"""Finds the objects in a request that only the operator can have stored at a provider, such as vector stores.

No answer creates them, so no key owns one. Files can be either, and `provider_state` finds them.
"""

import re
from collections.abc import Iterator, Mapping
from functools import cache
from typing import Any, Final
from urllib.parse import urlsplit

from plugins.gateway.core.estimate import Media, media_parts
from plugins.gateway.core.provider_state import texts_at
from plugins.gateway.core.providers import descriptions
from plugins.gateway.core.translation.namespaces import all_tools

_PLACES: Final = {
    "prompt": ("prompt.id",),
    "voice": ("voice.id",),
    "voice_id": ("voice_id",),
    "audio": ("audio.voice.id", "audio.output.voice.id"),
    "cached_content": ("cached_content",),
    "extra_body": ("extra_body.google.cached_content",),
    "data_sources": ("data_sources.*.parameters.index_name",),
}
"""By the member of a request, or of a Realtime session, that holds them."""
_PLACES_IN_TOOLS: Final = ("vector_store_ids.*", "library_ids.*", "tunnel_id")
_OWN_SKILL: Final = "skill"
"""How the id of an uploaded skill begins. The skills that a provider offers to everybody have plain names."""
_ADDRESS_MEMBERS: Final = (
    "url",
    "image_url",
    "file_url",
    "document_url",
    "video_url",
    "audio_url",
    "file_data",
    "data",
)
_ADDRESS: Final = re.compile(r"\s*([a-z][a-z0-9+.-]{0,30}:/|files/)", re.IGNORECASE)


def operators_objects_in(body: Mapping[str, Any], media: Media = ()) -> dict[str, str]:
    """Their ids and addresses, each with the name of the member that holds it. `media` are the body's `media_parts`."""
    found: dict[str, str] = {}
    for member in _PLACES.keys() & body.keys():
        for place in _PLACES[member]:
            found |= dict.fromkeys(texts_at(body, place), member)
    if "container" in body:
        found |= dict.fromkeys(_own_skills(body["container"]), "container")
    for tool in all_tools(body):
        if tool.get("type") not in (None, "function", "custom"):
            found |= dict.fromkeys(_objects_of_tool(tool), "tools")
    if type(body.get("system")) is list:
        media = [*media, *media_parts({"messages": body["system"]})]
    for part in media:
        found |= dict.fromkeys(filter(_is_private, _addresses_in(part)), "input" if "input" in body else "messages")
    return found


def _objects_of_tool(tool: Mapping[str, Any]) -> Iterator[str]:
    for place in _PLACES_IN_TOOLS:
        yield from texts_at(tool, place)
    yield from _own_skills(tool.get("environment"))
    # The connector of an `mcp` tool is public, and gets its credentials from the request.
    if tool["type"] == "connector":
        yield from texts_at(tool, "connector_id")


def _own_skills(container: Any) -> list[str]:
    return [each for each in texts_at(container, "skills.*.skill_id") if each.startswith(_OWN_SKILL)]


def _addresses_in(part: Mapping[str, Any]) -> Iterator[str]:
    """Providers differ in which member they read, so each one counts."""
    for holder in (part, *part.values()):
        if not isinstance(holder, dict):
            continue
        for member in (*_ADDRESS_MEMBERS, "source", part["type"]):
            value = holder.get(member)
            is_plain_text = member == "data" and holder.get("type") == "text"
            if isinstance(value, str) and not is_plain_text and _ADDRESS.match(value):
                yield value


def _is_private(address: str) -> bool:
    """Whether a provider reads the address with the operator's rights: a bucket, its own disk, or its own API."""
    try:
        url = urlsplit(address)
    except ValueError:
        return True
    return url.scheme not in ("http", "https") or (url.hostname or "").rstrip(".") in _hosts_of_providers()


@cache
def _hosts_of_providers() -> frozenset[str | None]:
    return frozenset(urlsplit(each.base_url).hostname for each in descriptions().values() if each.key_variable)
