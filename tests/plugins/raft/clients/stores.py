"""The two stores on which the clients run. A test that fails on real etcd too is itself at fault."""

import shlex
import ssl
import subprocess
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any, Final, TypeVar
from urllib.request import urlopen

import pytest
import trustme

from benchmarks.raft_etcd import ETCD_TIMING, EtcdGroup
from plugins.raft.process.local import LocalGroup
from tests.plugins.raft.clients.installed import ETCD, ETCDCTL, installed

USER, PASSWORD = "patroni", "correct-horse"
WAIT_S: Final = 90.0
NEWER_STATUS: Final = ("storageVersion", "dbSizeQuota", "downgradeInfo")
"""Fields of etcd's status that came after the version that our nodes report."""

on_both_stores = pytest.mark.parametrize("kind", ["ours", "etcd"])

T = TypeVar("T")


class _Etcd(EtcdGroup):
    def leader(self, within_s: float = WAIT_S) -> int:
        """Ask the metrics, because etcd's status needs the login."""

        def leads(number: int) -> bool:
            with suppress(OSError), urlopen(f"{self.urls[number]}/metrics", timeout=5, context=self._trust) as answer:
                return b"\netcd_server_is_leader 1\n" in answer.read()
            return False

        return wait_for("etcd's leader", lambda: next(filter(leads, self.running), None))


@contextmanager
def store(
    kind: str, folder: Path, authority: trustme.CA | None = None, *, has_login: bool = True
) -> Iterator[LocalGroup]:
    """Run three nodes. With an `authority`, their client ports need TLS and, by default, the login of `USER`."""
    certificate, key, users, ca = (folder / name for name in ("node.pem", "node.key", "users", "ca.pem"))
    trust = None
    options: tuple[str, ...] = () if kind == "etcd" else ETCD_TIMING
    if authority is not None:
        issued = authority.issue_cert("127.0.0.1", "localhost")
        issued.cert_chain_pems[0].write_to_path(certificate)
        issued.private_key_pem.write_to_path(key)
        authority.cert_pem.write_to_path(ca)
        users.write_text(f"{USER}:{PASSWORD}\n")
        trust = ssl.create_default_context(cafile=ca)
        ours = (f"--http-cert={certificate}", f"--http-key={key}", *([f"--users-file={users}"] if has_login else []))
        options += (f"--cert-file={certificate}", f"--key-file={key}") if kind == "etcd" else ours
    if kind == "etcd":
        installed(ETCD)
    with (_Etcd if kind == "etcd" else LocalGroup)(folder, 3, options, trust=trust) as group:
        url = group.urls[group.leader(WAIT_S)]
        if kind == "etcd" and authority is not None and has_login:
            _require_login(url, ca)
        yield group


def _require_login(url: str, ca: Path) -> None:
    etcdctl = [ETCDCTL, f"--endpoints={url}", f"--cacert={ca}"]
    for name in ("root", USER):
        subprocess.run([*etcdctl, "user", "add", f"{name}:{PASSWORD}"], check=True)
        subprocess.run([*etcdctl, "user", "grant-role", name, "root"], check=True)
    subprocess.run([*etcdctl, "auth", "enable"], check=True)


class Etcdctl:
    """Talks to a follower."""

    def __init__(self, group: LocalGroup) -> None:
        url = group.urls[group.leader() % len(group.peers) + 1]
        self.command = [str(ETCDCTL), f"--endpoints={url}", "--dial-timeout=30s", "--command-timeout=30s"]
        if url.startswith("https"):
            self.command += [f"--cacert={group.folder}/ca.pem", f"--user={USER}:{PASSWORD}"]

    def run(self, words: str, given: str = "") -> str:
        command = [*self.command, *shlex.split(words)]
        done = subprocess.run(command, input=given, capture_output=True, text=True, check=False, timeout=60)
        return done.stdout + done.stderr + (f"exit {done.returncode}" if done.returncode else "")

    @contextmanager
    def running(self, words: str) -> Iterator[Any]:
        pipe = subprocess.PIPE
        with subprocess.Popen([*self.command, *words.split()], stdin=pipe, stdout=pipe, text=True) as process:
            try:
                yield process
            finally:
                process.kill()


def wait_for(what: str, attempt: Callable[[], T | None]) -> T:
    """Repeat `attempt` until it returns something true."""
    until = time.monotonic() + WAIT_S
    while not (found := attempt()):
        assert time.monotonic() < until, f"waited {WAIT_S:.0f} s for {what}"
        time.sleep(0.1)
    return found
