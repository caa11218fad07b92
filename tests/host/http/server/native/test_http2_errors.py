"""RFC 9113 §5.4 on the native engine: "A stream error is an error related to a specific stream that does not affect
processing of other streams." Every client here has an event stream open.
"""

import pytest

from host.http.server.limits import Limits
from host.http.server.native import http2
from tests.host.http.server import http2_raw as raw
from tests.host.http.server.http2_cases import (
    CONNECTION_ERRORS,
    IGNORED,
    MALFORMED,
    REFUSED,
    STREAM_ERRORS,
    Case,
    stream_in,
)
from tests.host.http.server.http2_raw import END_STREAM, FRAME_BYTES, PREFACE, frame, head, raw_served, setting, word

KNOWN = ("x-token", "known")


@pytest.mark.parametrize("name", MALFORMED)
async def test_a_malformed_request_ends_its_stream_alone(name: str) -> None:
    """§8.1.1: "Malformed requests or responses that are detected MUST be treated as a stream error"."""
    async with raw_served() as (_, client):
        # The next request finds this header in HPACK's table.
        number = await client.ask([*MALFORMED[name], KNOWN] if MALFORMED[name] else [], 0)
        await client.send(client.data(number, b"", END_STREAM))
        await client.check_health()
        assert (client.answers[number].resets, client.answers[number].headers) == ([raw.PROTOCOL_ERROR], {})
        assert client.site.bodies == [b""]


@pytest.mark.parametrize("name", REFUSED)
async def test_a_refused_request_gets_its_status(name: str) -> None:
    fields, status = REFUSED[name]
    async with raw_served() as (_, client):
        found = await client.result(await client.ask([*fields, KNOWN]))
        assert (found.headers[":status"], found.resets) == (status, [])
        await client.check_health()


@pytest.mark.parametrize("case", STREAM_ERRORS + IGNORED, ids=lambda case: case.name)
async def test_frames_end_at_most_their_stream(case: Case) -> None:
    async with raw_served() as (_, client):
        number = await stream_in(client, case.state)
        await client.send(case.frames(client, number))
        await client.check_health()
        assert client.answers[number].resets == ([] if case.code is None else [case.code])
        assert client.site.bodies == [b""], "an app took a broken upload for a complete one"


@pytest.mark.parametrize("case", CONNECTION_ERRORS, ids=lambda case: case.name)
async def test_a_connection_error_ends_the_connection_with_its_code(case: Case) -> None:
    async with raw_served() as (_, client):
        await client.send(case.frames(client, await stream_in(client, case.state)))
        await client.to_end()
        assert [code for _, code in client.goaways] == [case.code]


@pytest.mark.parametrize(
    "preface", [b"PRI * HTTP/1", PREFACE + frame(raw.PING, 0, 0, bytes(8)), PREFACE + frame(raw.SETTINGS, raw.ACK, 0)]
)
async def test_a_wrong_preface_ends_the_connection(preface: bytes) -> None:
    """§3.4: "Clients and servers MUST treat an invalid connection preface as a connection error"."""
    async with raw_served(preface=preface) as (_, client):
        await client.to_end()
        assert client.goaways == [(0, raw.PROTOCOL_ERROR)]


async def test_data_beyond_the_window_of_the_connection_ends_it() -> None:
    async with raw_served(Limits(http2_streams_max=1), PREFACE + frame(raw.SETTINGS, 0, 0)) as (_, client):
        await client.ping()
        number = await client.ask(head("/hold"), 0)
        await client.send(*[client.data(number, bytes(FRAME_BYTES))] * 32, client.data(number, b"x"))
        await client.to_end()
        assert client.goaways == [(number, raw.FLOW_CONTROL_ERROR)]


async def test_streams_over_the_limit_are_refused_and_can_be_sent_again() -> None:
    """§5.1.2: exceeding the limit is "a stream error of type PROTOCOL_ERROR or REFUSED_STREAM"."""
    async with raw_served(Limits(http2_streams_max=10)) as (_, client):
        numbers = [client.next_number() for _ in range(500)]
        await client.send(*[client.headers(number, head("/echo", ("x-token", str(number)))) for number in numbers])
        await client.send(*[client.data(number, b"x", END_STREAM) for number in numbers])
        results = [await client.result(number) for number in numbers]
        assert [found.headers["x-token"] for found in results[:9]] == list(map(str, numbers[:9]))
        assert [found.resets for found in results] == [[]] * 9 + [[raw.REFUSED_STREAM]] * 491
        await client.check_health()
        assert client.site.bodies == [b"x"] * 9 + [b""]


async def test_streams_that_are_cancelled_at_once_leave_room_for_the_next_request() -> None:
    async with raw_served(Limits(http2_streams_max=10)) as (_, client):
        *numbers, last = [client.next_number() for _ in range(50)]
        cancelled = [client.headers(n, head("/hold")) + word(raw.RST_STREAM, n, raw.CANCEL) for n in numbers]
        await client.send(*cancelled, client.headers(last, head("/"), END_STREAM))
        assert (await client.result(last)).body == b"ok"


async def test_apps_that_outlive_their_streams_have_a_limit() -> None:
    async with raw_served(Limits(http2_streams_max=2)) as (_, client):
        results = [await client.result(await client.ask(head("/linger"))) for _ in range(4)]
        assert [found.resets for found in results] == [[], [], [], [raw.REFUSED_STREAM]]
        await client.check_events()


@pytest.mark.parametrize("way", ["malformed", "cancelled", "too long", "too large", "unread", "padding"])
async def test_dropped_data_is_given_back_to_the_window_of_the_connection(way: str) -> None:
    """§6.9: a receiver "MUST always account for its contribution against the connection flow-control window"."""
    more = {"malformed": [("connection", "close")], "too long": [("content-length", "20000")]}.get(way, [])
    async with raw_served(Limits(http2_streams_max=20)) as (_, client):
        window_bytes = client.send_window
        for _ in range(8):
            number = await client.ask(head("/" if way == "unread" else "/hold", *more), 0)
            if way == "padding":
                await client.send(*[client.data(number, b"\xff" + bytes(255), raw.PADDED) for _ in range(400)])
            else:
                size = FRAME_BYTES + (way == "too large")
                await client.send(*[client.data(number, bytes(size)) for _ in range(8)])
            await client.send(word(raw.RST_STREAM, number, raw.CANCEL))
        await client.until(lambda: client.send_window > window_bytes - client.settings[4] // 2)
        await client.check_health()
        assert client.send_window <= window_bytes


@pytest.mark.parametrize("way", ["cancelled", "malformed", "provoked"])
async def test_resets_have_one_limit_whoever_sends_them(way: str, monkeypatch: pytest.MonkeyPatch) -> None:
    """§10.5: "An endpoint SHOULD track the use of these features and set limits on their use"."""
    monkeypatch.setattr(http2, "RESETS_PER_S", 0)
    fields = head("/hold", *[("connection", "close")] * (way == "malformed"))
    kind, value = (raw.RST_STREAM, raw.CANCEL) if way == "cancelled" else (raw.WINDOW_UPDATE, int(way != "provoked"))
    async with raw_served(Limits(http2_streams_max=1000)) as (_, client):

        async def waste(count: int) -> None:
            numbers = [client.next_number() for _ in range(count)]
            await client.send(*[client.headers(number, fields) + word(kind, number, value) for number in numbers])

        await waste(1000)
        await client.ping()
        await client.check_events()
        await waste(1)
        await client.to_end()
        assert [code for _, code in client.goaways] == [raw.ENHANCE_YOUR_CALM]


async def test_huge_header_blocks_count_as_resets(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(http2, "RESETS_MAX", 10)
    async with raw_served() as (_, client):
        await client.ask(head("/", ("x-large", "x" * 200_000)))
        await client.to_end()
        assert [code for _, code in client.goaways] == [raw.ENHANCE_YOUR_CALM]


async def test_empty_and_padded_frames_do_not_end_an_upload() -> None:
    async with raw_served() as (_, client):
        number = await client.ask(head("/echo", ("content-length", "2"), ("te", "trailers")), 0)
        for payload, flags in ((b"", 0), (b"a", 0), (b"\2\0\0", raw.PADDED), (b"\1b\0", raw.PADDED)):
            await client.send(client.data(number, payload, flags))
            await client.check_health()
        await client.send(client.headers(number, [KNOWN], END_STREAM))
        assert (await client.result(number)).body == b"ab"


async def test_padding_is_given_back_to_the_window_of_its_stream() -> None:
    async with raw_served() as (_, client):
        number = await client.ask(head("/echo"), 0)
        await client.send(*[client.data(number, b"\xff" + bytes(255), raw.PADDED)] * (client.settings[4] // 256))
        await client.ping()
        assert client.answers[number].granted_bytes > client.settings[4] // 2


async def test_the_refusal_of_a_head_request_has_no_body() -> None:
    async with raw_served() as (_, client):
        found = await client.result(await client.ask(head("/#", method="HEAD")))
        assert (found.headers[":status"], found.body) == ("400", b"")


async def test_many_pieces_of_a_cookie_are_one_header_and_large_headers_pass_both_ways() -> None:
    pieces = [f"c{number}={'~' * 80}" for number in range(200)]
    async with raw_served() as (_, client):
        found = await client.result(await client.ask(head("/echo", *[("cookie", piece) for piece in pieces])))
        await client.ping()
        assert found.headers["cookie"] == "; ".join(pieces)


@pytest.mark.parametrize("sizes", [(0,), (100, 100), (0, 4096), (2**32 - 1,)])
async def test_answers_keep_to_the_header_table_of_the_client(sizes: tuple[int, ...]) -> None:
    async with raw_served() as (_, client):
        await client.check_health()
        await client.send(*[setting(1, size) for size in sizes])
        client.decoder.max_allowed_table_size = min(4096, *sizes)
        await client.check_health()
        await client.check_health()


async def test_a_window_that_settings_make_negative_holds_the_answer_back() -> None:
    """§6.9.2: "A sender MUST track the negative flow-control window"."""
    async with raw_served() as (_, client):
        await client.send(client.grant(0, 2**20))
        client.is_granting = False
        number = await client.ask(head("/big"))
        found = client.answers[number]
        await client.until(lambda: not found.receive_window)
        found.receive_window -= 65535 - 1000
        await client.send(setting(4, 1000), client.grant(number, 65535))
        await client.until(lambda: not found.receive_window)
        await client.check_health()
        found.receive_window += 2**20 - 1000
        await client.send(setting(4, 2**20))
        assert (await client.result(number)).body == raw.BIG
