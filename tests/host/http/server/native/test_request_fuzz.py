"""The request parser under fuzz: any split of the bytes gives the same requests, and garbage gives a refusal."""

from typing import Any

import pytest
from hypothesis import example, given, settings
from hypothesis import strategies as st

from host.http.server.limits import Limits
from host.http.server.native.request import HEAD_SLICE_BYTES, Refusal, RequestParser
from tests.examples import examples
from tests.host.http.server.native.kit import CORPUS, cut, requests


def parsed(pieces: list[bytes], limits: Limits | None = None) -> tuple[list[Any], int | None]:
    """What becomes of bytes that come in these pieces: the requests with their bodies, and the status of the fault."""
    parser = RequestParser(limits or Limits())
    requests = []
    for piece in pieces:
        if parser.fault is not None:
            break
        rest = piece
        while rest:
            parser.advance(rest)
            assert len(parser.pending) < len(rest)
            rest = bytes(parser.pending)
            while parser.ready:
                request = parser.ready.popleft()
                requests.append(request)
                if request.has_upgrade:
                    parser.ignore_upgrade(request)
    return (
        [
            (found.method, found.target, found.http_version, found.headers, b"".join(found.parts), found.is_complete)
            for found in requests
        ],
        parser.fault.status if parser.fault is not None else None,
    )


@given(st.lists(requests(), min_size=1, max_size=4), st.lists(st.integers(0, 1000), max_size=20))
@settings(max_examples=examples(200), deadline=None)
def test_correct_requests_are_the_same_however_they_are_split(sent: list[bytes], places: list[int]) -> None:
    data = b"".join(sent)
    whole, fault = parsed([data])
    assert fault is None
    assert len(whole) == len(sent)
    assert all(is_complete for *_, is_complete in whole)
    assert parsed(cut(data, places)) == (whole, None)


@pytest.mark.parametrize("data", CORPUS)
def test_every_request_of_the_table_is_the_same_byte_by_byte(data: bytes) -> None:
    assert parsed([bytes([byte]) for byte in data]) == parsed([data])


@given(st.binary(max_size=200), st.sampled_from(CORPUS), st.lists(st.integers(0, 1000), max_size=8))
@example(b"\r\n" * 100, CORPUS[0], [])
@settings(max_examples=examples(300), deadline=None)
def test_garbage_in_a_request_neither_crashes_nor_depends_on_the_split(
    garbage: bytes, data: bytes, places: list[int]
) -> None:
    for start in [place % (len(data) + 1) for place in places] or [0]:
        spoilt = data[:start] + garbage + data[start:]
        found, fault = parsed([spoilt])
        # Bytes of an unfinished body are not compared: their parts are the same, joined.
        assert parsed([bytes([byte]) for byte in spoilt]) == (found, fault)
        assert fault is None or 400 <= fault <= 505


def test_a_flood_of_pipelined_requests_becomes_few_objects_at_a_time() -> None:
    tiny = b"GET / HTTP/1.0\r\nConnection: keep-alive\r\n\r\n"
    parser = RequestParser(Limits())
    parser.advance(tiny * 1500)
    assert len(parser.ready) <= HEAD_SLICE_BYTES / len(tiny)


@pytest.mark.parametrize(
    ("endless", "status"),
    [
        (b"\r\n", 431),
        (b"GET / HTTP/1.1\r\nX: " + b"v" * 5000, 431),
        (b"GET / HTTP/1.1\r\nX:" + b" " * 5000, 431),
        (b"GET / HTTP/1.1\r\n" + b"a:\r\n" * 2000, 431),
        (b"GET /" + b"a" * 5000, 414),
    ],
)
def test_a_head_that_never_ends_is_refused_at_its_limit(endless: bytes, status: int) -> None:
    limits = Limits(header_bytes_max=4096, target_bytes_max=2048)
    pieces = [endless] * 3000 if len(endless) < 10 else [endless]
    assert parsed(pieces, limits) == ([], status)


def test_a_refusal_says_what_is_wrong() -> None:
    parser = RequestParser(Limits())
    parser.advance(b"GET / HTTP/1.1\r\n\r\n")
    assert isinstance(parser.fault, Refusal)
    assert (parser.fault.status, parser.fault.detail) == (400, "a request has exactly one Host")
