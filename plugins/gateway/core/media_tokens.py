"""How many tokens a picture, a document or a recording has. Providers count pixels, pages and seconds, not bytes.

The figures are round ones between those of OpenAI, Anthropic and Google.
"""

import base64
import binascii
import re
import sys
import zlib
from contextlib import suppress
from io import BytesIO
from typing import Final

from plugins.gateway.core.usage import estimate_tokens

PIXELS_PER_TOKEN: Final = 750
PICTURE_TOKENS_MIN: Final = 300
PICTURE_TOKENS_MAX: Final = 1600
"""Providers scale a larger picture down."""
ORIGINAL_TOKENS_MAX: Final = 10_000
"""Of a picture with `detail = "original"`."""
PAGE_TOKENS: Final = 2500
"""The text of a page and its picture."""
AUDIO_TOKENS_PER_S: Final = 25
AUDIO_BYTES_PER_S: Final = 16_000
"""Of compressed sound, whose header does not say."""
PAGE_BYTES: Final = 50_000
"""Of a PDF whose pages are not counted."""
PARTS_READ_MAX: Final = 16
"""Reading holds up other requests. Further pictures of a request count as large, and further files by their size."""
HEAD_CHARS: Final = 128 * 1024
"""A picture's size stands within so much of its base64, also behind a camera's notes."""
INFLATED_BYTES_MIN: Final = 256 * 1024
"""A PDF's object streams are unpacked up to its own size, or up to this."""
OBJECT_STREAMS_MAX: Final = 500
_PAGE: Final = re.compile(rb"/Type\s{0,8}/Page(?![a-zA-Z])")
_STREAM: Final = re.compile(rb".{0,400}?stream\r?\n", re.DOTALL)
_STREAM_BYTES_MAX: Final = 64 * 1024


class MediaCounter:
    """Counts the media of one request."""

    def __init__(self) -> None:
        self._reads_left = PARTS_READ_MAX

    def tokens(self, kind: str, encoded: str, detail: object = None) -> int:
        """The tokens of an "image", a "file" or "audio". `encoded` is its base64, or empty if it is elsewhere."""
        if kind == "audio":
            return sound_tokens(_decoded(encoded[:64]), len(encoded) * 3 // 4)
        if detail == "low" and kind == "image":
            return PICTURE_TOKENS_MIN
        most = ORIGINAL_TOKENS_MAX if detail == "original" else PICTURE_TOKENS_MAX
        self._reads_left -= 1
        may_read = self._reads_left >= 0
        pixels = _pixels(_decoded(encoded[:HEAD_CHARS])) if may_read else None
        if pixels is not None:
            return min(max(pixels // PIXELS_PER_TOKEN, PICTURE_TOKENS_MIN), most)
        if kind == "image":
            return most
        size = len(encoded) * 3 // 4
        if size and b"%PDF-" not in _decoded(encoded[:1024]):
            return estimate_tokens(size)
        return PAGE_TOKENS * ((_pages(_decoded(encoded)) if may_read else 0) or size // PAGE_BYTES + 1)


def sound_tokens(head: bytes, size: int) -> int:
    """The tokens of a recording of `size` bytes. `head` has its first bytes, among others."""
    start = head.find(b"WAVEfmt ")
    stated = int.from_bytes(head[start + 20 : start + 24], "little") if start >= 0 else 0
    return size * AUDIO_TOKENS_PER_S // (stated or AUDIO_BYTES_PER_S) + 1


def has_picture_reader() -> bool:
    """False until the first picture has been counted, which takes a tenth of a second."""
    return "PIL.Image" in sys.modules


def _decoded(encoded: str) -> bytes:
    try:
        return base64.b64decode(encoded + "==")
    except binascii.Error, ValueError:
        return b""


def _pixels(data: bytes) -> int | None:
    if not data:
        return None
    # Pillow is large, and most requests have no picture.
    from PIL import Image

    try:
        with Image.open(BytesIO(data), formats=("PNG", "JPEG", "GIF", "WEBP")) as picture:
            return picture.width * picture.height
    except OSError, ValueError, SyntaxError, Image.DecompressionBombError, Image.DecompressionBombWarning:
        return None


def _pages(document: bytes) -> int:
    """Count page objects, also in compressed object streams. A PDF parser would stall other requests for seconds."""
    pages, left, start = len(_PAGE.findall(document)), max(len(document), INFLATED_BYTES_MIN), 0
    for _ in range(OBJECT_STREAMS_MAX):
        start = document.find(b"/ObjStm", start) + 1
        if not start:
            return pages
        if left <= 0:
            break
        if (found := _STREAM.match(document, start)) is not None:
            with suppress(zlib.error):
                objects = zlib.decompressobj().decompress(document[found.end() : found.end() + _STREAM_BYTES_MAX], left)
                pages, left = pages + len(_PAGE.findall(objects)), left - len(objects)
    return max(pages, len(document) // PAGE_BYTES)
