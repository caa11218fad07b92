"""The errors of RFC 9113 that a server can meet, each with its section."""

from collections.abc import Callable
from typing import NamedTuple

from tests.host.http.server.http2_raw import (
    ACK,
    CANCEL,
    COMPRESSION_ERROR,
    CONTINUATION,
    DATA,
    END_HEADERS,
    END_STREAM,
    ENHANCE_YOUR_CALM,
    FLOW_CONTROL_ERROR,
    FRAME_BYTES,
    FRAME_SIZE_ERROR,
    GOAWAY,
    HEADERS,
    PADDED,
    PING,
    PRIORITY,
    PROTOCOL_ERROR,
    PUSH_PROMISE,
    RST_STREAM,
    SETTINGS,
    STREAM_CLOSED,
    WINDOW_MAX,
    WINDOW_UPDATE,
    WITH_PRIORITY,
    Fields,
    RawClient,
    frame,
    head,
    setting,
    word,
)


class Case(NamedTuple):
    """Frames for a stream in some state, and the code of the error. `frames` gets the client and the stream."""

    name: str
    state: str
    frames: Callable[[RawClient, int], bytes]
    code: int | None = None


def without(name: str) -> Fields:
    return [field for field in head("/echo") if field[0] != name]


def trailers(*fields: tuple[str, str], flags: int = END_STREAM) -> Callable[[RawClient, int], bytes]:
    return lambda c, n: c.headers(n, fields, flags)


def request(c: RawClient, n: int) -> bytes:
    return c.headers(n, head("/hold"))


def depending(c: RawClient, n: int, parent: int) -> bytes:
    block = c.encoder.encode(head("/hold"))
    return frame(HEADERS, END_HEADERS | WITH_PRIORITY, n, parent.to_bytes(4) + b"\1" + block)


def unfinished(n: int) -> bytes:
    return frame(HEADERS, 0, n, b"\x82")


def bomb(c: RawClient, n: int) -> bytes:
    """A short block that stands for four megabytes."""
    return c.headers(n, head("/echo", *[("x-large", "x" * 4000)] * 1000))


MALFORMED: dict[str, Fields] = {
    "8.1.1 Content-Length is no number": head("/echo", ("content-length", "five")),
    "8.1.1 Content-Length has a sign": head("/echo", ("content-length", "+0")),
    "8.1.1 Content-Length has 5000 digits": head("/echo", ("content-length", "1" * 5000)),
    "8.1.1 two lengths": head("/echo", ("content-length", "0"), ("content-length", "1")),
    "8.2.1 upper case in a name": head("/echo", ("X-Name", "a")),
    "8.2.1 space in a name": head("/echo", ("x name", "a")),
    "8.2.1 colon in a name": head("/echo", ("x:name", "a")),
    "8.2.1 name beyond ASCII": head("/echo", ("x-ä", "a")),
    "8.2.1 empty name": head("/echo", ("", "a")),
    "8.2.1 NUL in a value": head("/echo", ("x-name", "a\0b")),
    "8.2.1 CR in a value": head("/echo", ("x-name", "a\rb")),
    "8.2.1 LF in a value": head("/echo", ("x-name", "a\nb")),
    "8.2.1 LF in a piece of the cookie": head("/echo", ("cookie", "a=\n"), ("cookie", "b=1")),
    "8.2.1 space before a value": head("/echo", ("x-name", " a")),
    "8.2.1 tab after a value": head("/echo", ("x-name", "a\t")),
    "8.2.1 line break in the path": head("/echo\r\nx: y"),
    "8.2.2 Connection": head("/echo", ("connection", "keep-alive")),
    "8.2.2 Keep-Alive": head("/echo", ("keep-alive", "timeout=5")),
    "8.2.2 Proxy-Connection": head("/echo", ("proxy-connection", "close")),
    "8.2.2 Transfer-Encoding": head("/echo", ("transfer-encoding", "chunked")),
    "8.2.2 Upgrade": head("/echo", ("upgrade", "websocket")),
    "8.2.2 TE other than trailers": head("/echo", ("te", "gzip")),
    "8.3 unknown pseudo-header": head("/echo", (":colour", "red")),
    "8.3 pseudo-header of an answer": head("/echo", (":status", "200")),
    "8.3 pseudo-header after a header": [*without(":path"), ("x-name", "a"), (":path", "/echo")],
    "8.3 repeated pseudo-header": head("/echo", (":path", "/echo")),
    "8.3.1 no headers": [],
    "8.3.1 no method": without(":method"),
    "8.3.1 no scheme": without(":scheme"),
    "8.3.1 no path": without(":path"),
    "8.3.1 no host": without(":authority"),
    "8.3.1 empty path": head(""),
    "8.3.1 method is no token": head("/echo", method="GET /"),
    "8.3.1 Host differs from the authority": head("/echo", ("host", "elsewhere")),
    "8.5 CONNECT with a path": head("/echo", method="CONNECT"),
    "8.5 CONNECT without an authority": [(":method", "CONNECT")],
    "RFC 8441 4 protocol without CONNECT": head("/echo", (":protocol", "websocket")),
}

# Requests that get a status in the app's place.
REFUSED: dict[str, tuple[Fields, str]] = {
    "8.3.1 path without a slash": (head("echo"), "400"),
    "8.3.1 path with a space": (head("/a b"), "400"),
    "8.3.1 asterisk without OPTIONS": (head("*"), "400"),
    "8.3.1 user in the authority": ([(":authority", "user@localhost"), *without(":authority")], "400"),
    "8.5 CONNECT": ([(":method", "CONNECT"), (":authority", "localhost:443")], "501"),
    "10.5.1 headers beyond our limit": (head("/echo", ("x-large", "x" * 40_000)), "431"),
    "10.5.1 method beyond our limit": (head("/echo", method="X" * 40_000), "431"),
    "10.5.1 authority beyond our limit": ([(":authority", "x" * 40_000), *without(":authority")], "431"),
    "10.5.1 headers beyond the announced limit": (head("/echo", ("x-large", "x" * 200_000)), "431"),
}

# States: "idle" has sent nothing, "open" its headers, "five" those with a Content-Length of 5, "half-closed" its whole
# request. "ended" has its answer, "cancelled" was reset by the client and "reset" by the server.
STREAM_ERRORS = [
    Case("4.2 DATA is too large", "open", lambda c, n: c.data(n, bytes(FRAME_BYTES + 1)), FRAME_SIZE_ERROR),
    Case("4.2 DATA spans many reads", "open", lambda c, n: c.data(n, bytes(200_000)), FRAME_SIZE_ERROR),
    Case("5.1 DATA when half-closed", "half-closed", lambda c, n: c.data(n, b"x"), STREAM_CLOSED),
    Case("5.1 HEADERS when half-closed", "half-closed", trailers(("x-token", "known")), STREAM_CLOSED),
    Case("5.1 HEADERS after the client's reset", "cancelled", trailers(("x-token", "known")), STREAM_CLOSED),
    Case("5.3 HEADERS depends on itself", "idle", lambda c, n: depending(c, n, n), PROTOCOL_ERROR),
    Case("5.3 PRIORITY on itself", "open", lambda c, n: frame(PRIORITY, 0, n, n.to_bytes(4) + b"\1"), PROTOCOL_ERROR),
    Case("6.1 DATA after the client's reset", "cancelled", lambda c, n: c.data(n, b"x") * 2, STREAM_CLOSED),
    Case("6.1 DATA after the answer", "ended", lambda c, n: c.data(n, b"x"), STREAM_CLOSED),
    Case("6.3 PRIORITY is short", "open", lambda c, n: frame(PRIORITY, 0, n, bytes(4)), FRAME_SIZE_ERROR),
    Case("6.3 PRIORITY is long", "open", lambda c, n: frame(PRIORITY, 0, n, bytes(6)), FRAME_SIZE_ERROR),
    Case("6.9 WINDOW_UPDATE of 0", "open", lambda c, n: word(WINDOW_UPDATE, n, 0), PROTOCOL_ERROR),
    Case("6.9.1 window overflows", "open", lambda c, n: word(WINDOW_UPDATE, n, WINDOW_MAX), FLOW_CONTROL_ERROR),
    Case(
        "6.9.1 DATA beyond the window",
        "idle",
        lambda c, n: request(c, n) + c.data(n, bytes(FRAME_BYTES)) * (c.settings[4] // FRAME_BYTES) + c.data(n, b"x"),
        FLOW_CONTROL_ERROR,
    ),
    Case("8.1 trailers without END_STREAM", "open", trailers(("x-token", "known"), flags=0), PROTOCOL_ERROR),
    Case("8.1 pseudo-header in trailers", "open", trailers((":path", "/")), PROTOCOL_ERROR),
    Case("8.1.1 body is too long", "five", lambda c, n: c.data(n, b"12345") + c.data(n, b"6"), PROTOCOL_ERROR),
    Case("8.1.1 body is too short", "five", lambda c, n: c.data(n, b"1234", END_STREAM), PROTOCOL_ERROR),
    Case("8.1.1 trailers end a short body", "five", trailers(("x-token", "known")), PROTOCOL_ERROR),
    Case("8.1.1 body is missing", "idle", trailers(*head("/echo", ("content-length", "5"))), PROTOCOL_ERROR),
    Case("8.2.1 upper case in trailers", "open", trailers(("X-Name", "a")), PROTOCOL_ERROR),
    Case("8.2.2 Connection in trailers", "open", trailers(("connection", "close")), PROTOCOL_ERROR),
    Case("10.5.1 trailers are too large", "open", trailers(("x-large", "x" * 100_000)), PROTOCOL_ERROR),
]

IGNORED = [
    Case("4.1 unknown flags", "open", lambda c, n: c.data(n, b"x", 0xF6)),
    Case("4.1 reserved bit of the stream", "open", lambda c, n: word(WINDOW_UPDATE, n + 2**31, 1)),
    Case("5.1 WINDOW_UPDATE when half-closed", "half-closed", lambda c, n: c.grant(n, 1)),
    Case("5.1 WINDOW_UPDATE after the answer", "ended", lambda c, n: c.grant(n, 1)),
    Case("5.1 RST_STREAM after the answer", "ended", lambda c, n: word(RST_STREAM, n, CANCEL)),
    Case("5.1 DATA after our reset", "reset", lambda c, n: c.data(n, b"x")),
    Case("5.1 trailers after our reset", "reset", trailers(("x-token", "known"))),
    Case("5.1 PRIORITY when idle", "idle", lambda c, n: frame(PRIORITY, 0, n + 100, bytes(5))),
    Case("5.1 PRIORITY when closed", "ended", lambda c, n: frame(PRIORITY, 0, n, bytes(5))),
    Case("5.3 HEADERS with a priority", "idle", lambda c, n: depending(c, n, 1)),
    Case("5.4.2 RST_STREAM gets no RST_STREAM", "cancelled", lambda c, n: word(RST_STREAM, n, CANCEL)),
    Case("5.5 unknown frames", "open", lambda c, n: frame(0xA, 0xFF, n, b"x") + frame(0xEE, 0, 0)),
    Case("6.4 an idle stream is not reset", "idle", lambda c, n: frame(PRIORITY, 0, n, bytes(4))),
    Case("6.5.2 unknown setting", "idle", lambda c, n: setting(0x104, 2**32 - 1)),
    Case("6.7 PING with ACK", "idle", lambda c, n: frame(PING, ACK, 0, b"unasked!")),
    Case("6.9 reserved bit of the increment", "open", lambda c, n: word(WINDOW_UPDATE, n, 2**31 + 1)),
    Case("7 unknown error code", "open", lambda c, n: word(RST_STREAM, n, 0xFFFF)),
]

CONNECTION_ERRORS = [
    Case("4.2 HEADERS is too large", "idle", lambda c, n: frame(HEADERS, 4, n, bytes(16385)), FRAME_SIZE_ERROR),
    Case("4.2 SETTINGS is too large", "idle", lambda c, n: frame(SETTINGS, 0, 0, bytes(18000)), FRAME_SIZE_ERROR),
    Case("4.2 no room for the padding's length", "open", lambda c, n: frame(DATA, PADDED, n), FRAME_SIZE_ERROR),
    Case("4.2 no room for the priority", "idle", lambda c, n: frame(HEADERS, 36, n, bytes(4)), FRAME_SIZE_ERROR),
    Case("4.2 GOAWAY is short", "idle", lambda c, n: frame(GOAWAY, 0, 0, bytes(7)), FRAME_SIZE_ERROR),
    Case("4.3 index 0", "idle", lambda c, n: frame(HEADERS, END_HEADERS, n, b"\x80"), COMPRESSION_ERROR),
    Case("4.3 block is cut", "idle", lambda c, n: frame(HEADERS, END_HEADERS, n, b"\x40\x05a"), COMPRESSION_ERROR),
    Case("4.3 endless integer", "idle", lambda c, n: frame(HEADERS, 4, n, b"\xff" * 9000 + b"\1"), COMPRESSION_ERROR),
    Case("4.3 bad block after our reset", "reset", lambda c, n: frame(HEADERS, 5, n, b"\x80"), COMPRESSION_ERROR),
    Case("4.3.1 table is too large", "idle", lambda c, n: frame(HEADERS, 4, n, b"\x3f\xe2\x7f"), COMPRESSION_ERROR),
    Case("5.1 DATA when idle", "idle", lambda c, n: c.data(n, b"x"), PROTOCOL_ERROR),
    Case("5.1 HEADERS after the answer", "ended", request, STREAM_CLOSED),
    Case("5.1 WINDOW_UPDATE when idle", "idle", lambda c, n: word(WINDOW_UPDATE, n, 1), PROTOCOL_ERROR),
    Case("5.1.1 even stream", "idle", lambda c, n: request(c, n + 1), PROTOCOL_ERROR),
    Case("5.1.1 DATA on a low even stream", "open", lambda c, n: c.data(2, b"x"), PROTOCOL_ERROR),
    Case("5.1.1 lower stream", "idle", lambda c, n: request(c, c.next_number()) + request(c, n), PROTOCOL_ERROR),
    Case("5.5 unknown frame in a block", "idle", lambda c, n: unfinished(n) + frame(0xEE, 0, n), PROTOCOL_ERROR),
    Case("6.1 DATA on stream 0", "idle", lambda c, n: c.data(0, b"x"), PROTOCOL_ERROR),
    Case("6.1 padding is too long", "open", lambda c, n: c.data(n, b"\2x", PADDED), PROTOCOL_ERROR),
    Case("6.2 HEADERS on stream 0", "idle", lambda c, n: request(c, 0), PROTOCOL_ERROR),
    Case("6.2 padding is too long", "idle", lambda c, n: frame(HEADERS, 44, n, b"\2" + bytes(6)), PROTOCOL_ERROR),
    Case("6.2 PING in a block", "idle", lambda c, n: unfinished(n) + frame(PING, 0, 0, bytes(8)), PROTOCOL_ERROR),
    Case("6.3 PRIORITY on stream 0", "idle", lambda c, n: frame(PRIORITY, 0, 0, bytes(5)), PROTOCOL_ERROR),
    Case("6.4 RST_STREAM on stream 0", "idle", lambda c, n: word(RST_STREAM, 0, CANCEL), PROTOCOL_ERROR),
    Case("6.4 RST_STREAM when idle", "idle", lambda c, n: word(RST_STREAM, n, CANCEL), PROTOCOL_ERROR),
    Case("6.4 RST_STREAM is short", "open", lambda c, n: frame(RST_STREAM, 0, n, bytes(3)), FRAME_SIZE_ERROR),
    Case("6.5 ACK has a payload", "idle", lambda c, n: frame(SETTINGS, ACK, 0, bytes(6)), FRAME_SIZE_ERROR),
    Case("6.5 SETTINGS on a stream", "open", lambda c, n: frame(SETTINGS, 0, n), PROTOCOL_ERROR),
    Case("6.5 SETTINGS is cut", "idle", lambda c, n: frame(SETTINGS, 0, 0, bytes(5)), FRAME_SIZE_ERROR),
    Case("6.5.2 ENABLE_PUSH of 2", "idle", lambda c, n: setting(2, 2), PROTOCOL_ERROR),
    Case("6.5.2 first window is too large", "idle", lambda c, n: setting(4, 2**31), FLOW_CONTROL_ERROR),
    Case("6.5.2 frame size is too small", "idle", lambda c, n: setting(5, FRAME_BYTES - 1), PROTOCOL_ERROR),
    Case("6.5.2 frame size is too large", "idle", lambda c, n: setting(5, 2**24), PROTOCOL_ERROR),
    Case("6.7 PING on a stream", "open", lambda c, n: frame(PING, 0, n, bytes(8)), PROTOCOL_ERROR),
    Case("6.7 PING is short", "idle", lambda c, n: frame(PING, 0, 0, bytes(7)), FRAME_SIZE_ERROR),
    Case("6.8 GOAWAY on a stream", "open", lambda c, n: frame(GOAWAY, 0, n, bytes(8)), PROTOCOL_ERROR),
    Case("6.9 WINDOW_UPDATE of 0", "idle", lambda c, n: word(WINDOW_UPDATE, 0, 0), PROTOCOL_ERROR),
    Case("6.9 WINDOW_UPDATE is short", "open", lambda c, n: frame(WINDOW_UPDATE, 0, n, bytes(3)), FRAME_SIZE_ERROR),
    Case("6.9.1 window overflows", "idle", lambda c, n: word(WINDOW_UPDATE, 0, WINDOW_MAX) * 2, FLOW_CONTROL_ERROR),
    Case(
        "6.9.2 SETTINGS overflows a window",
        "open",
        lambda c, n: c.grant(n, WINDOW_MAX - c.first_window) + setting(4, c.first_window + 1),
        FLOW_CONTROL_ERROR,
    ),
    Case("6.10 CONTINUATION on stream 0", "idle", lambda c, n: frame(CONTINUATION, END_HEADERS, 0), PROTOCOL_ERROR),
    Case("6.10 CONTINUATION after a block", "open", lambda c, n: frame(CONTINUATION, END_HEADERS, n), PROTOCOL_ERROR),
    Case("6.10 another stream's", "idle", lambda c, n: unfinished(n) + frame(CONTINUATION, 4, 1), PROTOCOL_ERROR),
    Case("8.4 PUSH_PROMISE", "open", lambda c, n: frame(PUSH_PROMISE, 4, n, b"\0\0\0\2\x82"), PROTOCOL_ERROR),
    Case(
        "10.5 endless empty CONTINUATION",
        "idle",
        lambda c, n: unfinished(n) + frame(CONTINUATION, 0, n) * 200,
        ENHANCE_YOUR_CALM,
    ),
    Case(
        "10.5.1 endless full CONTINUATION",
        "idle",
        lambda c, n: unfinished(n) + frame(CONTINUATION, 0, n, b"\x82" * FRAME_BYTES) * 20,
        ENHANCE_YOUR_CALM,
    ),
    Case("10.5.1 a small block expands", "idle", bomb, ENHANCE_YOUR_CALM),
    Case("RFC 8441 3 setting of 2", "idle", lambda c, n: setting(8, 2), PROTOCOL_ERROR),
]


async def stream_in(client: RawClient, state: str) -> int:
    """Bring a new stream into that state, and return its number."""
    if state == "idle":
        return client.next_number()
    if state == "half-closed":
        return await client.ask(head("/hold"))
    if state in ("ended", "reset"):
        number = await (client.ask(head("/")) if state == "ended" else client.ask(without(":method"), 0))
        (await client.result(number)).resets.clear()
        return number
    number = await client.ask(head("/echo", *[("content-length", "5")] * (state == "five")), 0)
    if state == "cancelled":
        await client.send(word(RST_STREAM, number, CANCEL))
    return number
