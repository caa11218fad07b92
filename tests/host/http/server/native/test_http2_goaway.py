"""RFC 9113 §6.8 on the native engine: "GOAWAY allows an endpoint to gracefully stop accepting new streams while still
finishing processing of previously established streams."
"""

import pytest
import trio.testing

from host.http.server.limits import Limits
from host.http.server.native import http2
from tests.host.http.server import http2_raw as raw
from tests.host.http.server.http2_raw import END_STREAM, FRAME_BYTES, PREFACE, RawClient, frame, head, raw_served, word
from tests.host.http.serving import Server

either_side = pytest.mark.parametrize("side", ["client", "server"])
GREETING = PREFACE + frame(raw.SETTINGS, 0, 0)
# Only the GOAWAY can end a connection within a test.
PATIENT = Limits(keep_alive_s=600, header_read_s=600, grace_s=600)


async def go_away(side: str, server: Server, client: RawClient) -> None:
    await client.ping()
    if side == "client":
        await client.send(raw.goaway())
    else:
        server.drain.set()
        await client.until(lambda: client.goaways)


@either_side
async def test_running_streams_finish_and_then_the_connection_closes(side: str) -> None:
    async with raw_served(PATIENT) as (server, client):
        client.is_granting = False
        download, upload, held = [await client.ask(head(path), 0) for path in ("/big", "/echo", "/hold")]
        await client.until(lambda: not client.receive_window)
        await go_away(side, server, client)
        await client.ping()
        await client.send(word(raw.RST_STREAM, held, raw.CANCEL), client.grant(0, 65535), client.grant(download, 65535))
        client.is_granting = True
        assert (await client.result(download)).body == raw.BIG
        # More than the stream's window.
        for sent_bytes in range(0, 40 * FRAME_BYTES, FRAME_BYTES):
            await client.until(lambda at=sent_bytes: at < client.settings[4] + client.answers[upload].granted_bytes)
            await client.send(client.data(upload, bytes(FRAME_BYTES)))
        await client.send(client.data(upload, b"", END_STREAM))
        assert (await client.result(upload)).body == bytes(40 * FRAME_BYTES)
        await client.check_events()
        await client.check_events(b"")
        await client.to_end()
        assert client.answers[client.watched].has_ended
        assert client.goaways == [(held, raw.NO_ERROR)]


async def test_a_request_right_behind_the_goaway_of_its_client_is_answered() -> None:
    async with raw_served(PATIENT, GREETING) as (_, client):
        await client.send(raw.goaway(), client.headers(client.next_number(), head("/"), END_STREAM))
        await client.to_end()
        assert (client.answers[1].body, client.goaways) == (b"ok", [(1, raw.NO_ERROR)])


async def test_a_goaway_closes_an_idle_connection() -> None:
    async with raw_served(PATIENT, GREETING + raw.goaway()) as (_, client):
        await client.to_end()
        assert client.goaways == [(0, raw.NO_ERROR)]


async def test_a_goaway_with_an_error_ends_the_running_streams() -> None:
    async with raw_served(PATIENT) as (_, client):
        await client.send(raw.goaway(raw.INTERNAL_ERROR))
        await client.to_end()
        assert not client.answers[client.watched].has_ended


async def test_an_error_during_the_drain_names_no_later_stream() -> None:
    """§6.8: "Endpoints MUST NOT increase the value they send in the last stream identifier"."""
    async with raw_served(PATIENT) as (server, client):
        await go_away("server", server, client)
        assert (await client.result(await client.ask(head("/")))).resets == [raw.REFUSED_STREAM]
        await client.send(word(raw.WINDOW_UPDATE, 0, 0))
        await client.to_end()
        assert client.goaways == [(1, raw.NO_ERROR), (1, raw.PROTOCOL_ERROR)]


@either_side
async def test_a_client_that_reads_late_gets_the_end_of_the_last_answer(
    side: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Its WINDOW_UPDATE frames must not meet a closed socket, whose reset would destroy the rest."""
    monkeypatch.setattr(http2, "LINGER_S", 60, raising=False)
    async with raw_served(PATIENT, GREETING) as (server, client):
        number = await client.ask(head("/echo"), 0)
        await go_away(side, server, client)
        await client.send(*[client.data(number, bytes(15000)) for _ in range(4)], client.data(number, b"", END_STREAM))
        await server.until(lambda _: bool(client.site.bodies))
        await trio.testing.wait_all_tasks_blocked(0.05)
        await client.to_end()
        assert client.answers[number].body == bytes(60000)
        await client.stream.aclose()
        await server.until(lambda counts: counts.open_connections == 0)


async def test_a_client_that_never_closes_does_not_hold_the_connection(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(http2, "LINGER_S", 0.05, raising=False)
    async with raw_served(PATIENT, GREETING + raw.goaway()) as (server, _):
        await server.until(lambda counts: counts.open_connections == 0)
