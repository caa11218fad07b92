"""Realtime sessions through the gateway, with OpenAI's own client and with a browser's way of showing a key."""

import json
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, suppress
from functools import partial
from pathlib import Path
from typing import Any

import httpx
import pytest
import trio
from openai import OpenAI
from structlog.testing import capture_logs
from trio_websocket import ConnectionClosed, WebSocketConnection, open_websocket_url, wrap_client_stream
from websockets.exceptions import ConnectionClosed as WebsocketClosed
from websockets.sync.client import connect
from wsproto import ConnectionType, WSConnection
from wsproto.events import AcceptConnection, Ping

from tests.admin import TOKEN
from tests.plugins.gateway.keys.kit import make
from tests.plugins.gateway.kit import AS_ADMIN, House, open_house
from tests.plugins.gateway.realtime_kit import SimulatedRealtime, provider, section
from tests.waiting import eventually

ADMIN = [(b"x-admin-token", TOKEN.encode())]
KEY_PROTOCOL = "openai-insecure-api-key."


def address(house: House, query: str = "model=voice") -> str:
    return f"{house.url.replace('http', 'ws', 1)}/v1/realtime?{query}"


def talk(url: str, key: str) -> list[str]:
    """A conversation by OpenAI's client, in a thread."""
    client = OpenAI(base_url=f"{url}/v1", api_key=key)
    seen: list[str] = []
    with client.realtime.connect(model="voice") as connection:
        for event in connection:
            seen.append(event.type)
            if event.type == "session.created":
                connection.response.create()
            if event.type == "response.done":
                return seen
    return seen


async def test_openais_client_talks_to_the_provider_and_its_key_is_billed(tmp_path: Path) -> None:
    simulated = SimulatedRealtime()
    async with provider(simulated) as url, open_house(tmp_path, **section(tmp_path, url)) as house:
        key = await make(house, "alice", budget_usd=1)
        seen = await trio.to_thread.run_sync(talk, house.url, key)
        assert seen == ["session.created", "response.output_text.delta", "response.done"]
        path, headers = simulated.requests[0]
        assert path == "/v1/realtime?model=m"
        assert headers[b"authorization"] == b"Bearer sk-provider"
        await eventually(lambda: simulated.ended != [])
        await house.settled()
        (line,) = (await house.http.get("/api/gateway/usage")).json()["lines"]
        assert (line["key"], line["model"], line["input_tokens"], line["output_tokens"]) == ("alice", "p0/m", 20, 10)
        assert line["cost_usd"] == pytest.approx(20 * 4e-6 + 10 * 16e-6)
        logged = (await house.http.get("/api/gateway/requests")).json()["requests"][0]
        assert (logged["endpoint"], logged["status"], logged["key"]) == ("realtime", 200, "alice")
        assert logged["output_tokens"] == 10


async def test_a_configured_beta_and_the_clients_arrive_in_one_header(tmp_path: Path) -> None:
    simulated = SimulatedRealtime()
    async with provider(simulated) as url:
        config = section(tmp_path, url)
        config["providers"]["p0"]["headers"] = {"OpenAI-Beta": "realtime=v1", "OpenAI-Safety-Identifier": "team"}
        asked = [(b"openai-beta", b"other=v2"), (b"openai-safety-identifier", b"user")]
        async with (
            open_house(tmp_path, **config) as house,
            open_websocket_url(address(house), extra_headers=asked + ADMIN),
        ):
            _, headers = simulated.requests[0]
    assert (headers[b"openai-beta"], headers[b"openai-safety-identifier"]) == (b"realtime=v1,other=v2", b"team")


async def test_a_provider_that_refuses_the_session_is_followed_by_the_next(tmp_path: Path) -> None:
    away, there = SimulatedRealtime(refuses=503), SimulatedRealtime()
    async with provider(away) as first, provider(there) as second:
        async with open_house(tmp_path, **section(tmp_path, first, second)) as house:
            async with open_websocket_url(address(house), extra_headers=ADMIN) as socket:
                assert json.loads(await socket.get_message())["type"] == "session.created"
            assert (len(away.requests), len(there.requests)) == (1, 1)
        async with open_house(tmp_path, **section(tmp_path, first)) as house:
            assert (await refused_handshake(house, "model=voice")).status_code == 503


async def test_a_providers_ping_that_crosses_the_close_is_no_error(tmp_path):
    async def serve(stream):
        server = WSConnection(ConnectionType.SERVER)
        while not list(server.events()):
            server.receive_data(await stream.receive_some())
        await stream.send_all(server.send(AcceptConnection()))
        await stream.receive_some()
        await stream.send_all(server.send(Ping()))
        with suppress(trio.BrokenResourceError):
            await stream.receive_some()

    async with trio.open_nursery() as nursery:
        (listener,) = await nursery.start(partial(trio.serve_tcp, serve, 0, host="127.0.0.1"))
        url = f"http://127.0.0.1:{listener.socket.getsockname()[1]}/v1"
        async with open_house(tmp_path, **section(tmp_path, url)) as house:
            with capture_logs() as logs, trio.fail_after(30):
                async with open_websocket_url(address(house), extra_headers=ADMIN):
                    pass
                while not (await house.http.get("/api/gateway/requests")).json()["requests"]:
                    await house.settled()
        nursery.cancel_scope.cancel()
    assert [line for line in logs if line["log_level"] == "error"] == []


async def test_a_browser_shows_its_key_in_a_subprotocol(tmp_path: Path) -> None:
    simulated = SimulatedRealtime()
    async with provider(simulated) as url, open_house(tmp_path, **section(tmp_path, url)) as house:
        key = await make(house, "alice")
        offered = ["realtime", f"{KEY_PROTOCOL}{key}"]
        async with open_websocket_url(address(house), subprotocols=offered) as socket:
            assert socket.subprotocol == "realtime"
        _, headers = simulated.requests[0]
        assert key.encode() not in b" ".join(headers.values())


async def test_sessions_without_a_good_key_or_model_are_refused_at_the_handshake(tmp_path: Path) -> None:
    simulated = SimulatedRealtime()
    async with provider(simulated) as url, open_house(tmp_path, **section(tmp_path, url)) as house:
        key = await make(house, "alice", models=["voice", "simulated-b/*"])
        good = {"authorization": f"Bearer {key}"}
        for query, headers, status, code in (
            ("model=voice", {}, 401, "invalid_api_key"),
            ("", good, 400, "missing_required_parameter"),
            ("model=voice&deployment=other", good, 400, "unsupported_parameter"),
            ("model=nobody/m", good, 404, "model_not_found"),
            ("model=p0/m", good, 403, "model_not_allowed"),
            ("model=simulated-b/echo", good, 400, "unsupported_endpoint"),
        ):
            refused = await refused_handshake(house, query, **headers)
            assert (refused.status_code, refused.json()["error"]["code"]) == (status, code)
        assert simulated.requests == []


async def test_a_session_ends_with_the_budget_and_with_the_providers_code(tmp_path: Path) -> None:
    simulated = SimulatedRealtime()
    async with provider(simulated) as url, open_house(tmp_path, **section(tmp_path, url)) as house:
        ended = await trio.to_thread.run_sync(last_words, address(house), "test.close", AS_ADMIN)
        assert ended == (4000, "session_expired")
        headers = {"authorization": f"Bearer {await make(house, 'alice', budget_usd=0.000001)}"}
        ended = await trio.to_thread.run_sync(last_words, address(house), "response.create", headers)
        assert ended == (1008, "insufficient_quota")


@asynccontextmanager
async def open_session(house: House, key: str) -> AsyncIterator[WebSocketConnection]:
    """A session that the gateway will close. `open_websocket_url` can leave its socket open in that case."""
    port = int(house.url.rpartition(":")[2])
    async with await trio.open_tcp_stream("127.0.0.1", port) as stream, trio.open_nursery() as nursery:
        headers = [(b"x-api-key", key.encode())]
        yield await wrap_client_stream(nursery, stream, "127.0.0.1", "/v1/realtime?model=voice", extra_headers=headers)
        nursery.cancel_scope.cancel()


async def reply_to(socket: WebSocketConnection, kind: str, **more: Any) -> Any:
    """Send an event and return the next one, apart from the greeting and deltas."""
    await socket.send_message(json.dumps({"type": kind, **more}))
    while True:
        event = json.loads(await socket.get_message())
        if event["type"] not in ("session.created", "response.output_text.delta"):
            return event


async def test_errors_in_a_session_do_not_quote_the_operators_key(tmp_path: Path) -> None:
    async with provider(SimulatedRealtime()) as url, open_house(tmp_path, **section(tmp_path, url)) as house:
        key = await make(house, "alice")
        async with open_session(house, key) as socket:
            assert (await reply_to(socket, "test.fail"))["error"]["message"].endswith("provided: <redacted>")
        assert await trio.to_thread.run_sync(last_words, address(house), "test.fail", {"x-api-key": key}) == (
            3000,
            "<redacted> is wrong",
        )


async def test_the_model_the_limits_and_the_revocation_of_a_key_apply_during_a_session(tmp_path: Path) -> None:
    async with provider(SimulatedRealtime()) as url, open_house(tmp_path, **section(tmp_path, url)) as house:
        key = await make(house, "alice", tokens_per_minute=1)
        async with open_session(house, key) as socket:
            assert (await reply_to(socket, "session.update", session={"model": "other"}))["session"] == {"model": "m"}
            assert (await reply_to(socket, "response.create"))["type"] == "response.done"
            assert (await reply_to(socket, "response.create"))["error"]["code"] == "rate_limit_exceeded"
            await house.http.delete("/api/gateway/keys/alice")
            assert (await reply_to(socket, "session.update", session={}))["error"]["code"] == "invalid_api_key"
            with pytest.raises(ConnectionClosed):
                await socket.get_message()


async def test_a_response_is_billed_when_its_client_leaves_before_the_end(tmp_path: Path) -> None:
    simulated = SimulatedRealtime()
    async with provider(simulated) as url, open_house(tmp_path, **section(tmp_path, url)) as house:
        async with open_websocket_url(address(house), extra_headers=ADMIN) as socket:
            assert (await reply_to(socket, "input_audio_buffer.commit"))["type"] == "response.created"
        await eventually(lambda: simulated.ended != [])
        assert [line["output_tokens"] for line in (await house.http.get("/api/gateway/usage")).json()["lines"]] == [10]


def last_words(url: str, event: str, headers: dict[str, str]) -> tuple[int, str]:
    """Send an event; how the session is closed after it."""
    with connect(url, additional_headers=headers, proxy=None) as socket:
        socket.send(json.dumps({"type": event}))
        with suppress(WebsocketClosed):
            while True:
                socket.recv()
        assert socket.close_code is not None
        return socket.close_code, socket.close_reason or ""


async def refused_handshake(house: House, query: str, **headers: str) -> httpx.Response:
    """The answer to a handshake, by a client that knows no WebSockets."""
    handshake = {"upgrade": "websocket", "connection": "Upgrade", "sec-websocket-version": "13"}
    key = {"sec-websocket-key": "dGhlIHNhbXBsZSBub25jZQ=="}
    return await house.http.get(f"/v1/realtime?{query}", headers={**handshake, **key, **headers})


@pytest.mark.parametrize(
    ("limit", "code"),
    [({"budget_usd": 0.01}, "budget_reserved"), ({"parallel_requests_max": 1}, "rate_limit_exceeded")],
)
async def test_a_session_that_listens_keeps_its_next_response_reserved(tmp_path: Path, limit: Any, code: str) -> None:
    async with (
        provider(SimulatedRealtime()) as url,
        open_house(tmp_path, limits={"wait": 0}, **section(tmp_path, url)) as house,
    ):
        key = await make(house, "alice", **limit)

        async def chat() -> httpx.Response:
            body = {"model": "simulated/echo", "messages": [{"role": "user", "content": "hi"}]}
            return await house.http.post("/v1/chat/completions", json=body, headers={"x-api-key": key})

        async with open_session(house, key) as socket:
            assert (await reply_to(socket, "response.create"))["type"] == "response.done"
            assert (await reply_to(socket, "response.create"))["type"] == "response.done"
            assert (await reply_to(socket, "input_audio_buffer.commit"))["type"] == "response.created"
            assert (await chat()).json()["error"]["code"] == code
        with trio.fail_after(30):
            while (await chat()).status_code != 200:
                pass


async def test_the_route_header_chooses_the_model_of_a_session(tmp_path: Path) -> None:
    simulated = SimulatedRealtime()
    async with (
        provider(simulated) as url,
        open_house(tmp_path, **section(tmp_path, url)) as house,
        open_websocket_url(
            address(house, "model=p0/other"), extra_headers=[(b"x-quartet-route", b"voice"), *ADMIN]
        ) as socket,
    ):
        await socket.get_message()
        assert simulated.requests[0][0] == "/v1/realtime?model=m"
