"""Compresses answers with gzip for clients that accept it (RFC 9110 §12.5.3).

Only what holds no secret may be compressed by these: beside a text that a stranger chooses, the length of a compressed
answer tells of the rest of it (BREACH). The pages and documents of the site are public and show no cookie and no token.
"""

import gzip
from typing import Final

from host.asgi import Request, Response
from host.base.header_values import accepts_coding

# On the loop while somebody waits: a third of the time of level 6, and a tenth larger.
FAST_LEVEL: Final = 1
# Of what is compressed once and sent often.
KEPT_LEVEL: Final = 6
# Less fits into a packet or two either way.
COMPRESSED_BYTES_MIN: Final = 1024

ENCODED: Final = (b"content-encoding", b"gzip")
VARY: Final = (b"vary", b"accept-encoding")


def accepts_gzip(request: Request) -> bool:
    """Whether the client says that it accepts gzip; otherwise it gets uncompressed content."""
    return accepts_coding(request.headers.get("accept-encoding", ""), "gzip")


def gzipped(content: bytes, level: int = KEPT_LEVEL) -> bytes:
    """Compress deterministically. Takes about 30 µs per KiB, or 10 µs at `FAST_LEVEL`."""
    return gzip.compress(content, compresslevel=level, mtime=0)


def compressed(answer: Response, request: Request) -> Response:
    """The answer, which has no ETag, compressed on the spot for a client that takes that."""
    if len(answer.body) >= COMPRESSED_BYTES_MIN:
        varies = [value for name, value in answer.headers if name == b"vary"]
        answer.headers = [pair for pair in answer.headers if pair[0] != b"vary"]
        answer.headers.append((b"vary", b", ".join([*varies, b"accept-encoding"])))
        if accepts_gzip(request):
            answer.body = gzipped(answer.body, FAST_LEVEL)
            answer.headers.append(ENCODED)
    return answer
