"""The simulation on the command line."""

import json
import socket
import subprocess
import sys
from argparse import ArgumentParser
from contextlib import redirect_stderr, redirect_stdout
from io import StringIO
from pathlib import Path

import pytest

from plugins.raft import quartet_commands
from plugins.raft.lab.api.rule_routes import bout
from plugins.raft.sim.rules import rule_named
from tests.plugins.raft.process.kit import BY_URL


def quartet(*words: str) -> subprocess.CompletedProcess[str]:
    """Run `quartet raft WORDS` in this process, which saves starting Python."""
    (command,) = [command for command in quartet_commands() if command.name == words[0]]
    parser = ArgumentParser()
    command.arguments(parser)
    with redirect_stdout(StringIO()) as out, redirect_stderr(StringIO()) as err:
        try:
            code = command.run(BY_URL, parser.parse_args(words[1:]))
        except SystemExit as error:
            code = error.code
    return subprocess.CompletedProcess(words, code, out.getvalue(), err.getvalue())


def quartet_process(*words: str) -> subprocess.CompletedProcess[str]:
    command = [sys.executable, "-m", "host.cli", "raft", *words]
    return subprocess.run(command, capture_output=True, text=True, timeout=60, check=False)


def test_sim_prints_what_came_of_the_run() -> None:
    result = quartet_process("sim", "--seed", "7")
    assert result.returncode == 0, result.stderr
    document = json.loads(result.stdout)
    assert (document["link"], document["violation"]) == ("v2x7", "")


def test_sim_traces_each_step_with_its_actions() -> None:
    result = quartet("sim", "--seed", "7", "--steps", "300", "--trace")
    assert result.returncode == 0, result.stderr
    for action in ("Timeout(", "BecomeLeader(", "AdvanceCommitIndex("):
        assert action in result.stdout


def test_sim_of_nodes_that_lack_a_rule_says_what_broke() -> None:
    result = quartet("sim", "--link", "s0.vote-once")
    assert result.returncode == 1
    assert json.loads(result.stdout)["violation"]


def test_soak_writes_its_summary(tmp_path: Path) -> None:
    page = tmp_path / "soak.md"
    result = quartet("soak", "--seeds", "3", "--report", str(page))
    assert result.returncode == 0, result.stderr
    assert json.loads(result.stdout)["violations"] == 0
    assert "| **violations** | **0** |" in page.read_text()


def test_rules_writes_its_table(tmp_path: Path) -> None:
    page = tmp_path / "rules.md"
    result = quartet("rules", "--rule", "vote-once", "--seeds-max", "50", "--write", str(page))
    assert result.returncode == 0, result.stderr
    assert "`vote-once`" in page.read_text()


@pytest.mark.parametrize(
    ("words", "reason"),
    [
        (("sim", "--link", "p1.abc"), "checksum"),
        (("sim", "--rule", "nonsense"), "there is no rule"),
        (("soak", "--first", "-3"), "not a whole number"),
        (("soak", "--seeds", "0"), "not a positive whole number"),
        (("shrink", "--seed", "7"), "breaks no promise"),
    ],
)
def test_bad_input_is_refused_with_the_reason(words: tuple[str, ...], reason: str) -> None:
    result = quartet(*words)
    assert result.returncode == 2
    assert reason in result.stderr
    assert "Traceback" not in result.stderr


@pytest.mark.slow
def test_command_that_the_page_gives_shows_the_failure_that_the_page_found(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("plugins.raft.lab.api.rule_routes.BOUT_S", 100)
    found = bout(rule_named("successor-leaves-joint"), 147)
    result = quartet("sim", "--link", found["link"])
    assert json.loads(result.stdout)["detail"] == found["detail"]
    early = bout(rule_named("truncate-on-conflict-only"), 0)
    assert json.loads(quartet("sim", "--link", early["link"]).stdout)["violation"] == early["violation"]


def test_replay_tells_what_a_recording_holds(tmp_path: Path) -> None:
    result = quartet("replay", str(Path(__file__).parent / "lab" / "released" / "lab.raft"))
    assert result.returncode == 0, result.stderr
    document = json.loads(result.stdout)
    assert document["verified"] is True
    assert any("was killed" in line for line in document["events"])
    (tmp_path / "other").write_text("nothing")
    assert quartet("replay", str(tmp_path / "other")).returncode == 2


@pytest.mark.parametrize("words", [("member", "list"), ("lab", "state")])
def test_host_may_be_named_before_and_after_the_order(words: tuple[str, str]) -> None:
    with socket.create_server(("127.0.0.1", 0)) as nobody:
        url = f"http://127.0.0.1:{nobody.getsockname()[1]}"
    for line in ((*words, "--url", url), (words[0], "--url", url, words[1])):
        result = quartet(*line)
        assert result.returncode == 1
        assert f"nothing answers at {url}" in result.stderr


@pytest.mark.parametrize("command", ["sim", "shrink"])
@pytest.mark.parametrize("words", ["--link v2s7 --rule vote-once", "--link v2s7 --seed 1", "--link v2s7 --seed 0"])
def test_options_that_contradict_each_other_are_refused(command: str, words: str) -> None:
    result = quartet(command, *words.split())
    assert (result.returncode, result.stdout) == (2, "")
    assert words.split()[2] in result.stderr.splitlines()[-1]


def test_rule_may_repeat_the_rule_of_a_link() -> None:
    result = quartet("sim", "--link", "v2s7.vote-once", "--rule", "vote-once", "--steps", "5")
    assert json.loads(result.stdout)["link"] == "v2s7.vote-once"


@pytest.mark.parametrize("words", ["soak --seeds 1 --report", "rules --seeds-max 1 --write"])
def test_report_without_a_folder_is_refused_before_the_run(words: str, tmp_path: Path) -> None:
    result = quartet(*words.split(), str(tmp_path / "missing" / "report.md"))
    assert (result.returncode, result.stdout) == (2, "")
    assert "there is no folder" in result.stderr
