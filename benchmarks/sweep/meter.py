"""Measures what a piece of work costs some processes: processor time, memory and the longest stall."""

import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from benchmarks.servers import process_cpu_seconds, tree
from benchmarks.sweep.probe import NO_STALL, STALL, TICK_S

_SERVERS: Final = ("postgres", "redis-server", "valkey-server")
"""Their processor time counts. Their memory does not, because it is mostly their caches."""


@dataclass(slots=True)
class Cost:
    """What one call of a feature has cost."""

    cpu_s: float = 0.0
    """Of the servers, their children, and a command."""
    memory_mb: float = 0.0
    """The growth of the servers' peak, or a command's whole peak if that is more."""
    stall_s: float = 0.0
    was_collection: bool = False
    """That stall was a full garbage collection."""
    size: int = 0
    """The bytes that were sent and answered."""
    is_bulk: bool = False
    """The work must touch all data, as an import or a dump does."""
    command_floors: float = 0.0
    """A command's own processor time, as a multiple of that of a script that sends one request."""
    error: str = ""


@dataclass(frozen=True, slots=True)
class Watched:
    """A process, and the file in which its probe notes stalls."""

    pid: int
    stalls: Path | None = None


@contextmanager
def measure(cost: Cost, watched: Sequence[Watched]) -> Iterator[None]:
    """Add what the block costs these processes and their children. The caller may add processes during the block."""
    pids = _pids(watched)
    resting_mb = {pid: _reset_peak(pid) for pid in pids}
    for each in watched:
        if each.stalls is not None:
            with each.stalls.open("r+b") as file:
                file.write(NO_STALL)
    before_s = process_cpu_seconds(pids)
    try:
        yield
    finally:
        # The probe notes a stall at its next tick.
        time.sleep(2 * TICK_S)
        pids = _pids(watched)
        cost.cpu_s += max(0, process_cpu_seconds(pids) - before_s)
        growth_mb = sum(_memory_mb(pid, "VmHWM") - resting_mb.get(pid, 0) for pid in pids)
        cost.memory_mb = max(cost.memory_mb, growth_mb)
        stalls = [STALL.unpack(each.stalls.read_bytes()) for each in watched if each.stalls is not None]
        cost.stall_s, cost.was_collection = max(stalls, default=(0.0, False))


def _pids(watched: Sequence[Watched]) -> list[int]:
    return [pid for each in watched for pid in tree(each.pid)]


def _reset_peak(pid: int) -> float:
    with suppress(OSError):
        Path(f"/proc/{pid}/clear_refs").write_text("5")
    return _memory_mb(pid, "VmRSS")


def _memory_mb(pid: int, name: str) -> float:
    try:
        lines = Path(f"/proc/{pid}/status").read_text().splitlines()
    except OSError:
        return 0.0
    status = dict(line.split(":", 1) for line in lines)
    if name not in status or status["Name"].strip() in _SERVERS:
        return 0.0
    return int(status[name].split()[0]) / 1024
