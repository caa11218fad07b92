"""WebSockets for ASGI apps, with frames that are encoded once for many sockets.

ASGI's own messages work as everywhere; what is here is for boards and feeds, where one message goes to hundreds.
"""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field, replace
from types import TracebackType
from typing import Any, Self

import trio

from host.asgi.frame_line import FrameLine
from host.asgi.frames import BINARY, TEXT, encode_frame
from host.base.asgi_types import Message, Receive, Scope, Send, WebSocketPolicy

# What waits to be sent to one WebSocket, on an engine that keeps no line of its own, unless its mount says otherwise.
HIGH_WATER_BYTES = 1024 * 1024


@dataclass(frozen=True, slots=True)
class WebSocketFrame:
    """A message for many sockets. Build it once with `text` or `binary`, and send it to each socket."""

    payload: str | bytes
    """The message."""
    encoded: bytes
    """The bytes as they are sent. A frame is never compressed."""
    kind: str = ""
    """A word of yours, such as "cursor", by which a `WebSocketPolicy` may drop the frame. "" is never dropped."""
    parts: tuple["WebSocketFrame", ...] = field(default=(), kw_only=True)
    """The frames that `joined` has put together."""
    at_once: bool = field(default=False, kw_only=True)
    """The argument of that name of `joined`."""

    @classmethod
    def text(cls, payload: str, kind: str = "") -> "WebSocketFrame":
        """A text message."""
        return cls(payload, encode_frame(TEXT, payload.encode()), kind)

    @classmethod
    def binary(cls, payload: bytes, kind: str = "") -> "WebSocketFrame":
        """A binary message."""
        return cls(payload, encode_frame(BINARY, payload), kind)

    @classmethod
    def joined(cls, frames: Sequence["WebSocketFrame"], *, at_once: bool = False) -> "WebSocketFrame":
        """Make one frame of several. A socket queues all or none of them, and its peer gets separate messages.

        The result has `parts` instead of a payload, and a `kind` if the parts share it. With `at_once`, `send_nowait`
        writes to an idle socket itself, so yield after about 128 sockets. Raises ValueError without frames.

        Since plugin API 1.5.
        """
        if not frames:
            raise ValueError("there are no frames to join")
        if len(frames) == 1:
            return replace(frames[0], at_once=at_once)
        kind = frames[0].kind if len({frame.kind for frame in frames}) == 1 else ""
        parts = tuple([part for frame in frames for part in frame.parts or (frame,)])
        return cls(b"", b"".join([frame.encoded for frame in frames]), kind, parts=parts, at_once=at_once)


class WebSocketClosed(Exception):
    """The peer has left, or either side has closed the WebSocket."""

    def __init__(self, code: int, reason: str) -> None:
        super().__init__(f"the WebSocket was closed with {code}" + (f": {reason}" if reason else ""))
        self.code = code
        """The close code (RFC 6455 §7.4)."""
        self.reason = reason
        """The reason that came with the code."""


class WebSocket:
    """One WebSocket. Entering its block accepts the handshake:

    ```python
    async with WebSocket(request.scope, request.receive, request.send) as socket:
        async for message in socket:
            await socket.send(message)
    ```

    The loop gives `str` and `bytes`. It ends when the peer leaves or closes, or when the host drains, which closes with
    1012. The end of the block closes with 1000, or with 1011 after an exception.

    `send` and `send_nowait` keep their order, whichever tasks call them. The mount's `WebSocketPolicy` says what
    happens when the peer reads too slowly. A handler may also use ASGI's own messages instead of this class.
    """

    def __init__(
        self,
        scope: Scope,
        receive: Receive,
        send: Send,
        *,
        subprotocol: str | None = None,
        headers: Sequence[tuple[bytes, bytes]] = (),
    ) -> None:
        self.scope = scope
        self.close_code: int | None = None
        """The code with which the socket has ended, or None while it is open."""
        self._receive = receive
        self._send = send
        self._accept: Message = {"type": "websocket.accept", "subprotocol": subprotocol, "headers": list(headers)}
        self._extension: dict[str, Any] | None = (scope.get("extensions") or {}).get("quartet.websocket")
        self._send_queue: _SendQueue | None = None

    async def __aenter__(self) -> "WebSocket":
        message = await self._receive()
        if message["type"] != "websocket.connect":
            self._note_end(message)
        await self._send(self._accept)
        if self._extension is None:
            self._send_queue = _SendQueue(self._send, self.scope.get("quartet.websocket") or WebSocketPolicy())
            await self._send_queue.__aenter__()
        return self

    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        try:
            if error is None or isinstance(error, Exception):
                await self.close(1000 if error is None else 1011)
        finally:
            if self._send_queue is not None:
                await self._send_queue.__aexit__(kind, error, trace)

    def __aiter__(self) -> Self:
        # No generator: the handler may leave its loop by an exception, and nobody would end the generator then.
        return self

    async def __anext__(self) -> str | bytes:
        try:
            return await self.receive()
        except WebSocketClosed:
            raise StopAsyncIteration from None

    async def receive(self) -> str | bytes:
        """The next message. Raises `WebSocketClosed` after the end."""
        message = await self._receive()
        if message["type"] == "websocket.disconnect":
            self._note_end(message)
            raise WebSocketClosed(message.get("code") or 1005, message.get("reason") or "")
        text: str | None = message.get("text")
        return text if text is not None else bytes(message["bytes"])

    async def receive_unhandled(self, handle: Callable[[str | bytes], bool]) -> str | bytes:
        """Call `handle` with each message in order, and return the first message for which it returns False.

        This saves processor time in a busy room. Keep `handle` short and free of context variables, because it may run
        in the server's own task. Raises what `handle` or `receive` raises.

        Since plugin API 1.5.
        """
        stops: list[Exception | None] = []

        def offer(message: str | bytes) -> bool:
            try:
                if not stops and not handle(message):
                    stops.append(None)
            except Exception as error:
                stops.append(error)
            return not stops

        extension = self._extension or {}
        extension["handle"] = offer
        try:
            while offer(message := await self.receive()):
                pass
        finally:
            del extension["handle"]
        if stops[0] is not None:
            raise stops[0]
        return message

    def read_on_tick(self, is_allowed: Callable[[], bool]) -> None:
        """Let a busy server read this socket in batches, up to 16 ms apart, while `is_allowed()` is true.

        Over HTTP/2, every open stream of the connection must allow it, and a new request there waits for the next batch
        too. On Hypercorn, this saves little.

        Since plugin API 1.5.
        """
        if self._extension is not None:
            self._extension["may_wait"] = is_allowed

    async def send(self, frame: WebSocketFrame | str | bytes) -> None:
        """Send a message. With the policy "wait", it waits while the queue is full. After the end it does nothing.

        After a cancellation, the message is either sent whole and in its place, or not at all.
        """
        if self._extension is not None:
            if isinstance(frame, WebSocketFrame):
                await self._extension["send"](frame.encoded, frame.kind)
            else:
                await self._send(_message(frame))
        elif self._send_queue is not None:
            await self._send_queue.send(_framed(frame))

    def send_nowait(self, frame: WebSocketFrame | str | bytes) -> bool:
        """Put a message into the queue without waiting. Returns whether it will be sent if the socket stays open.

        Raises:
            trio.WouldBlock: the queue is full, and the mount's policy is "wait".
        """
        if not isinstance(frame, WebSocketFrame):
            frame = _framed(frame)
        if self._extension is not None:
            return bool(self._extension["send_nowait"](frame.encoded, frame.kind, frame.at_once))
        return self._send_queue is not None and self._send_queue.send_nowait(frame)

    async def close(self, code: int = 1000, reason: str = "") -> None:
        """Close after sending the queued messages; do nothing if already closed."""
        if self.close_code is None:
            self.close_code = code
            if self._send_queue is not None:
                await self._send_queue.finish()
            await self._send({"type": "websocket.close", "code": code, "reason": reason})

    def _note_end(self, message: Message) -> None:
        self.close_code = self.close_code or message.get("code") or 1005


class _SendQueue(FrameLine):
    """The line of one WebSocket on an engine that has none: bounded, with one task that sends."""

    def __init__(self, send: Send, policy: WebSocketPolicy) -> None:
        self._send = send
        super().__init__(policy, policy.high_water_bytes or HIGH_WATER_BYTES)
        self._is_open = True
        self._has_overflowed = False
        self._changed = trio.Event()

    async def __aenter__(self) -> None:
        self._manager = trio.open_nursery()
        self._nursery = await self._manager.__aenter__()
        self._nursery.start_soon(self._run)

    async def __aexit__(self, *error: Any) -> None:
        self._is_open = False
        self._notify()
        self._nursery.cancel_scope.cancel(reason="the WebSocket's block has ended")
        # The error goes its own way: closing the nursery around it would wrap it.
        await self._manager.__aexit__(None, None, None)

    async def send(self, frame: WebSocketFrame) -> None:
        while self._policy.when_full == "wait" and self._is_open and self._is_full(len(frame.encoded)):
            await self._changed.wait()
        self.send_nowait(frame)
        await trio.lowlevel.checkpoint()

    def send_nowait(self, frame: WebSocketFrame) -> bool:
        size = len(frame.encoded)
        if not self._is_open or (self._is_full(size) and not self._make_room(size)):
            return False
        self._frames.append((frame.encoded, frame.kind, frame.parts or (frame,)))
        self._bytes += size
        self._notify()
        return True

    async def finish(self) -> None:
        """Wait until the line is empty."""
        self._is_open = False
        while self._frames:
            await self._changed.wait()

    def _overflow(self) -> None:
        self._is_open = False
        self._has_overflowed = True
        self._notify()

    async def _run(self) -> None:
        while self._is_open or self._frames:
            if not self._frames:
                await self._changed.wait()
                continue
            frame = self._frames[0]
            encoded, _, parts = frame
            for part in parts:
                await self._send(_message(part))
            if self._frames and self._frames[0] is frame:
                self._frames.popleft()
                self._bytes -= len(encoded)
            self._notify()
        if self._has_overflowed:
            await self._send({"type": "websocket.close", "code": self._policy.close_code, "reason": "too slow"})

    def _notify(self) -> None:
        self._changed.set()
        self._changed = trio.Event()


def _framed(frame: WebSocketFrame | str | bytes) -> WebSocketFrame:
    if isinstance(frame, WebSocketFrame):
        return frame
    return WebSocketFrame.text(frame) if isinstance(frame, str) else WebSocketFrame.binary(frame)


def _message(payload: WebSocketFrame | str | bytes) -> Message:
    if isinstance(payload, WebSocketFrame):
        payload = payload.payload
    return {"type": "websocket.send", "text" if isinstance(payload, str) else "bytes": payload}
