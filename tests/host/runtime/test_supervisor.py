"""Supervision in virtual time: states, restarts, dependents, stopping in order. No sockets, so MockClock may jump."""

from itertools import pairwise
from typing import Any

import pytest
import trio
import trio.testing
from structlog.testing import capture_logs
from trio.testing import MockClock

from host.api import OutcomeUnknown, ServiceUnavailable, Task
from host.base.restart_policy import SERVICE_BACKOFF_MAX_S
from host.runtime.supervisor import PluginState, SupervisedConfig
from tests.host.fake_plugins import make_plugin
from tests.host.supervision import Bench, bench, clock, failing

__all__ = ["bench", "clock"]


async def test_a_plugin_passes_from_configured_through_starting_to_ready(bench: Bench, clock: MockClock) -> None:
    bench.add("a")
    await bench.supervisor.wait_settled()
    assert [state for _, state in bench.states] == [PluginState.STARTING, PluginState.READY]
    await bench.supervisor.stop()
    assert bench.state("a") is PluginState.STOPPED
    assert bench.journal == ["a began", "a ended"]


async def test_a_plugin_that_starts_again_and_again_does_not_hold_up_the_others(bench: Bench, clock: MockClock) -> None:
    has_failed, is_starting_again = False, trio.Event()

    async def fail_and_start_again(*, task_status: trio.TaskStatus[None]) -> None:
        nonlocal has_failed
        if not has_failed:
            has_failed = True
            raise RuntimeError("crash")
        is_starting_again.set()
        await trio.sleep_forever()

    async def start_late(*, task_status: trio.TaskStatus[None]) -> None:
        await is_starting_again.wait()
        task_status.started()
        await trio.sleep_forever()

    for name, run in (("a", fail_and_start_again), ("b", start_late)):
        tasks = [Task("work", run, start_timeout_s=3600)]
        bench.supervisor.add(make_plugin(name, tasks=lambda ctx, tasks=tasks: tasks), SupervisedConfig())
    with trio.fail_after(60):
        await bench.supervisor.wait_settled()
    assert (bench.state("a"), bench.state("b")) == (PluginState.STARTING, PluginState.READY)


async def test_a_crash_restarts_that_plugin_and_no_other(bench: Bench, clock: MockClock) -> None:
    bench.add("a", failing(2))
    bench.add("b")
    await bench.supervisor.wait_for(lambda: bench.supervisor.units["a"].restarts == 2)
    await bench.until("a", PluginState.READY)
    assert bench.journal.count("a began") == 3
    assert bench.journal.count("b began") == 1
    assert "b ended" not in bench.journal


async def test_a_plugin_that_crashes_too_often_is_given_up_with_its_reason(bench: Bench, clock: MockClock) -> None:
    bench.add("a", failing(99), configured=SupervisedConfig(restart_intensity=2))
    await bench.until("a", PluginState.FAILED)
    assert bench.supervisor.units["a"].reason == "RuntimeError: crash 3"
    assert bench.supervisor.units["a"].restarts == 2


async def test_on_failure_stop_gives_up_at_once(bench: Bench, clock: MockClock) -> None:
    bench.add("a", failing(1), configured=SupervisedConfig(on_failure="stop"))
    await bench.until("a", PluginState.FAILED)
    assert bench.supervisor.units["a"].restarts == 0
    assert bench.supervisor.fatal == ""


async def test_on_failure_exit_asks_the_host_to_exit(bench: Bench, clock: MockClock) -> None:
    bench.add("a", failing(1), configured=SupervisedConfig(on_failure="exit"))
    await bench.supervisor.wait_for(lambda: bench.supervisor.fatal != "")
    assert "RuntimeError: crash 1" in bench.supervisor.fatal


async def test_dependents_stop_before_a_restart_and_come_back_after(bench: Bench, clock: MockClock) -> None:
    bench.add("base", failing(1))
    bench.add("dependent", requires=("base",))
    bench.add("stranger")
    await bench.supervisor.wait_for(lambda: bench.journal.count("dependent began") == 2)
    ours = [line for line in bench.journal if not line.startswith("stranger")]
    assert ours == [
        "base began",
        "dependent began",
        "base ended",
        "dependent ended",
        "base began",
        "dependent began",
    ]
    assert "stranger ended" not in bench.journal


async def test_a_dependent_of_a_given_up_plugin_waits_and_says_for_whom(bench: Bench, clock: MockClock) -> None:
    bench.add("base", failing(1), configured=SupervisedConfig(on_failure="stop"))
    bench.add("dependent", requires=("base",))
    await bench.until("dependent", PluginState.BACKOFF)
    assert bench.supervisor.units["dependent"].reason == "waits for base"
    await bench.supervisor.wait_settled()


async def test_stop_ends_dependents_first(bench: Bench, clock: MockClock) -> None:
    bench.add("base")
    bench.add("dependent", requires=("base",))
    await bench.supervisor.wait_settled()
    await bench.supervisor.stop(["base"])
    assert bench.journal[-2:] == ["dependent ended", "base ended"]
    assert bench.state("dependent") is PluginState.STOPPED


async def test_replace_starts_with_the_new_configuration_and_brings_dependents_back(
    bench: Bench, clock: MockClock
) -> None:
    seen: list[Any] = []

    async def note(ctx: Any) -> None:
        seen.append(ctx.config)
        await ctx.draining.wait()

    bench.add("base", note, configured=SupervisedConfig(config="old"))
    bench.add("dependent", requires=("base",))
    await bench.supervisor.wait_settled()
    await bench.supervisor.restart(bench.supervisor.units["base"].plugin, SupervisedConfig(config="new"))
    await bench.until("dependent", PluginState.READY)
    assert seen == ["old", "new"]
    assert bench.journal.index("dependent ended") < bench.journal.index("base ended")


def raised_from(cause: Exception) -> RuntimeError:
    error = RuntimeError("the shop cannot open")
    error.__cause__ = cause
    return error


@pytest.mark.parametrize(
    "error",
    [
        ServiceUnavailable("Postgres does not answer"),
        OutcomeUnknown("Postgres does not answer"),
        raised_from(ServiceUnavailable("Postgres does not answer")),
    ],
    ids=repr,
)
async def test_a_service_that_is_away_is_waited_for_and_never_counts_as_a_failure(
    error: Exception, bench: Bench, clock: MockClock
) -> None:
    began_s: list[float] = []

    async def start(ctx: Any) -> None:
        began_s.append(trio.current_time())
        if len(began_s) < 50:
            raise error
        await ctx.draining.wait()

    bench.add("a", start, configured=SupervisedConfig(restart_intensity=1))
    await bench.until("a", PluginState.BACKOFF)
    unit = bench.supervisor.units["a"]
    assert unit.reason == "waits for a service: Postgres does not answer"
    await bench.supervisor.wait_for(lambda: len(began_s) == 50)
    assert (unit.failures, unit.restarts) == (0, 0)
    assert max(later - earlier for earlier, later in pairwise(began_s)) <= SERVICE_BACKOFF_MAX_S
    assert PluginState.FAILED not in [state for _, state in bench.states]


async def test_a_plugin_that_another_only_comes_after_may_be_removed_while_that_one_waits(
    bench: Bench, clock: MockClock
) -> None:
    async def run(*, task_status: trio.TaskStatus[None]) -> None:
        await trio.sleep_forever()

    bench.supervisor.add(make_plugin("slow", tasks=lambda ctx: [Task("slow", run)]), SupervisedConfig())
    await bench.until("slow", PluginState.STARTING)
    bench.add("later", after=("slow",))
    await trio.testing.wait_all_tasks_blocked()
    assert bench.state("later") is PluginState.CONFIGURED
    await bench.supervisor.remove("slow")
    await bench.until("later", PluginState.READY)


def slow_plugin(name: str, **options: Any) -> Any:
    """A plugin whose only task never says that it is ready."""

    async def run(*, task_status: trio.TaskStatus[None]) -> None:
        await trio.sleep_forever()

    return make_plugin(name, tasks=lambda ctx: [Task("slow", run, start_timeout_s=1000)], **options)


async def test_a_start_that_is_given_up_is_over_at_once_and_lets_nobody_in(bench: Bench, clock: MockClock) -> None:
    bench.supervisor.add(slow_plugin("a"), SupervisedConfig())
    await bench.until("a", PluginState.STARTING)
    await trio.testing.wait_all_tasks_blocked()
    # The paths are claimed, and closed: they answer 503.
    assert bench.routes.history == ["open", "closed"]
    began = trio.current_time()
    await bench.supervisor.stop()
    assert trio.current_time() - began < 1
    assert bench.routes.history.count("open") == 1
    assert PluginState.READY not in [state for _, state in bench.states]
    assert bench.state("a") is PluginState.STOPPED


async def test_stop_reaches_dependents_of_dependents(bench: Bench, clock: MockClock) -> None:
    bench.add("a")
    bench.add("b", requires=("a",))
    bench.add("c", requires=("b",))
    await bench.supervisor.wait_settled()
    await bench.supervisor.stop(["a"])
    assert bench.journal[-3:] == ["c ended", "b ended", "a ended"]


async def test_a_plugin_that_was_given_up_is_still_failed_after_the_stop(bench: Bench, clock: MockClock) -> None:
    bench.add("a", failing(1), configured=SupervisedConfig(on_failure="stop"))
    await bench.until("a", PluginState.FAILED)
    await bench.supervisor.stop()
    assert bench.state("a") is PluginState.FAILED


async def test_a_plugin_that_is_removed_in_its_back_off_leaves_no_task_behind(bench: Bench, clock: MockClock) -> None:
    bench.add("a", failing(99))
    await bench.until("a", PluginState.BACKOFF)
    await bench.supervisor.remove("a")
    await trio.testing.wait_all_tasks_blocked()
    assert len(bench.nursery.child_tasks) == 0


async def test_a_service_that_goes_away_again_after_a_long_time_is_told_again(bench: Bench, clock: MockClock) -> None:
    starts = 0

    async def run(ctx: Any) -> None:
        nonlocal starts
        starts += 1
        await trio.sleep(100 if starts == 3 else 1)
        raise ServiceUnavailable("Postgres is away")

    with capture_logs() as logs:
        bench.add("a", run)
        await bench.supervisor.wait_for(lambda: starts == 6)
    assert [line["event"] for line in logs] == [
        "plugin waits for a service",
        "plugin runs again: its service is back",
        "plugin waits for a service",
    ]


async def test_a_service_that_stays_away_is_told_once_and_anew_after_a_crash(bench: Bench, clock: MockClock) -> None:
    errors = [*(ServiceUnavailable("Postgres is away") for _ in range(6)), RuntimeError("crash"), None]
    errors.insert(-1, ServiceUnavailable("Postgres is away"))
    began_s: list[float] = []

    async def run(ctx: Any) -> None:
        began_s.append(trio.current_time())
        error = errors[len(began_s) - 1]
        if error is not None:
            raise error
        await ctx.draining.wait()

    with capture_logs() as logs:
        bench.add("a", run)
        await bench.supervisor.wait_for(lambda: len(began_s) == len(errors))
    assert [line["event"] for line in logs] == [
        "plugin waits for a service",
        "plugin failed",
        "plugin waits for a service",
    ]
    waits_s = [later - earlier for earlier, later in pairwise(began_s)]
    assert waits_s[-1] < waits_s[5], "a service that went away anew is looked for soon"
