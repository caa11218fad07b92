"""Images, documents and sound of a chat as blocks of Converse, which takes bytes or objects in S3, no other URL."""

import re
from collections.abc import Mapping
from dataclasses import replace
from typing import Any, Final

from plugins.gateway.core.errors import ApiError
from plugins.gateway.core.translation.conversation import Media, Part, Result, Text

_IMAGES: Final = ("png", "jpeg", "gif", "webp")
_DOCUMENTS: Final[Mapping[str, str]] = {
    "application/pdf": "pdf",
    "text/csv": "csv",
    "text/html": "html",
    "text/markdown": "md",
    "text/plain": "txt",
    "application/msword": "doc",
    "application/vnd.openxmlformats-officedocument.wordprocessingml.document": "docx",
    "application/vnd.ms-excel": "xls",
    "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet": "xlsx",
}
_EXTENSIONS: Final[Mapping[str, str]] = {
    **{kind: kind for kind in _DOCUMENTS.values()},
    "htm": "html",
    "jpg": "jpeg",
    "markdown": "md",
}
_NOT_OF_NAMES: Final = re.compile(r"[^A-Za-z0-9()\[\]-]+")
NAME_LENGTH_MAX: Final = 190


class MediaBlocks:
    """Makes the blocks of one request, in which no two documents have the same name."""

    def __init__(self) -> None:
        self._names: set[str] = set()
        self.left_out: list[str] = []

    def block(self, media: Media) -> dict[str, Any]:
        """The block of an image, a file or a recording. Raises `ApiError` 400 when there is none for it."""
        if media.file_id:
            raise _unsupported("an uploaded file cannot be sent to Bedrock")
        if media.kind == "image":
            return {"image": _image(media)}
        if media.kind == "audio":
            return {"audio": {"format": media.media_type.removeprefix("audio/"), "source": {"bytes": media.data}}}
        return {"document": self._document(media)}

    def _document(self, media: Media) -> dict[str, Any]:
        filename, media_type = media.name or "document", media.media_type
        stem, _, extension = filename.rpartition(".")
        written = (extension if stem else media.url.rpartition(".")[2]).lower()
        format_ = _DOCUMENTS.get(media_type) or _EXTENSIONS.get(
            written, "txt" if media_type.startswith("text/") else ""
        )
        if format_ not in _DOCUMENTS.values():
            raise _unsupported(f"a file of type {media_type[:100] or 'unknown'!r} is not supported by Bedrock")
        name = self._name(stem or filename)
        if media.name and name != (stem or filename):
            self.left_out.append("messages.filename")
        made = {"format": format_, "name": name, "source": _source(media)}
        return made | ({"citations": {"enabled": True}} if media.is_cited else {})

    def _name(self, given: str) -> str:
        stem = _NOT_OF_NAMES.sub(" ", given).strip()[:NAME_LENGTH_MAX] or "document"
        name, number = stem, 1
        while name in self._names:
            number += 1
            name = f"{stem} {number}"
        self._names.add(name)
        return name


def with_s3_documents_last(parts: list[Part]) -> list[Part]:
    """Move documents in S3 out of tool results. Inside one, Nova refuses them, and Claude silently sees nothing."""
    made: list[Part] = []
    documents: list[Part] = []
    for part in parts:
        if isinstance(part, Result) and any(map(_is_s3_document, part.parts)):
            documents += filter(_is_s3_document, part.parts)
            inside = [Text("The document follows.") if _is_s3_document(each) else each for each in part.parts]
            made.append(replace(part, parts=inside))
        else:
            made.append(part)
    # Bedrock demands a text beside a document.
    return [*made, Text("These are the tools' documents."), *documents] if documents else made


def _is_s3_document(part: Part) -> bool:
    return isinstance(part, Media) and part.kind == "file" and part.url.startswith("s3://")


def _image(media: Media) -> dict[str, Any]:
    written = media.media_type.removeprefix("image/") if media.media_type else media.url.rpartition(".")[2]
    format_ = _EXTENSIONS.get(written.lower(), written.lower())
    source = _source(media)
    if format_ not in _IMAGES:
        raise _unsupported(f"Bedrock takes images as {', '.join(_IMAGES)}")
    return {"format": format_, "source": source}


def _source(media: Media) -> dict[str, Any]:
    if media.media_type:
        return {"bytes": media.data}
    if media.url.startswith("s3://"):
        return {"s3Location": {"uri": media.url}}
    raise _unsupported("Bedrock does not fetch URLs: send images and files as data: URLs, or as s3:// ones")


def _unsupported(message: str) -> ApiError:
    return ApiError(400, "unsupported_content", message, param="messages")
