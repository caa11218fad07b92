"""The process for long computations: its limits, and that it ends with whoever started it."""

import os
import resource
import signal
import subprocess
import sys
import time
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager

import pytest
import trio

from host.api import ChildProcess, HttpProblem, JobLimits, OverLimit

HOST_WITH_AN_ENDLESS_JOB = f"""
import trio
from {ChildProcess.__module__} import JobLimits, ChildProcess
trio.run(ChildProcess(JobLimits()).call, exec, "import os; print(os.getpid(), flush=True)\\nwhile True: pass", {{}})
"""


@asynccontextmanager
async def running(worker: ChildProcess) -> AsyncIterator[ChildProcess]:
    async with trio.open_nursery() as nursery:
        nursery.start_soon(worker.run)
        yield worker
        nursery.cancel_scope.cancel()


@pytest.mark.slow
def test_busy_process_ends_when_its_host_is_killed() -> None:
    with subprocess.Popen([sys.executable, "-c", HOST_WITH_AN_ENDLESS_JOB], stderr=subprocess.PIPE) as host:
        assert host.stderr is not None
        pid = int(host.stderr.readline())
        host.kill()
        try:
            # Both processes hold this pipe, so it closes when both have ended.
            assert host.communicate(timeout=20)[1] == b""
        except subprocess.TimeoutExpired:
            os.kill(pid, signal.SIGKILL)
            raise


@pytest.mark.slow
async def test_process_that_dies_leaves_no_core_file_and_is_replaced() -> None:
    before = resource.getrlimit(resource.RLIMIT_CORE)
    resource.setrlimit(resource.RLIMIT_CORE, (before[1], before[1]))
    try:
        async with running(ChildProcess(JobLimits())) as worker:
            assert (await worker.call(resource.getrlimit, resource.RLIMIT_CORE))[0] == 0
            with pytest.raises(HttpProblem, match="503"):
                await worker.call(signal.raise_signal, signal.SIGKILL)
            assert await worker.call(abs, -1) == 1
    finally:
        resource.setrlimit(resource.RLIMIT_CORE, before)


@pytest.mark.slow
@pytest.mark.skipif(sys.platform != "linux", reason="only Linux enforces the limit on memory")
async def test_job_beyond_the_memory_limit_is_refused() -> None:
    async with running(ChildProcess(JobLimits(memory_bytes=768 << 20))) as worker:
        # The second result fits, but its copy for the answer does not.
        for size in (800 << 20, 400 << 20):
            with pytest.raises(OverLimit, match="768 MiB"):
                await worker.call(bytes, size)


async def test_stopped_worker_starts_no_process() -> None:
    async with running(ChildProcess(JobLimits())) as worker:
        await trio.lowlevel.checkpoint()
    with pytest.raises(HttpProblem, match="503"):
        await worker.call(os.getpid)


async def test_process_that_cannot_start_is_a_clear_refusal(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(sys, "executable", os.devnull)
    with pytest.raises(HttpProblem, match="503"):
        await ChildProcess(JobLimits()).call(os.getpid)


@pytest.mark.slow
async def test_large_answer_arrives_whole_while_the_host_is_busy(monkeypatch: pytest.MonkeyPatch) -> None:
    """Containers often set this variable. A signal cuts an unbuffered write to a full pipe short."""
    monkeypatch.setenv("PYTHONUNBUFFERED", "1")

    async def block_the_loop() -> None:
        for _ in range(20):
            time.sleep(0.2)  # noqa: ASYNC251 (the blocked loop is the fault)
            await trio.lowlevel.checkpoint()

    async with running(ChildProcess()) as worker, trio.open_nursery() as nursery:
        await worker.call(os.getpid)
        nursery.start_soon(block_the_loop)
        with trio.fail_after(30):
            assert len(await worker.call(bytes, 8 << 20)) == 8 << 20
