"""The run: a host with the three plugins, visitors who provoke them, and visitors of the built-in plugins."""

import json
import time
from collections import Counter
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path
from signal import SIGHUP
from typing import Any, Final
from urllib.parse import urlsplit

import httpx
import trio

from host.api import TrioTransport
from host.testing import ADMIN_HEADERS, HostProcess, host_process
from tests.host.fake_plugins import install
from tests.soak.misbehaving.plugin import DEEDS, PLACES

NAMES: Final = ("wild", "rough", "feral")
ANSWER_TIMEOUT_S: Final = 60
RELOAD_EVERY_S: Final = 3.0
UP: Final = {"ready", "degraded"}
_UPGRADE: Final = (
    "GET {path} HTTP/1.1\r\nHost: {host}\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n"
    "Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n"
)
_MESSAGE: Final = {"model": "demo", "messages": [{"role": "user", "content": "How are you?"}]}


@dataclass(frozen=True, slots=True)
class Visit:
    """One request to a built-in plugin, and how it is answered when nothing is wrong."""

    plugin: str
    method: str
    path: str
    body: Mapping[str, Any] | None = None
    status: int = 200
    pause_s: float = 0.1


VISITS: Final = (
    Visit("frontrow", "GET", "/frontrow"),
    Visit("frontrow", "GET", "/api/frontrow/events"),
    Visit("frontrow", "POST", "/api/frontrow/stampede", {"buyers": 50, "seats": 1}),
    Visit("raft", "GET", "/raft-lab"),
    Visit("raft", "GET", "/api/raft/state"),
    Visit("liveboard", "GET", "/liveboard"),
    Visit("liveboard", "GET", "/api/liveboard/rooms"),
    Visit("liveboard", "POST", "/api/liveboard/rooms", {"title": "Beside the wild ones"}, 201, pause_s=5),
    Visit("gateway", "GET", "/gateway"),
    Visit("gateway", "GET", "/v1/models"),
    Visit("gateway", "POST", "/v1/chat/completions", _MESSAGE),
    Visit("host", "GET", "/readyz"),
    Visit("host", "GET", "/-/overview.json"),
    Visit("host", "GET", "/metrics"),
)


@dataclass
class Outcome:
    """What came of it. `problems` counts the wrong answers of built-in plugins, by what was asked and answered."""

    seconds: float
    answered: Counter[str] = field(default_factory=Counter)
    longest_s: dict[str, float] = field(default_factory=dict)
    deeds: Counter[str] = field(default_factory=Counter)
    restarts: dict[str, int] = field(default_factory=dict)
    problems: Counter[str] = field(default_factory=Counter)


def run(folder: Path, seconds: float, *, postgres_url: str = "embedded", redis_url: str = "embedded") -> Outcome:
    """Run a host for so long. Its PYTHONPATH must have `folder`."""
    source = Path(__file__).with_name("plugin.py").read_text()
    for name in NAMES:
        install(folder, name, source)
    options = ("enabled=true", "restart_intensity=1000", "restart_window=2s")
    sets = [f"plugins.{name}.{option}" for name in NAMES for option in options]
    with host_process(data_dir=folder, sets=tuple(sets), postgres_url=postgres_url, redis_url=redis_url) as host:
        try:
            return trio.run(_Soak(host, seconds).run)
        finally:
            (folder / "host.log").write_text("".join(host.output))


class _Soak:
    def __init__(self, host: HostProcess, seconds: float) -> None:
        self._host = host
        self._outcome = Outcome(seconds)

    async def run(self) -> Outcome:
        async with httpx.AsyncClient(
            base_url=self._host.url, transport=TrioTransport(), headers=ADMIN_HEADERS, timeout=ANSWER_TIMEOUT_S
        ) as http:
            await self._wait_for_samples(http)
            with trio.move_on_after(self._outcome.seconds):
                async with trio.open_nursery() as nursery:
                    for visit in VISITS:
                        nursery.start_soon(self._visit, http, visit)
                    for name in NAMES:
                        nursery.start_soon(self._provoke, http, name)
                    nursery.start_soon(self._crash_a_handler, http)
                    nursery.start_soon(self._reload)
            await self._judge(http)
        return self._outcome

    async def _wait_for_samples(self, http: httpx.AsyncClient) -> None:
        with trio.fail_after(ANSWER_TIMEOUT_S):
            while (await http.get("/readyz")).status_code != 200:  # noqa: ASYNC110  Another process has no event.
                await trio.sleep(0.1)

    async def _visit(self, http: httpx.AsyncClient, visit: Visit) -> None:
        """Ask again and again. A request that is under way at the end is still waited for."""
        while True:
            began_s = time.monotonic()
            with trio.CancelScope(shield=True):
                try:
                    answer = await http.request(visit.method, visit.path, json=visit.body)
                    found = "" if answer.status_code == visit.status else f"{answer.status_code} {answer.text[:200]}"
                except httpx.HTTPError as error:
                    found = repr(error)
            if found:
                self._outcome.problems[f"{visit.method} {visit.path}: {found}"] += 1
            self._outcome.answered[visit.plugin] += 1
            longest_s = self._outcome.longest_s
            longest_s[visit.plugin] = max(longest_s.get(visit.plugin, 0), round(time.monotonic() - began_s, 3))
            await trio.sleep(visit.pause_s)

    async def _provoke(self, http: httpx.AsyncClient, name: str) -> None:
        """Ask a plugin for each deed, in each kind of request. It answers, or not."""
        while True:
            for deed in DEEDS:
                with suppress(httpx.HTTPError), trio.move_on_after(2):
                    await http.get(f"/api/{name}/handler/{deed}")
                with suppress(httpx.HTTPError), trio.move_on_after(1):
                    await http.get(f"/api/{name}/events/{deed}")
                with trio.move_on_after(1):
                    await self._listen(f"/api/{name}/socket/{deed}")
                await trio.sleep(0.1)

    async def _crash_a_handler(self, http: httpx.AsyncClient) -> None:
        """Ask until one has crashed. The plugins are often down, so `_provoke` can miss them in a short run."""
        with trio.fail_after(ANSWER_TIMEOUT_S, shield=True):
            while True:
                for name in NAMES:
                    with suppress(httpx.HTTPError):
                        if (await http.get(f"/api/{name}/handler/crash")).status_code == 500:
                            return
                await trio.sleep(0.05)

    async def _listen(self, path: str) -> None:
        """Open a WebSocket, and read until it is closed."""
        at = urlsplit(self._host.url)
        async with await trio.open_tcp_stream(str(at.hostname), int(at.port or 80)) as stream:
            with suppress(trio.BrokenResourceError):
                await stream.send_all(_UPGRADE.format(path=path, host=at.netloc).encode())
                while await stream.receive_some():
                    pass

    async def _reload(self) -> None:
        """Change the configuration of the three again and again."""
        before = self._host.config.read_text()
        mood = 0
        while True:
            await trio.sleep(RELOAD_EVERY_S)
            mood += 1
            self._host.config.write_text(before + "".join(f"\n[plugins.{name}]\nmood = {mood}\n" for name in NAMES))
            self._host.signal(SIGHUP)

    async def _judge(self, http: httpx.AsyncClient) -> None:
        """Gather what the three have done, and see that the built-in ones never went down."""
        outcome = self._outcome
        for plugin in (await http.get("/-/plugins.json")).json()["host"]["plugins"]:
            outcome.restarts[plugin["name"]] = plugin["restarts"]
            if plugin["name"] not in NAMES and (plugin["restarts"] or plugin["state"] not in UP):
                outcome.problems[f"{plugin['name']} is {plugin['state']} after {plugin['restarts']} restarts"] += 1
        for name in NAMES:
            outcome.deeds.update(await self._deeds_of(http, name))

    async def _deeds_of(self, http: httpx.AsyncClient, name: str) -> dict[str, int]:
        """Ask in a moment in which the plugin runs."""
        with trio.fail_after(ANSWER_TIMEOUT_S):
            while True:
                answer = await http.get(f"/api/{name}/done")
                if answer.status_code == 200:
                    return dict(json.loads(answer.text))
                await trio.sleep(0.05)


def missing(outcome: Outcome) -> list[str]:
    """The deeds that a start does and that none has done."""
    planned = [f"{place}: {deed}" for place in PLACES for deed in DEEDS]
    return [deed for deed in planned if deed not in outcome.deeds]
