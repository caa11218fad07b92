"""On simulated Windows, Quartet points to WSL and leaves other projects' tests alone."""

import subprocess
import sys
from pathlib import Path

import pytest

REFUSAL = "Quartet does not run on Windows. Use WSL"
TESTS_OF_A_USER = """
import pytest
import trio

from quartet.api import Router
from quartet.testing import host_process, running_host

def test_unrelated():
    assert Router()

def test_fixture(redis_url):
    pass

def test_host_process(tmp_path):
    with host_process(data_dir=tmp_path):
        pass

def test_running_host(tmp_path):
    trio.run(running_host({}, data_dir=tmp_path).__aenter__)
"""


@pytest.fixture(autouse=True)
def on_windows(simulate):
    simulate("win32")


def run(*command: str | Path, cwd: Path) -> "subprocess.CompletedProcess[str]":
    return subprocess.run(command, cwd=cwd, capture_output=True, text=True, timeout=100, check=False)


@pytest.mark.parametrize("words", [["run"], ["doctor"], ["raft", "node"], ["--help"], []], ids=" ".join)
@pytest.mark.parametrize(
    "program",
    [[sys.executable, "-m", "quartet"], [Path(sys.executable).with_name("quartet")]],
    ids=["module", "script"],
)
def test_every_command_says_in_one_line_to_use_wsl(tmp_path, program, words):
    done = run(*program, *words, cwd=tmp_path)
    [line] = done.stderr.splitlines()
    assert line.startswith(REFUSAL)
    assert (done.returncode, done.stdout) == (1, "")


@pytest.mark.slow
def test_unrelated_tests_pass_and_tests_that_need_a_host_say_to_use_wsl(tmp_path, monkeypatch):
    (tmp_path / "test_user.py").write_text(TESTS_OF_A_USER)
    monkeypatch.delenv("TEST_REDIS_URL", raising=False)
    monkeypatch.setenv("PYTEST_DISABLE_PLUGIN_AUTOLOAD", "1")
    output = run(sys.executable, "-m", "pytest", "-p", "quartet.testing", "--tb=short", "-rN", cwd=tmp_path).stdout
    assert "2 failed, 1 passed, 1 error" in output
    assert sum(line.startswith("E ") and REFUSAL in line for line in output.splitlines()) == 3
    assert "ModuleNotFoundError" not in output
