"""Installs the judges of what operators see: etcd in the version that our nodes report, promtool and etcd's alerts.

`installed` calls this module. `ETCD_REPOSITORY` may name a mirror of etcd's git repository, which has the alerts.
"""

import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Final

from tests.plugins.raft.clients.installed import FOLDER, GO_MODULE

_MODULE: Final = Path(__file__).with_name("go35")
"""Its go.mod names the version that our nodes report."""
REPORTED_ETCD: Final = FOLDER / "go35" / "etcd"
REPORTED_DESCRIPTORS: Final = REPORTED_ETCD.with_name("descriptors")
PROMTOOL: Final = FOLDER / "promtool"
_ALERTS_COMMIT: Final = "c34dc7ee0048fd2bcc44d50beff002e5e8069b69"
ALERTS: Final = FOLDER / f"etcd-alerts-{_ALERTS_COMMIT[:8]}.json"
"""The rules of etcd's contrib/mixin, for Prometheus."""
_JSONNET: Final = "github.com/google/go-jsonnet/cmd/jsonnet@v0.22.0"


def install(go: str) -> None:
    """Install all of them, with this program of Go."""
    build = [go, "build", "-buildvcs=false", "-o"]
    subprocess.run([*build, REPORTED_ETCD, "./etcd"], cwd=_MODULE, check=True)
    subprocess.run([*build, REPORTED_DESCRIPTORS, GO_MODULE / "descriptors" / "main.go"], cwd=_MODULE, check=True)
    if not PROMTOOL.exists():
        _install_promtool()
    if not ALERTS.exists():
        ALERTS.write_bytes(_render_alerts(go))


def _install_promtool() -> None:
    """Take it from PATH, or else from Debian's package, without installing that package's server."""
    if own := shutil.which("promtool"):
        shutil.copy(own, PROMTOOL)
        return
    if not shutil.which("apt-get"):
        sys.exit("Raft's judges need Prometheus's promtool. Put it on PATH.")
    with tempfile.TemporaryDirectory() as folder:
        subprocess.run(["apt-get", "download", "prometheus"], cwd=folder, check=True)
        subprocess.run(["dpkg-deb", "--extract", *Path(folder).glob("*.deb"), folder], check=True)
        if not (unpacked := Path(folder, "usr/bin/promtool")).exists():
            sys.exit("Raft's judges need Prometheus's promtool: apt-get install promtool")
        shutil.copy(unpacked, PROMTOOL)


def _render_alerts(go: str) -> bytes:
    repository = os.environ.get("ETCD_REPOSITORY", "https://github.com/etcd-io/etcd")
    source = "((import 'config.libsonnet') + (import 'alerts/alerts.libsonnet')).prometheusAlerts"
    with tempfile.TemporaryDirectory() as folder:
        subprocess.run(["git", "init", "--quiet"], cwd=folder, check=True)
        subprocess.run(["git", "fetch", "--quiet", "--depth=1", repository, _ALERTS_COMMIT], cwd=folder, check=True)
        subprocess.run(["git", "restore", f"--source={_ALERTS_COMMIT}", "contrib/mixin"], cwd=folder, check=True)
        return subprocess.check_output([go, "run", _JSONNET, "--exec", source], cwd=f"{folder}/contrib/mixin")
