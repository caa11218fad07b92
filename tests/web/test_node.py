"""The scripts of the pages, by Node's own test runner."""

import os
import re
import subprocess
from pathlib import Path

import pytest

from tests.web.kit import ROOT, TIMEOUT_S, find_node

SCRIPTS = sorted((ROOT / "tests" / "web").glob("*.test.js"))
LONG = [ROOT / "tests" / "web" / f"liveboard_{name}.test.js" for name in ("growth", "previews")]
SEEDED = [script for script in SCRIPTS if re.search(r"process\.env\.SEEDS|_judge\.js", script.read_text())]


@pytest.mark.parametrize("script", [each for each in SCRIPTS if each not in LONG], ids=lambda script: script.name)
def test_scripts_of_the_pages_pass_their_own_tests(script: Path) -> None:
    run_tests(script, SEEDS="6")


@pytest.mark.slow
@pytest.mark.parametrize("script", SEEDED + LONG, ids=lambda script: script.name)
def test_scripts_of_the_pages_pass_their_long_tests(script: Path) -> None:
    run_tests(script)


def run_tests(script: Path, **variables: str) -> None:
    command, env = [find_node(), script], os.environ | variables
    run = subprocess.run(command, capture_output=True, text=True, timeout=TIMEOUT_S, cwd=ROOT, env=env, check=False)
    assert run.returncode == 0, run.stdout[-8000:] + run.stderr[-2000:]
