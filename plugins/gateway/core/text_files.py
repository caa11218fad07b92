"""Decodes a text file for a provider that takes it only as text."""

import json
from typing import Final

from plugins.gateway.core.errors import ApiError

_NAME_LENGTH_MAX: Final = 100


def text_of_file(content: bytes, filename: str) -> str:
    """The file's text in UTF-8, UTF-16 or UTF-32. Raises `ApiError` 400, because a guess could change its letters."""
    try:
        return content.decode(json.detect_encoding(content))
    except UnicodeDecodeError as error:
        named = f"The text file {filename[:_NAME_LENGTH_MAX]!r}" if filename else "A text file"
        message = f"{named} is not encoded as UTF-8: {error}. Save it as UTF-8, and send it again."
        raise ApiError(400, "unsupported_content", message, param="messages") from None
