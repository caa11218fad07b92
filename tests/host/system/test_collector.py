"""The garbage collector rests while a host imports its code, and works again afterwards."""

import pytest

from host.testing import host_process
from tests.host.fake_plugins import install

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


@pytest.mark.parametrize(("workers", "processes"), [(1, 1), (2, 3)])
def test_every_process_collects_garbage_after_its_imports(tmp_path, monkeypatch, workers, processes):
    install(tmp_path, "witness", WITNESS)
    monkeypatch.setenv("PYTHONPATH", str(tmp_path))
    monkeypatch.setenv("WITNESS_FOLDER", str(tmp_path))
    with host_process({"witness": {}}, data_dir=tmp_path, sets=(f"server.workers={workers}",)):
        pass
    assert [file.read_text() for file in tmp_path.glob("*.seen")] == ["False, then True"] * processes
