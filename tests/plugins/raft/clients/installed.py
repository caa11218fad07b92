"""Real etcd, and programs that were written for it, each in a folder of its own below `.cache/clients`.

    python -m tests.plugins.raft.clients.installed [--only-etcd]

installs them (`make test-clients-raft`), or only etcd and the programs on its Go client (`make bench`).
Until then, the tests that need one of them are skipped.
`ETCD3_REPOSITORY` may name a mirror of the git repository of the npm package etcd3, whose tarball lacks its tests.
"""

import argparse
import os
import shutil
import stat
import subprocess
import sys
from pathlib import Path
from typing import Final

FOLDER: Final = Path(__file__).parents[4] / ".cache" / "clients"
GO_MODULE: Final = Path(__file__).with_name("go")
"""Its go.mod names the version of etcd. Each of its folders becomes a program in `GO_PROGRAMS`."""
GO_PROGRAMS: Final = FOLDER / "go"
ETCD: Final = GO_PROGRAMS / "etcd"
ETCDCTL: Final = GO_PROGRAMS / "etcdctl"
KUBE_APISERVER: Final = FOLDER / "kubernetes" / "bin" / "kube-apiserver"
KUBERNETES_BUILD: Final = "kubernetes-server==1.34.3"
ETCD3: Final = FOLDER / "etcd3"
ETCD3_SUITE: Final = ETCD3 / "lib" / "test"
ETCD3_COMMIT: Final = "a974833ddcc5648cc0a24fcf6854657fdf7a4d5b"
"""Release 1.1.2."""
PATRONI: Final = FOLDER / "patroni" / "bin" / "patroni"
PATRONICTL: Final = PATRONI.with_name("patronictl")
ETCD3GW_PYTHON: Final = FOLDER / "etcd3gw" / "bin" / "python"
"""A Python that can import `etcd3gw`."""
PYTHON: Final = {"patroni": ("patroni[etcd3]==4.1.5", "psycopg[binary]==3.3.10"), "etcd3gw": ("etcd3gw==2.8.0",)}
SYSTEM_PYTHON: Final = Path("/usr/bin/python3")


def installed(program: Path) -> Path:
    """Return `program`, or skip the test if it is not installed."""
    # The installer and the benchmark use this module without pytest.
    import pytest

    if not program.exists():
        pytest.skip("NOT RUN: etcd and its real clients are not installed: make test-clients-raft")
    return program


def main() -> None:
    """Install all of them, or only etcd."""
    parser = argparse.ArgumentParser(prog="python -m tests.plugins.raft.clients.installed")
    parser.add_argument("--only-etcd", action="store_true")
    is_only_etcd = parser.parse_args().only_etcd
    _build_go_programs()
    if is_only_etcd:
        return
    for name, requirements in PYTHON.items():
        subprocess.run([_public_python(), "-m", "venv", FOLDER / name], check=True)
        pip = [FOLDER / name / "bin" / "python", "-m", "pip", "install", "-q", "--disable-pip-version-check"]
        subprocess.run([*pip, *requirements], check=True)
    _install_program(KUBE_APISERVER, KUBERNETES_BUILD)
    _install_etcd3()


def _build_go_programs() -> None:
    """The first build takes some minutes. Later ones compile only what has changed."""
    if not (go := shutil.which("go")):
        sys.exit(f"etcd is built from its Go modules. Put Go on PATH, in the version of {GO_MODULE / 'go.mod'}.")
    GO_PROGRAMS.mkdir(parents=True, exist_ok=True)
    subprocess.run([go, "build", "-buildvcs=false", "-o", GO_PROGRAMS, "./..."], cwd=GO_MODULE, check=True)


def _install_etcd3() -> None:
    if ETCD3_SUITE.exists():
        return
    shutil.rmtree(ETCD3, ignore_errors=True)
    repository = os.environ.get("ETCD3_REPOSITORY", "https://github.com/microsoft/etcd3")
    subprocess.run(["git", "clone", "--quiet", "--no-checkout", repository, ETCD3], check=True)
    subprocess.run(["git", "switch", "--quiet", "--detach", ETCD3_COMMIT], cwd=ETCD3, check=True)
    subprocess.run(["npm", "ci", "--ignore-scripts", "--no-audit", "--no-fund"], cwd=ETCD3, check=True)
    # Without `--typeRoots`, the compiler also takes the types in Quartet's own node_modules.
    subprocess.run(["node_modules/.bin/tsc", "--typeRoots", "node_modules/@types"], cwd=ETCD3, check=True)


def _install_program(program: Path, build: str) -> None:
    if program.exists():
        return
    if micromamba := shutil.which("micromamba"):
        create = [micromamba, "create", "--yes", "--quiet", "--override-channels", "--channel", "conda-forge"]
        subprocess.run([*create, "--prefix", program.parents[1], build], check=True)
    elif own := shutil.which(program.name):
        program.parent.mkdir(parents=True, exist_ok=True)
        program.unlink(missing_ok=True)
        program.symlink_to(own)
    else:
        sys.exit(f"Raft's judges need {program.name}. Put it on PATH, or `micromamba`, which gets it from conda-forge.")


def _public_python() -> Path:
    """Choose the Python for the environments. Under root, Patroni runs as another user, who cannot enter /root."""
    own = Path(sys.executable).resolve()
    is_public = all(folder.stat().st_mode & stat.S_IXOTH for folder in own.parents)
    return own if os.geteuid() != 0 or is_public or not SYSTEM_PYTHON.exists() else SYSTEM_PYTHON


if __name__ == "__main__":
    main()
