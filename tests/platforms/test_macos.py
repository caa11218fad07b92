"""Real hosts and Raft nodes on simulated macOS. `simulation.py` lists what the simulation changes."""

import os
import re
import resource
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

import httpx
import pytest

from host.testing import ADMIN_HEADERS, HostProcess, host_process
from plugins.raft.process.local import local_group
from tests.host.services.embedded_kit import is_running
from tests.platforms.simulation import OPEN_MAX, WRITE_THROUGH

TMPDIR_OF_MACOS = "/var/folders/zz/zyxvpxvq6csfxvn_n0000000000000/T"
PROBE = """
import os, pathlib, select, socket, sys
print(sys.platform, pathlib.Path("/proc/self").exists())
print(hasattr(os, "fdatasync"), hasattr(select, "epoll"), hasattr(socket, "TCP_INFO"), hasattr(os, "pread"))
"""
LARGE_SNAPSHOT = """
import pathlib, sys
from quartet_raft.storage.files import Files
from quartet_raft.storage.snapshot_files import PART_BYTES, SnapshotWriter
writer = SnapshotWriter(pathlib.Path(sys.argv[1]), 1, 1, b"", Files())
writer.write(bytes(PART_BYTES + 1))
assert len(writer.finish().data) == PART_BYTES + 1
"""


@pytest.fixture(autouse=True)
def events(simulate) -> Path:
    return simulate("darwin")


@pytest.fixture
def data_dir(monkeypatch) -> Iterator[Path]:
    """A folder that the servers' user can reach. TMPDIR gets the length that it has on macOS."""
    with tempfile.TemporaryDirectory(prefix="quartet-", dir="/tmp") as name:
        temporary = Path(f"{name}/".ljust(len(TMPDIR_OF_MACOS), "t"))
        temporary.mkdir()
        Path(name).chmod(0o755)
        monkeypatch.setenv("TMPDIR", str(temporary))
        yield Path(name)


def verdicts_of_the_proofs(host: HostProcess) -> list[str]:
    with httpx.Client(base_url=host.url, timeout=30) as http:
        assert http.get("/readyz").status_code == 200, "".join(host.output)
        while len(proofs := [c["proof"] for c in http.get("/-/overview.json").json()["cards"] if c["proof"]]) < 4:
            assert not re.search("did not run|crashed|Traceback", "".join(host.output)), "".join(host.output)
            time.sleep(0.1)
    return [proof["result"]["verdict"] for proof in proofs]


def server_pids(host: HostProcess) -> list[int]:
    return [int(pid) for pid in re.findall(r"is up \(pid (\d+)\)", "".join(host.output))]


def test_the_simulation_takes_only_the_names_of_linux_away():
    code = f"exec({PROBE!r}, {{'__package__': 'plugins.raft'}})"
    assert subprocess.check_output([sys.executable, "-c", code], text=True) == "darwin False\nFalse False False True\n"


@pytest.mark.chaos
@pytest.mark.slow
@pytest.mark.parametrize("workers", [1, 2])
def test_a_host_passes_all_four_proofs_and_starts_again_after_kill_9(data_dir, events, workers):
    sets = (f"server.workers={workers}",)
    servers: list[int] = []
    try:
        with host_process(data_dir=data_dir, sets=(*sets, "overview.prove_at_start=true")) as host:
            assert verdicts_of_the_proofs(host) == ["holds"] * 4
            servers = server_pids(host)
            host.signal(signal.SIGKILL)
            host.wait()
        assert [is_running(pid) for pid in servers] == [True, True], "on macOS the servers outlive a killed host"
        with host_process(data_dir=data_dir, sets=sets) as host:
            assert not any(map(is_running, servers))
            servers = server_pids(host)
            assert httpx.get(f"{host.url}/readyz").status_code == 200
            assert host.stop() == 0
        assert not any(map(is_running, servers))
    finally:
        for pid in filter(is_running, servers):
            with suppress(ProcessLookupError):
                os.kill(pid, signal.SIGQUIT)
    assert set(events.read_text().split()) == {"F_FULLFSYNC", WRITE_THROUGH}


@pytest.mark.chaos
@pytest.mark.slow
@pytest.mark.parametrize("fault", ["redis-kill", "postgres-kill"])
def test_frontrow_recognises_its_own_servers_and_kills_them(data_dir, fault):
    with host_process({"frontrow": {"samples": False, "breaker_pause": "50ms"}}, data_dir=data_dir) as host:
        body = {"fault": fault, "buyers": 1000, "seats": 50}
        answer = httpx.post(f"{host.url}/api/frontrow/chaos", json=body, headers=ADMIN_HEADERS, timeout=120)
    assert (answer.status_code, answer.json().get("verdict")) == (200, "holds"), answer.text


@pytest.mark.chaos
@pytest.mark.slow
def test_a_raft_group_keeps_a_write_over_kill_9_and_flushes_the_drive(tmp_path, events):
    with local_group(tmp_path) as group, httpx.Client(follow_redirects=True, timeout=30) as http:
        http.put(f"{group.urls[group.leader()]}/kv/colour", json={"value": "red"}).raise_for_status()
        for number in group.peers:
            group.kill(number)
        for number in group.peers:
            group.start(number)
        url = group.urls[group.leader()]
        assert http.get(f"{url}/kv/colour").json()["value"] == "red"
        backup = ["raft", "backup", str(tmp_path / "backup"), "--url", url, "--set", f"data.dir={tmp_path}/host"]
        subprocess.run([sys.executable, "-m", "quartet", *backup], check=True, timeout=60)
    assert set(events.read_text().split()) == {"F_FULLFSYNC"}


def test_a_snapshot_of_several_parts_is_written(tmp_path):
    subprocess.run([sys.executable, "-c", LARGE_SNAPSHOT, tmp_path], check=True, timeout=60)


def test_a_command_raises_the_limit_of_open_files():
    code = "import resource, host.cli; host.cli.main(['version']); print(resource.getrlimit(resource.RLIMIT_NOFILE)[0])"
    *_, limit = subprocess.check_output([sys.executable, "-c", code], text=True).split()
    assert int(limit) == min(OPEN_MAX, resource.getrlimit(resource.RLIMIT_NOFILE)[1])
