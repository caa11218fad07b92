"""Unmodified etcd3gw, OpenStack's client of etcd's JSON API. `use_etcd3gw.py` has the assertions."""

import subprocess
from pathlib import Path

import pytest

from tests.plugins.raft.clients.installed import ETCD3GW_PYTHON, installed
from tests.plugins.raft.clients.stores import on_both_stores, store

pytestmark = [pytest.mark.slow, pytest.mark.chaos, pytest.mark.timeout(120), on_both_stores]


@pytest.mark.parametrize("scenario", ["keys", "leases", "watches", "held_lock", "contended_lock"])
def test_etcd3gw(kind: str, scenario: str, tmp_path: Path) -> None:
    # -P keeps this folder's modules from hiding installed ones.
    command = [installed(ETCD3GW_PYTHON), "-P", Path(__file__).with_name("use_etcd3gw.py"), scenario]
    with store(kind, tmp_path) as group:
        command += [str(address.port) for address in group.http.values()]
        with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, env={}) as client:
            assert client.stdout is not None
            try:
                for _ in client.stdout:
                    group.kill(group.leader())
                    group.leader()
                    print(file=client.stdin, flush=True)
                assert client.wait() == 0
            finally:
                client.kill()
