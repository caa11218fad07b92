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
from tests.host.workers.kit import PATIENCE_S, client_of, kill, logged, whole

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
        assert word != "breaks-later" or not (HERE / "broken").exists()
        while word == "waits" and (HERE / "gate").exists():
            await trio.sleep(0.02)
        task_status.started()
        note("runs", word)
        try:
            while word != "breaks-later" or not (HERE / "crashes").exists():
                await trio.sleep(0.05)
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
        if "held" in request.query:
            note("is-held")
            while (HERE / "gate").exists() and not ctx.draining.is_set():
                await trio.sleep(0.02)
            note("is-released", str(ctx.draining.is_set()))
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

    @property
    def done(self) -> str:
        return "configuration read again" if self.workers == 1 else "all workers use the new configuration"

    async def reload(self, words: dict[str, str], outcome: str = "") -> None:
        text, since = self.text, len(self.host.output)
        for name, word in words.items():
            text = text.replace(f"[plugins.{name}]\n", f'[plugins.{name}]\nword = "{word}"\n')
        self.host.config.write_text(text)
        self.host.signal(signal.SIGHUP)
        await logged(self.host, outcome or self.done, since)

    def events(self) -> list[list[str]]:
        return [line.split() for line in (self.folder / "events").read_text().splitlines()]

    async def noted(self, since: int, name: str, *words: str) -> int:
        """Wait for an event of the plugin, and return its process."""
        with trio.fail_after(PATIENCE_S):
            while True:
                for event in self.events()[since:]:
                    if event[0] == name and tuple(event[2:]) == words:
                        return int(event[1])
                await trio.sleep(0.01)

    @asynccontextmanager
    async def clients(self) -> AsyncIterator[list[httpx.AsyncClient]]:
        """One kept-alive connection to each worker, the leader's first."""
        pids = await whole(self.host) if self.workers > 1 else {1: self.host.pid}
        leader = next(int(event[1]) for event in reversed(self.events()) if event[0] == "single")
        ordered = sorted(pids.values(), key=lambda pid: pid != leader)
        async with AsyncExitStack() as stack:
            yield [await stack.enter_async_context(client_of(self.host, pid, pids)) for pid in ordered]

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


async def test_a_slow_request_delays_the_restart_and_no_other_request(site: Site) -> None:
    since, gate = len(site.events()), site.folder / "gate"
    gate.touch()
    async with site.clients() as slow, site.clients() as others, trio.open_nursery() as nursery:
        nursery.start_soon(slow[0].post, "/middle?held")
        await site.noted(since, "middle", "is-held")
        lines = len(site.host.output)
        nursery.start_soon(site.reload, {"base": "after-the-slow-one"})
        await logged(site.host, "the restart waits for requests under way", lines)
        assert (await others[0].post("/middle")).status_code == 200
        gate.unlink()
    assert ["is-released", "False"] in [event[2:] for event in site.events()[since:]]
    assert await site.words("middle") == {"after-the-slow-one"}


@with_workers
async def test_a_request_that_begins_just_before_the_restart_may_outlast_the_drain(site: Site) -> None:
    async def ask(http: httpx.AsyncClient, path: str) -> None:
        assert (await http.post(path)).status_code == 200

    since, gate = len(site.events()), site.folder / "gate"
    gate.touch()
    async with site.clients() as clients, trio.open_nursery() as nursery:
        nursery.start_soon(ask, clients[0], "/single?held")
        await site.noted(since, "single", "is-held")
        lines = len(site.host.output)
        nursery.start_soon(site.reload, {"single": "later"})
        await logged(site.host, "the restart waits for requests under way", lines)
        nursery.start_soon(ask, clients[1], "/single?slow=5.2")
        await site.noted(since, "single", "is-slow")
        gate.unlink()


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


@with_workers
async def test_all_workers_take_a_change_back_even_if_the_old_configuration_fails(site: Site) -> None:
    await site.reload({"single": "breaks-later"})
    since = len(site.events())
    (site.folder / "broken").touch()
    await site.reload({"base": "fails-in-the-second"}, "the old configuration stays")
    # A worker reports a final change without waiting for its plugins to start.
    await site.noted(since, "single", "starts", "breaks-later")
    (site.folder / "broken").unlink()
    assert [event[3] for event in site.events()[since:] if event[::2] == ["single", "starts"]][-1] == "breaks-later"
    assert await site.words("base") == {"first"}


@with_workers
async def test_workers_agree_after_the_leader_is_killed_in_a_reload(site: Site) -> None:
    await site.reload({"base": "before"})
    since, gate = len(site.events()), site.folder / "gate"
    gate.touch()
    async with trio.open_nursery() as nursery:
        nursery.start_soon(site.reload, {"base": "waits"}, "the old configuration stays")
        await kill(await site.noted(since, "base", "starts", "waits"))
        gate.unlink()
    assert await site.words("base") == await site.words("middle") == {"before"}


async def test_the_last_of_two_quick_reloads_counts(site: Site) -> None:
    since, lines, gate = len(site.events()), len(site.host.output), site.folder / "gate"
    gate.touch()
    async with trio.open_nursery() as nursery:
        nursery.start_soon(site.reload, {"base": "waits"})
        await site.noted(since, "base", "starts", "waits")
        nursery.start_soon(site.reload, {"base": "last"})
        gate.unlink()
    first = next(number for number, line in enumerate(site.host.output) if number >= lines and site.done in line)
    await logged(site.host, site.done, first + 1)
    assert await site.words("middle") == {"last"}


@with_workers
async def test_another_plugins_crash_neither_takes_the_change_back_nor_makes_requests_wait(site: Site) -> None:
    await site.reload({"single": "breaks-later"})
    since, gate = len(site.events()), site.folder / "gate"
    gate.touch()
    async with site.clients() as slow, site.clients() as others, trio.open_nursery() as nursery:
        nursery.start_soon(slow[0].post, "/base?held")
        await site.noted(since, "base", "is-held")
        lines = len(site.host.output)
        nursery.start_soon(site.reload, {"base": "innocent", "single": "breaks-later"})
        await logged(site.host, "the restart waits for requests under way", lines)
        (site.folder / "broken").touch()
        (site.folder / "crashes").touch()
        await site.noted(since, "single", "stops", "breaks-later")
        assert (await others[0].post("/single", timeout=30)).status_code == 503
        gate.unlink()
    (site.folder / "broken").unlink()
    (site.folder / "crashes").unlink()
    await site.reload({"base": "innocent"})
