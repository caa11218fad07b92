"""SDKs for Go and Java read the gateway's streams. `make test-clients-gateway` installs them."""

import shutil
from functools import partial
from pathlib import Path

import pytest
import trio

from plugins.gateway.api import keepalive
from tests.admin import TOKEN
from tests.plugins.gateway.clients.installed import FOLDER, GO_SDKS, JAVA_SDK, NOT_INSTALLED
from tests.plugins.gateway.clients.kit import RUN_S, isolated, run
from tests.plugins.gateway.lossless.providers import HEAD, sse
from tests.plugins.gateway.scripted import open_scripted

CALLS = [{"id": name, "type": "function", "function": {"name": name, "arguments": "{}"}} for name in ("read", "write")]
PROGRAMS = [*GO_SDKS, "Ask", "LangChain"]
BOTH = "read {}\nwrite {}\n"
pytestmark = pytest.mark.timeout(RUN_S + 10)


@pytest.fixture(params=PROGRAMS)
def ask(request, tmp_path):
    if not JAVA_SDK.exists():
        pytest.skip(NOT_INSTALLED)
    command = [FOLDER / request.param]
    if request.param not in GO_SDKS:
        command = [Path(shutil.which("java")), "-cp", f"{JAVA_SDK}:{JAVA_SDK}/*", request.param]
    with isolated(tmp_path) as environment:
        program = partial(run, *command, folder=tmp_path, environment=environment | {"QUARTET_KEY": TOKEN})
        yield lambda house: trio.to_thread.run_sync(program, f"{house.url}/v1", "a/m")


# go-openai sends `no-cache` with every stream.
@pytest.mark.parametrize("ask", [name for name in PROGRAMS if name != "go-openai"], indirect=True)
async def test_both_calls_of_a_cached_answer_arrive(ask, tmp_path):
    message = {"role": "assistant", "content": "Let me see.", "tool_calls": CALLS}
    answer = HEAD | {"choices": [{"index": 0, "message": message, "finish_reason": "tool_calls"}]}
    async with open_scripted(tmp_path) as (house, providers):
        providers.scripts["a"] = lambda asked: asked.whole(200, answer)
        for temperature in (0, 0.0):  # as Go and Java write it
            await house.chat("hello", "a/m", store=True, temperature=temperature)
        providers.asked.clear()
        assert await ask(house) == BOTH
        assert not providers.asked


@pytest.mark.parametrize("ending", ["calls", "refusal", "break"])
async def test_calls_and_errors_arrive_after_a_keepalive(ask, tmp_path, monkeypatch, ending):
    has_comment, send_comment = trio.Event(), keepalive._send_comment

    async def note_comment(*arguments):
        await send_comment(*arguments)
        has_comment.set()

    async def answer_late(asked):
        if ending == "break":
            await asked.chunk("Well")
        await has_comment.wait()
        if ending == "refusal":
            await asked.error(400, "the reason")
        elif ending == "break":
            await asked.send(sse({"error": {"message": "the reason"}}))
        else:
            for call in CALLS:
                await asked.send(sse({"choices": [{"delta": {"tool_calls": [call]}, "finish_reason": "tool_calls"}]}))

    monkeypatch.setattr(keepalive, "_send_comment", note_comment)
    async with open_scripted(tmp_path, clocks={"keepalive": 0.02}) as (house, providers):
        providers.scripts["a"] = answer_late
        assert (BOTH if ending == "calls" else "the reason") in await ask(house)
