"""A plugin that blocks the event loop is named, and the host can still be stopped."""

import math
import re
import signal
import threading
from collections.abc import Iterator
from pathlib import Path
from unittest.mock import Mock

import httpx
import pytest
import trio
import trio.testing

from host.api import Mount, Receive, Scope, Send
from host.http.dispatcher import Dispatcher
from host.system import watchdog
from host.system.process import EXIT_FORCED
from host.testing import ADMIN_HEADERS, HostProcess, host_process
from tests.host.fake_plugins import install
from tests.host.http.memory import exchange
from tests.host.http.serving import hello

BLOCKING = """
import os, signal, time
from host.api import Mount, PluginInfo, Request, Router, hookimpl, json_response

@hookimpl
def quartet_info():
    return PluginInfo(summary="Blocks the event loop when asked.")

@hookimpl
def quartet_routes(ctx):
    router = Router()

    @router.get("/api/blocking/sleep")
    async def sleep(request: Request):
        time.sleep(2.5)
        return json_response({})

    @router.get("/api/blocking/forever")
    async def forever(request: Request):
        while True:
            pass

    @router.get("/api/blocking/signalled")
    async def signalled(request: Request):
        os.kill(os.getpid(), signal.SIGTERM)
        time.sleep(600)

    return [Mount("/api/blocking", router)]
"""
LINES = BLOCKING.splitlines()
SLEEP_LINE, PASS_LINE = LINES.index("        time.sleep(2.5)") + 1, LINES.index("            pass") + 1


@pytest.fixture
def host(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[HostProcess]:
    install(tmp_path, "blocking", BLOCKING)
    monkeypatch.setenv("PYTHONPATH", str(tmp_path), prepend=":")
    with host_process({"blocking": {}}, data_dir=tmp_path) as host:
        yield host


async def test_code_of_another_package_is_blamed_on_the_plugin_that_mounts_it(monkeypatch: pytest.MonkeyPatch) -> None:
    reported = threading.Event()

    async def export() -> None:
        watchdog.BLOCKED_S = 0
        reported.wait(60)

    async def app(scope: Scope, receive: Receive, send: Send) -> None:
        async with trio.open_nursery() as middleware:
            middleware.start_soon(export)
        await hello(scope, receive, send)

    monkeypatch.setattr(watchdog, "BLOCKED_S", math.inf)
    monkeypatch.setattr(watchdog, "log", log := Mock(error=Mock(side_effect=lambda *_, **__: reported.set())))
    dispatcher, made = Dispatcher(), exchange("GET", "/club")
    dispatcher.mount("club", [Mount("/club", app)])
    async with trio.open_nursery() as nursery:
        nursery.start_soon(watchdog.LoopWatchdog(dict).run)
        await trio.testing.wait_all_tasks_blocked()
        await dispatcher(made.scope, made.receive, made.send)
        nursery.cancel_scope.cancel()
    assert log.error.call_args.kwargs["plugin"] == "club"
    assert log.error.call_args.kwargs["at"].startswith(__file__)


def test_a_plugin_that_blocks_the_loop_is_named_with_its_line(host: HostProcess) -> None:
    with httpx.Client(base_url=host.url, timeout=60, headers=ADMIN_HEADERS) as client:
        assert client.get("/api/blocking/sleep").status_code == 200
        assert 'quartet_event_loop_blocked_total{plugin="blocking"} 1.0' in client.get("/metrics").text
    (line,) = [line for line in host.output if "the event loop is blocked" in line]
    assert '"plugin": "blocking"' in line
    assert f"blocking_module.py:{SLEEP_LINE}" in line


@pytest.mark.slow
def test_a_host_whose_loop_is_blocked_for_ever_ends_when_told_to(host: HostProcess) -> None:
    with httpx.Client(base_url=host.url, timeout=1.5) as client, pytest.raises(httpx.ReadTimeout):
        client.get("/api/blocking/forever")
    host.process.send_signal(signal.SIGTERM)
    assert host.wait(60) == EXIT_FORCED
    last = next(line for line in reversed(host.output) if "told to stop" in line)
    assert '"plugin": "blocking"' in last
    assert re.search(rf"blocking_module\.py:({PASS_LINE}|{PASS_LINE - 1})", last)


@pytest.mark.slow
def test_signal_at_the_very_start_of_a_block_ends_the_host_too(host):
    with pytest.raises(httpx.TransportError):
        httpx.get(f"{host.url}/api/blocking/signalled", timeout=20)
    assert host.wait(5) == EXIT_FORCED
