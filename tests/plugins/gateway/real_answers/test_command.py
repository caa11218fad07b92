"""`make test-recordings` finds its folder, fails on a fault, and says when it did not run."""

import json
import lzma
import shutil
import subprocess

import pytest

from tests.plugins.gateway.real_answers.__main__ import main
from tests.plugins.gateway.real_answers.recordings import FILE, VARIABLE, folder_of

pytestmark = pytest.mark.skipif(not shutil.which("git"), reason="git is not installed")


@pytest.fixture
def folder(tmp_path, monkeypatch):
    (tmp_path / "checkout").mkdir()
    monkeypatch.chdir(tmp_path / "checkout")
    monkeypatch.delenv(VARIABLE, raising=False)
    return tmp_path / "shared/recordings"


def record(folder, replay_status=0, **request):
    choice = {"index": 0, "message": {"role": "assistant", "content": "Good day."}, "finish_reason": "stop"}
    row = {"name": "invented", "turn": 0, "host": "api.openai.com", "path": "/v1/chat/completions", "status": 200}
    row["request"] = {"model": "gpt-4o", "messages": [{"role": "user", "content": "hello"}], **request}
    row["json"] = {"choices": [choice], "usage": {"prompt_tokens": 3, "completion_tokens": 2}}
    row["type"] = "application/json"
    folder.mkdir(parents=True, exist_ok=True)
    (folder / FILE).write_bytes(lzma.compress(json.dumps(row).encode()))
    (folder / "replay.py").write_text(f"raise SystemExit({replay_status})")


def test_a_missing_folder_is_announced_and_a_wrongly_named_one_fails(folder, monkeypatch, capsys):
    assert main() == 0
    assert capsys.readouterr().out.startswith(f"NOT RUN: the recordings of real providers, because {folder} is")
    monkeypatch.setenv(VARIABLE, str(folder))
    with pytest.raises(SystemExit, match="2"):
        main()


def test_a_clone_finds_the_folder_beside_its_origin(folder, tmp_path):
    record(folder)
    subprocess.run(["git", "init", "--quiet"], check=True)
    subprocess.run(["git", "clone", "--quiet", ".", tmp_path / "far/clone"], check=True)
    assert folder_of(tmp_path / "far/clone") == folder


def test_the_replay_and_the_judges_each_decide_the_result(folder, capsys):
    record(folder)
    assert main("--only", "replay", "simulations", "readers") == 0
    assert "bills: 0 of 3 wrong" in capsys.readouterr().out
    record(folder, replay_status=1)
    assert main("--only", "replay") == 1
    record(folder, temperature=-1)
    assert main("--only", "replay", "simulations") == 1
