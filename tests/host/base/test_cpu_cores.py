"""`workers = "auto"` keeps to a container's CPU quota."""

import os
from pathlib import Path

import pytest

from host.base.cpu_cores import usable_cores


@pytest.mark.parametrize(("quota", "cores"), [("max", 16), ("250000", 3), ("10000", 1), ("6400000", 16)])
def test_quota_of_a_parent_group_counts(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, quota: str, cores: int
) -> None:
    monkeypatch.setattr(os, "sched_getaffinity", lambda pid: set(range(16)))
    assert usable_cores(tmp_path) == 16
    for name, text in (("proc/self/cgroup", "0::/pod/app\n"), ("sys/fs/cgroup/pod/cpu.max", f"{quota} 100000\n")):
        (tmp_path / name).parent.mkdir(parents=True)
        (tmp_path / name).write_text(text)
    assert usable_cores(tmp_path) == cores
