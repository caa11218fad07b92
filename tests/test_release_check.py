"""The release check goes on after a failure, and resumes only on the same files."""

from pathlib import Path

import pytest

from tests import release_check
from tests.checkouts import commit

MAKEFILE = """
first second third test-recordings:
\t@echo $@$(WORD) >> .cache/ran; echo "NOT RUN: a part of $@"; test ! -e .cache/fail-$@
report:
\t@echo $@ >> .cache/ran; echo new >> docs/reports/soak.md
left right:
\t@touch .cache/$@; timeout 60 sh -c 'until test -e .cache/left -a -e .cache/right; do sleep 0.05; done'
\t@echo shared >> .cache/ran; test ! -e .cache/fail-$@
edit:
\t@echo new >> source.py
"""


@pytest.fixture
def check(tmp_path, monkeypatch):
    """Run steps, and return the exit code and the steps that make has run."""
    commit(tmp_path, {"Makefile": MAKEFILE, ".gitignore": ".cache", "source.py": "", "docs/reports/soak.md": ""})
    monkeypatch.chdir(tmp_path)
    Path(".cache").mkdir()

    def run(*steps):
        Path(".cache/ran").write_text("")
        return release_check.main(*steps), Path(".cache/ran").read_text().split()

    return run


def test_second_call_repeats_only_the_failed_step_and_still_lists_what_did_not_run(check, capsys):
    steps = ("first", "second", "third WORD=!")
    Path(".cache/fail-second").touch()
    assert check(*steps) == (1, ["first", "second", "third!"])
    Path(".cache/fail-second").unlink()
    assert check(*steps) == (0, ["second"])
    capsys.readouterr()
    assert check(*steps) == (0, [])
    assert capsys.readouterr().out.count("\nNOT RUN: a part of") == 3


def test_second_call_looks_again_for_recordings_that_were_missing(check):
    check("first", "test-recordings")
    assert check("first", "test-recordings") == (0, ["test-recordings"])


def test_shared_steps_run_at_the_same_time_and_before_the_others(check):
    steps = ("first", "--shared", "left", "right")
    Path(".cache/fail-left").touch()
    assert check(*steps) == (1, ["shared", "shared", "first"])
    Path(".cache/fail-left").unlink()
    assert check(*steps) == (0, ["shared"])


@pytest.mark.parametrize("name", ["source.py", "not_yet_added.py"])
def test_changed_file_makes_every_step_run_again(check, name):
    check("first")
    Path(name).write_text("changed")
    assert check("first") == (0, ["first"])


def test_reports_of_the_steps_can_be_committed(check, tmp_path):
    check("first", "report")
    commit(tmp_path, {})
    assert check("first", "report") == (0, [])


def test_step_during_which_a_file_changed_does_not_count(check):
    with pytest.raises(SystemExit, match="Files changed during make edit"):
        check("edit")
