"""`quartet raft import` copies real etcd, and etcdctl operates our nodes."""

import json
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest
import trustme

from benchmarks.raft_etcd import ETCD_TIMING
from plugins.raft.process.local import LocalGroup
from tests.plugins.raft.clients.installed import ETCDCTL, installed
from tests.plugins.raft.clients.stores import Etcdctl, store

pytestmark = [pytest.mark.slow, pytest.mark.timeout(300)]

EVERYTHING = 'get "" --prefix -w json'


def raft(new: LocalGroup, *words: object) -> subprocess.CompletedProcess[str]:
    peers = ",".join(f"{number}={address}" for number, address in new.peers.items())
    command = [sys.executable, "-P", "-m", "quartet", "raft", *map(str, words), f"--peers={peers}"]
    return subprocess.run(command, cwd=new.folder, capture_output=True, text=True, check=False, timeout=120)


@pytest.mark.parametrize("is_secured", [False, True])
def test_an_imported_group_has_etcds_keys_and_leases(tmp_path: Path, tmp_path_factory: Any, is_secured: bool) -> None:
    new = LocalGroup(tmp_path_factory.mktemp("new"), 3, (*ETCD_TIMING, "--require-data"))
    with store("etcd", tmp_path, trustme.CA() if is_secured else None) as etcd:
        old = Etcdctl(etcd)
        lease, _ = (old.run("lease grant 600").split()[1] for _ in range(2))
        for batch in range(10):
            old.run("txn", "\n" + "".join(f"put {batch % 9}/{n} {batch}\n" for n in range(125)) + "\n\n")
        old.run(f"put large --lease {lease}", "x" * 1_400_000)
        before, leases = json.loads(old.run(EVERYTHING)), old.run("lease list")
        words = ["import", etcd.urls[1], "--data-dir=."]
        if is_secured:
            assert "CERTIFICATE_VERIFY_FAILED" in raft(new, *words).stderr
            words.append(f"--cacert={tmp_path}/ca.pem")
            assert "etcd refuses" in raft(new, *words).stderr
            words.append(f"--users-file={tmp_path}/users")
        done = raft(new, *words)
        assert json.loads(done.stdout or "{}").get("keys") == 1126, done.stderr
        assert ("The new store has no login" in done.stderr) == is_secured
        assert done.stderr.count("--require-data") == 3
        old.run(f"snapshot save {tmp_path}/etcd.db")
        assert "is a snapshot of etcd" in raft(new, "restore", tmp_path / "etcd.db", "--id=1", "--data-dir=x").stderr
    with new:
        ours = Etcdctl(new)
        after = json.loads(ours.run(EVERYTHING))
        assert after["kvs"] == before["kvs"]
        assert after["header"]["revision"] > before["header"]["revision"]
        assert sorted(ours.run("lease list").split()) == sorted(leases.split())
        assert "TTL(600)" in ours.run(f"lease keep-alive --once {lease}")
        ours.run(f"lease revoke {lease}")
        assert ours.run("get large") == ""


def test_etcdctl_moves_the_leader_and_saves_a_backup_with_the_secret(tmp_path: Path, tmp_path_factory: Any) -> None:
    installed(ETCDCTL)
    new, secret = LocalGroup(tmp_path_factory.mktemp("new"), 1), "0123456789abcdef"
    (tmp_path / "secret").write_text(secret)
    with LocalGroup(tmp_path, 3, (*ETCD_TIMING, f"--secret-file={tmp_path}/secret")) as group:
        etcdctl, leader = Etcdctl(group), group.leader()
        etcdctl.run("put colour red")
        for words in (
            f"snapshot save {tmp_path}/saved",
            f"move-leader {leader % 3 + 1} --endpoints={group.urls[leader]}",
        ):
            assert "needs the group's secret" in etcdctl.run(words)
            assert "exit" not in etcdctl.run(f"{words} --auth-jwt-token={secret}")
        assert group.leader() == leader % 3 + 1
    assert raft(new, "restore", tmp_path / "saved", "--id=1", "--data-dir=n1").returncode == 0
    with new:
        assert Etcdctl(new).run("get colour") == "colour\nred\n"
