"""A silent stream gets comments, and fallback and errors still work after its head has gone out."""

import re
from collections.abc import AsyncIterator
from contextlib import nullcontext
from pathlib import Path
from typing import Any

import anthropic
import httpx
import openai
import pytest
import trio
import trio.testing

from plugins.gateway.api import keepalive
from plugins.gateway.api.exchange import Exchange
from plugins.gateway.api.keepalive import COMMENT, KeepAlive
from plugins.gateway.config.settings import Settings
from plugins.gateway.providers.targets import Targets
from plugins.gateway.upstream.calls import Call
from tests.admin import TOKEN
from tests.plugins.gateway.extension.kit import open_extended
from tests.plugins.gateway.kit import House
from tests.plugins.gateway.scripted import HELLO, PATIENCE_S, Asked, Scripted, open_scripted
from tests.waiting import eventually

Opened = tuple[House, Scripted]
STREAMS: list[tuple[str, dict[str, Any], bytes]] = [
    ("chat/completions", {"messages": HELLO}, b"data: [DONE]"),
    ("chat/completions", {"messages": HELLO, "temperature": 0}, b"data: [DONE]"),
    ("messages", {"messages": HELLO, "max_tokens": 9}, b"event: message_stop"),
    ("responses", {"input": "hello"}, b"event: response.completed"),
    ("responses", {"input": "hello", "background": True}, b"event: response.completed"),
]


@pytest.fixture
async def opened(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> AsyncIterator[Opened]:
    monkeypatch.setattr(keepalive, "CHECK_INTERVAL_S", 0.01)
    async with open_scripted(tmp_path, clocks={"keepalive": 0.02}, retries={"patience": 0}) as both:
        yield both


async def test_comments_come_before_and_between_tokens_and_the_next_target_still_answers(opened: Opened) -> None:
    house, providers = opened
    received = bytearray()

    async def next_comment() -> None:
        count = received.count(COMMENT)
        await eventually(lambda: received.count(COMMENT) > count)

    async def fail_late(asked: Asked) -> None:
        await next_comment()
        await asked.error(400, "not here")

    async def think_between(asked: Asked) -> None:
        await asked.chunk("first")
        await eventually(lambda: b"first" in received)
        await next_comment()
        await asked.answer()

    providers.scripts = {"a": fail_late, "b": think_between}
    for path, body, end in STREAMS:
        received.clear()
        async with house.http.stream("POST", f"/v1/{path}", json={"model": "ab", "stream": True, **body}) as answer:
            async for part in answer.aiter_bytes():
                received += part
        assert (answer.status_code, answer.headers["content-type"]) == (200, "text/event-stream")
        assert "x-quartet-provider" not in answer.headers
        assert b": x-quartet-provider: b\n" in received
        assert received.rstrip().rpartition(b"\n\n")[2].startswith(end)


async def test_the_sdks_read_such_streams_and_raise_their_errors(opened: Opened) -> None:
    house, providers = opened
    has_head = trio.Event()

    async def fail_late(asked: Asked) -> None:
        await has_head.wait()
        await asked.error(400, "not here")

    def count(events: Any) -> int:
        trio.from_thread.run_sync(has_head.set)
        return len(list(events))

    providers.scripts["a"] = fail_late
    with (
        openai.OpenAI(base_url=f"{house.url}/v1", api_key=TOKEN) as client,
        anthropic.Anthropic(base_url=house.url, auth_token=TOKEN) as other,
    ):
        for ask in (
            lambda model: count(client.chat.completions.create(model=model, messages=HELLO, stream=True)),
            lambda model: count(client.responses.create(model=model, input="hello", stream=True)),
            lambda model: count(other.messages.create(model=model, max_tokens=9, messages=HELLO, stream=True)),
        ):
            has_head = trio.Event()
            assert await trio.to_thread.run_sync(ask, "ab")
            has_head = trio.Event()
            with pytest.raises((openai.APIError, anthropic.APIError), match="not here"):
                await trio.to_thread.run_sync(ask, "a/m")


@pytest.mark.parametrize(
    ("headers", "before"),
    [
        ({"x-stainless-lang": "go"}, rb"(: keep-alive\n)+"),
        ({"user-agent": "Go-http-client/1.1"}, rb"\n+"),
        ({"user-agent": "langchain4j-openai"}, rb"(: keep-alive\n\n)+event: error\n"),
    ],
)
async def test_go_and_java_get_a_late_error_in_their_form_also_through_a_filter(
    tmp_path: Path, headers: dict[str, str], before: bytes
) -> None:
    received = bytearray()

    async def fail_late(asked: Asked) -> None:
        await eventually(lambda: received.count(b"\n") > 1)
        await asked.error(400, "not here")

    body = {"model": "a/m", "messages": HELLO, "stream": True}
    async with open_extended(tmp_path, clocks={"keepalive": 0.02}) as (house, providers, _):
        providers.scripts["a"] = fail_late
        with nullcontext() if b"event" in before else pytest.raises(httpx.RemoteProtocolError):
            async with house.http.stream("POST", "/v1/chat/completions", json=body, headers=headers) as answer:
                async for part in answer.aiter_bytes():
                    received += part
    assert re.fullmatch(before + rb'data: \{"error".*not here.*\n\n', received)


async def test_after_the_head_the_gateway_waits_out_a_rate_limit_itself(opened: Opened) -> None:
    house, providers = opened
    has_head = trio.Event()

    async def limited_once(asked: Asked) -> None:
        await has_head.wait()
        await (asked.error(429, "later", retry_after_ms=100) if len(providers.asked) == 1 else asked.answer())

    providers.scripts["a"] = limited_once
    body = {"model": "a/m", "messages": HELLO, "stream": True}
    async with house.http.stream("POST", "/v1/chat/completions", json=body) as answer:
        has_head.set()
        assert (await answer.aread()).endswith(b"data: [DONE]\n\n")
    assert answer.headers["x-quartet-provider"] == "a"


async def test_an_answer_without_a_stream_keeps_its_status(opened: Opened) -> None:
    house, providers = opened

    async def fail_late(asked: Asked) -> None:
        await trio.sleep(0.2)
        await asked.error(400, "not here")

    providers.scripts["a"] = fail_late
    assert (await house.chat("hello", "a/m")).status_code == 400


@pytest.mark.parametrize(("asked_s", "head_s"), [(0.1, 3), (5, 6), (0, 15)])
async def test_the_head_waits_while_no_provider_is_working(
    autojump_clock: trio.testing.MockClock, asked_s: float, head_s: float
) -> None:
    """A call that waits for its budget or its next round may still end with 429."""
    has_head = trio.Event()

    async def receive() -> Any:
        await trio.sleep_forever()

    async def send(message: Any) -> None:
        has_head.set()

    settings = Settings.model_validate({"providers": {"ollama": {}}, "providers_from_environment": False})
    exchange, comments = Exchange({"headers": []}, receive, send, "chat", "r"), KeepAlive()
    exchange.call = Call(
        "r", "chat", Targets(settings, ()).resolve("ollama/m"), {}, b"", True, "", 600, asked_s=asked_s
    )
    exchange.stream, exchange.keepalive_s = True, settings.clocks.keepalive
    comments.add(exchange)
    async with trio.open_nursery() as nursery:
        nursery.start_soon(comments.run)
        await has_head.wait()
        nursery.cancel_scope.cancel()
    assert trio.current_time() == head_s


@pytest.mark.parametrize(
    ("path", "sent", "script", "end"),
    [
        ("images/generations", {"json": {"model": "a/m", "stream": True}}, "events", b'{"type":"x.done"}\n\n'),
        ("images/generations", {"json": {"model": "a/m", "stream": True}}, "whole", b'data: {"text":"a"}\n\n'),
        ("audio/speech", {"json": {"model": "a/m", "stream_format": "sse"}}, "head", b'{"type":"x.done"}\n\n'),
        (
            "audio/transcriptions",
            {"data": {"model": "a/m", "stream": "true"}, "files": {"file": b"sound"}},
            "events",
            b'{"type":"x.done"}\n\n',
        ),
    ],
)
async def test_a_relayed_stream_of_events_gets_comments(
    opened: Opened, path: str, sent: dict[str, Any], script: str, end: bytes
) -> None:
    house, providers = opened
    has_head = trio.Event()

    async def answer_late(asked: Asked) -> None:
        if script == "head":
            await asked.send(b"")
        await has_head.wait()
        await (asked.answer() if script == "whole" else asked.send(b'data: {"type":"x.done"}\n\n'))

    providers.scripts["a"] = answer_late
    with trio.fail_after(PATIENCE_S):
        async with house.http.stream("POST", f"/v1/{path}", **sent) as answer:
            has_head.set()
            content = await answer.aread()
    assert content.startswith(COMMENT)
    # A relayed stream ends when the provider ends it. Until then, comments may follow its last event.
    assert content.replace(COMMENT, b"").endswith(end)


@pytest.mark.parametrize(("model", "stream"), [("a/m", "false"), ("a/whisper-1", "true")])
async def test_a_relayed_answer_that_will_be_json_gets_no_comments(opened: Opened, model: str, stream: str) -> None:
    house, providers = opened

    async def answer_late(asked: Asked) -> None:
        await trio.sleep(0.2)
        await asked.answer()

    providers.scripts["a"] = answer_late
    form = {"model": model, "stream": stream}
    answer = await house.http.post("/v1/audio/transcriptions", data=form, files={"file": b"sound"})
    assert answer.json() == {"text": "a"}
