"""Tasks, health checks and routes of a plugin under supervision, in virtual time."""

import asyncio
import sys
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from pathlib import Path
from typing import Any

import pytest
import trio
import trio.testing
from trio.testing import MockClock

from host.api import HealthCheck, HostError, Metric, Mount, Task
from host.runtime.plugin_run import HostServices
from host.runtime.supervisor import PluginState, SupervisedConfig, Supervisor
from host.services.metrics import MetricsPage
from tests.host.fake_plugins import make_plugin
from tests.host.supervision import Bench, bench, clock, failing, lend_nothing

__all__ = ["bench", "clock"]


async def test_a_permanent_task_that_returns_fails_the_plugin(bench: Bench, clock: MockClock) -> None:
    async def run(ctx: Any) -> None:
        await trio.sleep(1)

    bench.add("a", run, configured=SupervisedConfig(on_failure="stop"))
    await bench.until("a", PluginState.FAILED)
    assert "a permanent task must not" in bench.supervisor.units["a"].reason


async def test_a_transient_task_may_return(bench: Bench, clock: MockClock) -> None:
    async def run(ctx: Any) -> None:
        await trio.sleep(1)

    bench.add("a", run, restart="transient")
    await trio.sleep(10)
    assert bench.state("a") is PluginState.READY


async def test_a_temporary_task_that_raises_degrades_and_does_not_restart(bench: Bench, clock: MockClock) -> None:
    bench.add("a", failing(9), restart="temporary")
    await bench.until("a", PluginState.DEGRADED)
    assert "crash 1" in bench.supervisor.units["a"].reason
    assert bench.supervisor.units["a"].restarts == 0


async def test_a_task_that_never_says_ready_fails_the_start(bench: Bench, clock: MockClock) -> None:
    async def run(*, task_status: trio.TaskStatus[None]) -> None:
        await trio.sleep_forever()

    plugin = make_plugin("a", tasks=lambda ctx: [Task("slow", run, start_timeout_s=3)])
    bench.supervisor.add(plugin, SupervisedConfig(on_failure="stop"))
    await bench.until("a", PluginState.FAILED)
    assert "'slow' was not ready within 3 s" in bench.supervisor.units["a"].reason


async def test_a_task_that_ignores_the_drain_is_cancelled_after_its_time_out(bench: Bench, clock: MockClock) -> None:
    async def run(ctx: Any) -> None:
        await trio.sleep_forever()

    bench.add("a", run)
    await bench.supervisor.wait_settled()
    began = trio.current_time()
    await bench.supervisor.stop()
    assert trio.current_time() - began == pytest.approx(1.0, abs=0.01)
    assert bench.journal == ["a began", "a ended"]


async def test_a_failing_health_check_degrades_and_a_passing_one_heals(bench: Bench, clock: MockClock) -> None:
    is_well = False

    async def check() -> None:
        if not is_well:
            raise HostError("the disk is full")

    def quartet_health() -> list[HealthCheck]:
        return [HealthCheck("disk", check, interval_s=5)]

    bench.add("a", quartet_health=quartet_health)
    await bench.until("a", PluginState.DEGRADED)
    assert bench.supervisor.units["a"].reason == "disk: the disk is full"
    is_well = True
    await bench.until("a", PluginState.READY)
    assert bench.supervisor.units["a"].reason == ""


async def test_a_hanging_health_check_is_cut_off(bench: Bench, clock: MockClock) -> None:
    def quartet_health() -> list[HealthCheck]:
        return [HealthCheck("slow", trio.sleep_forever, timeout_s=2)]

    bench.add("a", quartet_health=quartet_health)
    await bench.until("a", PluginState.DEGRADED)
    assert "no answer within 2 s" in bench.supervisor.units["a"].reason


async def test_a_clash_of_routes_fails_the_second_plugin_before_its_tasks_start(bench: Bench, clock: MockClock) -> None:
    async def app(scope: Any, receive: Any, send: Any) -> None: ...

    bench.add("a", routes=lambda ctx: [Mount("/api/x", app)])
    await bench.supervisor.wait_settled()
    bench.add("b", routes=lambda ctx: [Mount("/api/x", app)], configured=SupervisedConfig(on_failure="stop"))
    await bench.until("b", PluginState.FAILED)
    assert "quartet_routes: HostError: the path is taken by a" in bench.supervisor.units["b"].reason
    assert "b began" not in bench.journal
    assert bench.state("a") is PluginState.READY


async def test_a_crashed_plugin_has_no_routes_until_it_is_back(bench: Bench, clock: MockClock) -> None:
    async def app(scope: Any, receive: Any, send: Any) -> None: ...

    bench.add("a", failing(1), routes=lambda ctx: [Mount("/api/a", app)])
    await bench.until("a", PluginState.READY)
    assert "a" in bench.routes.mounted
    await bench.until("a", PluginState.BACKOFF)
    assert "a" not in bench.routes.mounted
    await bench.until("a", PluginState.READY)
    assert "a" in bench.routes.mounted


async def test_services_are_closed_after_the_last_task_has_ended(tmp_path: Path, clock: MockClock) -> None:
    async with trio.open_nursery() as nursery:
        bench = Bench(nursery, tmp_path)

        @asynccontextmanager
        async def lend(plugin: Any, settings: Any) -> AsyncIterator[Any]:
            async with lend_nothing(plugin, settings) as lent:
                yield lent
            bench.journal.append("services closed")

        house = HostServices(bench.routes, MetricsPage(), tmp_path, lambda scope: None, lend)
        bench.supervisor = Supervisor(house, nursery)
        bench.add("a")
        await bench.supervisor.wait_settled()
        await bench.supervisor.stop()
        assert bench.journal == ["a began", "a ended", "services closed"]


@pytest.mark.parametrize("restart", ["permanent", "temporary"])
@pytest.mark.parametrize("error", [SystemExit("enough"), asyncio.CancelledError("enough")], ids=["exit", "asyncio"])
async def test_a_task_whose_error_is_no_exception_ends_its_plugin_alone(
    bench: Bench, clock: MockClock, restart: str, error: BaseException
) -> None:
    async def run(ctx: Any) -> None:
        await trio.sleep(1)
        raise error

    bench.add("a", run, restart=restart, configured=SupervisedConfig(on_failure="stop"))
    bench.add("b")
    await bench.until("a", PluginState.FAILED if restart == "permanent" else PluginState.DEGRADED)
    assert f"{type(error).__name__}: enough" in bench.supervisor.units["a"].reason
    assert bench.state("b") is PluginState.READY


async def test_a_hook_that_exits_the_interpreter_ends_its_plugin_alone(bench: Bench, clock: MockClock) -> None:
    def quartet_setup() -> None:
        sys.exit("enough")

    bench.add("a", quartet_setup=quartet_setup, configured=SupervisedConfig(on_failure="stop"))
    bench.add("b")
    await bench.until("a", PluginState.FAILED)
    assert "quartet_setup: SystemExit: enough" in bench.supervisor.units["a"].reason
    await bench.until("b", PluginState.READY)


async def test_a_crash_during_the_cancellation_of_all_does_not_hide_it(tmp_path: Path, clock: MockClock) -> None:
    async def run(ctx: Any) -> None:
        try:
            await trio.sleep_forever()
        finally:
            sys.exit("on the way out")

    with trio.CancelScope() as everything:
        async with trio.open_nursery() as nursery:
            bench = Bench(nursery, tmp_path)
            bench.add("a", run)
            await bench.supervisor.wait_settled()
            everything.cancel()
    assert everything.cancelled_caught


async def test_a_stop_closes_the_routes_then_lets_requests_finish_then_ends_the_tasks(
    bench: Bench, clock: MockClock
) -> None:
    bench.add("a")
    await bench.supervisor.wait_settled()
    await bench.supervisor.stop()
    assert bench.routes.history == ["open", "closed", "open", "closed", "drained within 5 s"]


async def test_tasks_end_in_the_reverse_of_their_order(bench: Bench, clock: MockClock) -> None:
    def task(name: str) -> Task:
        async def run() -> None:
            try:
                await trio.sleep_forever()
            finally:
                bench.journal.append(name)

        return Task(name, run)

    bench.supervisor.add(make_plugin("a", tasks=lambda ctx: [task("first"), task("second")]), SupervisedConfig())
    await bench.supervisor.wait_settled()
    await bench.supervisor.stop()
    assert bench.journal == ["second", "first"]


async def test_metrics_go_with_the_run_and_a_crash_sets_draining(bench: Bench, clock: MockClock) -> None:
    contexts: list[Any] = []

    def quartet_metrics() -> list[Metric]:
        return [Metric("counter", "beats", "Beats.")]

    async def run(ctx: Any) -> None:
        contexts.append(ctx)
        await trio.sleep(1)
        raise RuntimeError("crash")

    bench.add("a", run, quartet_metrics=quartet_metrics, configured=SupervisedConfig(on_failure="stop"))
    await bench.until("a", PluginState.READY)
    assert b"a_beats_total" in bench.metrics.render()
    await bench.until("a", PluginState.FAILED)
    assert b"a_beats_total" not in bench.metrics.render()
    assert contexts[0].draining.is_set()


async def test_a_task_may_be_annotated_with_names_that_only_the_type_checker_imports(
    bench: Bench, clock: MockClock
) -> None:
    async def run(*, task_status: OnlyForTheTypeChecker) -> None:  # noqa: F821
        task_status.started()
        await trio.sleep_forever()

    plugin = make_plugin("a", tasks=lambda ctx: [Task("typed", run)])
    bench.supervisor.add(plugin, SupervisedConfig(on_failure="stop"))
    await trio.sleep(10)
    assert bench.state("a") is PluginState.READY


async def test_a_plugin_is_not_up_before_its_required_check_has_a_result(bench):
    bench.add("a", quartet_health=lambda: [HealthCheck("hangs", trio.sleep_forever, timeout_s=0.1, required=True)])
    unit = bench.supervisor.units["a"]
    await bench.supervisor.wait_settled()
    assert unit.fails_a_check
