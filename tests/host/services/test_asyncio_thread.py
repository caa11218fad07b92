"""Code for asyncio in a plugin: the manual's examples, errors, cancellation and the stop."""

import asyncio
import re
import sys
import threading
from contextlib import asynccontextmanager, nullcontext
from unittest.mock import Mock

import aiohttp
import pytest
import trio
from starlette.applications import Starlette

from host.api import AsyncioThread, HostError, OutcomeUnknown, ServiceUnavailable
from host.asgi.whole_app import run_lifespan
from host.base.crashes import first_line
from host.services import asyncio_thread
from host.testing import running_host
from tests.manual.pages import read
from tests.waiting import eventually


@pytest.fixture(autouse=True)
def _no_loop_is_left():
    before = set(threading.enumerate())
    yield
    assert [thread for thread in set(threading.enumerate()) - before if "portal" in thread.name] == []


@asynccontextmanager
async def opened(steps):
    yield steps
    await asyncio.sleep(0)
    steps.append("closed")


async def hang(steps):
    try:
        steps.append("began")
        await asyncio.Future()
    finally:
        await asyncio.sleep(0.01)
        steps.append("cleaned")


@pytest.mark.slow
async def test_the_examples_work_before_and_after_a_restart(tmp_path, postgres_url):
    plugins = {}
    for name, source in re.findall(r"`(\w+)\.py`:\n\n```python\n(.*?)```", read("plugins/mounted-apps.md"), re.S):
        file = tmp_path / f"{name}.py"
        await trio.Path(file).write_text(source.replace('"http://127.0.0.1:8000/livez"', "URL"))
        plugins[name] = {"file": str(file)}
    del plugins["polls"]  # Django's state is global, so its test has a process of its own.
    async with running_host(plugins, postgres_url=postgres_url, data_dir=tmp_path) as host:
        sys.modules["quartet_fetcher"].URL = str(host.http.base_url.join("/livez"))
        supervisor = host.application.supervisor
        for _ in range(2):
            assert (await host.http.get("/fetcher")).json() == {"status": 200}
            assert (await host.http.get("/sums/41")).json() == 42
            for name, unit in list(supervisor.units.items()):
                await supervisor.remove(name)
                supervisor.add(unit.plugin, unit.configured)
            await supervisor.wait_settled()


async def test_a_cancelled_caller_waits_for_the_clean_up():
    steps = []
    thread = AsyncioThread(lambda: opened(steps))
    async with thread.running():
        async with trio.open_nursery() as nursery:
            nursery.start_soon(thread.call, hang)
            await eventually(lambda: steps)
            nursery.cancel_scope.cancel()
        assert steps == ["began", "cleaned"]


async def test_the_stop_ends_the_calls_before_the_resource():
    steps = []
    thread = AsyncioThread(lambda: opened(steps))

    async def call():
        with pytest.raises(OutcomeUnknown):
            await thread.call(hang)

    async with trio.open_nursery() as nursery, thread.running():
        nursery.start_soon(call)
        await eventually(lambda: steps)
    assert steps == ["began", "cleaned", "closed"]
    with pytest.raises(ServiceUnavailable):
        await thread.call(hang)


async def test_a_clean_up_that_hangs_is_cancelled_again(monkeypatch):
    async def stubborn(steps):
        try:
            await hang(steps)
        finally:
            await asyncio.Future()

    steps = []
    thread = AsyncioThread(lambda: opened(steps))
    async with thread.running():
        with monkeypatch.context() as patch:
            patch.setattr(asyncio_thread, "CLEANUP_S", 0.05)
            patch.setattr(asyncio_thread, "log", log := Mock())
            async with trio.open_nursery() as nursery:
                nursery.start_soon(thread.call, stubborn)
                await eventually(lambda: steps)
                nursery.cancel_scope.cancel()
            await eventually(lambda: log.error.called)


@pytest.mark.parametrize("kind", [KeyError, SystemExit, StopAsyncIteration])
async def test_an_error_reaches_the_caller_and_spares_the_loop(kind):
    def fail(*_):
        raise kind

    thread = AsyncioThread(lambda: nullcontext(0))
    async with thread.running():
        with pytest.raises(kind):
            await thread.call(fail)
        assert await thread.call(asyncio.sleep, result=7) == 7
    with pytest.raises(kind):
        await AsyncioThread(fail).run()


async def test_a_failed_task_of_the_resource_ends_the_run():
    @asynccontextmanager
    async def with_task():
        async with asyncio.TaskGroup() as tasks:
            yield tasks.create_task(asyncio.wait_for(asyncio.Future(), 0))

    with pytest.raises(TimeoutError):
        await AsyncioThread(with_task).run()


async def without_asyncio(use):
    """Run it on Trio in another thread. After a browser test, this thread has Playwright's asyncio loop."""

    async def run():
        await use()

    await trio.to_thread.run_sync(trio.run, run)


@pytest.mark.parametrize("use", [aiohttp.ClientSession, lambda: asyncio.sleep(0), lambda: asyncio.sleep(1)])
async def test_the_error_on_trio_names_the_remedy(use):
    with pytest.raises((RuntimeError, TypeError)) as raised:
        await without_asyncio(use)
    assert "host.api.AsyncioThread" in first_line(raised.value)


async def test_the_error_of_a_lifespan_names_the_remedy():
    with pytest.RaisesGroup(HostError) as raised:
        await without_asyncio(lambda: run_lifespan(Starlette(lifespan=lambda app: aiohttp.ClientSession())))
    assert "host.api.AsyncioThread" in first_line(raised.value)
