"""A document that is built once and sent often, with compression and ETags."""

import hashlib

from werkzeug.http import parse_etags

from host.asgi import RawHeaders, Request, Response
from host.http.pages.compression import ENCODED, VARY, accepts_gzip, gzipped


# The plain and the compressed form each have their own ETag (RFC 9110 §8.8.3). `compression` says why secrets stay out.
class CachedDocument:
    """A large public document that is compressed once and sent many times. It must hold no secret.

    Create it in a thread, because that takes about 30 µs per KiB. It never changes, so tasks may share it.
    """

    __slots__ = ("_packed", "_plain")

    def __init__(self, content: bytes, media_type: str = "application/json") -> None:
        tag = hashlib.sha256(content).hexdigest()[:32]
        headers = [(b"content-type", media_type.encode()), VARY]
        self._plain = (content, f'"{tag}"', headers)
        self._packed = (gzipped(content), f'"{tag}-gzip"', [*headers, ENCODED])

    def answer(self, request: Request, headers: RawHeaders) -> Response:
        """Answer with the document, its ETag and further `headers`, compressed if the client accepts that.

        The status is 304 if the client already has the document.
        """
        content, etag, own = self._packed if accepts_gzip(request) else self._plain
        given = [*own, (b"etag", etag.encode()), *headers]
        return Response(304, b"", given) if knows_tag(request, etag) else Response(200, content, given)


# Its first name in `host.api`.
KeptDocument = CachedDocument
"""Another name for `CachedDocument`."""


def knows_tag(request: Request, etag: str) -> bool:
    """Whether the client has the version with this ETag (If-None-Match, RFC 9110 §13.1.2)."""
    known = request.headers.get("if-none-match")
    return known is not None and parse_etags(known).contains_weak(etag.strip('"'))
