"""Filters and observers through reloads and stops."""

import sys
from contextlib import suppress

import httpx
import pytest
import trio

from plugins.gateway.extension import Text
from tests.host.reload_kit import reload_host
from tests.plugins.gateway.extension.kit import ANN, MAIL, ask_for_session, open_extended, reload, said
from tests.plugins.gateway.kit import events_of, text_of
from tests.plugins.gateway.scripted import open_scripted
from tests.waiting import eventually

PLUGIN = """
import trio
from host.api import PluginInfo, Task, hookimpl
from plugins.gateway.extension import Filter, Observer
CALLS = []
class Mark(Filter, Observer):
    async def answer(self, request, text):
        text.value = text.value.replace("x", "{mark}")
    def hold(self, request, text):
        return 0
    async def finished(self, call):
        await self.ctx.draining.wait()
        await trio.sleep(0.002)
        CALLS.append(call)
async def start_slowly(task_status):
    await trio.sleep(0.05)
    task_status.started()
    await trio.sleep_forever()
@hookimpl
def quartet_info():
    return PluginInfo(summary="Marks.", extends=("gateway",), requires={requires})
@hookimpl
def quartet_tasks():
    return [Task("slow", start_slowly, stop_timeout_s=0.05)] * {tasks}
@hookimpl
def quartet_gateway_{hook}(ctx):
    Mark.ctx = ctx
    return Mark()
"""


def write(folder, mark="1", hook="filter", tasks=0, requires=()):
    (folder / "mark.py").write_text(PLUGIN.format(mark=mark, hook=hook, tasks=tasks, requires=requires))
    return {"mark": {"file": str(folder / "mark.py")}}


@pytest.mark.parametrize(("tasks", "marks"), [(0, {"1"}), (1, {"1", "2", "x"})])
async def test_changing_removing_and_adding_a_filter_fails_no_request(tmp_path, tasks, marks):
    done, answers = trio.Event(), []

    async def talk(asked):
        while not done.is_set():
            await asked.chunk("x")
            await trio.sleep(0.002)
        await asked.chunk("", "stop")
        await asked.send(b"data: [DONE]\n\n")

    async def listen():
        events = events_of((await house.chat("hi", "a/m", stream=True)).text)
        assert events[-1] == "[DONE]"
        assert {"1"} <= set(text_of(events)) <= marks

    async def ask():
        while not done.is_set():
            answers.append((await house.chat("x")).raise_for_status().json()["choices"][0]["message"]["content"][-1])

    async with open_scripted(tmp_path, beside=write(tmp_path, tasks=tasks), filters={"mark": {}}) as (house, scripted):
        scripted.scripts["a"] = talk
        async with trio.open_nursery() as nursery:
            nursery.start_soon(listen)
            await eventually(lambda: scripted.asked and scripted.asked[0].has_begun)
            nursery.start_soon(ask)
            await eventually(lambda: answers)
            write(tmp_path, "2", tasks=tasks)
            for filters, mark in (({"mark": {}}, "2"), ({}, "x"), ({"mark": {}}, "2")):
                await reload_host(house.application, gateway={"filters": filters}, mark={"enabled": bool(filters)})
                await eventually(lambda mark=mark: answers[-1] == mark)
            done.set()


async def test_a_reload_applies_the_order_of_filters_and_asks_for_new_credentials(tmp_path):
    async with open_extended(tmp_path, providers={"a": {"credentials": "probe"}}) as (house, _, _probe):
        await house.chat("hi", "a/m")
        turned = dict(reversed(house.application.settings.plugins["gateway"]["filters"].items()))
        await reload_host(house.application, gateway={"filters": turned}, probe={"threads_max": 3})
        assert list(house.gateway.filters.required) == list(turned)
        await house.chat("hi", "a/m")
        with house.gateway.filters.calls.extensions.use("probe") as probe:
            assert probe.issued == 1


@pytest.mark.parametrize("requires", [(), ("gateway",)])
async def test_a_reload_and_a_stop_deliver_the_waiting_records(tmp_path, requires):
    async with open_scripted(tmp_path, beside=write(tmp_path, hook="observer", requires=requires)) as (house, _):
        for number in range(20):
            await house.chat("hi", "a/m")
            if number == 10:
                await reload_host(house.application, mark={"threads_max": 3})
    assert len(sys.modules["quartet_mark"].CALLS) == 20


async def test_unreadable_requests_pass_only_if_every_filter_lets_them(tmp_path):
    async def statuses():
        form = {"data": {"model": "a/m"}, "files": {"file": b"RIFF"}}
        forms = [await house.http.post(f"/v1/audio/{path}", **form) for path in ("transcriptions", "speech")]
        numbers = await house.http.post("/v1/embeddings", json={"model": "a/m", "input": [[1, 2]]})
        return [answer.status_code for answer in (*forms, numbers)]

    async with open_extended(tmp_path) as (house, _, probe):
        reload(house, filters={"personal_data": {"allow": ["media_endpoints", "tokens", "realtime"]}})
        assert await statuses() == [403, 403, 403]
        probe.guards = False
        assert await statuses() == [200, 403, 200]
        assert await ask_for_session(house, ANN) != 403


async def test_an_observer_gets_the_filtered_texts_if_it_asks_and_the_log_does_not(tmp_path):
    async with open_extended(tmp_path, request_log={"bodies": False}) as (house, _, probe):
        await house.chat("hi")
        await eventually(lambda: probe.calls)
        assert probe.calls.pop().prompt is None
        probe.wants_texts = True
        for path, member in (("chat/completions", "messages"), ("messages", "messages"), ("responses", "input")):
            for stream in (False, True):
                body = {"model": "demo", member: said(f"Write to {MAIL} now"), "stream": stream, "max_tokens": 99}
                (await house.http.post(f"/v1/{path}", json=body)).raise_for_status()
                await eventually(lambda: probe.calls)
                call = probe.calls.pop()
                assert call.prompt == (Text("Write to [email] now", "user"),)
                (answer,) = call.answer
                assert answer.value.endswith("Write to [email] now")
        assert (await house.gateway.request_log.one(2)).prompt is None


@pytest.mark.parametrize(("name", "text"), [("mark", "a222"), ("renamed", "a")])
async def test_held_text_meets_the_new_filter_or_never_goes_out(tmp_path, name, text):
    def write_holding(mark):
        sections = write(tmp_path, mark, tasks=1)
        file = tmp_path / "mark.py"
        file.write_text(file.read_text().replace("return 0", "CALLS.append(text); return 2"))
        return sections

    async def talk(asked):
        await asked.chunk("axx")
        await eventually(lambda: sys.modules["quartet_mark"].CALLS)
        sections = {"mark": {"enabled": False}} | {name: write_holding("2")["mark"]}
        await reload_host(house.application, gateway={"filters": {name: {}}}, **sections)
        await asked.chunk("x", "stop")
        await asked.send(b"data: [DONE]\n\n")

    async with open_scripted(tmp_path, beside=write_holding("1"), filters={"mark": {}}) as (house, scripted):
        scripted.scripts["a"] = talk
        answer, body = "", {"model": "a/m", "messages": said("hi"), "stream": True}
        with suppress(httpx.RemoteProtocolError):
            async with house.http.stream("POST", "/v1/chat/completions", json=body) as stream:
                async for part in stream.aiter_text():
                    answer += part
        assert text_of([each for each in events_of(answer) if "choices" in each]) == text
        assert ("filter_unavailable" in answer) == (name == "renamed")
