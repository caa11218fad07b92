"""The part of a connection that answers and HTTP/2 use: its socket, its parser, refusals and the lingering close.

`HttpConnection` adds the loop that creates these users. So they need not import it.
"""

import math
import socket
from typing import Any
from urllib.parse import unquote

import trio
from pydantic_core import to_json

from host.base.errors import HttpProblem
from host.descriptors import Scope
from host.http.server.native.request import Refusal, Request, RequestParser
from host.http.server.native.server_state import ServerState, status_line
from host.http.server.native.tls_wire import TlsWire
from host.http.server.native.wire import Wire

# How long the rest of a request is read after our last byte, so that the peer gets it before a reset.
LINGER_S = 1.0
# A client that has closed its side may have done so right behind its request, and still wait for the answer.
LEAVE_S = 0.02

Address = tuple[str, int] | None
_ASGI = {"version": "3.0", "spec_version": "2.5"}
_EXTENSIONS: dict[str, dict[str, Any]] = {"http.response.pathsend": {}}


class Connection:
    """A connection. Its current wait must make progress by `deadline`, which the engine's clock checks."""

    def __init__(self, server_state: ServerState, sock: socket.socket, client: Address, server: Address) -> None:
        self.server_state = server_state
        self.scope = trio.CancelScope()
        stall_s, context = server_state.limits.write_stall_s, server_state.tls_context
        if context is None:
            self.wire = Wire(sock, self._lost, stall_s)
        else:
            self.wire = TlsWire(sock, self._lost, stall_s, context, server_state.tls_refusals)
        self.deadline = math.inf
        self.client = client
        # Copying a dictionary costs less than building one.
        self._scope_template: dict[str, Any] = {
            **dict.fromkeys(("type", "http_version", "method", "path", "raw_path", "query_string", "headers")),
            "asgi": _ASGI,
            "scheme": self.wire.scheme,
            "root_path": "",
            "client": client,
            "server": server,
            "extensions": _EXTENSIONS,
        }
        self._parser = RequestParser(server_state.limits)

    def set_deadline(self, after_s: float) -> None:
        """Give it so long to get on."""
        self.deadline = trio.current_time() + after_s

    async def read_body(self, request: Request) -> bool:
        """Wait until more of the body is there, or all of it; False when it will never be."""
        parser = self._parser
        while not request.parts and not request.is_complete:
            data = b""
            if not parser.pending and (parser.fault is not None or not (data := await self.wire.receive())):
                return False
            parser.advance(data)
        # What came with it is of the same read.
        while parser.pending and not request.is_complete:
            parser.advance()
        return True

    async def refuse(self, refusal: Refusal) -> None:
        """Answer in the app's place, and end the connection."""
        body = to_json(HttpProblem(refusal.status, refusal.detail).body())
        head = status_line(refusal.status) + self.server_state.date_line + refusal.header
        rest = b"content-type: application/problem+json\r\ncontent-length: %d\r\nconnection: close\r\n\r\n%b"
        await self.wire.send(head + rest % (len(body), body))
        await self.linger()

    async def linger(self) -> None:
        """Shut down sending, then drain the peer's remaining data for a limited time.

        A close with unread bytes makes the kernel send a reset, which can destroy an answer on its way.
        """
        if not self.wire.is_lost:
            self.wire.send_eof()
            self.deadline = ends_at = trio.current_time() + LINGER_S
            while trio.current_time() < ends_at and await self.wire.receive():
                pass

    def asgi_scope(self, request: Request, kind: str) -> Scope:
        """Build the request's ASGI scope. `kind` is "http" or "websocket"."""
        raw_path, _, query = request.target.partition(b"?")
        path = raw_path.decode()
        scope = self._scope_template.copy()
        scope["type"] = kind
        scope["http_version"] = request.http_version
        scope["method"] = request.method
        scope["path"] = unquote(path) if "%" in path else path
        scope["raw_path"] = raw_path
        scope["query_string"] = query
        scope["headers"] = request.headers
        return scope

    def _lost(self) -> None:
        self.scope.cancel(reason="the client has left")
