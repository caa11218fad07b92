"""Real etcd, and two programs that were written for it, each in a folder of its own below `.cache/clients`.

    python -m tests.plugins.raft.clients.installed [--only-etcd]

installs them (`make test-clients-raft`), or only etcd (`make bench`).
Until then, the tests that need one of them are skipped.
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
ETCD: Final = FOLDER / "etcd" / "bin" / "etcd"
ETCD_BUILD: Final = "etcd==3.4.16"
"""The newest build of conda-forge."""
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
    _install_etcd()
    if is_only_etcd:
        return
    for name, requirements in PYTHON.items():
        subprocess.run([_public_python(), "-m", "venv", FOLDER / name], check=True)
        pip = [FOLDER / name / "bin" / "python", "-m", "pip", "install", "-q", "--disable-pip-version-check"]
        subprocess.run([*pip, *requirements], check=True)


def _install_etcd() -> None:
    if ETCD.exists():
        return
    if micromamba := shutil.which("micromamba"):
        create = [micromamba, "create", "--yes", "--quiet", "--override-channels", "--channel", "conda-forge"]
        subprocess.run([*create, "--prefix", ETCD.parents[1], ETCD_BUILD], check=True)
    elif own := shutil.which("etcd"):
        ETCD.parent.mkdir(parents=True, exist_ok=True)
        ETCD.unlink(missing_ok=True)
        ETCD.symlink_to(own)
    else:
        sys.exit("Raft's judges need etcd. Put `micromamba` (which installs it from conda-forge) or `etcd` on PATH.")


def _public_python() -> Path:
    """Choose the Python for the environments. Under root, Patroni runs as another user, who cannot enter /root."""
    own = Path(sys.executable).resolve()
    is_public = all(folder.stat().st_mode & stat.S_IXOTH for folder in own.parents)
    return own if os.geteuid() != 0 or is_public or not SYSTEM_PYTHON.exists() else SYSTEM_PYTHON


if __name__ == "__main__":
    main()
