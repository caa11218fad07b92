"""Event streams of plugins: how they end, what they say when nothing happens, and who may write."""

import json

import pytest
import trio
import trio.testing

from host.asgi import EventStream, encode_event
from host.base.errors import ServiceUnavailable
from tests.host.asgi_peer import Peer, http_scope


def test_encode_event_writes_the_fields_of_the_standard() -> None:
    assert encode_event({"a": 1}, event="progress", id="7", retry_ms=5) == (
        b'event: progress\nid: 7\nretry: 5\ndata: {"a":1}\n\n'
    )
    assert encode_event("two\r\nlines\rand more") == b"data: two\ndata: lines\ndata: and more\n\n"
    assert encode_event(b"") == b"data: \n\n"
    for forged in ({"event": "a\nid: 9"}, {"id": "a\0"}):
        with pytest.raises(ValueError, match="line breaks"):
            encode_event("x", **forged)  # type: ignore[arg-type]


@pytest.fixture
def peer() -> Peer:
    return Peer()


async def test_event_stream_ended_by_the_app_is_complete(peer: Peer) -> None:
    async with EventStream(http_scope(last_event_id="41"), peer.receive, peer.send, trio.Event()) as stream:
        assert stream.last_event_id == "41"
        await stream.send("hello", id="42")
        await stream.comment("a\nb")
    assert stream.ended_by == "app"
    assert peer.headers[b"content-type"] == b"text/event-stream"
    assert peer.body == b"retry: 1000\n\nid: 42\ndata: hello\n\n: a b\n\n"
    assert peer.is_complete


async def test_event_stream_of_a_client_that_leaves_cancels_the_block(peer: Peer) -> None:
    async with EventStream(http_scope(), peer.receive, peer.send, trio.Event()) as stream:
        peer.left.set()
        await trio.sleep_forever()
    assert stream.ended_by == "client"
    assert not peer.is_complete


async def test_event_stream_says_bye_when_draining(peer: Peer) -> None:
    draining = trio.Event()
    async with EventStream(http_scope(), peer.receive, peer.send, draining, retry_ms=250) as stream:
        await stream.send("one")
        draining.set()
        await trio.sleep_forever()
    assert stream.ended_by == "drain"
    assert peer.body.endswith(b'data: one\n\nevent: bye\nretry: 250\ndata: {"reason":"draining"}\n\n')
    assert peer.is_complete


async def test_event_stream_lets_the_apps_error_through_unwrapped(peer: Peer) -> None:
    with pytest.raises(ServiceUnavailable):
        async with EventStream(http_scope(), peer.receive, peer.send, trio.Event()):
            raise ServiceUnavailable("redis is away")
    assert not peer.is_complete


async def test_event_stream_lets_an_outer_cancellation_through(peer: Peer) -> None:
    with trio.CancelScope() as scope:
        async with EventStream(http_scope(), peer.receive, peer.send, trio.Event()):
            scope.cancel()
            await trio.sleep_forever()
    assert scope.cancelled_caught


async def test_event_stream_fills_silence_with_comments(peer: Peer, autojump_clock: trio.testing.MockClock) -> None:
    async with EventStream(http_scope(), peer.receive, peer.send, trio.Event(), heartbeat_s=10) as stream:
        await trio.sleep(9)
        await stream.send("x")
        await trio.sleep(9)
        assert peer.body.count(b":\n\n") == 0
        await trio.sleep(12)
        assert peer.body.count(b":\n\n") == 2


async def test_event_stream_never_mixes_two_writers(peer: Peer) -> None:
    async with (
        EventStream(http_scope(), peer.receive, peer.send, trio.Event()) as stream,
        trio.open_nursery() as nursery,
    ):
        for number in range(20):
            nursery.start_soon(stream.send, {"n": number})
    events = peer.body.split(b"\n\n")[1:-1]
    assert sorted(json.loads(event.removeprefix(b"data: "))["n"] for event in events) == list(range(20))
