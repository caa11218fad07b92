"""People who move and draw with pens, in the protocols of Liveboard, of a plain relay and of Hocuspocus."""

import base64
import json
import math
import random
import re
import secrets
import time
from typing import Final

from benchmarks.liveboard_load import STAMP, Crowd, Screen, handshake
from plugins.liveboard.core import frames as f
from plugins.liveboard.core import operations as o
from plugins.liveboard.core.codec import encode_operation

MOVES_HZ: Final = 30
POINTS: Final = 50
# As the page does: a report every 300 ms while the board changes, and a ping every 2 s.
_MOVES_PER_REPORT: Final = 9
_MOVES_PER_PING: Final = 60
_INK_BYTES: Final = 24
"""The size of two new points with their style."""
_STYLE: Final = o.Style(0x2468CF, 32, 100)
_LINE: Final = tuple(value for at in range(POINTS) for value in (at * 24 + at % 5, at * at % 313))
_PRESSURES: Final = tuple(round(40 + 160 * math.sin(math.pi * at / POINTS)) + at % 3 for at in range(POINTS))
# The body follows the kind, the site, and a number and a clock of one byte each.
_BODY: Final = encode_operation(o.Operation(bytes(8), 1, 1, o.Stroke("pen", _STYLE, _LINE, _PRESSURES)))[11:]
_AWARENESS: Final = b"\x01"
_PEN: Final = re.compile(rb'"pen": ?"([^"]+)"')
_STROKE_KEY: Final = re.compile(rb"\x07strokes\x10(.{16})")
"""A stroke's key in the Y.Map is its stamp in base64."""


class Writer:
    """Makes operations of one site, one after another."""

    def __init__(self, screen: Screen | None = None) -> None:
        self.site = secrets.token_bytes(8)
        self.screen = screen
        self.seq = 0

    def hello(self) -> bytes:
        token = secrets.token_bytes(16)
        return f.encode_frame(f.Hello(f.PROTOCOL_VERSION, self.site, token, "", "", "bench", 0x2468CF, 0, bytes(32)))

    def operation(self) -> bytes:
        """The next stroke."""
        self.seq += 1
        number = _varint(self.seq)
        return b"\x01" + self.site + number + number + _BODY


def offer(*operations: bytes) -> bytes:
    """The frame that offers operations."""
    return f.encode_frame(f.Offer(operations))


class People:
    """The people in one room of Liveboard. They have joined when the constructor returns."""

    def __init__(self, port: int, room: str, count: int) -> None:
        self.room = room
        self.strokes = 0
        self.crowd = self._crowd()
        self.writers = [Writer() for _ in range(count)]
        for writer in self.writers:
            self._join(port, writer)
            self.crowd.turn(0)
        self.crowd.until(lambda: all(screen.is_synced for screen in self.crowd.screens.values()))

    def work(self, seconds: float, movers: int) -> None:
        """Let each mover send 30 moves and one stroke per second. Return when every screen has every stroke."""
        writers = self.writers[:movers]
        phases = random.Random(0).choices(range(MOVES_HZ), k=movers)
        start, interval_s = time.perf_counter(), 1 / (MOVES_HZ * movers)
        for turn in range(round(seconds / interval_s)):
            while (early_s := start + turn * interval_s - time.perf_counter()) > 0:
                self.crowd.turn(early_s)
            step, at = divmod(turn, movers)
            step += phases[at]
            self._move(writers[at], step)
            if step % MOVES_HZ == 0:
                self.draw(writers[at], 1)
        self.wait_for(self.strokes)

    def draw(self, writer: Writer, count: int) -> None:
        """Send so many strokes in one message."""
        self.strokes += count
        operations = [writer.operation() for _ in range(count)]
        self.crowd.sent_at[operations[0][1 : 1 + STAMP]] = time.perf_counter()
        self._send(writer, self._drawing(writer, operations))

    def wait_for(self, strokes: int) -> None:
        """Read until every screen has exactly so many strokes."""
        self.crowd.until(lambda: all(screen.rev == strokes for screen in self.crowd.screens.values()))

    def _crowd(self) -> Crowd:
        return Crowd()

    def _join(self, port: int, writer: Writer) -> None:
        writer.screen = self.crowd.join(port, f"/api/liveboard/rooms/{self.room}/socket", writer.hello())

    def _move(self, writer: Writer, step: int) -> None:
        self._send(writer, _presence())
        if step % _MOVES_PER_REPORT == 0:
            self._send(writer, f.encode_frame(f.Report(*self.crowd.report())))
        if step % _MOVES_PER_PING == 1:
            self._send(writer, f.encode_frame(f.Ping(step)))

    def _drawing(self, writer: Writer, operations: list[bytes]) -> bytes:
        return offer(*operations)

    def _send(self, writer: Writer, payload: bytes) -> None:
        assert writer.screen is not None
        self.crowd.send(writer.screen, payload)


class _CountingCrowd(Crowd):
    """Screens of a relay. A screen's `rev` counts the strokes in its bytes."""

    def _parse(self, screen: Screen, data: bytes) -> None:
        screen.is_synced = True
        screen.rev += data.count(_BODY)
        screen.held = data[1 - len(_BODY) :]


class RelayPeople(People):
    """The same moves and strokes through a relay, which needs no hello, reports or pings."""

    def _crowd(self) -> Crowd:
        return _CountingCrowd()

    def _join(self, port: int, writer: Writer) -> None:
        writer.screen = Screen(handshake(port, "/"), is_synced=True)
        self.crowd.adopt(writer.screen)

    def _move(self, writer: Writer, step: int) -> None:
        self._send(writer, _presence())

    def _drawing(self, writer: Writer, operations: list[bytes]) -> bytes:
        assert writer.screen is not None
        # The relay sends nothing back to the author.
        writer.screen.rev += len(operations)
        return offer(*operations)


class _YjsCrowd(Crowd):
    """Screens of Hocuspocus, which sends all of them the same messages. A screen's `rev` counts its strokes."""

    def _take(self, screen: Screen, data: bytes, start: int, end: int) -> None:
        screen.is_synced = True
        # A message begins with the room's name, whose length takes one byte.
        kind_at = start + 1 + data[start]
        if data[kind_at] == _AWARENESS[0]:
            self._moved(screen, data, kind_at, end)
        elif count := data.count(_BODY, start, end):
            if screen is self._first:
                keys = _STROKE_KEY.findall(data, start, end)
                self._stamps.extend(map(base64.b64decode, keys))
            self._came_to(screen, screen.rev + count)

    def _times_in(self, data: bytes, start: int, end: int) -> list[float]:
        moves = map(base64.b64decode, _PEN.findall(data, start, end))
        return [int.from_bytes(move[2:10], "big") / 1e9 for move in moves]


class YjsPeople(People):
    """A move is an awareness update, and a stroke is one binary value in a Y.Map, which Yjs need not parse."""

    _LOGIN, _ASK_FOR_ALL, _UPDATE = b"\x02\x00\x00", b"\x00\x00\x01\x00", b"\x00\x02"
    _BINARY_IN_MAP = b"\x23\x01\x07strokes"
    _clock = 0

    def _crowd(self) -> Crowd:
        return _YjsCrowd()

    def _join(self, port: int, writer: Writer) -> None:
        writer.screen = self.crowd.join(port, "/", _block(self.room.encode()) + self._LOGIN)
        self._send(writer, self._ASK_FOR_ALL)

    def _move(self, writer: Writer, step: int) -> None:
        self._clock += 1
        state = json.dumps({"pen": base64.b64encode(_presence()).decode()}).encode()
        self._send(writer, _AWARENESS + _block(b"\x01" + _client(writer) + _varint(self._clock) + _block(state)))

    def _drawing(self, writer: Writer, operations: list[bytes]) -> bytes:
        head = b"\x01" + _varint(len(operations)) + _client(writer) + _varint(writer.seq - len(operations))
        items = [self._BINARY_IN_MAP + _block(base64.b64encode(each[1:13])) + _block(_BODY) for each in operations]
        return self._UPDATE + _block(head + b"".join(items) + b"\x00")

    def _send(self, writer: Writer, payload: bytes) -> None:
        super()._send(writer, _block(self.room.encode()) + payload)


def _presence() -> bytes:
    """A move with ink. Its state is the time of sending."""
    return b"\x04" + _block(time.perf_counter_ns().to_bytes(8, "big") + bytes(8)) + _block(bytes(_INK_BYTES))


def _client(writer: Writer) -> bytes:
    return _varint(int.from_bytes(writer.site[:4]))


def _block(data: bytes) -> bytes:
    return _varint(len(data)) + data


def _varint(value: int) -> bytes:
    data = bytearray()
    while value > 0x7F:
        data.append(value & 0x7F | 0x80)
        value >>= 7
    return bytes([*data, value])
