"""Reads a request's headers and body the same way, whichever of HTTP's equivalent forms the client chose."""

import zlib
from codecs import BOM_UTF8
from collections.abc import Mapping, Sequence
from typing import Final

from plugins.gateway.core.errors import ApiError
from plugins.gateway.core.labels import TAG_HEADERS
from plugins.gateway.core.list_headers import BETA_LISTS, items_of

_LISTS: Final = frozenset({*BETA_LISTS, *TAG_HEADERS, b"cache-control", b"content-encoding"})
"""Headers whose lines form one comma-separated list (RFC 9110 §5.3)."""
_GZIP_OR_ZLIB: Final = 32 + zlib.MAX_WBITS


def headers_by_name(lines: Sequence[tuple[bytes, bytes]]) -> dict[bytes, bytes]:
    """The headers, with the lines of each list joined. Of any other repeated header, the last line counts."""
    headers = dict(lines)
    if len(headers) < len(lines):
        for name in _LISTS.intersection(headers):
            headers[name] = b",".join(value for other, value in lines if other == name)
    return headers


def decoded(raw: bytes, headers: Mapping[bytes, bytes], bytes_max: int) -> bytes:
    """A request's body without its Content-Encoding and without a byte order mark.

    Raises:
        ApiError: 415 for an unknown encoding, 400 for broken data, 413 if it unpacks to more than `bytes_max`.
    """
    if b"content-encoding" in headers:
        codings = [coding for coding in items_of(headers[b"content-encoding"].lower()) if coding != b"identity"]
        if codings not in ([], [b"gzip"], [b"x-gzip"], [b"deflate"]):
            message = "This Content-Encoding is not supported. Send the request as gzip, deflate or uncompressed."
            raise ApiError(415, "unsupported_content_encoding", message)
        raw = _inflated(raw, bytes_max) if codings else raw
    return raw.removeprefix(BOM_UTF8)


def _inflated(packed: bytes, bytes_max: int) -> bytes:
    inflater = zlib.decompressobj(_GZIP_OR_ZLIB)
    try:
        raw = inflater.decompress(packed, bytes_max + 1)
    except zlib.error:
        raw = b""
    if len(raw) > bytes_max:
        message = f"The unpacked body is larger than {bytes_max} bytes. Send less, or raise body_bytes_max."
        raise ApiError(413, "request_too_large", message)
    if not inflater.eof or inflater.unused_data:
        raise ApiError(400, None, "The request's body does not match its Content-Encoding.")
    return raw
