"""What the dispatcher refuses or adds, over an engine in memory: limits, security, and origins."""

import contextlib
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

import pytest
import trio
import trio.lowlevel
import trio.testing

from host.asgi import EventStream, Response
from host.base.errors import HttpProblem
from host.descriptors import Mount, Page, Receive, Scope, Send
from host.http.dispatcher import CLOCK_S, Dispatcher
from host.http.guards.security import Policy
from host.http.pages.rendering import Pages
from host.http.server.limits import Limits
from tests.host.http.dispatcher_kit import FOREIGN, JSON, OWN, Crashes, dispatcher, endless, named, raising, reader
from tests.host.http.memory import ask, exchange
from tests.host.http.serving import GET, every_engine, serving

# Limits


async def test_sizes_beyond_their_limits_are_refused() -> None:
    limits = Limits(header_count_max=5, target_bytes_max=20, body_bytes_max=10)
    made = dispatcher(
        Mount("/api", reader),
        Mount("/small", reader, body_bytes_max=5),
        Mount("/none", reader, body_bytes_max=0),
        limits=limits,
    )
    many = [(b"x-%d" % number, b"") for number in range(5)]
    assert (await ask(made, "GET", "/api", *many)).status == 431
    assert (await ask(made, "GET", "/api", *many[:4])).status == 200
    assert (await ask(made, "GET", "/api/" + "x" * 16)).status == 414
    assert (await ask(made, "GET", "/api", query=b"x" * 17)).status == 414
    for path, size, status in [
        ("/api", b"10", 200),
        ("/api", b"11", 413),
        ("/small", b"6", 413),
        ("/none", b"1", 413),
        ("/api", b"1" * 19, 413),
        ("/api", b"-1", 400),
        ("/api", b"x", 400),
    ]:
        assert (await ask(made, "POST", path, JSON, (b"content-length", size))).status == status, (path, size)


@every_engine
async def test_a_body_with_two_lengths_is_refused_and_ends_its_connection(engine_name: str) -> None:
    """RFC 9112 §6.1: "the server MUST close the connection after responding to such a request"."""
    request = (
        b"POST /%b HTTP/1.1\r\nHost: localhost\r\nContent-Length: 5\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n"
    )
    async with serving(dispatcher(Mount("/api", reader)), engine_name=engine_name) as server:
        for path in (b"api", b"nowhere"):
            async with await server.connect() as peer:
                await peer.send(request % path + GET % b"api")
                received = await peer.to_end()
                assert received.startswith(b"HTTP/1.1 400")
                assert received.count(b"HTTP/1.1") == 1


@pytest.mark.parametrize(
    ("headers", "http_version"), [([(b"transfer-encoding", b"chunked")], "1.1"), ([], "2")], ids=["chunked", "HTTP/2"]
)
@pytest.mark.parametrize(("chunks", "status"), [([b"12345", b"67890"], 200), ([b"12345", b"67890", b"1"], 413)])
async def test_a_body_without_a_length_is_limited_as_it_comes(
    headers: list[tuple[bytes, bytes]], http_version: str, chunks: list[bytes], status: int
) -> None:
    made = dispatcher(Mount("/api", reader), limits=Limits(body_bytes_max=10))
    got = await ask(made, "POST", "/api", JSON, *headers, chunks=list(chunks), http_version=http_version)
    assert got.status == status


@contextlib.asynccontextmanager
async def clock_of(made: Dispatcher, *, runs: bool) -> AsyncIterator[None]:
    async with trio.open_nursery() as nursery:
        if runs:
            nursery.start_soon(made.run_clock)
            await trio.lowlevel.checkpoint()
        yield
        nursery.cancel_scope.cancel()


@pytest.mark.parametrize("clock_runs", [True, False])
async def test_a_request_that_takes_too_long_is_503(clock_runs: bool, autojump_clock: trio.testing.MockClock) -> None:
    made = dispatcher(Mount("/a", endless), Mount("/b", endless, request_timeout_s=2), limits=Limits(request_s=5))
    async with clock_of(made, runs=clock_runs):
        for path, seconds in (("/a", 5), ("/b", 2)):
            began_s = trio.current_time()
            assert (await ask(made, "GET", path)).status == 503
            late_s = trio.current_time() - began_s - seconds
            assert -1e-9 <= late_s <= (2 * CLOCK_S if clock_runs else 1e-9)
    assert made.statistics()["shop"].timeouts == 2


async def test_requests_are_held_to_their_limits_after_the_clock_has_ended(
    autojump_clock: trio.testing.MockClock,
) -> None:
    made = dispatcher(Mount("/a", endless), limits=Limits(request_s=5))
    with trio.fail_after(100):
        async with clock_of(made, runs=True):
            assert (await ask(made, "GET", "/a")).status == 503
        assert (await ask(made, "GET", "/a")).status == 503


@pytest.mark.parametrize("clock_runs", [True, False])
async def test_a_stream_lasts_beyond_the_request_timeout(
    clock_runs: bool, autojump_clock: trio.testing.MockClock
) -> None:
    async def app(scope: Scope, receive: Receive, send: Send) -> None:
        async with EventStream(scope, receive, send, trio.Event()) as stream:
            await trio.sleep(1000)
            await stream.send("late")

    made = dispatcher(Mount("/api", app))
    async with clock_of(made, runs=clock_runs):
        got = await ask(made, "GET", "/api")
    assert b"data: late" in got.body
    assert got.status == 200


# Security


async def test_every_answer_carries_security_headers_and_the_request_id(tmp_path: Path) -> None:
    (tmp_path / "index.html").write_text("page")
    made = Dispatcher(pages=Pages(tmp_path))
    made.mount("shop", [Page("/page", "Page", tmp_path), Mount("/api", named("api")), Mount("/x", raising(KeyError()))])
    for path in ("/page", "/api", "/x", "/nowhere"):
        got = await ask(made, "GET", path)
        policy = got.headers[b"content-security-policy"].decode()
        assert "frame-ancestors 'none'" in policy
        assert got.headers[b"x-content-type-options"] == b"nosniff"
        assert got.headers[b"referrer-policy"] == b"same-origin"
        assert got.headers[b"x-request-id"] == got.scope["quartet.request_id"].encode()
        if path == "/page":
            for rule in ("default-src 'self'", "base-uri 'none'", "form-action 'self'", "object-src 'none'"):
                assert rule in policy
            assert got.headers[b"cross-origin-opener-policy"] == b"same-origin"
            assert b"camera=(self)" in got.headers[b"permissions-policy"]
        else:
            assert "default-src 'none'" in policy


async def test_an_apps_own_security_header_stands_alone() -> None:
    async def app(scope: Scope, receive: Receive, send: Send) -> None:
        await Response(200, b"", [(b"content-security-policy", b"sandbox")]).send(send)

    got = await ask(dispatcher(Mount("/api", app)), "GET", "/api")
    assert got.headers[b"content-security-policy"] == b"sandbox"
    assert got.headers[b"x-content-type-options"] == b"nosniff"


@pytest.mark.parametrize(
    ("given", "is_kept"),
    [(b"abc-1.2_X", True), (b"x" * 64, True), (b"x" * 65, False), (b"a b", False), (b"a\nb", False), (b"", False)],
)
async def test_a_request_id_is_kept_when_it_is_a_plain_word(given: bytes, is_kept: bool) -> None:
    made = dispatcher(Mount("/api", named("api")))
    got = await ask(made, "GET", "/api", (b"x-request-id", given))
    assert (got.headers[b"x-request-id"] == given) is is_kept
    assert (await ask(made, "GET", "/api")).headers[b"x-request-id"] != got.headers[b"x-request-id"]


@pytest.mark.parametrize("method", ["POST", "PUT", "PATCH", "DELETE", "ANYTHING"])
async def test_a_change_by_a_foreign_page_is_403(method: str) -> None:
    made = dispatcher(Mount("/api", named("api")), Mount("/v1", named("v1"), cross_origin=True))
    assert (await ask(made, method, "/api", FOREIGN)).status == 403
    assert (await ask(made, method, "/api", (b"origin", b"null"))).status == 403
    assert (await ask(made, method, "/api", OWN)).status == 200
    assert (await ask(made, method, "/api")).status == 200
    assert (await ask(made, method, "/v1", FOREIGN)).status == 200


async def test_a_read_by_a_foreign_page_is_answered_but_not_readable() -> None:
    got = await ask(dispatcher(Mount("/api", named("api"))), "GET", "/api", FOREIGN)
    assert got.status == 200
    assert b"access-control-allow-origin" not in got.headers


async def test_a_friend_may_read_and_change_and_ask_before() -> None:
    friend = (b"origin", b"https://app.example")
    made = dispatcher(Mount("/api", named("api")), policy=Policy(cors_origins=["https://app.example"]))
    for method in ("GET", "POST"):
        got = await ask(made, method, "/api", friend)
        assert (got.status, got.headers[b"access-control-allow-origin"]) == (200, friend[1])
        assert got.headers[b"vary"] == b"origin"
    asking = (b"access-control-request-method", b"POST")
    before = await ask(made, "OPTIONS", "/api", friend, asking)
    assert (before.status, before.headers[b"access-control-allow-origin"]) == (204, friend[1])
    assert (await ask(made, "OPTIONS", "/api", FOREIGN, asking)).status == 403
    assert (await ask(made, "GET", "/api")).headers[b"vary"] == b"origin"
    # A refusal can be read by a friend's page too.
    made.unmount("shop")
    assert (await ask(made, "GET", "/api", friend)).headers[b"access-control-allow-origin"] == friend[1]


async def test_a_wrong_content_type_is_415_unless_the_mount_takes_it() -> None:
    made = dispatcher(
        Mount("/api", reader),
        Mount("/text", reader, content_types=("text/plain",)),
        Mount("/any", reader, content_types=()),
    )
    form = (b"content-type", b"application/x-www-form-urlencoded")
    text = (b"content-type", b"text/plain;charset=UTF-8")
    for path, header, status in [
        ("/api", form, 415),
        ("/api", text, 415),
        ("/api", JSON, 200),
        ("/text", text, 200),
        ("/text", JSON, 415),
        ("/any", form, 200),
    ]:
        assert (await ask(made, "POST", path, header)).status == status, (path, header)
    assert (await ask(made, "GET", "/api", form)).status == 200


async def test_a_foreign_name_is_421() -> None:
    made = dispatcher(Mount("/api", named("api")))
    assert (await ask(made, "GET", "/api", host=(b"host", b"evil.example"))).status == 421
    assert (await ask(made, "GET", "/api", host=None)).status == 200


# WebSockets


async def echo(scope: Scope, receive: Receive, send: Send) -> None:
    assert (await receive())["type"] == "websocket.connect"
    await send({"type": "websocket.accept"})
    await receive()


async def test_a_websocket_checks_origin_host_and_mount() -> None:
    made = dispatcher(Mount("/ws", echo), Mount("/v1", echo, cross_origin=True))
    for path, headers, status in [
        ("/ws", [FOREIGN], 403),
        ("/ws", [(b"origin", b"null")], 403),
        ("/nowhere", [], 404),
    ]:
        refused = await ask(made, "WEBSOCKET", path, *headers)
        assert refused.messages[0]["type"] == "websocket.http.response.start"
        assert refused.status == status
        assert refused.headers[b"content-type"] == b"application/problem+json"
    assert (await ask(made, "WEBSOCKET", "/ws", host=(b"host", b"evil.example"))).status == 421
    made.unmount("shop")
    assert (await ask(made, "WEBSOCKET", "/ws")).status == 503


@pytest.mark.parametrize(("path", "headers"), [("/ws", []), ("/ws", [OWN]), ("/v1", [FOREIGN])])
async def test_a_websocket_of_our_own_page_or_no_browser_is_let_in(path: str, headers: list[Any]) -> None:
    made = dispatcher(Mount("/ws", echo), Mount("/v1", echo, cross_origin=True))
    asked = exchange("WEBSOCKET", path, *headers)
    asked.left.set()
    await made(asked.scope, asked.receive, asked.send)
    assert [message["type"] for message in asked.messages] == ["websocket.accept"]


async def test_a_websocket_is_refused_by_a_close_where_the_engine_knows_no_better() -> None:
    asked = exchange("WEBSOCKET", "/ws", FOREIGN)
    del asked.scope["extensions"]
    await dispatcher(Mount("/ws", echo))(asked.scope, asked.receive, asked.send)
    assert asked.messages == [{"type": "websocket.close", "code": 1000}]


async def test_a_websocket_that_crashes_is_closed_with_1011_or_refused() -> None:
    async def late(scope: Scope, receive: Receive, send: Send) -> None:
        await send({"type": "websocket.accept"})
        raise KeyError("x")

    crashes = Crashes()
    made = dispatcher(
        Mount("/late", late),
        Mount("/early", raising(KeyError("x"))),
        Mount("/no", raising(HttpProblem(409))),
        on_crash=crashes.note,
    )
    assert (await ask(made, "WEBSOCKET", "/late")).messages[-1]["code"] == 1011
    assert (await ask(made, "WEBSOCKET", "/early")).status == 500
    assert (await ask(made, "WEBSOCKET", "/no")).status == 409
    assert len(crashes) == 2
    assert made.statistics()["shop"].websockets == 0
