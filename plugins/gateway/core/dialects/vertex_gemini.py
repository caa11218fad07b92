"""Rewrites a finished request of the Gemini API for Vertex AI. The answers of both have one form."""

import mimetypes
from posixpath import splitext
from typing import Any, Final
from urllib.parse import urlsplit

from pydantic_core import from_json

from plugins.gateway.core.errors import ApiError
from plugins.gateway.core.estimate import has_unseen_input, media_parts
from plugins.gateway.core.normal_form import normal_form
from plugins.gateway.core.reading import Outgoing
from plugins.gateway.core.translation.gemini_requests import NO_SIGNATURE
from plugins.gateway.core.usage import nested
from plugins.gateway.core.vertex import Place

_TIER_HEADER: Final = b"x-vertex-ai-llm-shared-request-type"
_COUNTED: Final = ("contents", "systemInstruction", "tools", "generationConfig")
_OF_SERVER_TOOLS: Final = frozenset({"toolCall", "toolResponse"})
_MEDIA_TYPES: Final = {
    **mimetypes.types_map,
    # Python lacks these, or has a name that Vertex AI does not list.
    ".aac": "audio/aac",
    ".flac": "audio/flac",
    ".m4a": "audio/mp4",
    ".md": "text/plain",
    ".ogg": "audio/ogg",
    ".wav": "audio/wav",
    ".webp": "image/webp",
}
_READABLE: Final = ("image/", "audio/", "video/", "text/", "application/pdf")
_YOUTUBE: Final = ("youtu.be", "youtube.com", "www.youtube.com", "m.youtube.com")


def gemini_at_vertex(outgoing: Outgoing, asked: dict[str, Any], model: str, place: Place) -> Outgoing:
    """`asked` is the client's request. Raises `ApiError` 400."""
    method = outgoing.path.rpartition(":")[2]
    request = from_json(outgoing.content)
    if method == "countTokens":
        whole = request["generateContentRequest"]
        request = {name: whole[name] for name in _COUNTED if name in whole}
    left_out = list(outgoing.left_out)
    headers = outgoing.headers
    tier = request.pop("serviceTier", "standard")
    if tier in ("flex", "priority"):
        headers = (*headers, (_TIER_HEADER, tier.encode()))
    elif tier != "standard":
        left_out.append("service_tier")
    if _remove_server_tools(request):
        left_out.append("messages.server_tool_use")
    _add_media_types(request, asked)
    path = place.path_to_google(model, method)
    return Outgoing(path, normal_form(request), headers, tuple(left_out), outgoing.names, outgoing.aliases)


def _remove_server_tools(request: dict[str, Any]) -> bool:
    """Vertex AI searches beside functions without showing its calls. Returns whether earlier turns had such calls."""
    request.get("toolConfig", {}).pop("includeServerSideToolInvocations", None)
    has_lost = False
    for turn in request.get("contents", ()):
        kept = [part for part in turn["parts"] if _OF_SERVER_TOOLS.isdisjoint(part)]
        if len(kept) == len(turn["parts"]):
            continue
        has_lost = True
        turn["parts"] = kept
        calls = [part for part in kept if "functionCall" in part]
        if calls:
            calls[0].setdefault("thoughtSignature", NO_SIGNATURE)
    if has_lost:
        request["contents"] = [turn for turn in request["contents"] if turn["parts"]]
    return has_lost


def _add_media_types(request: dict[str, Any], asked: dict[str, Any]) -> None:
    """Vertex AI demands the type of a file at a URL. No client's API has a member for it."""
    parts = [part for turn in request.get("contents", ()) for part in turn["parts"]]
    parts += [inner for part in parts for inner in nested(part, "functionResponse", "parts") or ()]
    untyped = [part["fileData"] for part in parts if "fileData" in part and "mimeType" not in part["fileData"]]
    if not untyped:
        return
    names = _file_names_by_url(asked)
    for data in untyped:
        url = data["fileUri"]
        if urlsplit(url).scheme not in ("gs", "http", "https"):
            raise _refusal("Vertex AI has no uploaded files. Send the file as data, or as a gs:// or https:// URL.")
        data["mimeType"] = _type_of_file(url, names[url]) if url in names else _type_of_image(url)


def _file_names_by_url(asked: dict[str, Any]) -> dict[str, str]:
    """The files at URLs, for which a budget reserves the whole context window. A name may be empty."""
    names = {}
    for part in media_parts(asked):
        if not has_unseen_input({}, [part]):
            continue
        holder = part.get("file") or part.get("source") or part
        for member in ("url", "file_url", "file_data", "file_id"):
            if holder.get(member):
                names[holder[member]] = holder.get("filename") or ""
    return names


def _type_of_file(url: str, name: str) -> str:
    return _type_by_ending(name) or _type_at(url) or "application/pdf"


def _type_of_image(url: str) -> str:
    found = _type_at(url)
    if found.startswith("image/"):
        return found
    if found:
        # A budget reserves far less for an image than a video or a document can cost.
        raise _refusal(f"An image's URL names a file of the type {found}. Send it as a file.")
    return "image/jpeg"


def _type_at(url: str) -> str:
    address = urlsplit(url)
    return "video/mp4" if address.hostname in _YOUTUBE else _type_by_ending(address.path)


def _type_by_ending(name: str) -> str:
    found = _MEDIA_TYPES.get(splitext(name)[1].lower(), "")
    return found if found.startswith(_READABLE) else ""


def _refusal(message: str) -> ApiError:
    return ApiError(400, "unsupported_content", message, param="messages")
