"""`pyproject.toml` says which Python Quartet needs, and `make` gets that Python where `python3` is older."""

import re
import subprocess
import tomllib

import pytest

from host.commands.doctor.installation import PYTHON_MIN
from tests.dependencies import toolchains
from tests.install.building import CHECKOUT

REQUIRED = tomllib.loads((CHECKOUT / "pyproject.toml").read_text())["project"]["requires-python"].removeprefix(">=")
STATEMENTS = {
    ".python-version": r"(\S+)",
    "Makefile": r"PYTHONS := (\S+)",
    "README.md": r"Python (\S+) or later",
    "docs/operating/install.md": r"Python (\S+) or later",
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
def test_an_environment_with_an_older_python_is_refused_and_kept(tmp_path):
    old = toolchains.installed("python", "3.11") / "python"
    subprocess.run([old, "-m", "venv", tmp_path], check=True)
    before = (tmp_path / "pyvenv.cfg").read_text()
    done = subprocess.run([old, CHECKOUT / "make_venv.py", tmp_path], capture_output=True, text=True, check=False)
    assert done.returncode == 1
    assert f"Delete {tmp_path}, run make again" in done.stderr
    assert (tmp_path / "pyvenv.cfg").read_text() == before
