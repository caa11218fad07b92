"""Real etcd, and programs that were written for it, each in a folder of its own below `.cache/clients`.

    python -m tests.plugins.raft.clients.installed [--only-etcd | --kubernetes-storage | --kubernetes-cluster]

installs them (`make test-clients-raft`), or only etcd and the programs on its Go client (`make bench`), or what
`make test-kubernetes-storage` or `make test-kubernetes-cluster` needs.
Until then, the tests that need one of them are skipped.
`ETCD3_REPOSITORY` may name a mirror of the git repository of the npm package etcd3, whose tarball lacks its tests.
"""

import argparse
import fcntl
import json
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
ETCDUTL: Final = GO_PROGRAMS / "etcdutl"
_KUBERNETES: Final = FOLDER / "kubernetes"
KUBE_APISERVER: Final = _KUBERNETES / "bin" / "kube-apiserver"
KUBE_CONTROLLER_MANAGER: Final = KUBE_APISERVER.with_name("kube-controller-manager")
KUBE_SCHEDULER: Final = KUBE_APISERVER.with_name("kube-scheduler")
KUBEADM: Final = KUBE_APISERVER.with_name("kubeadm")
KUBECTL: Final = KUBE_APISERVER.with_name("kubectl")
KUBERNETES_VERSION: Final = "1.34.3"
KUBERNETES_BUILDS: Final = tuple(f"kubernetes-{part}=={KUBERNETES_VERSION}" for part in ("server", "node", "client"))
STORAGE_MODULE: Final = "k8s.io/apiserver@v0.37.2"
STORAGE_MODULE_SUM: Final = "h1:9Jq73PeHAA0RThpW7ou6lBcO2+SxLcPrAgleONSMUNQ="
STORAGE_TESTS: Final = FOLDER / "kubernetes-storage" / "etcd3.test"
"""Kubernetes' storage tests as one program."""
ETCD3: Final = FOLDER / "etcd3"
ETCD3_SUITE: Final = ETCD3 / "lib" / "test"
ETCD3_COMMIT: Final = "a974833ddcc5648cc0a24fcf6854657fdf7a4d5b"
"""Release 1.1.2."""
MOCHA: Final = "mocha@12.0.3"
"""It replaces the test runner of that release, which does not start on Node 26."""
PATRONI: Final = FOLDER / "patroni" / "bin" / "patroni"
PATRONICTL: Final = PATRONI.with_name("patronictl")
ETCD3GW_PYTHON: Final = FOLDER / "etcd3gw" / "bin" / "python"
"""A Python that can import `etcd3gw`."""
PYTHON: Final = {"patroni": ("patroni[etcd3]==4.1.5", "psycopg[binary]==3.3.10"), "etcd3gw": ("etcd3gw==2.8.0",)}
SYSTEM_PYTHON: Final = Path("/usr/bin/python3")


def installed(program: Path, target: str = "test-clients-raft") -> Path:
    """Return `program`, or skip the test if it is not installed. `make target` installs it."""
    # The installer and the benchmark use this module without pytest.
    import pytest

    from tests.not_run import COULD_NOT_RUN

    if not program.exists():
        pytest.skip(f"{COULD_NOT_RUN}etcd and its real clients are not installed: make {target}")
    return program


def main() -> None:
    """Install the programs of one target of make."""
    parser = argparse.ArgumentParser(prog="python -m tests.plugins.raft.clients.installed")
    part = parser.add_mutually_exclusive_group()
    part.add_argument("--only-etcd", action="store_true")
    part.add_argument("--kubernetes-storage", action="store_true")
    part.add_argument("--kubernetes-cluster", action="store_true")
    options = parser.parse_args()
    FOLDER.mkdir(parents=True, exist_ok=True)
    with (FOLDER / "raft.lock").open("w") as lock:
        # The release check runs several of these targets at once.
        fcntl.flock(lock, fcntl.LOCK_EX)
        if options.kubernetes_storage:
            _build_storage_tests()
            return
        _build_go_programs("./...")
        if options.kubernetes_cluster:
            _build_go_programs("tool")
            _install_kubernetes(KUBE_APISERVER, KUBE_CONTROLLER_MANAGER, KUBE_SCHEDULER, KUBEADM, KUBECTL)
        elif not options.only_etcd:
            _install_clients()


def _install_clients() -> None:
    # That module imports this one.
    from tests.plugins.raft.clients import operators_tools

    for name, requirements in PYTHON.items():
        subprocess.run([_public_python(), "-m", "venv", FOLDER / name], check=True)
        pip = [FOLDER / name / "bin" / "python", "-m", "pip", "install", "-q", "--disable-pip-version-check"]
        subprocess.run([*pip, *requirements], check=True)
    _install_kubernetes(KUBE_APISERVER)
    _install_etcd3()
    operators_tools.install(_go())


def _go() -> str:
    if not (go := shutil.which("go")):
        sys.exit(f"etcd is built from its Go modules. Put Go on PATH, in the version of {GO_MODULE / 'go.mod'}.")
    return go


def _build_go_programs(pattern: str) -> None:
    """The first build takes some minutes. Later ones compile only what has changed."""
    GO_PROGRAMS.mkdir(parents=True, exist_ok=True)
    subprocess.run([_go(), "build", "-buildvcs=false", "-o", GO_PROGRAMS, pattern], cwd=GO_MODULE, check=True)


def _build_storage_tests() -> None:
    """Build them in a copy of their module, because Go's `-overlay` replaces no file of a downloaded module."""
    module = json.loads(subprocess.check_output([_go(), "mod", "download", "-json", STORAGE_MODULE], cwd=FOLDER))
    if module["Sum"] != STORAGE_MODULE_SUM:
        sys.exit(f"{STORAGE_MODULE} has the checksum {module['Sum']}, but {STORAGE_MODULE_SUM} is expected.")
    copy = STORAGE_TESTS.with_name("apiserver")
    shutil.rmtree(copy, ignore_errors=True)
    shutil.copytree(module["Dir"], copy)
    subprocess.run(["chmod", "-R", "u+w", copy], check=True)
    theirs = copy / "pkg/storage/etcd3/testserver/test_server.go"
    theirs.write_text(theirs.read_text().replace("func RunEtcd(", "func runEmbeddedEtcd("))
    shutil.copy(Path(__file__).with_name("kubernetes") / "on_quartet.go", theirs.parent)
    build = [_go(), "test", "-c", "-vet=off", "-buildvcs=false", "-o", STORAGE_TESTS, "./pkg/storage/etcd3"]
    subprocess.run(build, cwd=copy, check=True)


def _install_etcd3() -> None:
    has_mocha = ["npm", "--prefix", str(ETCD3), "explain", MOCHA]
    if ETCD3_SUITE.exists() and subprocess.run(has_mocha, capture_output=True, check=False).returncode == 0:
        return
    shutil.rmtree(ETCD3, ignore_errors=True)
    repository = os.environ.get("ETCD3_REPOSITORY", "https://github.com/microsoft/etcd3")
    subprocess.run(["git", "clone", "--quiet", "--no-checkout", repository, ETCD3], check=True)
    subprocess.run(["git", "switch", "--quiet", "--detach", ETCD3_COMMIT], cwd=ETCD3, check=True)
    # All other packages keep the versions of the release's lock file.
    install = ["npm", "install", "--save-dev", "--ignore-scripts", "--no-audit", "--no-fund", MOCHA]
    subprocess.run(install, cwd=ETCD3, check=True)
    # Without `--typeRoots`, the compiler also takes the types in Quartet's own node_modules.
    subprocess.run(["node_modules/.bin/tsc", "--typeRoots", "node_modules/@types"], cwd=ETCD3, check=True)


def _install_kubernetes(*programs: Path) -> None:
    """If one of these is missing, install all from conda-forge, or else take these from PATH."""
    if all(program.exists() for program in programs):
        return
    if micromamba := shutil.which("micromamba"):
        shutil.rmtree(_KUBERNETES, ignore_errors=True)
        create = [micromamba, "create", "--yes", "--quiet", "--override-channels", "--channel", "conda-forge"]
        subprocess.run([*create, "--prefix", _KUBERNETES, *KUBERNETES_BUILDS], check=True)
        return
    for program in programs:
        if not (own := shutil.which(program.name)):
            sys.exit(
                f"Raft's judges need {program.name}. Put it on PATH, or `micromamba`, which gets it from conda-forge."
            )
        program.parent.mkdir(parents=True, exist_ok=True)
        program.unlink(missing_ok=True)
        program.symlink_to(own)


def _public_python() -> Path:
    """Choose the Python for the environments. Under root, Patroni runs as another user, who cannot enter /root."""
    own = Path(sys.executable).resolve()
    is_public = all(folder.stat().st_mode & stat.S_IXOTH for folder in own.parents)
    return own if os.geteuid() != 0 or is_public or not SYSTEM_PYTHON.exists() else SYSTEM_PYTHON


if __name__ == "__main__":
    main()
