"""The garbage collector rests while a host imports its code, and works again afterwards."""

import signal
import subprocess
import sys

import httpx
import pytest
import trio

from host.system.process import GC_GROWTH_S, GC_PATIENCE_S, GC_THRESHOLD_OBJECTS, collect_after_growth
from host.testing import host_process
from tests.host.fake_plugins import install
from tests.waiting import wait_until

WITNESS = """
import atexit, gc, os, pathlib
from host.api import PluginInfo, hookimpl

at_import = gc.isenabled()
file = pathlib.Path(os.environ["WITNESS_FOLDER"], f"{os.getpid()}.seen")
atexit.register(lambda: file.write_text(f"{at_import}, then {gc.isenabled()}"))

@hookimpl
def quartet_info():
    return PluginInfo(summary="Notes whether the collector is on.")
"""
HOLDER = """
import gc, os, pathlib, weakref
from pydantic import BaseModel
from host.api import Mount, PluginInfo, hookimpl

class Config(BaseModel):
    word: str

@hookimpl
def quartet_info():
    return PluginInfo(summary="Notes when its app is freed.", config=Config, workers="every")

@hookimpl
def quartet_routes(ctx):
    async def app(scope, receive, send):
        pass

    gc.disable()
    app.cycle = app
    name = f"{os.environ['WITNESS_FOLDER']}/{os.getpid()}.{ctx.config.word}"
    pathlib.Path(f"{name}.started").touch()
    weakref.finalize(app, pathlib.Path(f"{name}.freed").touch)
    return [Mount("/holder", app)]
"""
GROWING = """
import gc
from host.system.process import spare_the_collector

def count(phase, info):
    if phase == "start":
        print(sum(len(gc.get_objects(each)) for each in range(info["generation"] + 1)))

spare_the_collector()
gc.callbacks.append(count)
kept = [[] for _ in range(200_000)]
gc.callbacks.clear()
"""


def test_new_objects_are_looked_through_once_and_in_small_passes():
    passes = list(map(int, subprocess.check_output([sys.executable, "-c", GROWING]).split()))
    assert 150_000 < sum(passes) < 210_000
    assert max(passes) < 1.1 * GC_THRESHOLD_OBJECTS


@pytest.mark.parametrize(("workers", "processes"), [(1, 1), (2, 3)])
def test_every_process_collects_garbage_after_its_imports(tmp_path, monkeypatch, workers, processes):
    install(tmp_path, "witness", WITNESS)
    monkeypatch.setenv("PYTHONPATH", str(tmp_path))
    monkeypatch.setenv("WITNESS_FOLDER", str(tmp_path))
    with host_process({"witness": {}}, data_dir=tmp_path, sets=(f"server.workers={workers}",)):
        pass
    assert [file.read_text() for file in tmp_path.glob("*.seen")] == ["False, then True"] * processes


@pytest.mark.parametrize(
    ("blocks", "collected_at"),
    [
        pytest.param([100, 110, 120, 110], [], id="level"),
        pytest.param([100, 300, 100, 300, 100], [], id="large requests"),
        pytest.param([100, 200, 200, 200, 200], [2], id="grown for good"),
        pytest.param([300, 100, 130, 160], [3], id="growing after it has shrunk"),
    ],
)
async def test_only_lasting_growth_causes_a_full_collection(blocks, collected_at, autojump_clock, monkeypatch):
    def look():
        return round(trio.current_time() / GC_GROWTH_S)

    collected = []
    with monkeypatch.context() as patched, trio.move_on_after((len(blocks) - 0.5) * GC_GROWTH_S):
        patched.setattr("sys.getallocatedblocks", lambda: blocks[look()])
        patched.setattr("time.process_time", lambda: 0)
        patched.setattr("gc.collect", lambda: collected.append(look()))
        await collect_after_growth()
    assert collected == collected_at


@pytest.mark.parametrize(("busy_s", "waited_s"), [(0, 1), (20, 21), (10_000, GC_PATIENCE_S)])
async def test_a_full_collection_waits_a_limited_time_for_a_quiet_second(busy_s, waited_s, autojump_clock, monkeypatch):
    due_s, collected = 2 * GC_GROWTH_S, []
    with monkeypatch.context() as patched, trio.move_on_after(1000):
        patched.setattr("sys.getallocatedblocks", lambda: 200 if trio.current_time() else 100)
        patched.setattr("time.process_time", lambda: min(trio.current_time(), due_s + busy_s))
        patched.setattr("gc.collect", lambda: collected.append(trio.current_time() - due_s))
        await collect_after_growth()
    assert collected == [waited_s]


@pytest.mark.slow
@pytest.mark.parametrize("workers", [1, 2])
def test_a_reload_frees_the_run_that_it_replaces(tmp_path, monkeypatch, workers):
    install(tmp_path, "holder", HOLDER)
    monkeypatch.setenv("PYTHONPATH", str(tmp_path))
    monkeypatch.setenv("WITNESS_FOLDER", str(tmp_path))
    with host_process({"holder": {"word": "first"}}, data_dir=tmp_path, sets=(f"server.workers={workers}",)) as host:
        (config,) = tmp_path.glob("*/config.toml")

        def wait_for_all(event):
            wait_until(lambda: len(list(tmp_path.glob(f"*.{event}"))) == workers)

        for old, new in (("first", "second"), ("second", "third")):
            wait_until(lambda: httpx.get(f"{host.url}/readyz", timeout=60).is_success)
            httpx.get(f"{host.url}/openapi.json", timeout=60).raise_for_status()
            config.write_text(config.read_text().replace(f'"{old}"', f'"{new}"'))
            host.signal(signal.SIGHUP)
            wait_for_all(f"{new}.started")
        wait_for_all("second.freed")
