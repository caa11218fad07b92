"""`make run` works in a download with the newest Python and with an old one. The test uses the package indexes."""

import os
import platform
import re
import shutil
import subprocess
import sys

import httpx
import pytest
from packaging.version import Version

from tests.install.building import CHECKOUT
from tests.install.kit import assert_four_proofs_pass
from tests.install.machine import PATIENCE_S, ready_address

NEWEST = re.search(r"^PYTHONS := .* (\S+)$", (CHECKOUT / "Makefile").read_text(), re.MULTILINE)[1]
DOWNLOADED = (CHECKOUT / ".python-version").read_text().strip()
# With an older C library, pip compiles orjson for Python 3.15.
ORJSON_GLIBC_MIN = Version("2.39")


def toolchain(package, version):
    command = [sys.executable, "-m", "tests.dependencies.toolchains", package, version]
    return subprocess.check_output(command, cwd=CHECKOUT, text=True, timeout=PATIENCE_S).strip()


@pytest.mark.long
@pytest.mark.timeout(1200)
@pytest.mark.parametrize(("found", "used"), [(NEWEST, NEWEST), ("3.11", DOWNLOADED)])
def test_make_run_serves_the_four_proofs(built, tmp_path, found, used):
    download, log = shutil.copytree(built.source, tmp_path / "quartet"), tmp_path / "log"
    path = [toolchain("python", found), os.environ["PATH"]]
    libc, version = platform.libc_ver()
    compiles_orjson = used == NEWEST and libc == "glibc" and Version(version) < ORJSON_GLIBC_MIN
    if compiles_orjson and not shutil.which("cargo"):
        path.append(toolchain("rust", "1"))
    environment = {name: value for name, value in os.environ.items() if not name.startswith(("MAKE", "PYTHON"))}
    environment |= {"PATH": os.pathsep.join(path), "QUARTET__SERVER__PORT": "0"}
    with (
        log.open("w") as output,
        subprocess.Popen(["make", "run"], cwd=download, env=environment, stdout=output, stderr=output) as make,
    ):
        try:
            with httpx.Client(base_url=ready_address(make, log), timeout=120) as client:
                assert_four_proofs_pass(client)
        finally:
            make.terminate()
            print(log.read_text())
    assert f"version = {used}." in (download / ".venv" / "pyvenv.cfg").read_text()
    assert not re.search("Traceback|DeprecationWarning", log.read_text())
    shutil.rmtree(download)
