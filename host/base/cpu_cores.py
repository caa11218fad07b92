"""How many cores this process may use."""

import math
import os
from collections.abc import Iterator
from pathlib import Path


def usable_cores(root: Path = Path("/")) -> int:
    """The cores that the process may run on, or its CPU quota if that is smaller. A container sees all cores."""
    cores = len(os.sched_getaffinity(0)) if hasattr(os, "sched_getaffinity") else os.cpu_count() or 1
    return min([cores, *_quotas(root)])


def _quotas(root: Path) -> Iterator[int]:
    """The quotas of the process's control group (version 2) and of its parents, in whole cores."""
    for line in _text_of(root / "proc/self/cgroup").splitlines():
        if line.startswith("0::/"):
            own = Path(line.removeprefix("0::/"))
            for group in (own, *own.parents):
                quota, _, period = _text_of(root / "sys/fs/cgroup" / group / "cpu.max").partition(" ")
                if quota.isdecimal():
                    yield math.ceil(int(quota) / int(period))


def _text_of(path: Path) -> str:
    try:
        return path.read_text()
    except OSError:
        return ""
