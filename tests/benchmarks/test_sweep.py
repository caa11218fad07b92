"""The sweep forgets no route or command, sees a stall, and judges by its rules."""

import importlib
import sys
import time
from dataclasses import replace

import pytest

from benchmarks.machine import ROOT
from benchmarks.sweep.__main__ import PARTS
from benchmarks.sweep.features import commands_of, route_named, routes_of
from benchmarks.sweep.meter import Cost
from benchmarks.sweep.results import Results
from benchmarks.sweep.rules import broken_rules
from benchmarks.sweep.session import Sweep
from tests.hardening import callers

USUAL = Cost(cpu_s=0.1, memory_mb=10, stall_s=0.01, size=1000)
BLOCKING = """
import pathlib, time, trio

async def main():
    pathlib.Path("started").touch()
    while not pathlib.Path("go").exists():
        await trio.sleep(0.01)
    kept = b"x" * 100_000_000
    time.sleep(1)
    await trio.sleep(0.05)
    pathlib.Path("done").touch()
    await trio.sleep_forever()

trio.run(main)
"""


@pytest.mark.parametrize(
    ("changes", "broken"),
    [
        ({"cpu_s": 0.3}, []),
        ({"cpu_s": 1.0}, ["cost"]),
        ({"cpu_s": 1.0, "size": 10_000}, []),
        ({"cpu_s": 1.0, "is_bulk": True}, []),
        ({"cpu_s": 10.0, "is_bulk": True}, ["cost"]),
        ({"stall_s": 0.06, "memory_mb": 100}, ["stall", "memory"]),
    ],
)
def test_rules(changes, broken):
    assert broken_rules(USUAL, replace(USUAL, **changes)) == broken


def test_a_forgotten_feature_a_failed_call_and_a_gap_without_a_reason_fail_the_sweep():
    features = ["GET /a", "GET /b", "GET /c", "GET /forgotten", "GET /left-out"]
    slow = replace(USUAL, stall_s=1)
    usual = {"GET /a": USUAL, "GET /b (all)": USUAL, "GET /c": replace(USUAL, error="status 500")}
    large = {"GET /a": slow, "GET /b (all)": slow, "GET /c": USUAL}
    results = Results("host", "", features, {"GET /left": "It kills."}, {"GET /b": "It must."}, usual, large)
    assert list(results.failures()) == [
        "GET /c failed with status 500",
        "GET /a breaks a rule: stall",
        "GET /forgotten is neither called nor left out",
    ]


def test_the_lists_have_every_route_of_the_site_and_the_commands():
    listed = {name for part in PARTS for name in routes_of(part)}
    tables = (callers.PUBLIC, callers.KEY, callers.OWNER, callers.DOOR, callers.TEAM, callers.ADMINISTRATOR)
    served = {f"{method} {path}" for table in tables for method, path in callers.routes(table)}
    # The host's part takes the articles from the plugins. The gateway has `/mcp` only if it has tool servers.
    assert {name for name in served - listed if not name.startswith("GET /writing")} == {"POST /mcp"}
    assert route_named("GET", "/frontrow/office/performances/new", listed) == "GET /frontrow/office/performances/new"
    assert "quartet gateway keys list" in commands_of("gateway")
    assert all(importlib.import_module(f"benchmarks.sweep.parts.{part}").SIZES for part in PARTS)


def wait_for(path):
    deadline = time.monotonic() + 60
    while not path.exists():
        assert time.monotonic() < deadline
        time.sleep(0.01)


@pytest.mark.skipif(sys.platform != "linux", reason="NOT RUN: the benchmarks read /proc")
def test_the_probe_sees_a_blocked_loop_and_its_memory(tmp_path):
    (tmp_path / "blocking.py").write_text(BLOCKING)
    sweep = Sweep("host", 1, tmp_path, ROOT)
    sweep.environment["PYTHONPATH"] = str(tmp_path)
    with sweep.started("blocking"):
        wait_for(tmp_path / "started")
        with sweep.timed("blocking") as cost:
            (tmp_path / "go").touch()
            wait_for(tmp_path / "done")
    assert cost.stall_s > 0.9
    assert not cost.was_collection
    assert cost.memory_mb > 90
