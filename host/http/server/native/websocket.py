"""One WebSocket (RFC 6455): messages both ways, pings, the close handshake.

The app runs in its carrier's task; one task beside it reads, since pings and closes come unasked.
"""

import math
from collections import deque
from collections.abc import Iterator
from functools import partial
from typing import Any, Literal

import trio
from websockets.exceptions import InvalidHeader, NegotiationError
from websockets.extensions.permessage_deflate import PerMessageDeflate, ServerPerMessageDeflateFactory
from websockets.frames import Frame, Opcode
from websockets.headers import build_extension, parse_extension
from websockets.typing import ExtensionName

from host.asgi import frames
from host.base.loggers import get_logger
from host.descriptors import Message, Scope, WebSocketPolicy
from host.http.server.native.carrier import Carrier
from host.http.server.native.cycle import RequestResponseCycle
from host.http.server.native.request import Refusal, Request
from host.http.server.native.send_queue import SendQueue
from host.http.server.native.server_state import run_guarded

log = get_logger("quartet.http")

# How long an app may work on after it could read that its peer is gone.
LEAVE_S = 2.0
_MESSAGES_PER_TURN = 64
_DEFLATE = ServerPerMessageDeflateFactory(
    server_max_window_bits=12, client_max_window_bits=12, compress_settings={"memLevel": 5}
)
_DEFAULT_POLICY = WebSocketPolicy()


class WebSocket:
    """A WebSocket from its handshake to its end. `run` is its carrier's task; `receive` and `send` are ASGI's.

    The extension `quartet.websocket` of its scope holds `send_nowait` and `send`, which take the bytes of frames that
    `host.api.WebSocketFrame` built. `host.api.WebSocket` adds `handle` and `may_wait`, which the reader calls.
    """

    def __init__(self, carrier: Carrier, scope: Scope, request: Request, rest: bytes) -> None:
        self._carrier = carrier
        self._limits = carrier.server_state.limits
        self._scope = scope
        self._request = request
        self._rest = rest
        self._state: Literal["handshake", "open", "closing", "closed"] = "handshake"
        self._policy = _DEFAULT_POLICY
        self._send_queue = SendQueue(carrier.server_state, carrier.wire, self._overflow)
        self._extension: dict[str, Any] = {"send_nowait": self._send_queue.send_nowait, "send": self._send_queue.send}
        self._failure: Exception | None = None
        self._deflate: PerMessageDeflate | None = None
        self._denial: RequestResponseCycle | None = None
        self._nursery: trio.Nursery
        self._has_connected = False
        self._inbox: deque[Message] = deque()
        self._inbox_bytes = 0
        self._news = trio.Event()
        self._room: trio.Event | None = None
        self._disconnect: Message | None = None
        self._ended = trio.Event()
        self._ping_at = self._pong_by = math.inf

    async def run(self) -> None:
        """Serve until both sides have ended."""
        refusal = self._carrier.handshake_refusal(self._request)
        if refusal is not None:
            await self._carrier.refuse(refusal)
            return
        self._carrier.wire.on_lost = self._lost
        scope = self._scope
        del scope["method"]
        scope["scheme"] = "wss" if scope["scheme"] == "https" else "ws"
        scope["subprotocols"] = [name.decode("latin-1") for name in self._request.values(b"sec-websocket-protocol")]
        scope["extensions"] = {"websocket.http.response": {}, "quartet.websocket": self._extension}
        async with trio.open_nursery() as self._nursery:
            is_done = await run_guarded(self._carrier.server_state.app, scope, self.receive, self.send)
            self._extension.pop("may_wait", None)
            await self._finish(frames.NORMAL if is_done else frames.CRASHED)
            self._send_queue.has_ended = True
            self._nursery.cancel_scope.cancel(reason="the WebSocket has ended")
        await self._carrier.linger()

    def tick(self, now_s: float) -> None:
        """The engine's clock: ping, and see whether the last one was answered."""
        if self._state != "open":
            return
        if now_s >= self._pong_by and self._carrier.wire.holds_bytes:
            # The ping is behind what a slow peer has still to take; whether it takes any, the wire knows.
            self._pong_by = now_s + self._limits.websocket_pong_s
        elif now_s >= self._pong_by and self._room is None:
            log.info("WebSocket cut: its peer answered no ping", websocket_pong_s=self._limits.websocket_pong_s)
            self._carrier.server_state.counts["silent_connections_total"] += 1
            self._carrier.wire.abort()
        elif now_s >= self._ping_at:
            self._ping_at = now_s + (self._limits.websocket_ping_s or math.inf)
            self._pong_by = min(self._pong_by, now_s + self._limits.websocket_pong_s)
            self._send_queue.send_control(frames.encode_frame(frames.PING, b""))

    def expire(self) -> None:
        """The deadline has passed: the peer did not answer our close, or the app does not end."""
        if self._state == "closed":
            self._carrier.scope.cancel(reason="the WebSocket has ended")
        else:
            self._lost()

    def peer_left(self) -> None:
        """Handle the peer closing its side. Data it sent earlier may still reach the app."""
        if self._state == "handshake":
            self._lost()
        elif self._state != "closed":
            self._carrier.set_deadline(self._limits.websocket_pong_s)

    def begin_drain(self) -> None:
        """Close with 1012, and have the app read the disconnect without waiting for the peer's consent."""
        if self._state == "open":
            self._close(frames.RESTART, "restarting")
            self._tell(frames.RESTART, "restarting")

    # The app's side.

    async def receive(self) -> Message:
        """ASGI's `receive`. Messages that came before a disconnect are received before it."""
        if not self._has_connected:
            self._has_connected = True
            return {"type": "websocket.connect"}
        while not self._inbox:
            if self._disconnect is not None:
                await trio.lowlevel.checkpoint()
                return self._disconnect
            if self._news.is_set():
                self._news = trio.Event()
            await self._news.wait()
        message = self._inbox.popleft()
        if not self._inbox:
            self._inbox_bytes = 0
            if self._room is not None:
                self._room.set()
        return message

    async def send(self, message: Message) -> None:
        """ASGI's `send`. After the end it does nothing. Raises RuntimeError when messages are out of order."""
        kind, state = message["type"], self._state
        if kind == "websocket.send" and state == "open":
            await self._send_queue.send(self._encoded(message))
        elif self._denial is not None:
            await self._denial.send({**message, "type": kind.removeprefix("websocket.")})
        elif state in ("closing", "closed"):
            await trio.lowlevel.checkpoint()
        elif kind == "websocket.accept" and state == "handshake":
            await self._accept(message)
        elif kind == "websocket.close" and state == "open":
            self._close(message.get("code") or frames.NORMAL, message.get("reason") or "")
        elif kind == "websocket.http.response.start" and state == "handshake":
            await self._deny(message["status"], message.get("headers", ()))
        elif kind == "websocket.close":
            await self._deny(403, ())
            await self.send({"type": "websocket.http.response.body"})
        else:
            raise RuntimeError(f"{kind} does not fit a WebSocket in the state {state!r}")

    def _encoded(self, message: Message) -> bytes:
        text = message.get("text")
        opcode, payload = (frames.TEXT, text.encode()) if text is not None else (frames.BINARY, bytes(message["bytes"]))
        if self._deflate is None:
            return frames.encode_frame(opcode, payload)
        frame = self._deflate.encode(Frame(Opcode(opcode), payload))
        return frames.encode_frame(opcode, bytes(frame.data), is_compressed=frame.rsv1)

    # The handshake (RFC 6455 §4.2).

    async def _accept(self, message: Message) -> None:
        carrier = self._carrier
        self._policy = self._scope.get("quartet.websocket") or _DEFAULT_POLICY
        headers = list(self._agreed_extensions()) if self._policy.deflate else []
        subprotocol = message.get("subprotocol")
        if subprotocol is not None:
            if subprotocol not in self._scope["subprotocols"]:
                raise ValueError(f"the client did not offer the subprotocol {subprotocol!r}")
            headers.append((b"sec-websocket-protocol", subprotocol.encode("latin-1")))
        carrier.accept_websocket(self._request, [*headers, *(message.get("headers") or ())])
        self._state = "open"
        self._send_queue.open(self._policy, self._nursery)
        self._ping_at = trio.current_time() + (self._limits.websocket_ping_s or math.inf)
        if carrier.wire.unsent:
            await carrier.wire.flush()
        reader = frames.MessageReader(self._limits.websocket_message_bytes_max, self._deflate)
        self._nursery.start_soon(self._read, reader)
        if carrier.server_state.is_draining:
            self.begin_drain()

    def _agreed_extensions(self) -> Iterator[tuple[bytes, bytes]]:
        """Agree on permessage-deflate (RFC 7692) when the client offers it in a form that we can keep."""
        offers = b", ".join(self._request.values(b"sec-websocket-extensions")).decode("latin-1")
        for extension, params in parse_extension(offers) if offers else ():
            if extension == "permessage-deflate" and self._deflate is None:
                try:
                    agreed, self._deflate = _DEFLATE.process_request_params(params, [])
                except InvalidHeader, NegotiationError:
                    continue
                answer = build_extension([(ExtensionName(extension), agreed)])
                yield b"sec-websocket-extensions", answer.encode("ascii")

    async def _deny(self, status: int, headers: object) -> None:
        self._denial = self._carrier.deny_websocket(self._request)
        self._tell(frames.ABNORMAL)
        await self._denial.send({"type": "http.response.start", "status": status, "headers": headers})

    # The peer's side.

    async def _read(self, reader: frames.MessageReader) -> None:
        wire = self._carrier.wire
        try:
            reader.feed(self._rest)
            while True:
                while not self._parse(reader):
                    if self._state == "closed":
                        return
                    if self._is_inbox_full():
                        await self._wait_for_app()
                    else:
                        await trio.lowlevel.checkpoint()
                if self._may_wait() and await wire.pass_on(partial(self._parse_now, reader)):
                    if self._failure is not None:
                        raise self._failure
                    continue
                data = await wire.receive()
                self._pong_by = math.inf
                if not data:
                    self._lost()
                    return
                reader.feed(data)
        except frames.FrameError as error:
            # What came before it is still answered.
            await self._wait_for_app()
            self._send_queue.close()
            self._send_queue.send_control(frames.encode_close(error.code, str(error)))
            self._end(error.code, str(error))

    def _parse(self, reader: frames.MessageReader) -> bool:
        """Take as many messages as fit into one turn and the inbox. Returns whether more bytes are needed."""
        for _ in range(_MESSAGES_PER_TURN):
            if self._state == "closed" or (self._inbox and self._is_inbox_full()):
                break
            if (event := reader.next()) is None:
                return True
            self._take(*event)
        return False

    def _parse_now(self, reader: frames.MessageReader, data: bytes) -> bool:
        """Parse in the task that read the bytes. Returns whether this socket's reader may sleep on."""
        self._pong_by = math.inf
        reader.feed(data)
        try:
            return self._parse(reader) and self._may_wait()
        except Exception as error:
            self._failure = error
            return False

    def _may_wait(self) -> bool:
        return "may_wait" in self._extension and bool(self._extension["may_wait"]())

    def _is_inbox_full(self) -> bool:
        return self._state == "open" and (
            len(self._inbox) >= self._limits.receive_queue_messages
            or self._inbox_bytes >= self._limits.websocket_message_bytes_max
        )

    async def _wait_for_app(self) -> None:
        """Wait until the app has consumed all messages. The peer waits too, as its pongs would go unread."""
        if self._inbox and self._state == "open":
            self._room = trio.Event()
            await self._room.wait()
            self._room = None
            self._pong_by = math.inf

    def _take(self, opcode: int, payload: str | bytes) -> None:
        if opcode < frames.CLOSE:
            # No message may overtake another. `_news` stays set until the app has all and waits again.
            handle = None if self._news.is_set() else self._extension.get("handle")
            if self._state == "open" and not (handle and handle(payload)):
                key = "text" if opcode == frames.TEXT else "bytes"
                self._inbox.append({"type": "websocket.receive", key: payload})
                self._inbox_bytes += len(payload)
                self._news.set()
            return
        assert isinstance(payload, bytes)
        if opcode == frames.CLOSE:
            code, reason = frames.decode_close(payload)
            if self._state == "open":
                self._send_queue.send_control(frames.encode_close(code))
            self._end(code, reason)
        elif opcode == frames.PING and self._state == "open":
            self._send_queue.send_control(frames.encode_frame(frames.PONG, payload))

    # The end.

    def _overflow(self) -> None:
        self._close(self._policy.close_code, "too slow")
        self._end(self._policy.close_code, "too slow")

    def _lost(self) -> None:
        self._end(frames.ABNORMAL, "")

    def _close(self, code: int, reason: str) -> None:
        """Begin the close handshake from our side."""
        self._state = "closing"
        self._send_queue.close()
        self._send_queue.send_control(frames.encode_close(code, reason))
        self._carrier.set_deadline(self._limits.websocket_close_s)

    def _end(self, code: int, reason: str) -> None:
        """Both sides have ended, or the peer is gone: the app reads the disconnect, and has a little time left."""
        if self._state != "closed":
            self._state = "closed"
            self._tell(code, reason)
            self._ended.set()
            if self._room is not None:
                self._room.set()
            self._send_queue.close()
            self._send_queue.end()
            self._carrier.set_deadline(LEAVE_S)

    def _tell(self, code: int, reason: str = "") -> None:
        self._disconnect = self._disconnect or {"type": "websocket.disconnect", "code": code, "reason": reason}
        self._news.set()

    async def _finish(self, code: int) -> None:
        """Close anything the finished app left open."""
        if self._denial is not None:
            await self._carrier.wire.flush()
        elif self._state == "handshake":
            await self._carrier.refuse(Refusal(500, "the app neither accepted nor refused"))
        else:
            if self._state == "open":
                self._close(code, "")
            await self._ended.wait()
            await self._send_queue.flush()
