"""SIGHUP under load, in one process and with workers: no request gets 503, and a bad change is taken back."""

import os
import signal
from collections import Counter
from collections.abc import AsyncIterator, Iterator
from contextlib import AsyncExitStack, asynccontextmanager
from dataclasses import dataclass
from pathlib import Path

import httpx
import pytest
import trio

from host.testing import HostProcess, host_process
from tests.host.fake_plugins import install
from tests.host.workers.kit import PATIENCE_S, client_of, logged, whole

pytestmark = pytest.mark.slow

PLUGIN = """
import os, pathlib, trio
from contextlib import nullcontext
from pydantic import BaseModel
from host.api import HealthCheck, Mount, PluginInfo, Response, Router, Task, hookimpl

NAME, REQUIRES, WORKERS = {name!r}, {requires!r}, {workers!r}
HERE = pathlib.Path(__file__).parent

class Config(BaseModel):
    word: str = "first"

def note(*words):
    with open(HERE / "events", "a") as events:
        events.write(" ".join([NAME, str(os.getpid()), *words]) + "\\n")

@hookimpl
def quartet_info():
    return PluginInfo("Says its word.", config=Config, requires=REQUIRES, workers=WORKERS)

@hookimpl
def quartet_service(ctx):
    return ctx.config.word

@hookimpl
def quartet_tasks(ctx):
    async def run(task_status):
        word = ctx.config.word
        note("starts", word)
        await trio.sleep(0.1)
        assert word != "fails-at-start"
        assert word != "fails-in-the-second" or ctx.siblings.is_leader
        task_status.started()
        note("runs", word)
        try:
            await trio.sleep_forever()
        finally:
            note("stops", word)
    return [Task("run", run)]

@hookimpl
def quartet_health(ctx):
    async def check():
        assert ctx.config.word != "fails-its-check"
    return [HealthCheck("word", check, required=True)]

@hookimpl
def quartet_routes(ctx):
    router = Router()

    @router.post("/" + NAME)
    async def word(request):
        if "slow" in request.query:
            note("is-slow")
            await ctx.draining.wait()
        await trio.sleep(float(request.query.get("slow", 0.02)))
        with ctx.borrow(REQUIRES[0], str) if REQUIRES else nullcontext(ctx.config.word) as word:
            return Response(200, word.encode())
    return [Mount("/" + NAME, router, rate_limit="none")]
"""
PLUGINS = {"base": ((), "every"), "middle": (("base",), "every"), "top": (("middle",), "every"), "single": ((), "one")}


@dataclass
class Site:
    host: HostProcess
    folder: Path
    workers: int
    text: str

    async def reload(self, words: dict[str, str], outcome: str = "") -> None:
        text, since = self.text, len(self.host.output)
        for name, word in words.items():
            text = text.replace(f"[plugins.{name}]\n", f'[plugins.{name}]\nword = "{word}"\n')
        self.host.config.write_text(text)
        self.host.signal(signal.SIGHUP)
        done = "configuration read again" if self.workers == 1 else "all workers use the new configuration"
        await logged(self.host, outcome or done, since)

    def events(self) -> list[list[str]]:
        return [line.split() for line in (self.folder / "events").read_text().splitlines()]

    @asynccontextmanager
    async def clients(self) -> AsyncIterator[list[httpx.AsyncClient]]:
        """One kept-alive connection to each worker."""
        pids = await whole(self.host) if self.workers > 1 else {1: self.host.pid}
        async with AsyncExitStack() as stack:
            yield [await stack.enter_async_context(client_of(self.host, pid, pids)) for pid in pids.values()]

    async def words(self, name: str) -> set[str]:
        async with self.clients() as clients:
            return {(await http.post(f"/{name}")).text for http in clients}

    @asynccontextmanager
    async def under_load(self) -> AsyncIterator[None]:
        """Ask each plugin and /readyz in each worker throughout the block. Every answer must be 200."""
        answers: Counter[tuple[str, int]] = Counter()
        is_over = False

        async def ask(http: httpx.AsyncClient, path: str) -> None:
            while not is_over:
                answers[path, (await http.request("GET" if path == "readyz" else "POST", path)).status_code] += 1

        async with AsyncExitStack() as stack:
            clients = {path: await stack.enter_async_context(self.clients()) for path in (*PLUGINS, "readyz")}
            async with trio.open_nursery() as nursery:
                for path, some in clients.items():
                    for http in some:
                        nursery.start_soon(ask, http, path)
                yield
                is_over = True
        assert {status for _, status in answers} == {200}, answers


@pytest.fixture(scope="module", params=[1, 2], ids=["one process", "workers"])
def site(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    folder = tmp_path_factory.mktemp("reload")
    for name, (requires, workers) in PLUGINS.items():
        install(folder, name, PLUGIN.format(name=name, requires=requires, workers=workers))
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("PYTHONPATH", str(folder), prepend=os.pathsep)
        sections = {name: {"required": True} for name in PLUGINS}
        with host_process(sections, data_dir=folder, sets=(f"server.workers={request.param}",)) as host:
            yield Site(host, folder, request.param, host.config.read_text())


with_workers = pytest.mark.parametrize("site", [2], ids=["workers"], indirect=True)


async def test_no_request_gets_503_while_plugins_and_their_dependents_restart(site: Site) -> None:
    async with site.under_load():
        await site.reload({"base": "second", "single": "second"})
        assert await site.words("middle") == await site.words("single") == {"second"}
        await site.reload({"base": "third", "top": "third"})
        assert await site.words("middle") == {"third"}


@with_workers
async def test_one_worker_restarts_the_plugin_after_the_other(site: Site) -> None:
    since = len(site.events())
    await site.reload({"base": "in-turn"})
    steps = [event[2] for event in site.events()[since:] if event[0] == "base"]
    assert steps == ["stops", "starts", "runs"] * 2


@with_workers
async def test_a_request_under_way_may_take_longer_than_the_drain_of_a_plugin(site: Site) -> None:
    async def reload() -> None:
        with trio.fail_after(PATIENCE_S):
            while site.events()[-1][2] != "is-slow":  # noqa: ASYNC110  Another process has no event.
                await trio.sleep(0.01)
        await site.reload({"single": "later"})

    async with site.clients() as clients, trio.open_nursery() as nursery:
        nursery.start_soon(reload)
        assert (await clients[-1].post("/single?slow=5.2")).status_code == 200


@with_workers
@pytest.mark.parametrize(("word", "tries"), [("fails-at-start", 1), ("fails-its-check", 1), ("fails-in-the-second", 2)])
async def test_a_change_that_makes_a_plugin_fail_is_taken_back(site: Site, word: str, tries: int) -> None:
    await site.reload({"base": "good"})
    since = len(site.events())
    async with AsyncExitStack() as stack:
        # A failing check shows in /readyz until the change is taken back.
        if word != "fails-its-check":
            await stack.enter_async_context(site.under_load())
        await site.reload({"base": word}, "the old configuration stays")
    assert await site.words("base") == await site.words("middle") == {"good"}
    assert len({event[1] for event in site.events()[since:] if event[-1] == word}) == tries
