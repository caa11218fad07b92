"""The npm package etcd3 runs its own tests, over gRPC with TLS."""

import json
import os
import shutil
import subprocess
from pathlib import Path

import pytest
import trustme

from tests.closed_port import CLOSED
from tests.plugins.raft.clients.installed import ETCD3, ETCD3_SUITE, installed
from tests.plugins.raft.clients.stores import on_both_stores, store

pytestmark = pytest.mark.slow

NEED_ROLES = "^roles and auth|cancelled upon creation"
CERTIFICATES = {
    "ca.pem": "certs/ca.crt",
    "node.pem": "certs/etcd0.localhost.crt",
    "node.key": "private/etcd0.localhost.key",
}


def by_name(address: str) -> str:
    """grpc-js gives TLS the address's host as the server's name, and Node 26 refuses an IP address there."""
    return address.replace("127.0.0.1", "localhost")


def prepare(folder: Path) -> Path:
    """A copy of the suite with our certificates, because its own expire, and with a closed port that is ours."""
    suite = folder / "suite"
    shutil.copytree(ETCD3, suite, ignore=shutil.ignore_patterns("node_modules", ".git", "docs"))
    (suite / "node_modules").symlink_to(ETCD3 / "node_modules")
    for ours, theirs in CERTIFICATES.items():
        shutil.copy(folder / ours, suite / "src/test/certs" / theirs)
    for file in suite.glob("lib/test/*.js"):
        source = file.read_text().replace("'127.0.0.1:1'", f"'{by_name(CLOSED)}'")
        # This is the address of the suite's own proxy.
        file.write_text(source.replace("`${this.host}:", "`localhost:"))
    return suite


@on_both_stores
def test_all_its_tests_pass_that_need_no_roles(tmp_path: Path, kind: str) -> None:
    installed(ETCD3_SUITE)
    with store(kind, tmp_path, trustme.CA(), has_login=False) as group:
        suite, follower = prepare(tmp_path), group.http[group.leader() % 3 + 1]
        mocha = ["node_modules/.bin/mocha", "--invert", "--grep", NEED_ROLES, "-R", "json", "-O", "output=report.json"]
        environment = {"PATH": os.environ["PATH"], "ETCD_ADDR": by_name(str(follower)), "ETCD_VERSION": "3.4.16"}
        subprocess.run(mocha, cwd=suite, env=environment, check=False)
    report = json.loads((suite / "report.json").read_text())
    assert {one["fullTitle"]: one["err"].get("message") for one in report["failures"]} == {}
    assert report["stats"]["passes"] == 138
