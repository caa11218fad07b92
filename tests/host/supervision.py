"""A supervisor on the test bench, in virtual time."""

from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from pathlib import Path
from typing import Any

import pytest
import trio
import trio.testing
from trio.testing import MockClock

from host.api import HostError, Mount, Page, Task
from host.context import Lent
from host.runtime.plugin_run import HostServices
from host.runtime.supervisor import PluginState, SupervisedConfig, Supervisor
from host.services.metrics import MetricsPage
from tests.host.fake_plugins import make_plugin


@asynccontextmanager
async def lend_nothing(plugin, settings):
    yield Lent()


class RecordedRoutes:
    """A dispatcher that only notes what it was told."""

    def __init__(self) -> None:
        self.mounted: dict[str, list[Mount | Page]] = {}
        self.history: list[str] = []

    def mount(self, owner: str, routes: list[Mount | Page]) -> None:
        for other, taken in self.mounted.items():
            if other != owner and {route.path for route in taken} & {route.path for route in routes}:
                raise HostError(f"the path is taken by {other}")
        self.mounted[owner] = routes
        self.history.append("open")

    def unmount(self, owner: str) -> None:
        self.mounted.pop(owner, None)
        self.history.append("closed")

    async def drain(self, owner: str, timeout_s: float) -> None:
        self.history.append(f"drained within {timeout_s:g} s")
        await trio.lowlevel.checkpoint()


class Bench:
    """A supervisor on the test bench, with a journal of what its plugins did."""

    def __init__(self, nursery: trio.Nursery, data_dir: Path) -> None:
        self.routes = RecordedRoutes()
        self.journal: list[str] = []
        self.states: list[tuple[str, PluginState]] = []
        self.nursery = nursery
        self.metrics = MetricsPage()
        self.supervisor = Supervisor(
            HostServices(self.routes, self.metrics, data_dir, lambda scope: None, lend_nothing), nursery
        )
        self.supervisor.subscribe(lambda unit: self.states.append((unit.name, unit.state)))

    def add(self, name: str, run: Callable[..., Any] | None = None, **options: Any) -> None:
        """Add a plugin with one task: `run(ctx)`, by default one that waits for the drain."""
        configured = options.pop("configured", SupervisedConfig())
        restart = options.pop("restart", "permanent")

        def tasks(ctx: Any) -> list[Task]:
            async def body() -> None:
                self.journal.append(f"{name} began")
                try:
                    await (run(ctx) if run else ctx.draining.wait())
                finally:
                    self.journal.append(f"{name} ended")

            return [Task("work", body, restart=restart, stop_timeout_s=1)]

        self.supervisor.add(make_plugin(name, tasks=tasks, **options), configured)

    def state(self, name: str) -> PluginState:
        return self.supervisor.units[name].state

    async def until(self, name: str, state: PluginState) -> None:
        await self.supervisor.wait_for(lambda: self.state(name) is state)


@pytest.fixture
def clock() -> MockClock:
    """Virtual time; pytest-trio takes it only from a test's own arguments."""
    return MockClock(autojump_threshold=0)


@pytest.fixture
async def bench(tmp_path: Path, clock: MockClock) -> AsyncIterator[Bench]:
    async with trio.open_nursery() as nursery:
        yield Bench(nursery, tmp_path)
        nursery.cancel_scope.cancel()


def failing(times: int, then: Callable[[Any], Any] | None = None) -> Callable[[Any], Any]:
    """A task body that raises in its first `times` runs."""
    runs = 0

    async def run(ctx: Any) -> None:
        nonlocal runs
        runs += 1
        await trio.sleep(1)
        if runs <= times:
            raise RuntimeError(f"crash {runs}")
        await (then(ctx) if then else ctx.draining.wait())

    return run
