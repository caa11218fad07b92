"""Random answers of every dialect, cut anywhere, on their way through a running gateway to clients of every API."""

import json
import random
from contextlib import suppress
from dataclasses import replace

import httpx
import pytest
import trio

from tests.plugins.gateway.extension.kit import ANN, BOB, open_extended, said
from tests.plugins.gateway.lossless import clients, providers

APIS = ("chat", "messages", "responses")
BEDROCK = {"kind": "bedrock", "aws": {"region": "us-east-1"}}
DIALECTS = {
    "chat": (providers.Chat, {}, "m", APIS),
    "completions": (providers.Completions, {}, "m", ("completions",)),
    "responses": (providers.Responses, {"kind": "azure", "responses": "auto"}, "gpt-5-pro", APIS),
    "messages": (providers.Messages, {"kind": "anthropic"}, "m", APIS),
    "gemini": (providers.Gemini, {"kind": "gemini"}, "m", APIS),
    "converse": (providers.Converse, BEDROCK, "m", APIS),
    "invoke": (providers.InvokedMessages, BEDROCK, "anthropic.claude-sonnet-4-5", ("messages",)),
}


class Trial:
    """One question. The key `ANN` has a filter that holds text back."""

    def __init__(self, http, dialect, api, seed):
        make, _, model, _ = DIALECTS[dialect]
        self.http, self.api, self.lot = http, api, random.Random(f"{api} {seed}")
        self.provider = make(self.lot)
        self.is_broken, self.key = seed % 3 == 2, (ANN, BOB)[seed % 2]
        self.opening = self.provider.opening()
        self.rest = self.provider.broken_stream() if self.is_broken else self.provider.stream()
        self.is_streamed = self.is_broken or dialect != "chat" or seed % 5 > 0
        question = {"responses": {"input": str(seed)}, "completions": {"prompt": str(seed)}}
        self.body = question.get(api, {"messages": said(str(seed)), "max_tokens": 999}) | {"model": f"a/{model}"}
        self.has_head = trio.Event()

    async def answer(self, asked):
        if not self.is_streamed:
            await asked.whole(200, self.provider.whole())
            return
        await asked.send(self.opening)
        await self.has_head.wait()
        for read in providers.cut(self.lot, self.rest, self.lot.choice([0, 2, 9])):
            await asked.send(read)
            await trio.sleep(0.001)

    async def ask(self, cache_control, *, stream):
        """The answer and whether an error ended it, or None if the cache lacks it."""
        self.has_head, content = trio.Event(), b""
        path = "/v1/chat/completions" if self.api == "chat" else f"/v1/{self.api}"
        headers = {"authorization": f"Bearer {self.key}", "cache-control": cache_control}
        async with self.http.stream("POST", path, json=self.body | {"stream": stream}, headers=headers) as reply:
            self.has_head.set()
            with suppress(httpx.RemoteProtocolError):
                async for part in reply.aiter_bytes():
                    content += part
        if reply.status_code == 504:
            return None
        assert reply.status_code == 200, content
        lines = [line[6:] for line in content.splitlines() if line.startswith(b"data: {")] if stream else [content]
        documents = list(map(json.loads, lines))
        has_failed = bool(documents[-1].get("response", documents[-1]).get("error"))
        answer = getattr(clients, self.api)(documents[:-1] if has_failed else documents)
        answer.calls = sorted((name, json.dumps(json.loads(text), ensure_ascii=False)) for name, text in answer.calls)
        return answer, has_failed

    async def check(self):
        sent = self.provider.answer if self.api == "chat" else replace(self.provider.answer, own={})
        expected = providers.Answer(sent.text) if self.is_broken else sent, self.is_broken
        for cache_control in ("no-store", "max-age=600"):
            assert await self.ask(cache_control, stream=self.is_streamed) == expected
        for stream in (False, True):
            # Only Chat Completions makes a stream of a whole answer, and Messages keeps the two forms apart.
            has_form = stream == self.is_streamed or self.api == "chat" or (self.api != "messages" and not stream)
            is_kept = has_form and not self.is_broken and not sent.is_blocked
            assert await self.ask("only-if-cached", stream=stream) == (expected if is_kept else None)


@pytest.mark.parametrize(
    ("dialect", "seeds"),
    [("chat", range(6)), *(pytest.param(name, range(6, 36), marks=pytest.mark.slow) for name in DIALECTS)],
)
async def test_whatever_a_provider_sends_reaches_the_client_or_ends_in_an_error(tmp_path, dialect, seeds):
    _, settings, _, apis = DIALECTS[dialect]
    (tmp_path / "key").write_text("k" * 24)
    given = {"a": settings | {"api_key": {"file": str(tmp_path / "key")}}}
    async with open_extended(tmp_path, providers=given, request_log={}) as (house, scripted, _):
        for api in apis:
            for seed in seeds:
                trial = Trial(house.http, dialect, api, seed)
                scripted.scripts["a"] = trial.answer
                try:
                    await trial.check()
                except Exception as error:
                    error.add_note(f"{api}, seed {seed}: {trial.rest!r}")
                    raise
