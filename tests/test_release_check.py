"""The release check goes on after a failure, keeps its passes through a repair, and says what each step ran on."""

import shutil
from pathlib import Path

import pytest

from tests import release_check
from tests.checkouts import commit
from tests.release_record import RECORD, REPORT, Record, markdown

ROOT = Path(__file__).parents[1]
MAKEFILE = """
first second third:
\t@echo $@$(WORD) >> .cache/ran; echo "NOT RUN: a part of $@"; test ! -e .cache/fail-$@
audit:
\t@echo $@ >> .cache/ran; test -e .cache/server || echo "COULD NOT RUN: no server"; test ! -e .cache/fail-$@
report:
\t@echo $@ >> .cache/ran; echo new >> docs/reports/soak.md
left right:
\t@touch .cache/$@; timeout 60 sh -c 'until test -e .cache/left -a -e .cache/right; do sleep 0.05; done'
\t@echo shared >> .cache/ran; test ! -e .cache/fail-$@
paths:
\t@echo "NOT RUN: $(CURDIR)/etcd and $(dir $(CURDIR))recordings are missing"
edit:
\t@echo new >> source.py
"""
EARLIER = "passed on an earlier commit"


def project(version):
    return {"pyproject.toml": f'[project]\nversion = "{version}"\n'}


@pytest.fixture
def first_commit(tmp_path):
    files = {"Makefile": MAKEFILE, ".gitignore": ".cache", "source.py": "", "docs/reports/soak.md": ""}
    return commit(tmp_path, files | project("1.0"))[:12]


@pytest.fixture
def check(tmp_path, first_commit, monkeypatch):
    """Run steps, and return the exit code and the steps that make has run."""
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
    assert "make third WORD=!: a part of third\n" in REPORT.read_text()


def test_report_has_no_path_of_the_machine(check):
    check("paths")
    assert "make paths: ./etcd and ../recordings are missing" in REPORT.read_text()


def test_steps_that_were_not_chosen_are_listed_as_not_run(check, capsys):
    check("first", "second", "--only", "first")
    assert "\nNOT RUN: make second\n" in capsys.readouterr().out


def test_step_that_could_not_do_its_job_counts_as_not_run_until_it_can(check, first_commit, capsys):
    assert check("first", "audit") == (1, ["first", "audit"])
    verdict = "The check of 1.0 is not complete. Of its 2 steps: 1 passed, 0 failed, 1 not run."
    printed = capsys.readouterr().out
    assert verdict in printed
    assert f"make audit: not run on {first_commit}" in printed
    assert "\nNOT RUN: make audit\n" in printed
    assert verdict in REPORT.read_text()
    assert f"| `make audit` | **not run** | {first_commit} |" in REPORT.read_text()
    assert "\nmake audit: no server\n" in REPORT.read_text()
    assert check("first", "audit", "--status") == (1, [])

    Path(".cache/server").touch()
    assert check("first", "audit") == (0, ["audit"])
    assert "no server" not in REPORT.read_text()


def test_step_that_finds_a_fault_has_failed_even_if_a_part_could_not_run(check):
    Path(".cache/fail-audit").touch()
    check("audit")
    assert "0 passed, 1 failed, 0 not run" in REPORT.read_text()


def test_shared_steps_run_at_the_same_time_and_before_the_others(check):
    steps = ("first", "--shared", "left", "right")
    Path(".cache/fail-left").touch()
    assert check(*steps) == (1, ["shared", "shared", "first"])
    Path(".cache/fail-left").unlink()
    assert check(*steps) == (0, ["shared"])


def test_repair_keeps_the_earlier_passes_and_each_step_names_its_commit(check, first_commit, tmp_path, capsys):
    Path(".cache/fail-second").touch()
    check("first", "second")
    assert f"| `make second` | **failed** | {first_commit} |" in REPORT.read_text()
    assert EARLIER not in capsys.readouterr().out

    repair = commit(tmp_path, {"source.py": "repaired"})[:12]
    shutil.rmtree(".cache")
    Path(".cache").mkdir()
    assert check("first", "second") == (0, ["second"])
    assert f"| `make first` | passed | {first_commit} |" in REPORT.read_text()
    assert f"| `make second` | passed | {repair} |" in REPORT.read_text()
    assert "All 2 steps have passed for 1.0." in REPORT.read_text()
    earlier = capsys.readouterr().out.partition(EARLIER)[2]
    assert f"make first: {first_commit}\n" in earlier
    assert "second" not in earlier


@pytest.mark.parametrize("name", ["source.py", "not_yet_added.py"])
def test_step_on_uncommitted_files_says_so(check, first_commit, name):
    Path(name).write_text("changed")
    check("first")
    assert f"| passed | {first_commit} with uncommitted changes |" in REPORT.read_text()


def test_step_during_which_a_file_changed_says_so(check, first_commit, capsys):
    check("edit")
    checkout = f"{first_commit} (files changed during the step)"
    assert f"| passed | {checkout} |" in REPORT.read_text()
    assert f"make edit: {checkout}" in capsys.readouterr().out.partition(EARLIER)[2]


def test_reports_of_the_steps_do_not_count_as_changes(check, first_commit, tmp_path, capsys):
    check("report", "first")
    assert REPORT.read_text().count(f"| passed | {first_commit} |") == 2
    commit(tmp_path, {})
    assert check("report", "first") == (0, [])
    assert EARLIER not in capsys.readouterr().out


def test_new_version_starts_afresh(check, tmp_path):
    check("first", "second")
    commit(tmp_path, project("1.1"))
    assert check("first", "second", "--only", "second") == (0, ["second"])
    assert "The check of 1.1 is not complete. Of its 2 steps: 1 passed, 0 failed, 1 not run." in REPORT.read_text()


def test_afresh_forgets_every_pass(check):
    check("first", "second")
    assert check("first", "second", "--afresh", "--only", "first") == (0, ["first"])
    assert check("first", "second") == (0, ["second"])


def test_repeated_step_that_fails_loses_its_pass(check):
    check("first", "second")
    Path(".cache/fail-first").touch()
    assert check("first", "second", "--repeat", "first") == (1, ["first"])
    assert check("first", "second") == (1, ["first"])


def test_repeated_step_that_is_interrupted_loses_its_pass(check, monkeypatch):
    def interrupt(step):
        raise KeyboardInterrupt

    check("first")
    monkeypatch.setattr(release_check, "_run", interrupt)
    with pytest.raises(KeyboardInterrupt):
        check("first", "--repeat", "first")
    assert "| `make first` | not run |" in REPORT.read_text()


def test_steps_are_chosen_by_their_whole_text_or_their_target(check):
    steps = ("first WORD=1", "first WORD=2", "first WORD=3", "second")
    assert check(*steps, "--only", "first WORD=2") == (0, ["first2"])
    assert check(*steps, "--only", "first") == (0, ["first1", "first3"])
    assert check(*steps, "--status") == (1, [])
    check(*steps)
    assert check(*steps, "--status") == (0, [])


@pytest.mark.parametrize("option", ["--only", "--repeat"])
def test_unknown_step_is_refused_before_any_pass_is_forgotten(check, option):
    check("first")
    with pytest.raises(SystemExit, match="No step is called 'frist'"):
        check("first", "--afresh", option, "frist")
    assert check("first") == (0, [])


def test_damaged_record_is_refused_until_the_check_starts_afresh(check):
    RECORD.write_text("<<<<<<< HEAD")
    with pytest.raises(SystemExit, match="is damaged"):
        check("first")
    assert check("first", "--afresh") == (0, ["first"])


def test_report_in_the_repository_follows_its_record():
    record = Record.model_validate_json((ROOT / RECORD).read_bytes())
    assert (ROOT / REPORT).read_text(encoding="utf-8") == markdown(record)
