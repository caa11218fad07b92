"""Encodes an app's answer as HTTP/1, with the framing that the request needs.

RFC 9112 §6.3 decides the framing: none after HEAD, 204 and 304; by length where the app gave it, or all of the body is
there at once; in chunks for HTTP/1.1; by the connection's end for HTTP/1.0.
"""

import os
from collections.abc import Iterable
from itertools import repeat

from host.http.server.limits import KIB
from host.http.server.native.connection import Connection
from host.http.server.native.cycle import RequestResponseCycle
from host.http.server.native.header_lines import header_line
from host.http.server.native.request import Request
from host.http.server.native.server_state import STATUS_LINES, status_line

# Up to this size head and body are joined: copying costs less than a second packet.
_JOINED_BYTES_MAX = 64 * KIB
# So much of a body that the app did not want is read to keep the connection.
DISCARDED_BYTES_MAX = 256 * KIB

# Headers that say how the answer is sent. The framing is not the app's (ASGI's HTTP spec).
_SERVERS_OWN = frozenset({b"content-length", b"transfer-encoding", b"connection", b"keep-alive", b"upgrade", b"date"})
_BY_LENGTH, _CHUNKED, _BY_END, _NONE = range(4)


class Http1Cycle(RequestResponseCycle):
    """An exchange of HTTP/1.1 or 1.0."""

    def __init__(self, connection: Connection, request: Request) -> None:
        RequestResponseCycle.__init__(self, request)
        self._has_continued = False
        self._framing = _NONE
        self._left_bytes = 0
        self.keep_alive = request.keep_alive
        self._connection = connection
        self._wire = connection.wire

    def abort(self) -> None:
        """The answer has begun and will not be finished: its client must see that."""
        if self._framing == _BY_END:
            self._wire.abort()

    def send_now(self, body: bytes) -> bool:
        """See `RequestResponseCycle.send_now`. A relayed stream calls it for each chunk, so it takes the short way."""
        if self._framing != _CHUNKED or self.is_complete or not body:
            return super().send_now(body)
        wire = self._wire
        wire.send_now(b"%x\r\n%b\r\n" % (len(body), body))
        return not wire.unsent

    async def _read(self) -> bool:
        if self.request.expects_continue and not self._has_continued and not self.has_begun:
            self._has_continued = True
            await self._wire.send(b"HTTP/1.1 100 Continue\r\n\r\n")
        return await self._connection.read_body(self.request)

    def _write_body(self, body: bytes, more: bool) -> bool:
        head = b"" if self.has_begun else self._begin(None if more else len(body))
        framing = self._framing
        if framing == _BY_LENGTH:
            self._left_bytes -= len(body)
            if self._left_bytes < 0 or (self._left_bytes and not more):
                raise RuntimeError("the body has another length than its Content-Length says")
        elif framing == _CHUNKED:
            body = b"%x\r\n%b\r\n" % (len(body), body) if body else b""
            if not more:
                body += b"0\r\n\r\n"
        elif framing == _NONE:
            body = b""
        self.has_begun = True
        self.is_complete = not more
        wire = self._wire
        if len(body) <= _JOINED_BYTES_MAX:
            wire.send_now(head + body)
        else:
            wire.send_now(head)
            wire.send_now(bytes(body))
        return not wire.unsent

    async def _flush(self) -> None:
        await self._wire.flush()

    async def _send_file(self, path: str) -> None:
        # Opening what was just looked at costs less than a thread.
        with open(path, "rb", buffering=0) as file:  # noqa: ASYNC230
            size = os.fstat(file.fileno()).st_size
            head = b"" if self.has_begun else self._begin(size)
            if self._framing not in (_BY_LENGTH, _NONE):
                raise RuntimeError("http.response.pathsend is for answers with a length")
            self.has_begun = True
            await self._wire.send(head)
            if self._framing == _BY_LENGTH and not await self._wire.send_file(file.fileno(), self._left_bytes):
                raise RuntimeError("the file is shorter than its Content-Length")
        self.is_complete = True
        self._tell()

    def _begin(self, body_bytes: int | None) -> bytes:
        """The head of the answer, and with it the framing. `body_bytes` None: more is to come than is known."""
        assert self._start is not None
        status: int = self._start["status"]
        lines, length = self._given_headers(status, self._start.get("headers", ()))
        is_1_1 = self.request.http_version == "1.1"
        if self.request.method == "HEAD" or status in (204, 304):
            if length is None and body_bytes and status not in (204, 304):
                lines.append(b"content-length: %d\r\n" % body_bytes)
        elif length is not None:
            self._framing, self._left_bytes = _BY_LENGTH, length
        elif body_bytes is not None:
            self._framing, self._left_bytes = _BY_LENGTH, body_bytes
            lines.append(b"content-length: %d\r\n" % body_bytes)
        elif is_1_1:
            self._framing = _CHUNKED
            lines.append(b"transfer-encoding: chunked\r\n")
        else:
            self._framing = _BY_END
            self.keep_alive = False
        if not self._connection.server_state.keeps_alive or (
            not self.request.is_complete and self._will_leave_body_unread()
        ):
            self.keep_alive = False
        if not self.keep_alive:
            lines.append(b"connection: close\r\n")
        elif not is_1_1:
            lines.append(b"connection: keep-alive\r\n")
        lines.append(b"\r\n")
        return b"".join(lines)

    def _given_headers(self, status: int, headers: Iterable[tuple[bytes, bytes]]) -> tuple[list[bytes], int | None]:
        """The status line and the app's headers without those that are the server's to set; the length among them."""
        server_state = self._connection.server_state
        known, date_line = server_state.header_lines, server_state.date_line
        given = list(map(tuple, headers))
        # Most lines are known, and are found without a step for each.
        lines = list(map(known.get, given, repeat(b"")))
        length: int | None = None
        index = -1
        for _ in range(lines.count(b"")):
            index = lines.index(b"", index + 1)
            name, value = given[index]
            own = name.lower()
            if own not in _SERVERS_OWN:
                lines[index] = known.make(name, value)
            elif own == b"content-length":
                if length is not None or not value.isdigit():
                    raise ValueError("an answer has at most one Content-Length, which is a number")
                length = int(value)
                if status != 204:
                    # RFC 9110 §8.6 forbids it with a 204.
                    lines[index] = b"content-length: %b\r\n" % value
            elif own == b"date":
                date_line = header_line(own, value)
            elif own == b"connection" and b"close" in value.lower():
                self.keep_alive = False
        return [STATUS_LINES.get(status) or status_line(status), *lines, date_line], length

    def _will_leave_body_unread(self) -> bool:
        """Whether part of the request may stay unread, which prevents reusing the connection."""
        if self.request.expects_continue and not self._has_continued:
            # The client may send its body all the same, or not: nobody could tell it from the next request.
            return True
        return self.request.is_chunked or self.request.content_length - self._read_bytes > DISCARDED_BYTES_MAX
