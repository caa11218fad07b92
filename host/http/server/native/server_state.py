"""State shared by all connections of one `serve` call: app, limits, counters, date and flusher."""

import ssl
import time
from collections import Counter
from collections.abc import Callable
from dataclasses import dataclass, field
from http import HTTPStatus
from wsgiref.handlers import format_date_time

import trio

from host.asgi import ClientDisconnected
from host.base.loggers import get_logger
from host.base.redaction import redact_path
from host.base.tls.failures import HandshakeLog
from host.descriptors import ASGIApp, Receive, Scope, Send
from host.http.server.engine import AnswerAborted
from host.http.server.limits import Limits
from host.http.server.native.header_lines import HeaderLines

log = get_logger("quartet.http")

# WebSockets written to in one go before others have their turn.
_WRITES_PER_TURN = 64
STATUS_LINES = {found.value: b"HTTP/1.1 %d %b\r\n" % (found, found.phrase.encode()) for found in HTTPStatus}


@dataclass(slots=True)
class ServerState:
    """`counts` has names of `EngineStatistics`."""

    app: ASGIApp
    limits: Limits
    # Where what serves all connections runs.
    nursery: trio.Nursery
    # Of the listeners; None without TLS.
    tls_context: ssl.SSLContext | None = None
    tls_refusals: HandshakeLog | None = field(default=None, kw_only=True)
    counts: Counter[str] = field(default_factory=Counter)
    header_lines: HeaderLines = field(default_factory=HeaderLines)
    # A drain first makes every answer the last of its connection, then closes the idle connections.
    keeps_alive: bool = True
    is_draining: bool = False
    serves_grpc: bool = field(default=False, kw_only=True)
    # While it returns False, gRPC clients are kept away.
    is_ready: Callable[[], bool] | None = field(default=None, kw_only=True)
    unary: Callable[[Scope], Callable[..., None] | None] | None = field(default=None, kw_only=True)
    # Trio's time at the last look at the clocks.
    now_s: float = 0.0
    date: bytes = b""
    date_line: bytes = b""
    _date_s: int = 0
    _unwritten: list[Callable[[], None]] = field(default_factory=list)
    _news: trio.Event = field(default_factory=trio.Event)

    def note_time(self) -> None:
        """Keep the time, and the date right to the second; called a few times a second."""
        self.now_s = trio.current_time()
        date_s = int(time.time())
        if date_s != self._date_s:
            self._date_s = date_s
            self.date = format_date_time(date_s).encode("ascii")
            self.date_line = b"date: %b\r\n" % self.date

    def flush_soon(self, write_out: Callable[[], None]) -> None:
        """Have the flusher call this in its next turn, to write out what waits for a WebSocket."""
        if not self._unwritten:
            self._news.set()
        self._unwritten.append(write_out)

    async def run_flusher(self) -> None:
        """Write out WebSockets' lines, for ever: one turn takes all that was sent to all of them meanwhile."""
        while True:
            await self._news.wait()
            self._news = trio.Event()
            batch, self._unwritten = self._unwritten, []
            for count, write_out in enumerate(batch, 1):
                try:
                    write_out()
                except Exception:
                    # Its own connection waits in vain, but all others are written by this task.
                    log.exception("what waited for a connection could not be written")
                if not count % _WRITES_PER_TURN:
                    await trio.lowlevel.checkpoint()


def status_line(status: int) -> bytes:
    """The first line of an answer."""
    return STATUS_LINES.get(status) or b"HTTP/1.1 %d \r\n" % status


async def run_guarded(app: ASGIApp, scope: Scope, receive: Receive, send: Send) -> bool:
    """Run the app; whether it came to its end by itself. Its errors are logged, and end its own exchange alone."""
    try:
        await app(scope, receive, send)
        return True
    except* AnswerAborted, ClientDisconnected:
        pass
    except* Exception:
        log.exception("an error left the app", path=redact_path(scope["path"]))
    return False
