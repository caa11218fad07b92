"""What the runs of a plugin leave behind is freed when they have ended, not when the collector happens to come by."""

import gc
import weakref
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
import trio
from trio.testing import MockClock

from host.api import Mount, Task
from host.runtime.plugin_run import HostServices
from host.runtime.supervisor import PluginState, SupervisedConfig, Supervisor
from host.services.metrics import MetricsPage
from host.system.process import collect_a_run
from tests.host.fake_plugins import make_plugin
from tests.host.supervision import RecordedRoutes, failing, lend_nothing


class Held:
    """Something large that a run refers to, and that refers to it."""

    def __init__(self, ctx: Any) -> None:
        self.ctx = ctx


@pytest.fixture
def no_collector() -> Iterator[None]:
    """Only what asks for it collects."""
    gc.collect()
    gc.disable()
    yield
    gc.enable()


async def test_a_run_that_crashed_is_freed_before_the_next_begins(
    tmp_path: Path, no_collector: None, autojump_clock: MockClock, caplog
) -> None:
    # Once an earlier test has configured the host's logging, pytest would keep the crashes in its records.
    caplog.set_level("CRITICAL")
    held: list[weakref.ref[Held]] = []
    alive_at_start: list[int] = []

    def tasks(ctx: Any) -> list[Task]:
        alive_at_start.append(sum(each() is not None for each in held))
        thing = Held(ctx)
        held.append(weakref.ref(thing))

        async def body() -> None:
            await run(thing.ctx)

        return [Task("work", body, stop_timeout_s=1)]

    run = failing(2)
    async with trio.open_nursery() as nursery:
        house = HostServices(RecordedRoutes(), MetricsPage(), tmp_path, lambda scope: None, lend_nothing)
        supervisor = Supervisor(house, nursery, collect_a_run)
        supervisor.add(make_plugin("a", tasks=tasks), SupervisedConfig())
        await supervisor.wait_for(lambda: supervisor.units["a"].restarts == 2)
        await supervisor.wait_for(lambda: supervisor.units["a"].state is PluginState.READY)
        assert alive_at_start == [0, 0, 0]
        await supervisor.stop()
        nursery.cancel_scope.cancel()


@pytest.mark.parametrize("crashes", [0, 1], ids=["new configuration", "crash"])
async def test_what_the_routes_of_a_run_hold_is_freed_once_the_next_run_is_up(
    crashes, tmp_path, no_collector, autojump_clock, caplog
):
    caplog.set_level("CRITICAL")
    apps = []

    def routes(ctx):
        async def app(scope, receive, send):
            raise AssertionError(f"nobody asks {app}")  # A reference cycle, as in every real app.

        apps.append(weakref.ref(app))
        return [Mount("/a", app)]

    async def work():
        await trio.sleep(1)
        assert len(apps) > crashes
        await trio.sleep_forever()

    plugin = make_plugin("a", routes=routes, tasks=lambda ctx: [Task("work", work, stop_timeout_s=1)])
    async with trio.open_nursery() as nursery:
        services = HostServices(RecordedRoutes(), MetricsPage(), tmp_path, lambda scope: None, lend_nothing)
        supervisor = Supervisor(services, nursery, collect_a_run)
        supervisor.add(plugin, SupervisedConfig())
        await supervisor.wait_settled()
        if not crashes:
            await supervisor.restart(plugin, SupervisedConfig(restart_intensity=6))
        await supervisor.wait_for(lambda: len(apps) == 2 and supervisor.units["a"].state is PluginState.READY)
        assert [app() is not None for app in apps] == [False, True]
        nursery.cancel_scope.cancel()
