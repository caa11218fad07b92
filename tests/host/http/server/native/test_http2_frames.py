"""The frames of a client are the same wherever the network cuts its bytes."""

from host.http.server.native.http2_frames import FrameReader
from tests.host.http.server import http2_raw as raw
from tests.host.http.server.http2_raw import END_HEADERS, END_STREAM, FRAME_BYTES, PADDED, frame

SENT = b"".join(
    [
        raw.PREFACE,
        frame(raw.SETTINGS, 0, 0),
        frame(raw.HEADERS, PADDED, 1, b"\2ab\0\0"),
        frame(raw.CONTINUATION, 0, 1),
        frame(raw.CONTINUATION, END_HEADERS, 1, b"c"),
        frame(raw.DATA, 0, 1, bytes(FRAME_BYTES + 1)),
        frame(raw.DATA, PADDED | END_STREAM, 1, b"\1d\0"),
    ]
)
# The type, the payload and the size that counts for the windows.
EXPECTED = [(raw.SETTINGS, b"", 0), (raw.HEADERS, b"abc", 3), (raw.DATA, b"", FRAME_BYTES + 1), (raw.DATA, b"d", 3)]


def read(*parts: bytes) -> list[tuple[int, bytes, int]]:
    reader = FrameReader(FRAME_BYTES)
    return [(found.kind, found.payload, found.size) for part in parts for found in reader.read(part)]


def test_bytes_that_come_one_at_a_time_give_the_same_frames() -> None:
    assert read(*[bytes([byte]) for byte in SENT]) == EXPECTED


def test_one_cut_anywhere_gives_the_same_frames() -> None:
    for at in [*range(100), *range(len(SENT) - 100, len(SENT) + 1)]:
        assert read(SENT[:at], SENT[at:]) == EXPECTED
