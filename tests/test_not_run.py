"""Each step of the release check that lacks something says so in the line that the release check reads."""

import shutil
import subprocess
import sys
from importlib import import_module
from pathlib import Path

import pytest

from tests.autobahn import run as autobahn
from tests.needs import missing, needed
from tests.not_run import COULD_NOT_RUN
from tests.plugins.gateway.clients import kit as gateway_clients
from tests.plugins.raft.clients.installed import installed

ROOT = Path(__file__).parents[1]


def test_lint_without_npm(tmp_path):
    needed("make", "apt install make")
    for tool in ("ruff", "mypy", "lint-imports"):
        (tmp_path / tool).symlink_to(shutil.which("true"))
    command = [shutil.which("make"), "--no-print-directory", "--old-file=setup", "lint", f"BIN={tmp_path}"]
    output = subprocess.check_output(command, cwd=ROOT, env={"PATH": str(tmp_path)}, text=True)
    assert output.startswith(COULD_NOT_RUN)


def test_autobahn_without_its_python(tmp_path, monkeypatch, capsys):
    monkeypatch.setattr(autobahn, "CACHE", tmp_path / "autobahn")
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.setenv("PATH", str(tmp_path))
    monkeypatch.delenv("PYTHON27", raising=False)
    with pytest.raises(SystemExit, match=r"^0$"):
        autobahn.install()
    assert capsys.readouterr().out.startswith(COULD_NOT_RUN)


@pytest.mark.parametrize(
    ("package", "finder"),
    [
        ("tests.plugins.frontrow.life", "find_library"),
        ("tests.plugins.gateway.month", "find_library"),
        ("tests.soak.cluster", "nginx_program"),
    ],
)
def test_soak_without_its_program(package, finder, monkeypatch, capsys):
    soak = import_module(f"{package}.__main__")
    monkeypatch.setattr(soak, finder, lambda: None)
    monkeypatch.setattr(sys, "argv", [package])
    soak.main()
    assert capsys.readouterr().out.startswith(COULD_NOT_RUN)


def test_tests_without_their_programs(tmp_path, monkeypatch):
    monkeypatch.delenv("CI", raising=False)
    with pytest.raises(pytest.skip.Exception, match=f"^{COULD_NOT_RUN}"):
        missing("no browser")
    with pytest.raises(pytest.skip.Exception, match=f"^{COULD_NOT_RUN}"):
        installed(tmp_path / "etcd")
    with pytest.raises(pytest.skip.Exception, match=f"^{COULD_NOT_RUN}"):
        gateway_clients.run(tmp_path / "codex", folder=tmp_path, environment={})
