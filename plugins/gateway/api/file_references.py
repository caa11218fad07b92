"""Replaces references to uploaded files by their content, so that a file works with every provider."""

import mimetypes
from base64 import b64encode
from collections.abc import Awaitable, Callable
from typing import Any, Final

from plugins.gateway.core.errors import ApiError
from plugins.gateway.core.text_files import text_of_file
from plugins.gateway.large_work import LARGE_BYTES, computed
from plugins.gateway.responses.store import is_id

ReadFile = Callable[[str, str], Awaitable[tuple[str, bytes] | None]]
"""Takes a tenant and a file id. Returns the file's name and content, or None when the tenant has no such file."""

REFERENCES_MAX: Final = 1000
_MEDIA_TYPES: Final = mimetypes.types_map | {".webp": "image/webp", ".md": "text/markdown"}


async def inline_files(
    body: dict[str, Any], tenant: str, read_file: ReadFile, bytes_max: int, *, is_large: bool = False
) -> bool:
    """Put the tenant's files into `body`, and return whether it changed. Other ids stay: a provider may know them.

    Raises:
        ApiError: 413, the files have more than `bytes_max` bytes together, or there are too many. 400, a text
            file cannot be decoded.
    """
    references = await computed(is_large, _references, body)
    if len(references) > REFERENCES_MAX:
        raise ApiError(413, "request_too_large", f"A request may refer to at most {REFERENCES_MAX} files.")
    size, is_changed = 0, False
    for kind, holder in references:
        found = await read_file(tenant, holder["file_id"])
        if found is None:
            continue
        filename, content = found
        size += len(content)
        if size > bytes_max:
            raise files_too_large(bytes_max)
        del holder["file_id"]
        holder.update(await computed(len(content) > LARGE_BYTES, _inlined, kind, filename, content))
        is_changed = True
    return is_changed


def files_too_large(bytes_max: int) -> ApiError:
    return ApiError(413, "request_too_large", f"The files of a request may have at most {bytes_max} bytes.")


def _references(body: dict[str, Any]) -> list[tuple[str, dict[str, Any]]]:
    """The type of each content part that refers to a file, and the object that holds its `file_id`."""
    found = []
    lists = [body.get("messages"), body.get("input")]
    while lists:
        parts = lists.pop()
        for part in parts if isinstance(parts, list) else ():
            if not isinstance(part, dict):
                continue
            lists += (part.get("content"), part.get("output"))
            holder = part.get("file") or part.get("source") or part
            is_media = part.get("type") in ("file", "input_file", "input_image", "image", "document")
            if is_media and isinstance(holder, dict) and is_id(holder.get("file_id")):
                found.append((part["type"], holder))
    return found


def _inlined(kind: str, filename: str, content: bytes) -> dict[str, str]:
    """The members that replace `file_id` in a content part of this type."""
    media_type = _MEDIA_TYPES.get(f".{filename.rpartition('.')[2].lower()}", "application/octet-stream")
    if kind == "document" and media_type.startswith("text/"):
        return {"type": "text", "media_type": "text/plain", "data": text_of_file(content, filename)}
    data = b64encode(content).decode()
    if kind in ("image", "document"):
        return {"type": "base64", "media_type": media_type, "data": data}
    url = f"data:{media_type};base64,{data}"
    return {"image_url": url} if kind == "input_image" else {"filename": filename, "file_data": url}
