"""A response with its streamed body. It holds its connection until the body is read or closed."""

import math
import warnings
from collections.abc import AsyncIterator, Callable

import httpx
import trio

from host.http.client.clocks import Timer
from host.http.client.connection import Connection
from host.http.client.plain_wire import LOST, PlainWire, RaggedEof
from host.http.client.response import ResponseParser


class Reply(httpx.AsyncByteStream):
    """The answer of `TrioTransport.call`. One task at a time reads its body, with `async for part in reply`.

    At the body's end, the connection goes back to the pool. Close a reply that you do not read to its end. Otherwise
    the garbage collector closes its connection, with a ResourceWarning.
    """

    def __init__(self, connection: Connection, timer: Timer) -> None:
        parser = connection.parser
        self.status = parser.status
        """The HTTP status."""
        self.headers = parser.headers
        """The headers as they came."""
        self.reason = parser.reason
        self.http_version = b"HTTP/1.1" if parser.version == "1.1" else b"HTTP/1.0"
        self.timer = timer
        self._connection: Connection | None = connection
        self._ended: Exception | None = None
        self._ready = parser.take() if parser.complete else b""
        self._token: trio.lowlevel.TrioToken | None = None

    def begin(self) -> None:
        """Own the connection from now on; a response that is complete already gives it back."""
        connection = self._connection
        assert connection is not None
        if connection.parser.complete:
            self._connection = None
            connection.finish()
        else:
            self._token = trio.lowlevel.current_trio_token()

    def __aiter__(self) -> AsyncIterator[bytes]:
        return self

    async def __anext__(self) -> bytes:
        connection = self._connection
        if connection is None:
            if data := self._ready:
                self._ready = b""
                return data
            raise self._ended or StopAsyncIteration
        try:
            data = await connection.receive_body(self.timer)
        except BaseException as error:
            self._break_off(connection, error)
            raise
        if connection.parser.complete:
            self._connection = None
        if not data:
            raise StopAsyncIteration
        return data

    async def pass_on(self, take: Callable[[bytes], bool]) -> None:
        """Call `take` with each part of the body as it arrives, without waking this task.

        Waking a task costs more than relaying a small part. `take` runs in the task of `TrioTransport.run_watch`, owns
        the part, and returns whether it wants the next one too. This method returns when `take` returns False, and at
        the body's end. It may return earlier, for example without a watch, so follow it with ordinary reading.

        It raises what reading raises, and what `take` raises, which must be no `OSError`. An error or a cancellation
        closes the connection.
        """
        connection = self._connection
        if connection is None:
            return
        wire, parser = connection.wire, connection.parser
        if wire is None or not wire.is_watched or wire.may_have_bytes or parser.parts or parser.fault:
            return
        try:
            await self._wait_for_relay(connection, wire, take)
        except BaseException as error:
            self._break_off(connection, error)
            raise
        if parser.complete and self._connection is connection:
            self._ready, self._connection = parser.take(), None
            connection.finish()

    def header(self, name: bytes) -> bytes | None:
        """The value of the first header of that name (lower case), or None."""
        for key, value in self.headers:
            if len(key) == len(name) and key.lower() == name:
                return value
        return None

    def decoded(self) -> AsyncIterator[bytes]:
        """The parts of the body, decoded by its Content-Encoding as httpx does it."""
        if (self.header(b"content-encoding") or b"identity").lower() == b"identity":
            return self
        return httpx.Response(self.status, headers=self.headers, stream=self).aiter_bytes()

    def close(self) -> None:
        """Close the connection unless the body was read to its end. It does not block.

        If another task is reading the body, that task gets an error.
        """
        connection, self._connection = self._connection, None
        if connection is not None:
            self._ended = httpx.ReadError("The response was closed before its end")
            connection.abandon()

    async def aclose(self) -> None:
        """The same as `close`, under httpx's name."""
        self.close()

    async def _wait_for_relay(self, connection: Connection, wire: PlainWire, take: Callable[[bytes], bool]) -> None:
        timer = self.timer
        seconds = timer.clocks.between_chunks_s
        news = wire.wait_for_news(timer.deadline(seconds))
        wire.on_news = _Relay(wire, connection.parser, timer, take).on_news
        try:
            await news
        except trio.TooSlowError:
            waiting = "waiting for more of the body"
            raise timer.expired(httpx.ReadTimeout, "between_chunks", seconds, waiting) from None
        except (RaggedEof, *LOST) as error:
            connection.note_loss(error)

    def _break_off(self, connection: Connection, error: BaseException) -> None:
        # Otherwise another task has closed the response, and that is why reading failed.
        if self._connection is connection:
            self._connection = None
            connection.abandon()
            # Asked again, a broken body must not look like one that has ended.
            cut = httpx.ReadError("The reader of the response was stopped before its end")
            self._ended = error if isinstance(error, httpx.TransportError) else cut

    def __del__(self) -> None:
        connection, self._connection = self._connection, None
        if connection is not None and self._token is not None:
            # The collector may run anywhere, even in another thread: the pool is touched by the loop alone.
            try:
                self._token.run_sync_soon(connection.abandon)
            except trio.RunFinishedError:
                return
            warnings.warn(f"A response from {connection.origin} was neither read nor closed", ResourceWarning, 1, self)


class _Relay:
    """Reads a body in the watch's task, and hands its parts to `take`."""

    __slots__ = ("_parser", "_silence_s", "_take", "_total_at", "_wire")

    def __init__(self, wire: PlainWire, parser: ResponseParser, timer: Timer, take: Callable[[bytes], bool]) -> None:
        seconds = timer.clocks.between_chunks_s
        self._wire, self._parser, self._take = wire, parser, take
        self._silence_s, self._total_at = math.inf if seconds is None else seconds, timer.total_at

    def on_news(self, now_s: float) -> bool:
        """Read once, and return whether the reader's task may sleep on."""
        wire, parser = self._wire, self._parser
        data = wire.receive_now()
        if data is None:
            return not wire.may_have_bytes
        if not data:
            parser.feed_eof()
            return False
        deadline = now_s + self._silence_s
        wire.deadline = deadline if deadline < self._total_at else self._total_at
        parser.feed(data)
        if parser.complete or parser.fault:
            return False
        return (not parser.parts or self._take(parser.take())) and not wire.may_have_bytes
