"""A plugin that raises KeyboardInterrupt or the like fails alone, wherever it does so. A real Ctrl-C still works."""

import os
import signal
import subprocess
import sys
from collections.abc import Awaitable, Callable, Iterator
from contextlib import nullcontext
from pathlib import Path

import httpx
import outcome
import pytest
import trio
import trio_websocket

from host.base.crashes import crash_in
from host.testing import ADMIN_HEADERS, HostProcess, host_process
from tests.host.fake_plugins import install
from tests.host.workers.kit import PATIENCE_S, logged

PLUGIN = """
import asyncio, trio
from pydantic import BaseModel
from host.api import *

KIND, PLACE = __name__.removesuffix("_module").split("_")

class Unprintable(BaseException):
    def __str__(self):
        raise SystemExit

async def cancelled():
    with trio.move_on_after(0):
        try:
            await trio.sleep_forever()
        except trio.Cancelled as error:
            KEPT.append(error.with_traceback(None))
            raise

KEPT = []

def fail(place):
    if place == PLACE:
        raise {
            "interrupt": KeyboardInterrupt(),
            "exit": SystemExit(3),
            "generator": GeneratorExit(),
            "unprintable": Unprintable(),
            "group": BaseExceptionGroup("", [GeneratorExit(), BaseExceptionGroup("", [KeyboardInterrupt()])]),
            "cancelled": KEPT[0] if KEPT else asyncio.CancelledError(),
        }[KIND]

fail("import")

class Config(BaseModel):
    word: str = ""

@hookimpl
def quartet_info():
    return PluginInfo("Fails.", config=Config, services_of=lambda config: fail("services") or frozenset())

@hookimpl
def quartet_metrics():
    return [Metric(name="level", kind="gauge", help="A level.")]

@hookimpl
def quartet_setup(ctx):
    fail("hook")
    ctx.metrics["level"].set_function(lambda: fail("serving") or 0)

@hookimpl
def quartet_tasks(ctx):
    async def run(task_status):
        await cancelled()
        fail("start")
        task_status.started()
        fail("task")
        await trio.to_thread.run_sync(fail, "thread")
        try:
            await trio.sleep_forever()
        finally:
            fail("serving")

    async def temporary():
        fail("serving")

    return [Task("run", run), Task("temporary", temporary, restart="temporary")]

@hookimpl
def quartet_health():
    async def check():
        fail("serving")
    return [HealthCheck("check", check)]

@hookimpl
def quartet_card(ctx):
    async def figures():
        fail("serving")
        return []
    return Card("Fails", "/", "", "", figures=figures, proof_url=f"/{ctx.name}", proves_at_start=PLACE == "serving")

@hookimpl
def quartet_routes(ctx):
    router = Router()

    @router.post(f"/{ctx.name}")
    async def post(request):
        fail("serving")

    @router.websocket(f"/{ctx.name}")
    async def socket(request):
        async with WebSocket(request.scope, request.receive, request.send):
            fail("serving")

    return [Mount(f"/{ctx.name}", router, rate_limit="none")]
"""
SLOW_IMPORT = """
import signal, time

# A shell starts background jobs with SIGINT ignored.
signal.signal(signal.SIGINT, signal.default_int_handler)
print("importing", flush=True)
while True:
    time.sleep(0.01)
"""
KINDS = ("interrupt", "exit", "generator", "unprintable", "group", "cancelled")
FATAL = [
    *(f"{kind}_{place}" for kind in KINDS for place in ("import", "services", "task")),
    *("interrupt_hook", "interrupt_start", "interrupt_thread", "cancelled_start", "generator_start"),
]
# These fail in requests, WebSockets, proofs, checks, figures, gauges, temporary tasks and while they stop.
SERVING = [f"{kind}_serving" for kind in KINDS]


@pytest.fixture(params=[1, 2], ids=["one process", "workers"])
def host(request: pytest.FixtureRequest, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[HostProcess]:
    for name in (*FATAL, *SERVING):
        install(tmp_path, name, PLUGIN)
    monkeypatch.setenv("PYTHONPATH", str(tmp_path), prepend=os.pathsep)
    sections = {name: {"on_failure": "stop"} for name in (*FATAL, *SERVING)}
    sets = (f"server.workers={request.param}", "overview.prove_at_start=true", "log.format=json")
    with host_process(sections, data_dir=tmp_path, sets=sets) as host:
        yield host


@pytest.mark.slow
async def test_each_plugin_fails_alone_and_ctrl_c_drains_the_host(host: HostProcess) -> None:
    expected = dict.fromkeys(FATAL, "failed") | dict.fromkeys(SERVING, "degraded")
    async with httpx.AsyncClient(base_url=host.url, timeout=PATIENCE_S, headers=ADMIN_HEADERS) as http:
        states: dict[str, str] = {}
        with trio.move_on_after(PATIENCE_S / 2):
            while states != expected:
                plugins = (await http.get("/-/plugins.json")).json()["host"]["plugins"]
                states = {plugin["name"]: plugin["state"] for plugin in plugins if plugin["enabled"]}
        assert states == expected
        await logged(host, "the proof for the overview did not run", 0)
        for name in SERVING:
            assert (await http.post(f"/{name}")).status_code == 500
            stream = await trio.open_tcp_stream("127.0.0.1", http.base_url.port or 0)
            async with stream, trio.open_nursery() as nursery:
                socket = await trio_websocket.wrap_client_stream(nursery, stream, "localhost", f"/{name}")
                with pytest.raises(trio_websocket.ConnectionClosed):
                    await socket.get_message()
                nursery.cancel_scope.cancel()
            assert socket.closed is not None
            assert socket.closed.code == 1011, name
        for path in ("/-/overview.json", "/readyz"):
            assert (await http.get(path)).status_code == 200
        assert "\nquartet_worker_restarts_total 0\n" in (await http.get("/metrics")).text
    host.signal(signal.SIGINT)
    assert host.wait() == 0


@pytest.mark.slow
def test_ctrl_c_during_the_import_of_a_plugin_interrupts_a_command(tmp_path: Path) -> None:
    install(tmp_path, "slow", SLOW_IMPORT)
    command = [sys.executable, "-P", "-m", "quartet", "plugins", "check", "slow"]
    with subprocess.Popen(
        command,
        cwd=tmp_path,
        env={**os.environ, "PYTHONPATH": str(tmp_path)},
        stdout=subprocess.PIPE,
    ) as process:
        assert process.stdout is not None
        assert process.stdout.readline() == b"importing\n"
        process.send_signal(signal.SIGINT)
        assert process.wait(PATIENCE_S) == 130


@pytest.fixture
def default_handler() -> Iterator[None]:
    """A shell starts background jobs with SIGINT ignored."""
    before = signal.signal(signal.SIGINT, signal.default_int_handler)
    yield
    signal.signal(signal.SIGINT, before)


@pytest.mark.usefixtures("default_handler")
def test_ctrl_c_under_trio_is_no_crash() -> None:
    async def main() -> None:
        with pytest.raises(KeyboardInterrupt) as caught:
            signal.raise_signal(signal.SIGINT)
        assert isinstance(caught.value, trio.Cancelled | KeyboardInterrupt | GeneratorExit)
        assert crash_in(caught.value) == (None, caught.value)

    trio.run(main)


async def from_c() -> None:
    signal.default_int_handler(signal.SIGINT, None)


async def from_c_in_a_thread() -> None:
    await trio.to_thread.run_sync(signal.default_int_handler, signal.SIGINT, None)


async def thrown_in() -> None:
    from_c().throw(KeyboardInterrupt())


async def unwrapped() -> None:
    outcome.Error(KeyboardInterrupt()).unwrap()


@pytest.mark.usefixtures("default_handler")
@pytest.mark.parametrize("receives_signals", [False, True])
@pytest.mark.parametrize("fail", [from_c, from_c_in_a_thread, thrown_in, unwrapped])
def test_interrupt_without_a_signal_is_a_crash(fail: Callable[[], Awaitable[None]], receives_signals: bool) -> None:
    async def main() -> None:
        with trio.open_signal_receiver(signal.SIGINT) if receives_signals else nullcontext():
            with pytest.raises(KeyboardInterrupt) as caught:
                await fail()
            assert crash_in(caught.value) == (caught.value, None)

    trio.run(main)
