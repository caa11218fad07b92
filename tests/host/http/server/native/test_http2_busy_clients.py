"""Clients that keep the rules and ask for much, such as a proxy, keep their connection on the native engine."""

import pytest

from host.descriptors import Receive, Scope, Send
from host.http.server.limits import Limits
from host.http.server.native import http2
from tests.host.http.server import http2_raw as raw
from tests.host.http.server.http2_raw import (
    END_STREAM,
    FRAME_BYTES,
    PREFACE,
    Site,
    frame,
    head,
    raw_served,
    setting,
    word,
)
from tests.host.http.serving import CERTIFICATE, serving

GREETING = PREFACE + frame(raw.SETTINGS, 0, 0)


@pytest.fixture
def few_resets(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(http2, "RESETS_MAX", 10)
    monkeypatch.setattr(http2, "RESETS_PER_S", 0)


async def test_a_burst_before_our_settings_loses_only_the_streams_over_the_limit() -> None:
    """§6.5.2: "Initially, there is no limit to this value"."""
    async with raw_served(Limits(http2_streams_max=10), b"") as (_, client):
        numbers = [client.next_number() for _ in range(1500)]
        await client.send(GREETING, *[client.headers(number, head("/echo")) for number in numbers])
        await client.send(*[client.data(number, b"x", END_STREAM) for number in numbers])
        results = [await client.result(number) for number in numbers]
        assert [found.body for found in results[:10]] == [b"x"] * 10
        assert [found.resets for found in results[10:]] == [[raw.REFUSED_STREAM]] * 1490


@pytest.mark.usefixtures("few_resets")
async def test_a_client_may_close_any_number_of_event_streams() -> None:
    async with raw_served() as (_, client):
        numbers = [await client.ask(head("/events")) for _ in range(30)]
        await client.until(lambda: all(client.answers[number].body for number in numbers))
        await client.send(*[word(raw.RST_STREAM, number, raw.CANCEL) for number in numbers])
        await client.check_health()


@pytest.mark.usefixtures("few_resets")
async def test_each_answer_makes_up_for_one_cancelled_request() -> None:
    async with raw_served() as (_, client):

        async def cancel(count: int) -> None:
            for _ in range(count):
                await client.send(word(raw.RST_STREAM, await client.ask(head("/hold")), raw.CANCEL))

        for _ in range(30):
            await cancel(1)
            await client.check_health()
        # Answers cannot be saved up for a flood.
        for _ in range(30):
            await client.check_health()
        await cancel(11)
        await client.to_end()
        assert [code for _, code in client.goaways] == [raw.ENHANCE_YOUR_CALM]


async def test_streams_take_turns_at_the_window_of_the_connection() -> None:
    async with raw_served(preface=PREFACE + setting(4, 2**30)) as (_, client):
        client.first_window = 2**30
        client.is_granting = False
        await client.ask(head("/big"))
        await client.until(lambda: not client.receive_window)
        answers = [client.answers[await client.ask(head(path))] for path in [*["/big"] * 5, "/events", *["/big"] * 5]]
        await client.until(lambda: all(found.headers for found in answers))
        for _ in answers:
            await client.send(client.grant(0, FRAME_BYTES))
            await client.until(lambda: not client.receive_window)
        assert all(found.body for found in answers)


async def test_the_headers_of_an_answer_lose_the_white_space_around_their_values() -> None:
    """§8.2.1 forbids it, and some clients end the connection for it. HTTP/1.1 allows it."""

    class Spacious(Site):
        async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
            await send({"type": "http.response.start", "status": 200, "headers": [(b"X-Name", b" a b\t")]})
            await send({"type": "http.response.body"})

    site = Spacious()
    async with (
        serving(site, None, engine_name="native", tls=CERTIFICATE) as server,
        raw.raw_connected(server, site, GREETING) as client,
    ):
        assert (await client.result(await client.ask(head("/")))).headers["x-name"] == "a b"
