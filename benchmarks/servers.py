"""Embedded Postgres and Redis of a benchmark's own, as the host starts them, and what a process costs."""

import json
import os
import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any


@contextmanager
def servers() -> Iterator[dict[str, Any]]:
    """Embedded Postgres and Redis of their own, as the host starts them, stopped and removed at the end."""
    directory = Path(tempfile.mkdtemp(prefix="quartet-bench-"))
    directory.chmod(0o755)
    command = [sys.executable, "-m", "host.services.embedded", "--data-dir", str(directory)]
    try:
        with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
            assert process.stdin is not None
            assert process.stdout is not None
            line = process.stdout.readline()
            if not line:
                raise SystemExit("the embedded servers did not start")
            yield json.loads(line)
            process.stdin.close()
            process.wait(30)
    finally:
        shutil.rmtree(directory, ignore_errors=True)


def cpu_seconds(pid: int) -> float:
    """The processor time that a process has used."""
    fields = _stat(pid)
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def tree(pid: int) -> list[int]:
    """The process and all its descendants."""
    children: dict[int, list[int]] = {}
    for folder in Path("/proc").glob("[0-9]*"):
        with suppress(OSError):
            children.setdefault(int(_stat(int(folder.name))[1]), []).append(int(folder.name))
    found = [pid]
    for parent in found:
        found += children.get(parent, [])
    return found


def tree_cpu_seconds(pid: int) -> float:
    """The processor time of a process and all its descendants, including those that have ended and were waited for."""
    return process_cpu_seconds(tree(pid))


def process_cpu_seconds(pids: list[int]) -> float:
    """The processor time of these processes, and of their children that have ended and were waited for."""
    total = 0.0
    for each in pids:
        with suppress(OSError):
            waited_for = _stat(each)[13:15]
            # This is the clock that clock_getcpuclockid names on Linux. It counts nanoseconds, and /proc only ticks.
            total += time.clock_gettime(~each << 3 | 2) + sum(map(int, waited_for)) / os.sysconf("SC_CLK_TCK")
    return total


def _stat(pid: int) -> list[str]:
    """The fields of /proc/PID/stat after the command's name."""
    return Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
