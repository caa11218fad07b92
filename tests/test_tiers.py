"""No test drops out of its tier in silence, and a run says what it left out."""

import os
import re
import shutil
import subprocess
import sys

import pytest

from tests.durations import read_costs
from tests.tiers import FIRST_TIER, TESTS

ROOT = TESTS.parent
SAMPLE = """
import pytest
def test_a(): pass
def test_b(): pass
@pytest.mark.slow
def test_slow(): pass
@pytest.mark.long
def test_long(): pass
"""
SKIPS = """
import pytest
def test_a(): pytest.skip("NOT RUN: no browser")
async def test_b(): pytest.skip("NOT RUN: no browser")
@pytest.mark.skip(reason="needs root")
def test_c(): pass
def test_d(): pytest.skip("COULD NOT RUN: no Kafka")
"""


def test_every_listed_test_exists():
    for file, names in FIRST_TIER.items():
        assert set(names) <= set(re.findall(r"def (test_\w+)", file.read_text(encoding="utf-8"))), file


def run_pytest(folder, *options):
    command = [sys.executable, "-m", "pytest", "-q", "--disable-plugin-autoload", *options]
    return subprocess.check_output(command, cwd=folder, text=True)


@pytest.mark.slow
def test_each_test_is_in_one_tier(tmp_path):
    shutil.copy(TESTS / "tiers.py", tmp_path / "conftest.py")
    (tmp_path / "first_tier.txt").write_text("# A heading\ntest_whole.py\n\ntest_part.py\n    test_a\n")
    for name in ("whole", "part", "new"):
        (tmp_path / f"test_{name}.py").write_text(SAMPLE)

    def tests_of(target):
        commands = subprocess.check_output(["make", "--dry-run", target], cwd=ROOT, text=True)
        marks = re.search(r'pytest .* -m "?([^"\n]+)', commands)[1]
        found = re.findall(r"test_(\w+)\.py::test_(\w+)", run_pytest(tmp_path, "--collect-only", "-m", marks))
        return {" ".join(pair) for pair in found}

    assert tests_of("test") == {"whole a", "whole b", "part a"}
    assert tests_of("test-slow") == {"whole slow", "part b", "part slow", "new a", "new b", "new slow"}
    assert tests_of("test-long") == {"whole long", "part long", "new long"}


@pytest.mark.slow
def test_skipped_tests_get_one_line_per_reason(tmp_path):
    shutil.copy(TESTS / "not_run.py", tmp_path / "conftest.py")
    (tmp_path / "test_skips.py").write_text(SKIPS)
    output = run_pytest(tmp_path, "-p", "pytest_trio.plugin", "-o", "trio_mode=true")
    assert re.findall("^NOT RUN: (.*)", output, re.M) == ["2 tests: no browser", "1 test: needs root"]
    assert re.findall("^COULD NOT RUN: (.*)", output, re.M) == ["1 test: no Kafka"]


@pytest.mark.slow
def test_whole_run_records_what_each_file_costs_beyond_the_first_tier(tmp_path):
    for plugin in ("tiers", "durations"):
        shutil.copy(TESTS / f"{plugin}.py", tmp_path)
    (tmp_path / "first_tier.txt").write_text("test_whole.py\n")
    for name in ("whole", "new", "not_run_now"):
        (tmp_path / f"test_{name}.py").write_text(SAMPLE)
    (tmp_path / "durations.json").write_text('{"test_not_run_now.py": {"tests": 9}, "test_deleted.py": {"tests": 9}}')
    plugins = ("-p", "tiers", "-p", "durations", "-p", "xdist.plugin", "--numprocesses", "1")
    run_pytest(tmp_path, *plugins, "--write-durations", "test_whole.py", "test_new.py")
    counts = {file: (cost.tests, cost.long_tests) for file, cost in read_costs(tmp_path / "durations.json").items()}
    assert counts == {"test_whole.py": (1, 1), "test_new.py": (3, 1), "test_not_run_now.py": (9, 0)}


@pytest.mark.parametrize(("failing", "left_out"), [("", []), ("audit", ["test", "test-nearest"]), ("test-nearest", [])])
def test_ci_ends_with_one_list_and_fails_if_a_check_fails(tmp_path, failing, left_out):
    (tmp_path / "Makefile").write_text(
        f"setup lint audit test test-nearest:\n\t@echo 'COULD NOT RUN: no browser'; test $@ != '{failing}'\n"
        f"list-release-only:\n\t@make -C '{ROOT}' $@\n"
    )
    done = subprocess.run(
        ["bash", ROOT / ".ci" / "list-not-run", "bash", ROOT / ".ci" / "checks"],
        cwd=tmp_path,
        env={"PATH": os.environ["PATH"]},
        capture_output=True,
        text=True,
        check=False,
    )
    assert done.returncode == (1 if failing else 0)
    first, *checks, last = done.stdout.partition("\nNot run:\n")[2].splitlines()
    assert first == "- no browser"
    assert [re.match(r"- make ([\w-]+)", line)[1] for line in checks] == left_out
    assert last.endswith("make release-check")
