"""`make run` works in a download with the newest Python and with an old one. The test uses the package indexes."""

import os
import re
import shutil
import subprocess
import sys

import httpx
import pytest

from tests.install.building import CHECKOUT
from tests.install.kit import NEWEST_PYTHON, assert_four_proofs_pass
from tests.install.machine import PATIENCE_S, ready_address

DOWNLOADED = (CHECKOUT / ".python-version").read_text().strip()


def toolchain(package, version):
    command = [sys.executable, "-m", "tests.dependencies.toolchains", package, version]
    return subprocess.check_output(command, cwd=CHECKOUT, text=True, timeout=PATIENCE_S).strip()


@pytest.mark.long
@pytest.mark.timeout(1200)
@pytest.mark.parametrize("found", [NEWEST_PYTHON, "3.11"])
def test_make_run_serves_the_four_proofs(built, tmp_path, found):
    download, log = shutil.copytree(built.source, tmp_path / "quartet"), tmp_path / "log"
    # Neither Rust nor a version manager's programs are on this path.
    path = [toolchain("python", found), "/usr/bin", "/bin"]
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
    assert f"version = {DOWNLOADED}." in (download / ".venv" / "pyvenv.cfg").read_text()
    assert not re.search("Traceback|DeprecationWarning", log.read_text())
    shutil.rmtree(download)
