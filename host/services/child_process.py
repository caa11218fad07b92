"""A child process for long computations, such as replays and simulations.

In a thread, pure Python would take the interpreter from the event loop of all plugins, and nothing could stop it.
The kernel ends a process when its processor time is over, whatever an uploaded file makes it compute.
"""

import contextlib
import io
import os
import pickle
import resource
import signal
import struct
import subprocess
import sys
import traceback
from collections.abc import Callable
from pkgutil import resolve_name
from types import FunctionType
from typing import Any, Final, NamedTuple, TypeVar

import trio

from host.base.errors import HttpProblem
from host.base.single_file import FINDER, is_of_file, name_files

ANSWER_TIMEOUT_S: Final = 600.0
IDLE_S: Final = 300.0
"""An idle process ends after this time. The next job waits about a second for a new one."""
HOST_CHECK_INTERVAL_S: Final = 0.5
_LENGTH: Final = struct.Struct("<Q")
_OUT_OF_MEMORY: Final = pickle.dumps(("memory", None))

Result = TypeVar("Result")


class JobLimits(NamedTuple):
    """What one call of a `ChildProcess` may use. 0 means no limit."""

    processor_s: float = 0
    """The processor time."""
    memory_bytes: int = 0
    """The memory. Only Linux enforces this limit."""


class OverLimit(Exception):
    """A call of a `ChildProcess` needed more than its limits allow. The message names the limit."""


class _Pickler(pickle.Pickler):
    def reducer_override(self, value: Any) -> Any:
        """In a reload, a plugin's old code still serves after the new code has taken its name. Pickle refuses that."""
        if isinstance(value, type | FunctionType) and is_of_file(value.__module__):
            return resolve_name, (f"{value.__module__}:{value.__qualname__}",)
        return NotImplemented


class ChildProcess:
    """Runs long Python computations in a separate process. In a thread, they would slow down every request.

    Create it once, and start `run` in a task of the plugin. The process starts with the first call, which takes about a
    second. Without `run`, the process lasts as long as the host.

    Since plugin API 1.3.
    """

    def __init__(self, limits: JobLimits | None = None) -> None:
        self._limits = limits or JobLimits()
        self._code = FINDER.files, dict(FINDER.sources)
        self._lock = trio.Lock()
        self._process: trio.Process | None = None
        self._used_at_s = 0.0
        self._has_ended = False

    async def run(self) -> None:
        """End the process after five idle minutes, and when this task is cancelled. After that, calls are refused."""
        self._has_ended = False
        try:
            while True:
                await trio.sleep(IDLE_S / 10)
                async with self._lock:
                    if trio.current_time() - self._used_at_s > IDLE_S:
                        await self._stop()
        finally:
            self._has_ended = True
            await self._stop()

    async def call(self, function: Callable[..., Result], *arguments: Any) -> Result:
        """Call a module's function in the process, one call at a time. Arguments and results are pickled.

        A cancellation ends the process.

        Raises:
            OverLimit: the call needed more than its `JobLimits` allow.
            HttpProblem: the function raised it. It is 503 if the process does not start, or something else ended it.
        """
        job = io.BytesIO()
        pickle.dump(self._code, job)
        await trio.to_thread.run_sync(_Pickler(job).dump, (function, arguments, self._limits))
        async with self._lock:
            try:
                with trio.fail_after(ANSWER_TIMEOUT_S):
                    kind, value = pickle.loads(await self._exchange(job.getvalue()))
            except BaseException:
                await self._stop()
                raise
            self._used_at_s = trio.current_time()
            if kind == "memory":
                await self._stop()
                raise OverLimit(f"{self._limits.memory_bytes >> 20} MiB of memory")
        if kind == "problem":
            raise HttpProblem(*value)
        if kind == "error":
            raise RuntimeError(f"a job failed in the child process: {value}")
        result: Result = value
        return result

    async def _exchange(self, job: bytes) -> bytearray:
        if self._process is None or self._process.poll() is not None:
            await self._stop()
            self._process = await _start()
        if self._has_ended:  # Checked last, because `run` can end while the process starts.
            raise _unavailable("has ended")
        process = self._process
        assert process.stdio is not None
        try:
            await process.stdio.send_all(_LENGTH.pack(len(job)) + job)
            (size,) = _LENGTH.unpack(await _receive(process.stdio, _LENGTH.size))
            return await _receive(process.stdio, size)
        except trio.BrokenResourceError, trio.ClosedResourceError:
            if await process.wait() == -signal.SIGPROF:
                raise OverLimit(f"{self._limits.processor_s:g} s of processor time") from None
            raise _unavailable("has ended") from None

    async def _stop(self) -> None:
        process, self._process = self._process, None
        if process is not None:
            assert process.stdio is not None
            process.kill()
            with trio.move_on_after(5, shield=True):
                await process.stdio.aclose()
                await process.wait()


async def _start() -> trio.Process:
    # In a session of its own, Ctrl-C reaches only the host.
    command = [sys.executable, "-P", "-m", f"{__package__}.child_process_main", str(os.getpid())]
    try:
        return await trio.lowlevel.open_process(
            command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, start_new_session=True
        )
    except OSError as error:
        raise _unavailable(f"does not start ({error.strerror})") from None


def _unavailable(what: str) -> HttpProblem:
    return HttpProblem(503, f"the process that computes this {what}; try again", headers={"Retry-After": "1"})


def serve(host_pid: int) -> None:
    """Be the process: answer the jobs from standard input until it closes or the host is gone."""

    def end_without_host(*_: object) -> None:
        if os.getppid() != host_pid:
            os._exit(0)

    signal.signal(signal.SIGALRM, end_without_host)
    signal.setitimer(signal.ITIMER_REAL, HOST_CHECK_INTERVAL_S, HOST_CHECK_INTERVAL_S)
    signal.signal(signal.SIGPIPE, signal.SIG_DFL)
    # A library that runs out of memory aborts, and each core file would be as large as the limit.
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
    # Under PYTHONUNBUFFERED, `sys.stdout.buffer` would write only a part of an answer when the timer interrupts it.
    jobs, answers = sys.stdin.buffer, os.fdopen(sys.stdout.fileno(), "wb", closefd=False)
    sys.stdout = sys.stderr
    while head := jobs.read(_LENGTH.size):
        with io.BytesIO(jobs.read(*_LENGTH.unpack(head))) as job:
            files, FINDER.pinned = pickle.load(job)
            name_files(files)
            answer = _outcome(*pickle.load(job))
        answers.writelines((_LENGTH.pack(len(answer)), answer))
        answers.flush()
    signal.setitimer(signal.ITIMER_REAL, 0)


def _outcome(function: Callable[..., Any], arguments: tuple[Any, ...], limits: JobLimits) -> bytes:
    if limits.memory_bytes:
        with contextlib.suppress(ValueError, OSError):  # macOS refuses it, and so does a lower limit of the operator's.
            resource.setrlimit(resource.RLIMIT_AS, (limits.memory_bytes, limits.memory_bytes))
    # SIGPROF has no handler, so it also ends a computation that never returns to the interpreter.
    signal.setitimer(signal.ITIMER_PROF, limits.processor_s)
    try:
        return pickle.dumps(("result", function(*arguments)))
    except HttpProblem as problem:
        return pickle.dumps(("problem", (problem.status, problem.detail)))
    except MemoryError:
        return _OUT_OF_MEMORY
    except Exception:
        return pickle.dumps(("error", traceback.format_exc()))
    finally:
        signal.setitimer(signal.ITIMER_PROF, 0)


async def _receive(stream: trio.abc.ReceiveStream, size: int) -> bytearray:
    data = bytearray()
    while len(data) < size:
        if not (part := await stream.receive_some(min(size - len(data), 1 << 16))):
            raise trio.BrokenResourceError
        data += part
    return data
