"""Decodes a text file for a provider that takes it only as text."""

from codecs import BOM_UTF16_BE, BOM_UTF16_LE, BOM_UTF32_BE, BOM_UTF32_LE
from typing import Final

from plugins.gateway.core.errors import ApiError

_NAME_LENGTH_MAX: Final = 100


def text_of_file(content: bytes, filename: str) -> str:
    """The file's text. It is UTF-8, unless a byte order mark says otherwise.

    Raises:
        ApiError: 400, the file has another encoding. A guess could change its letters.
    """
    # The little-endian mark of UTF-32 begins with that of UTF-16.
    if content.startswith((BOM_UTF32_LE, BOM_UTF32_BE)):
        encoding = "utf-32"
    elif content.startswith((BOM_UTF16_LE, BOM_UTF16_BE)):
        encoding = "utf-16"
    else:
        encoding = "utf-8-sig"
    try:
        return content.decode(encoding)
    except UnicodeDecodeError:
        named = f"The text file {filename[:_NAME_LENGTH_MAX]!r}" if filename else "A text file"
        message = f"{named} is not encoded as UTF-8. Save it as UTF-8, and send it again."
        raise ApiError(400, "unsupported_content", message, param="messages") from None
