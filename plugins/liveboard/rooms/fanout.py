"""Sends a room's frames to its clients. Each frame is built once, and each client has a cursor into the log.

A subscriber sends the next frame while its socket has space: a cached frame if it is just behind, or a page of the log.
For presence and the list of people it sends only the latest state. A slow client delays nobody and buffers at most
`send_bytes_max`. It has a task only while its socket is full. All that are up to date get the same joined frames.
"""

from collections import deque
from collections.abc import Awaitable, Callable, Iterable, Iterator
from dataclasses import dataclass, field
from typing import Any, Final, Protocol

import trio

from host.api import ClientDisconnected, WebSocketFrame
from plugins.liveboard.core.frames import Bye, encode_frame
from plugins.liveboard.storage.board_log import BoardLog
from plugins.liveboard.time_slices import TimeSlices

CONTROLS_MAX: Final = 512
"""Answers to one client that wait to be sent. It asked for each of them; one that asks on and does not read is cut."""
AT_ONCE_MAX: Final = 128
"""A larger room leaves its writes to the engine, which lets other work run between them."""


class Goodbye(Exception):
    """A client is sent away: the reason, and the frame that tells it."""

    def __init__(self, reason: int, text: str, retry_ms: int = 0) -> None:
        super().__init__(text)
        self.reason = reason
        self.frame = encode_frame(Bye(reason, retry_ms, text))


class Socket(Protocol):
    """The part of the `WebSocket` interface that a subscriber needs."""

    def send_nowait(self, frame: WebSocketFrame) -> bool: ...

    async def send(self, frame: WebSocketFrame) -> None: ...


Spawn = Callable[[Callable[[], Awaitable[Any]]], None]
Position = tuple[int, dict[str, int]]
"""A revision, and the numbers of the latest values."""


@dataclass(slots=True)
class LatestValue:
    """A value that is republished whenever it changes; `number` counts the updates.

    `whole` builds what brings somebody up to date who missed some; None when each frame says it all.
    """

    frame: WebSocketFrame | None = None
    number: int = 0
    whole: Callable[[], bytes] | None = None

    def tell(self, frame: bytes) -> None:
        self.frame = WebSocketFrame.binary(frame)
        self.number += 1


@dataclass(slots=True)
class Deliveries:
    """Delivery counters for a room's subscribers.

    `relayed` are operations times the others who were there when they were saved; `operations` is all that was sent
    to anybody, the author's own and late joiners' boards included. `skipped` are tellings of presence and people that
    a slow client did not get.
    """

    relayed: int = 0
    operations: int = 0
    frames: int = 0
    bytes: int = 0
    skipped: int = 0
    pages: int = 0


class Fanout:
    """A room's frames, and the subscribers that send them."""

    def __init__(self, log: BoardLog, slices: TimeSlices, *, chunk_bytes: int, frames_kept: int) -> None:
        self.log = log
        self.slices = slices
        self.chunk_bytes = chunk_bytes
        self.subscribers: set[Subscriber] = set()
        self.latest = {"people": LatestValue(), "moves": LatestValue(), "reports": LatestValue()}
        self.deliveries = Deliveries()
        # By first revision: the last one, and the frame. Consecutive, so the first key is the oldest.
        self._frames: dict[int, tuple[int, WebSocketFrame]] = {}
        self._frames_kept = frames_kept
        # The last revision that a shared frame covers, or that was saved while nobody was here.
        self._framed_rev = log.rev
        # While it is set, a host that is short of processor time reads the room's sockets on a tick.
        self.is_busy = False
        self._told: Position = (log.rev, self.numbers())

    def committed(self, first: int, is_ours: bool) -> None:
        """The log has grown from revision `first` on, by clients of this host or not: build frames, wake everybody."""
        self.deliveries.relayed += (self.log.rev - first + 1) * max(0, len(self.subscribers) - is_ours)
        # Who comes later reads pages of the log.
        self._framed_rev = max(self._framed_rev, first - 1) if self.subscribers else self.log.rev
        while self._framed_rev < self.log.rev:
            self._add_frame()
        while len(self._frames) > self._frames_kept:
            del self._frames[next(iter(self._frames))]
        self.wake_all()

    def numbers(self) -> dict[str, int]:
        """How often each latest value was told."""
        return {name: value.number for name, value in self.latest.items()}

    def wake_all(self) -> None:
        before = self._told
        after = self._told = (self.log.rev, self.numbers())
        frames = self._frames_since(*before)
        joined = WebSocketFrame.joined(frames, at_once=len(self.subscribers) <= AT_ONCE_MAX) if frames else None
        served = 0
        for subscriber in self.subscribers:
            if joined is not None and subscriber.advance(before, joined, after):
                served += 1
            else:
                subscriber.wake()
        self.deliveries.operations += served * (after[0] - before[0])
        self.deliveries.frames += served * len(frames)
        self.deliveries.bytes += served * sum(len(frame.payload) for frame in frames)

    def _frames_since(self, rev: int, numbers: dict[str, int]) -> list[WebSocketFrame]:
        """All that is new since then. Nothing if a frame is gone, or the operations fill more than a chunk."""
        frames, size = [], 0
        while rev != self.log.rev:
            if rev + 1 not in self._frames or size >= self.chunk_bytes:
                return []
            rev, frame = self._frames[rev + 1]
            frames.append(frame)
            size += len(frame.payload)
        for name, value in self.latest.items():
            if value.number > numbers[name] + 1:
                return []
            if value.number > numbers[name] and value.frame is not None:
                frames.append(value.frame)
        return frames

    def frame_after(self, rev: int) -> tuple[int, WebSocketFrame]:
        """The frame that follows revision `rev`, and its last revision."""
        if rev == self._framed_rev:
            # A commit enters the log in several turns, and something has woken the subscribers in between.
            self._add_frame()
        ready = self._frames.get(rev + 1)
        if ready is not None:
            return ready
        data, last = self.log.page(rev + 1, self.chunk_bytes)
        self.deliveries.pages += 1
        return last, WebSocketFrame.binary(data)

    def _add_frame(self) -> None:
        first = self._framed_rev + 1
        data, self._framed_rev = self.log.page(first, self.chunk_bytes)
        self._frames[first] = (self._framed_rev, WebSocketFrame.binary(data))

    def forget_frames(self) -> None:
        """Drop cached frames after compaction, since they may contain pruned data."""
        self._frames.clear()


@dataclass(eq=False, slots=True)
class Subscriber:
    """Sends one client its pending data in log order: from `wake`, or from a task if the client is slow.

    `rev` is None until the client is told the board. `on_end` is called when the session shall end: the goodbye, if
    there is one, is then to be said by the session.
    """

    fanout: Fanout
    socket: Socket
    spawn: Spawn
    on_end: Callable[[], None]
    rev: int | None = None
    controls: deque[WebSocketFrame] = field(default_factory=deque)
    sending_since: float | None = None
    is_overrun: bool = False
    goodbye: Goodbye | None = None
    # By name the last value that was sent; and those that had one before the client came, and not to it.
    _seen: dict[str, int] = field(default_factory=dict)
    _new_to: set[str] = field(default_factory=set)
    # What a client lacks whose board is no beginning of ours: frames, made as they are sent.
    _missing: Iterator[bytes] | None = None
    # The revision at which the client is told that it has all, and what tells it.
    _synced: tuple[int, Callable[[int], bytes]] | None = None
    # The frame that the socket did not take, which is the next to be sent.
    _unsent: WebSocketFrame | None = None
    _writer: trio.CancelScope | None = None
    _is_over: bool = False
    visitor: str = field(default="", kw_only=True)

    def control(self, frame: bytes) -> None:
        """Send this client a frame of its own, before all others."""
        if len(self.controls) >= CONTROLS_MAX:
            self.is_overrun = True
            self.end()
        else:
            self.controls.append(WebSocketFrame.binary(frame))
            self.wake()

    def stream_from(self, rev: int, synced: Callable[[int], bytes]) -> None:
        """Send the board after revision `rev`, then what `synced` makes of where it stood, then all that follows.

        The log up to now and the place in it are taken in one step: nothing can come between.
        """
        self._start(rev, self.fanout.log.rev, synced)

    def _start(self, rev: int, synced_rev: int, synced: Callable[[int], bytes]) -> None:
        self.rev = rev
        self._synced = (synced_rev, synced)
        self._seen = self.fanout.numbers()
        self._new_to = {name for name, number in self._seen.items() if number}
        self.wake()

    def stream_missing(self, revs: Iterable[int], synced: Callable[[int], bytes]) -> None:
        """Send these revisions' operations under revision 0, then what `synced` makes of where the board stood, then
        the rest."""
        log = self.fanout.log
        self.stream_after(log.frames_without_revision(revs, self.fanout.chunk_bytes), log.rev, synced)

    def stream_after(self, frames: Iterator[bytes], rev: int, synced: Callable[[int], bytes]) -> None:
        """Send frames that bring the client to revision `rev`, then `synced` there, then the rest."""
        self._missing = frames
        self._start(rev, rev, synced)

    def bye(self, goodbye: Goodbye) -> None:
        """Have the session say goodbye and close; nothing else is sent."""
        if self.goodbye is None and not self._is_over:
            self.goodbye = goodbye
        self.end()

    def end(self) -> None:
        """Send nothing more, and have the session end."""
        if not self._is_over:
            self._is_over = True
            if self._writer is not None:
                self._writer.cancel(reason="the session ends")
            self.on_end()

    def advance(self, before: Position, news: WebSocketFrame, after: Position) -> bool:
        """Send the news if they are exactly what the client lacks. After False, `wake` must serve it."""
        if self._writer or self._is_over or (self.rev, self._seen) != before:
            return False
        try:
            if is_sent := self.socket.send_nowait(news):
                self.rev, self._seen = after[0], after[1].copy()
        except trio.WouldBlock:
            return False
        return is_sent

    def wake(self) -> None:
        """Send as much pending data as the socket accepts; a task sends the rest when there is room."""
        if self._writer is not None or self._is_over:
            return
        send = self.socket.send_nowait
        try:
            while (frame := self._next()) is not None:
                self._unsent = frame
                if not send(frame):
                    # The client has left, which its session is about to read.
                    self.end()
                    return
                self._note_sent(frame)
        except trio.WouldBlock:
            self._writer = trio.CancelScope()
            self.spawn(self._write)

    async def _write(self) -> None:
        """Send until nothing is due. Cancelled, it leaves a frame sent or not, never in half."""
        assert self._writer is not None
        with self._writer:
            try:
                while (frame := self._unsent or self._next()) is not None:
                    self._unsent = frame
                    self.sending_since = trio.current_time()
                    await self.socket.send(frame)
                    self.sending_since = None
                    self._note_sent(frame)
                    # A socket that takes everything would have the whole board made into frames at once.
                    await self.fanout.slices.take(self.visitor)
            except OSError, ClientDisconnected:
                # The client left; its session reads that, too.
                self.end()
        self._writer = None

    def _next(self) -> WebSocketFrame | None:
        if self.controls:
            return self.controls.popleft()
        if self._missing is not None:
            data = next(self._missing, None)
            if data is not None:
                return WebSocketFrame.binary(data)
            self._missing = None
        if self.rev is None:
            return None
        if self._synced is not None and self.rev >= self._synced[0]:
            _, make = self._synced
            self._synced = None
            return WebSocketFrame.binary(make(self.rev))
        if self.rev < self.fanout.log.rev:
            last, frame = self.fanout.frame_after(self.rev)
            self.fanout.deliveries.operations += last - self.rev
            self.rev = last
            return frame
        return self._next_telling()

    def _next_telling(self) -> WebSocketFrame | None:
        for name, value in self.fanout.latest.items():
            missed = value.number - self._seen[name] - 1
            is_new = name in self._new_to
            if missed < 0 and not is_new:
                continue
            self._seen[name] = value.number
            self._new_to.discard(name)
            self.fanout.deliveries.skipped += max(0, missed)
            return WebSocketFrame.binary(value.whole()) if value.whole and (missed or is_new) else value.frame
        return None

    def _note_sent(self, frame: WebSocketFrame) -> None:
        self._unsent = None
        self.fanout.deliveries.frames += 1
        self.fanout.deliveries.bytes += len(frame.payload)
