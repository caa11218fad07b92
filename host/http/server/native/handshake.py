"""The opening handshake of a WebSocket over HTTP/1.1 (RFC 6455 §4.2)."""

import base64
import binascii
from collections.abc import Iterable

from websockets.utils import accept_key

from host.http.server.native.header_lines import header_line
from host.http.server.native.request import Refusal, Request
from host.http.server.native.server_state import status_line


def refusal_of(request: Request) -> Refusal | None:
    """Why the request cannot begin a WebSocket; None when it can."""
    headers = dict(request.headers)
    if request.method != "GET" or request.content_length or request.is_chunked:
        return Refusal(400, "a WebSocket begins with a GET without a body")
    if headers.get(b"sec-websocket-version") != b"13":
        return Refusal(426, "only version 13 of WebSocket is spoken", b"sec-websocket-version: 13\r\n")
    try:
        key = base64.b64decode(headers.get(b"sec-websocket-key", b""), validate=True)
    except binascii.Error:
        key = b""
    return None if len(key) == 16 else Refusal(400, "Sec-WebSocket-Key is not 16 bytes in base64")


def acceptance(request: Request, date_line: bytes, headers: Iterable[tuple[bytes, bytes]]) -> bytes:
    """The head that opens the WebSocket. Raises ValueError for a header that would forge another."""
    key = accept_key(dict(request.headers)[b"sec-websocket-key"].decode("ascii"))
    lines = [status_line(101), date_line, b"upgrade: websocket\r\n", b"connection: Upgrade\r\n"]
    lines.append(b"sec-websocket-accept: %b\r\n" % key.encode("ascii"))
    lines.extend(header_line(name, value) for name, value in headers)
    return b"".join([*lines, b"\r\n"])
