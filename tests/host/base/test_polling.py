"""The polling loop pauses, works off full batches at once, and survives an outage."""

from functools import partial

import pytest
import structlog
import trio
from structlog.testing import CapturingLogger
from trio.testing import MockClock

from host.api import OutageLog, OutcomeUnknown, ServiceError, ServiceUnavailable, SideJob, run_polling


async def poll(
    results: list[int | Exception], batch_max: int | None, wait_s: float = 0
) -> tuple[list[float], list[str]]:
    """Run the loop until the results are used up. Returns the times of the calls and the logged lines."""
    times: list[float] = []
    logger, began = CapturingLogger(), trio.current_time()
    log = structlog.wrap_logger(logger, [lambda _, level, line: f"{level}: {line['event']}"], structlog.BoundLogger)

    async def work() -> int:
        times.append(trio.current_time() - began)
        result = results.pop(0)
        if isinstance(result, Exception):
            raise result
        return result

    with pytest.raises(IndexError):
        await run_polling(work, 10, OutageLog(log, "jobs wait"), batch_max, partial(trio.sleep, wait_s))
    return times, [call.args[0] for call in logger.calls]


async def test_only_a_full_batch_skips_the_pause(autojump_clock: MockClock) -> None:
    assert await poll([5, 4, 0, 5], batch_max=5, wait_s=1) == ([0, 0, 11, 22, 22], [])


async def test_without_a_batch_size_the_loop_always_pauses(autojump_clock: MockClock) -> None:
    assert await poll([5, 5], batch_max=None) == ([0, 10, 20], [])


async def test_each_outage_is_logged_at_its_start_and_at_its_end(autojump_clock: MockClock) -> None:
    times, lines = await poll([ServiceUnavailable(), OutcomeUnknown(), 1, ServiceUnavailable()], batch_max=1)
    assert times == [0, 10, 20, 20, 30]
    assert lines == ["warning: jobs wait", "info: it goes on", "warning: jobs wait"]


async def test_a_loop_of_full_batches_can_be_cancelled() -> None:
    calls = 0

    async def work() -> int:
        nonlocal calls
        calls += 1
        assert calls == 1
        scope.cancel()
        return 1

    with trio.CancelScope() as scope:
        await run_polling(work, 10, OutageLog(structlog.get_logger(), "jobs wait"), 1)


def test_the_two_service_errors_share_a_base_and_stay_distinct() -> None:
    assert ServiceUnavailable.__bases__ == OutcomeUnknown.__bases__ == (ServiceError,)


async def test_side_job_survives_any_error_and_names_the_unexpected_ones(autojump_clock: MockClock) -> None:
    logger = CapturingLogger()
    log = structlog.wrap_logger(logger, [lambda _, level, line: level], structlog.BoundLogger)
    errors = [
        SystemError("odd"),
        ExceptionGroup("", [SystemError("odd")]),
        None,
        ExceptionGroup("", [OutcomeUnknown()]),
    ]
    seen = []

    async def work() -> None:
        seen.append((SideJob.failing(log), SideJob.failing(structlog.get_logger())))
        if errors and (error := errors.pop(0)):
            raise error

    with trio.move_on_after(45):
        await run_polling(work, 10, SideJob(log, "jobs wait"))
    named = {"jobs wait": "SystemError: odd"}
    assert seen == [(each, {}) for each in ({}, named, named, {}, {})]
    assert [call.args[0] for call in logger.calls] == ["error", "info", "warning", "info"]
