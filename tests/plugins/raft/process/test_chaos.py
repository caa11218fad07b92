"""Real processes, killed at random under load, and all at once; `python -m plugins.raft.process.chaos` takes longer."""

import json
import subprocess
import sys
import time
import urllib.error
import urllib.request
from pathlib import Path
from typing import Any

import pytest

from plugins.raft.process.chaos import main
from plugins.raft.process.judge.faults import FAULTS
from plugins.raft.process.local import LocalGroup, local_group
from tests.closed_port import CLOSED

pytestmark = pytest.mark.timeout(300)


def ask(group: LocalGroup, number: int, method: str, path: str, body: Any = None) -> tuple[int, Any]:
    """One request to a node's HTTP; follows the redirect to the leader by itself."""
    url = group.urls[number] + path
    for _ in range(5):
        data = None if body is None else json.dumps(body).encode()
        request = urllib.request.Request(url, data, {"content-type": "application/json"}, method=method)
        try:
            with urllib.request.urlopen(request, timeout=10) as answer:
                return answer.status, json.load(answer)
        except urllib.error.HTTPError as error:
            with error:
                if error.code == 307:
                    url = error.headers["location"]
                    continue
                return error.code, json.load(error)
        except urllib.error.URLError:
            # The leader that it was sent to is dead, and its follower does not know that yet.
            return 503, None
    raise AssertionError("redirected for ever")


def insist(group: LocalGroup, number: int, method: str, body: Any = None) -> Any:
    """Repeat a request for the key "colour" while the answer is 503, as a client does."""
    while True:
        status, answer = ask(group, number, method, "/kv/colour", body)
        if status != 503:
            assert status == 200
            return answer
        time.sleep(0.05)


@pytest.mark.slow
@pytest.mark.chaos
def test_group_that_is_broken_in_every_way_keeps_its_promises(capsys: pytest.CaptureFixture[str]) -> None:
    code = main(["--seconds", "0", "--clients", "4", "--seed", "1"])
    found = json.loads(capsys.readouterr().out)
    assert (code, found["verdict"]) == (0, "holds"), found
    assert set(found["broken"]) == set(FAULTS)
    assert found["acknowledged"] > 100
    assert {"get", "put", "cas", "watched", "lease_ended"} <= set(found["counts"])


@pytest.mark.chaos
@pytest.mark.slow
def test_store_survives_the_death_of_a_minority_and_of_all(tmp_path: Path) -> None:
    with local_group(tmp_path) as group:
        leader = group.leader()
        follower = leader % 3 + 1
        insist(group, follower, "PUT", {"value": "red"})
        for number in group.peers:
            insist(group, number, "GET")
        group.kill(leader)
        new = group.leader()
        assert insist(group, new, "GET")["value"] == "red"
        group.kill(new)
        (last,) = group.running
        assert ask(group, last, "PUT", "/kv/colour", {"value": "lost"})[0] == 503
        group.kill(last)
        for number in group.peers:
            group.start(number)
        answer = insist(group, group.leader(), "GET")
        # What was not acknowledged may have happened or not; what was, has.
        assert answer["value"] in ("red", "lost")
        assert {group.stop(number) for number in list(group.running)} == {0}


@pytest.mark.slow
def test_node_that_cannot_start_says_why(tmp_path: Path) -> None:
    command = [sys.executable, "-m", "host.cli", "raft", "node", "--data-dir", str(tmp_path / "n1")]
    command += ["--set", f"data.dir={tmp_path}"]
    wrong = ["--id", "4", "--peers", f"1={CLOSED},2={CLOSED}"]
    done = subprocess.run([*command, *wrong], capture_output=True, text=True, timeout=60, check=False)
    assert (done.returncode, done.stdout) == (2, "")
    assert "not among --peers" in done.stderr


@pytest.mark.slow
@pytest.mark.parametrize("is_in_use", [False, True])
def test_node_begins_no_empty_store_above_its_imported_folder(tmp_path: Path, is_in_use: bool) -> None:
    (tmp_path / "n1").mkdir()
    (tmp_path / "n1" / "node.json").touch()
    if is_in_use:
        (tmp_path / "node.json").touch()
    command = [sys.executable, "-m", "host.cli", "raft", "node", "--data-dir", str(tmp_path), "--id", "1"]
    # The wrong --peers end the command in both cases.
    command += ["--set", f"data.dir={tmp_path}", "--peers", f"2={CLOSED}"]
    done = subprocess.run(command, capture_output=True, text=True, timeout=60, check=False)
    assert done.returncode == 2
    assert (f"--data-dir {tmp_path / 'n1'}" in done.stderr) != is_in_use
