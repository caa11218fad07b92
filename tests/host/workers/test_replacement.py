"""Installed plugins on two workers, while the workers die and while new code replaces them."""

import os
import re
import signal
from collections.abc import AsyncIterator, Iterator
from contextlib import asynccontextmanager
from pathlib import Path

import pytest
import trio
from trio_websocket import wrap_client_stream

from host.testing import HostProcess, host_process
from tests.host.fake_plugins import install
from tests.host.workers.kit import client_of, kill, logged, new_client, only

# Says nothing about workers, so it runs in one. The file `version` stands for the installed code.
SINGLE = """
import fcntl, os, pathlib, http, trio
from host.api import Mount, PluginInfo, Response, Router, Task, WebSocket, hookimpl

HERE = pathlib.Path(os.environ["SINGLE_FOLDER"])
VERSION = (HERE / "version").read_text()
if VERSION == "fails at import":
    raise ImportError(VERSION)
if VERSION == "ends the process":
    os._exit(9)

@hookimpl
def quartet_info():
    return PluginInfo("Runs in one worker.")

@hookimpl
def quartet_tasks(ctx):
    async def run(task_status):
        assert VERSION != "fails at start"
        with open(HERE / "starts", "a", buffering=1) as starts:
            # Fails if the plugin runs twice.
            fcntl.flock(starts, fcntl.LOCK_EX | fcntl.LOCK_NB)
            print(VERSION, file=starts)
            await trio.sleep(0.2)
            task_status.started()
            await trio.sleep_forever()

    return [Task("run", run)]

@hookimpl
def quartet_routes(ctx):
    router = Router()

    @router.post("/api/single")
    async def version(request):
        return Response(http.HTTPStatus.OK, f"{VERSION} {os.getpid()}".encode())

    @router.websocket("/api/single/echo")
    async def echo(request):
        async with WebSocket(request.scope, request.receive, request.send) as socket:
            await socket.send(await socket.receive())

    return [Mount("/api/single", router, rate_limit="none")]
"""
WITHOUT_ROUTES = """
from host.api import PluginInfo, hookimpl

@hookimpl
def quartet_info():
    return PluginInfo("Has no routes.")
"""
NEVER_UP = (
    WITHOUT_ROUTES
    + """
from host.api import Mount, Router, Task

@hookimpl
def quartet_routes(ctx):
    return [Mount("/api/never", Router())]

@hookimpl
def quartet_tasks(ctx):
    async def run(task_status):
        raise RuntimeError("it cannot start")

    return [Task("run", run)]
"""
)

pytestmark = [pytest.mark.chaos, pytest.mark.timeout(400)]


@pytest.fixture(scope="module")
def folder(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return tmp_path_factory.mktemp("replacement")


@pytest.fixture(scope="module")
def host(folder: Path) -> Iterator[HostProcess]:
    for name, source in (("single", SINGLE), ("quiet", WITHOUT_ROUTES), ("never", NEVER_UP)):
        install(folder, name, source)
    (folder / "version").write_text("one")
    stops: dict[str, object] = {"on_failure": "stop"}
    sections = {"single": {"required": True, **stops}, "quiet": {}, "never": stops}
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("PYTHONPATH", str(folder), prepend=os.pathsep)
        patch.setenv("SINGLE_FOLDER", str(folder))
        with host_process(sections, data_dir=folder, sets=("server.workers=2",)) as host:
            yield host
            assert host.stop() == 0


async def workers_of(host: HostProcess) -> dict[int, int]:
    """The process ids by number, once exactly two workers exist and serve."""
    while True:
        async with new_client(host) as http:
            found = (await http.get("/-/plugins.json")).json()["host"]["workers"]
        if len(found) == 2:
            return {worker["worker"]: worker["pid"] for worker in found}
        await trio.sleep(0.05)


async def answer_of(host: HostProcess) -> list[str]:
    """The version and the process id of the plugin."""
    async with new_client(host) as http:
        return (await http.post("/api/single", json={})).raise_for_status().text.split()


@asynccontextmanager
async def no_request_fails(host: HostProcess, method: str, path: str) -> AsyncIterator[None]:
    """Send requests during the block, on kept connections and on new ones."""
    is_over = False

    async def ask(headers: dict[str, str]) -> None:
        async with new_client(host) as http:
            while not is_over:
                answer = await http.request(method, path, json={}, headers=headers)
                assert answer.status_code == 200, answer.text
                await trio.sleep(0.01)

    async with trio.open_nursery() as nursery:
        nursery.start_soon(ask, {"Connection": "close"})
        nursery.start_soon(ask, {})
        yield
        is_over = True


async def metric(host: HostProcess, pattern: str) -> float:
    async with new_client(host) as http:
        return sum(map(float, re.findall(rf"^{pattern} (\S+)$", (await http.get("/metrics")).text, re.MULTILINE)))


@pytest.mark.slow
async def test_each_worker_answers_for_plugins_that_run_in_one(host: HostProcess) -> None:
    pids = await workers_of(host)
    answers = r'quartet_http_responses_total.*plugin="single",status="2xx".'
    before = await metric(host, answers)
    for pid in pids.values():
        async with client_of(host, pid, pids) as http:
            assert (await http.post("/api/single", json={})).status_code == 200
            assert (await http.get("/api/never")).status_code == 503
    assert await metric(host, answers) == before + 2


@pytest.mark.slow
async def test_a_websocket_reaches_the_plugin_through_each_worker(host: HostProcess) -> None:
    pids = await workers_of(host)
    address = host.url.removeprefix("http://")
    for pid in pids.values():
        with only(pid, pids):
            stream = await trio.open_tcp_stream("127.0.0.1", int(address.partition(":")[2]))
            await stream.send_all(f"GET /livez HTTP/1.1\r\nHost: {address}\r\n\r\n".encode())
            received = b""
            while not received.endswith(b"ok\n"):
                received += await stream.receive_some()
        async with stream, trio.open_nursery() as nursery:
            socket = await wrap_client_stream(nursery, stream, address, "/api/single/echo")
            await socket.send_message("hello")
            assert await socket.get_message() == "hello"
            await socket.aclose()


async def test_a_request_waits_for_a_plugin_whose_worker_was_killed(host: HostProcess) -> None:
    await workers_of(host)
    _, pid = await answer_of(host)
    await kill(int(pid))
    assert (await answer_of(host))[1] != pid
    await workers_of(host)
    assert await metric(host, "quartet_worker_restarts_total") == 1
    assert await metric(host, "quartet_workers") == 2


async def test_new_code_takes_over_and_no_request_fails(host: HostProcess, folder: Path) -> None:
    before, since = await workers_of(host), len(host.output)
    (folder / "version").write_text("two")
    starts = (folder / "starts").read_text()
    async with no_request_fails(host, "POST", "/api/single"), no_request_fails(host, "GET", "/readyz"):
        host.signal(signal.SIGUSR2)
        await logged(host, "all workers are replaced", since)
    assert (await answer_of(host))[0] == "two"
    assert (folder / "starts").read_text() == starts + "two\n", "the plugin moves once"
    assert set(before.values()).isdisjoint((await workers_of(host)).values())


@pytest.mark.parametrize("version", ["fails at import", "ends the process", "fails at start"])
@pytest.mark.slow
async def test_broken_code_leaves_the_old_workers_serving(host: HostProcess, folder: Path, version: str) -> None:
    before, since = await workers_of(host), len(host.output)
    good, _ = await answer_of(host)
    (folder / "version").write_text(version)
    async with no_request_fails(host, "GET", "/livez" if version == "fails at start" else "/readyz"):
        host.signal(signal.SIGUSR2)
        await logged(host, "the old ones stay", since)
    (folder / "version").write_text(good)
    assert (await answer_of(host))[0] == good
    assert await workers_of(host) == before
