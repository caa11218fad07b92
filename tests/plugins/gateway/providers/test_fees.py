"""What a provider charges beside a model's tokens is billed, or the request is shown as estimated or unpriced."""

import json
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Any

import pytest
import trio
from trio_websocket import ConnectionClosed, WebSocketRequest, open_websocket_url, wrap_client_stream

from tests.plugins.gateway.keys.kit import make
from tests.plugins.gateway.kit import AS_ADMIN, House, open_house
from tests.plugins.gateway.realtime_kit import SimulatedRealtime, provider
from tests.plugins.gateway.scripted import Asked, open_scripted

TOKENS = {"input_tokens": 1000, "output_tokens": 0}
SAID = {"messages": [{"role": "user", "content": "hi"}], "max_tokens": 9}
LISTED = {
    "m": {"input_mtok": 1, "web_searches_kcount": 10, "storage_searches_kcount": 2},
    "plain": {"input_mtok": 1, "input_audio_mtok": 3},
    "hourly": {"audio_hours": 0.36},
}


async def load_prices(house: House) -> None:
    models = [{"id": name, "match": {"starts_with": name}, "prices": prices} for name, prices in LISTED.items()]
    listed = [{"id": name, "models": models} for name in ("openai", "azure", "anthropic", "google")]
    (await house.http.put("/api/gateway/prices", json=listed)).raise_for_status()


async def totals(house: House) -> list[int]:
    """Micro-dollars, estimated requests and unpriced requests."""
    total = (await house.http.get("/api/gateway/spend")).json()["total"]
    return [total["nano_usd"] // 1000, total["estimated_requests"], total["unpriced_requests"]]


async def added(house: House, before: list[int]) -> list[int]:
    return [new - old for old, new in zip(before, await totals(house), strict=True)]


async def answer_with(document: dict[str, Any], asked: Asked) -> None:
    await asked.whole(200, document)


async def test_tool_fees_and_regions_are_billed_or_shown_as_estimated(tmp_path: Path) -> None:
    def response(*output: object, **more: object) -> dict[str, Any]:
        return {"id": "r", "object": "response", "status": "completed", "output": output, "usage": TOKENS, **more}

    def message(**usage: object) -> dict[str, Any]:
        return {"type": "message", "content": [], "stop_reason": "end_turn", "usage": TOKENS | usage}

    search, page = ({"type": "web_search_call", "action": {"type": kind}} for kind in ("search", "open_page"))
    files = {"type": "file_search_call"}
    candidate = {"content": {"parts": [{"text": "hi"}]}, "finishReason": "STOP"}
    gemini = {"candidates": [candidate], "usageMetadata": {"promptTokenCount": 1000, "candidatesTokenCount": 1}}
    cases: list[tuple[str, dict[str, Any], dict[str, Any], int, int]] = [
        ("a/m", {}, response(search, search, page, files, search | {"status": "failed"}), 23_000, 0),
        ("a/m", {}, response(search, tool_usage={"web_search": {"num_requests": 0}}), 1000, 0),
        ("a/m", {}, response({"type": "code_interpreter_call"}), 1000, 1),
        ("a/mine", {}, response(search, files), 14_000, 0),
        ("a/unlisted", {}, response(search), 2000, 1),
        ("a/plain", {}, response(search), 1000, 1),
        ("a/plain-search-api", {}, response(), 1000, 1),
        ("b/m", {}, message(inference_geo="us", server_tool_use={"web_search_requests": 1}), 11_100, 0),
        ("b/m", {"inference_geo": "us"}, message(), 1100, 0),
        ("b/m", {"inference_geo": "us"}, message(inference_geo="global"), 1000, 0),
        ("b/m", {}, message(inference_geo="moon"), 1000, 1),
        ("c/m", {}, gemini, 1000, 0),
        ("c/m", {"tools": [{"type": "web_search_20250305", "name": "web_search"}]}, gemini, 1000, 1),
    ]
    providers = {"a": {"kind": "azure", "responses": "auto"}, "b": {"kind": "anthropic"}, "c": {"kind": "gemini"}}
    prices = {"mine": {"input": 2}, "unlisted": {"input": 2}}
    async with open_scripted(tmp_path, providers, prices=prices) as (house, scripted):
        await load_prices(house)
        for model, more, answer, micro_usd, estimated in cases:
            scripted.scripts[model[0]] = partial(answer_with, answer)
            path, body = ("responses", {"input": "hi", "store": False}) if model[0] == "a" else ("messages", SAID)
            before = await totals(house)
            (await house.http.post(f"/v1/{path}", json={"model": model, **body, **more})).raise_for_status()
            await house.settled()
            assert await added(house, before) == [micro_usd, estimated, 0], (model, more, answer)


class Echo(SimulatedRealtime):
    """Sends each event back, so the test chooses what the provider says."""

    async def serve(self, request: WebSocketRequest) -> None:
        socket = await request.accept()
        with suppress(ConnectionClosed):
            while True:
                await socket.send_message(await socket.get_message())


async def test_realtime_transcripts_are_billed_at_their_own_model(tmp_path: Path) -> None:
    sound, seconds = TOKENS | {"input_token_details": {"audio_tokens": 1000}}, {"type": "duration", "seconds": 2.5}
    cases: list[tuple[object, object, list[int]]] = [
        ({}, sound, [0, 0, 1]),
        ({"audio": {"input": {"transcription": {"model": "plain"}}}}, sound, [3000, 0, 0]),
        ({}, sound | {"whispers": 5}, [3000, 1, 0]),
        ({"input_audio_transcription": {"model": "hourly"}}, seconds, [250, 0, 0]),
        ({"input_audio_transcription": None}, seconds, [250, 0, 0]),
        ({}, None, [0, 1, 0]),
        ({"input_audio_transcription": {"model": "unlisted"}}, seconds, [0, 0, 1]),
    ]
    async with provider(Echo()) as url, open_house(tmp_path, providers={"openai": {"base_url": url}}) as house:
        await load_prices(house)
        address = f"{house.url.replace('http', 'ws', 1)}/v1/realtime?model=openai/m"
        async with open_websocket_url(address, extra_headers=[*AS_ADMIN.items()]) as socket:
            for session, usage, expected in cases:
                before = await totals(house)
                for event in (
                    {"type": "session.updated", "session": session},
                    {"type": "conversation.item.input_audio_transcription.completed", "usage": usage},
                ):
                    await socket.send_message(json.dumps(event))
                    await socket.get_message()
                assert await added(house, before) == expected, (session, usage)


async def test_a_session_by_the_minute_ends_with_its_budget(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("plugins.gateway.realtime.session.TIME_STEP_S", 0.01)
    async with provider(Echo()) as url, open_house(tmp_path, providers={"openai": {"base_url": url}}) as house:
        await load_prices(house)
        headers = [(b"x-api-key", (await make(house, "alice", budget_usd=3e-6)).encode())]
        host, port, path = house.http.base_url.host, house.http.base_url.port, "/v1/realtime?model=openai/hourly"
        # The library leaves a stream of its own open when the server closes first.
        async with await trio.open_tcp_stream(host, port) as stream, trio.open_nursery() as nursery:
            socket = await wrap_client_stream(nursery, stream, f"{host}:{port}", path, extra_headers=headers)
            assert json.loads(await socket.get_message())["error"]["code"] == "insufficient_quota"
            with pytest.raises(ConnectionClosed):
                await socket.get_message()
        assert (await totals(house))[0] >= 3
