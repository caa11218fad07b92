"""`pyproject.toml` says which Python Quartet needs, and `make` gets that Python where `python3` is another."""

import re
import subprocess
import tomllib

import pytest

from host.commands.doctor.installation import PYTHON_MIN
from tests.dependencies import toolchains
from tests.install.building import CHECKOUT
from tests.install.kit import NEWEST_PYTHON

REQUIRED = tomllib.loads((CHECKOUT / "pyproject.toml").read_text())["project"]["requires-python"].removeprefix(">=")
STATEMENTS = {
    ".python-version": r"(\S+)",
    "Makefile": r"PYTHONS := (\S+)",
    "README.md": r"runs on Python ([\d.]+)",
    "docs/operating/install.md": r"(?:use Python |--python python)(\d\.\d+)[. ](?!all)",
    "deploy/Containerfile": r"python:([\d.]+)",
    "host/template/pyproject.toml.in": r'requires-python = ">=(.*)"',
    "examples/*/pyproject.toml": r'requires-python = ">=(.*)"',
}


@pytest.mark.parametrize("files", STATEMENTS)
def test_each_file_names_the_required_python(files):
    text = "".join(path.read_text() for path in CHECKOUT.glob(files))
    assert set(re.findall(STATEMENTS[files], text)) == {REQUIRED}


def test_the_doctor_asks_for_the_required_python():
    assert ".".join(map(str, PYTHON_MIN)) == REQUIRED


@pytest.mark.long
def test_pip_of_an_older_python_says_which_one_is_needed(tmp_path):
    old = toolchains.installed("python", "3.11") / "python"
    subprocess.run([old, "-m", "venv", tmp_path], check=True)
    command = [tmp_path / "bin" / "pip", "install", "--no-deps", CHECKOUT]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    assert done.returncode == 1
    assert f"Quartet needs Python >={REQUIRED}, found 3.11." in done.stderr
    assert "Traceback" not in done.stderr


@pytest.mark.long
@pytest.mark.parametrize("version", ["3.11", NEWEST_PYTHON])
def test_an_environment_with_another_python_and_without_quartet_is_refused_and_kept(tmp_path, version):
    other = toolchains.installed("python", version) / "python"
    subprocess.run([other, "-m", "venv", tmp_path], check=True)
    before = (tmp_path / "pyvenv.cfg").read_text()
    done = subprocess.run([other, CHECKOUT / "make_venv.py", tmp_path], capture_output=True, text=True, check=False)
    assert done.returncode == 1
    assert f"Delete {tmp_path}, run this command again" in done.stderr
    assert (tmp_path / "pyvenv.cfg").read_text() == before
