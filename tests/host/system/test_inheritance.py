"""A host works whatever streams, signals, limits and variables the program that started it has left."""

import json
import os
import resource
import signal
import subprocess
import sys

import httpx
import pytest

from tests.host.services.embedded_kit import public_directory
from tests.ports import free_port
from tests.waiting import wait_until

CARELESS_PARENT = """
import os, resource, signal, sys
for number in (signal.SIGCHLD, signal.SIGINT, signal.SIGTERM):
    signal.signal(number, signal.SIG_IGN)
signal.pthread_sigmask(signal.SIG_BLOCK, signal.valid_signals())
resource.setrlimit(resource.RLIMIT_NOFILE, (64, resource.getrlimit(resource.RLIMIT_NOFILE)[1]))
os.umask(0o222)
os.closerange(0, 3)
os.execv(sys.executable, [sys.executable, "-P", *sys.argv[1:]])
"""
REPORT = """
import json, os, resource, signal, subprocess, sys
from host.cli import main
path, sys.argv[1:] = sys.argv[1], ["version"]
found = {"exit": main(), "failed child": subprocess.run(["false"]).returncode, "assertions": __debug__}
found |= {"blocked": len(signal.pthread_sigmask(signal.SIG_BLOCK, ())), "umask": os.umask(0o22)}
with open(path, "w") as file:
    json.dump(found | {"first file": file.fileno(), "files": resource.getrlimit(resource.RLIMIT_NOFILE)[0]}, file)
"""
OF_ANOTHER_SERVER = {
    "PGHOST": "/nonexistent",
    "PGHOSTADDR": "127.0.0.1",
    "PGUSER": "nobody",
    "PGDATABASE": "none",
    "PGDATA": "/nonexistent",
    "PGSERVICE": "none",
    "PGOPTIONS": "-c default_transaction_read_only=on",
    "PGSSLMODE": "verify-full",
    "PGCHANNELBINDING": "require",
    "PGREQUIREAUTH": "scram-sha-256",
    "PGTARGETSESSIONATTRS": "standby",
    "PGCLIENTENCODING": "LATIN1",
    "PGDATESTYLE": "German",
    "PGTZ": "Nowhere/None",
}
ENVIRONMENT = {name: value for name, value in os.environ.items() if not name.startswith("QUARTET_")}


def without(*plugins):
    return [f"--set=plugins.{name}.enabled=false" for name in plugins]


def is_ready(process, port):
    assert process.poll() is None, "the host has ended"
    try:
        return httpx.get(f"http://127.0.0.1:{port}/readyz", trust_env=False).status_code == 200
    except httpx.TransportError:
        return False


def test_a_command_puts_its_process_in_order(tmp_path):
    words = [sys.executable, "-c", CARELESS_PARENT, "-c", REPORT, tmp_path / "report"]
    subprocess.run(words, env=ENVIRONMENT | {"PYTHONOPTIMIZE": "2"}, check=True)
    found = json.loads((tmp_path / "report").read_text())
    assert found.pop("files") >= min(10_200, resource.getrlimit(resource.RLIMIT_NOFILE)[1])
    assert found == {"exit": 0, "failed child": 1, "assertions": True, "blocked": 0, "umask": 0o22, "first file": 3}


@pytest.mark.slow
def test_workers_and_embedded_servers_run_in_hostile_surroundings():
    port = free_port()
    with public_directory() as folder:
        (long := folder / ("t" * 120)).mkdir()
        environment = ENVIRONMENT | OF_ANOTHER_SERVER | {"PGPORT": str(free_port()), "TMPDIR": str(long)}
        environment |= {"LC_ALL": "xx_XX.UTF-8", "TZ": "Nowhere/None"}
        environment.pop("HOME", None)
        words = ["-m", "quartet", "run", f"--set=server.port={port}", "--set=server.workers=2"]
        words += ["--set=overview.prove_at_start=false", *without("frontrow", "raft", "gateway")]
        with subprocess.Popen([sys.executable, "-c", CARELESS_PARENT, *words], cwd=folder, env=environment) as host:
            try:
                wait_until(lambda: is_ready(host, port), "the host is ready", interval_s=0.2)
                dump = [sys.executable, "-P", "-m", "quartet", "dump", "quartet.dump"]
                subprocess.run(dump, cwd=folder, env=environment, check=True)
                host.send_signal(signal.SIGINT)
                assert host.wait(60) == 0
            finally:
                host.kill()


@pytest.mark.slow
def test_a_host_serves_and_ends_well_when_nobody_reads_its_log(tmp_path):
    port, (unread, log) = free_port(), os.pipe()
    os.close(unread)
    words = [sys.executable, "-P", "-m", "quartet", "run", f"--set=server.port={port}", "--log-format=console"]
    words += without("frontrow", "raft", "liveboard", "gateway")
    with subprocess.Popen(words, cwd=tmp_path, env=ENVIRONMENT, stdout=log, stderr=log) as host:
        os.close(log)
        try:
            wait_until(lambda: is_ready(host, port), "the host is ready", interval_s=0.2)
            host.terminate()
            assert host.wait(60) == 0
        finally:
            host.kill()
