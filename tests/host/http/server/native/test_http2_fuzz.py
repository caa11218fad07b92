"""HTTP/2 frames in any order and with wrong bytes end one connection at the most, and are no fault of the engine."""

import random
import struct

import trio
from hpack import Encoder
from hyperframe.frame import (
    ContinuationFrame,
    DataFrame,
    ExtensionFrame,
    Frame,
    GoAwayFrame,
    HeadersFrame,
    PingFrame,
    PriorityFrame,
    RstStreamFrame,
    SettingsFrame,
    WindowUpdateFrame,
)

from host.descriptors import Receive, Scope, Send
from host.http.server.limits import Limits
from tests.host.http.server.http2_peer import h2_connected, status_of
from tests.host.http.serving import CERTIFICATE, answer, read_all, serving

PREFACE = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
SESSIONS = 60
FRAMES_MAX = 30
METHODS = ("GET", "POST", "HEAD", "CONNECT", "OPTIONS")


def any_setting(identifier: int, value: int) -> Frame:
    """A SETTINGS frame. `SettingsFrame` refuses to write a forbidden value."""
    return ExtensionFrame(SettingsFrame.type, 0, body=struct.pack("!HL", identifier, value))


def frame(chance: random.Random) -> Frame:
    """One frame that a client may send, though perhaps not now."""
    number = chance.choice((1, 1, 3, 3, 5, 7, 0, 2))
    kind = chance.randrange(10)
    if kind < 4:
        fields = [(":method", chance.choice(METHODS)), (":scheme", "https"), (":authority", "a"), (":path", "/")]
        fields += chance.choice(
            ([], [("expect", "100-continue")], [("content-length", "5")], [("connection", "close")])
        )
        if chance.random() < 0.3:
            fields[:1] = [(":method", "CONNECT"), (":protocol", "websocket")]
            fields.append(("sec-websocket-version", "13"))
        flags = [flag for flag in ("END_HEADERS", "END_HEADERS", "END_STREAM") if chance.random() < 0.8]
        return HeadersFrame(number or 1, Encoder().encode(fields), flags=set(flags))
    if kind < 6:
        flags = ["END_STREAM"] if chance.random() < 0.3 else []
        return DataFrame(number or 1, chance.randbytes(chance.choice((0, 5, 2000))), flags=flags)
    others = (
        lambda: RstStreamFrame(number or 1, chance.randrange(14)),
        lambda: WindowUpdateFrame(number, chance.choice((1, 65535, 2**31 - 1))),
        lambda: any_setting(chance.randrange(1, 9), chance.choice((0, 1, 16384, 2**31 - 1))),
        lambda: PingFrame(0, bytes(8)),
        lambda: PriorityFrame(number or 1, 0, 1),
        lambda: ContinuationFrame(number or 1, b"", flags=["END_HEADERS"]),
        lambda: GoAwayFrame(0, 0, 0),
    )
    return chance.choice(others)()


async def app(scope: Scope, receive: Receive, send: Send) -> None:
    if scope["type"] == "websocket":
        await receive()
        await send({"type": "websocket.accept"})
        while (await receive())["type"] != "websocket.disconnect":
            await send({"type": "websocket.send", "text": "x" * 1000})
        return
    await read_all(receive)
    await answer(send, bytes(100_000))


async def test_no_order_of_frames_is_a_fault_of_the_engine() -> None:
    limits = Limits(keep_alive_s=0.2, header_read_s=0.2, write_stall_s=0.2, websocket_close_s=0.1, websocket_pong_s=0.2)
    async with serving(app, limits, engine_name="native", tls=CERTIFICATE) as server:

        async def talk(seed: int) -> None:
            chance = random.Random(seed)
            sent = bytearray(b"".join(frame(chance).serialize() for _ in range(chance.randrange(1, FRAMES_MAX))))
            if chance.random() < 0.5:
                sent[chance.randrange(len(sent))] = chance.randrange(256)
            async with h2_connected(server) as peer:
                try:
                    await peer.stream.send_all(PREFACE + SettingsFrame(0).serialize() + sent)
                    with trio.move_on_after(chance.choice((0.0, 0.5))):
                        await peer.to_end()
                except trio.BrokenResourceError:
                    pass

        async with trio.open_nursery() as nursery:
            for seed in range(SESSIONS):
                nursery.start_soon(talk, seed)
        counts = await server.until(lambda counts: counts.open_connections == 0)
        assert counts.crashed_connections_total == 0
        async with h2_connected(server) as peer:
            assert await status_of(peer, "/") == "200"
