"""On a damaged machine `quartet doctor` gives findings, and other commands give a message. None gives a traceback."""

import json
import os
import socket
import subprocess
import sys
import tempfile
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from socketserver import BaseRequestHandler, ThreadingTCPServer
from typing import Any, NoReturn

import pytest

from host.base.errors import HostError
from host.base.secret import ServiceUrl
from host.cli import main
from host.commands import database
from host.commands.doctor import access, machine, servers, trial
from host.commands.doctor.findings import Check, Finding, findings_of
from host.services.embedded import binaries, conda_forge
from tests.closed_port import CLOSED
from tests.host.fake_plugins import install

Doctor = Callable[..., dict[str, str]]

NO_PLUGINS = [f"--set=plugins.{name}.enabled=false" for name in ("frontrow", "gateway", "liveboard", "raft")]
EXTERNAL = [f"--set=postgres.url=postgresql://{CLOSED}/d", f"--set=redis.url=redis://{CLOSED}"]
PLUGIN = """
import sys
from pydantic import BaseModel, model_validator
from host.api import PluginInfo, hookimpl

print("imported")

class Config(BaseModel):
    exits: bool = False

    @model_validator(mode="after")
    def check(self):
        return sys.exit(0) if self.exits else self

@hookimpl
def quartet_info():
    return PluginInfo(summary="Is careless.", config=Config, notes_of=lambda config: [1 / 0])
"""


@pytest.fixture(autouse=True)
def empty_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    for name in [name for name in os.environ if name.startswith("QUARTET")]:
        monkeypatch.delenv(name)
    monkeypatch.chdir(tmp_path)
    # The trial start would take over the logs of this process.
    monkeypatch.setattr(trial, "configure_logging", lambda *arguments, **options: None)


@pytest.fixture
def no_programs(monkeypatch: pytest.MonkeyPatch) -> None:
    def install_nothing(program: str, major: int) -> NoReturn:
        raise HostError("no network")

    monkeypatch.setattr(conda_forge, "install", install_nothing)
    monkeypatch.setattr(binaries, "_version_of", lambda program: None)


@pytest.fixture
def problems(capsys: pytest.CaptureFixture[str]) -> Doctor:
    """Runs `quartet doctor --json`. Gives cause and remedy of its problems, by "state subject"."""

    def run(*words: str) -> dict[str, str]:
        code = main(["doctor", "--json", "--set=server.port=0", *words])
        findings = json.loads(capsys.readouterr().out)
        assert code == any(finding["state"] == "failure" for finding in findings)
        assert "open files" in [finding["subject"] for finding in findings], "the later checks still run"
        found: dict[str, str] = {}
        for finding in findings:
            if finding["state"] != "ok":
                key = f"{finding['state']} {finding['subject']}"
                found[key] = f"{found.get(key, '')}{finding['found']} — {finding['mend']}\n"
        return found

    return run


@contextmanager
def other_server(reply: bytes) -> Iterator[int]:
    """The port of a server that answers everything with `reply`, or closes at once if that is empty."""

    class Handler(BaseRequestHandler):
        def handle(self) -> None:
            with suppress(OSError):
                while reply and self.request.recv(65536):
                    self.request.sendall(reply)

    with ThreadingTCPServer(("127.0.0.1", 0), Handler) as server:
        server.daemon_threads = True
        threading.Thread(target=server.serve_forever, args=(0.01,)).start()
        try:
            yield server.server_address[1]
        finally:
            server.shutdown()


@pytest.mark.parametrize(
    "error", [RuntimeError("postgresql://u:hunter2@h/d"), SystemExit(0), ExceptionGroup("", [HostError("no server")])]
)
def test_check_that_raises_is_a_failure_and_the_others_still_run(error: BaseException) -> None:
    well = Finding("other", "ok", "well")

    def broken() -> Iterator[Finding]:
        yield well
        raise error

    before, failure, after = findings_of([Check("broken", broken), Check("other", lambda: well)])
    assert (before, after) == (well, well)
    assert (failure.subject, failure.state) == ("broken", "failure")
    assert "hunter2" not in failure.found


def test_interrupt_ends_the_checks() -> None:
    def interrupted() -> Finding:
        raise KeyboardInterrupt

    with pytest.raises(KeyboardInterrupt):
        list(findings_of([Check("any", interrupted)]))


@pytest.mark.usefixtures("no_programs")
def test_missing_servers_are_failures_and_the_trial_start_is_skipped(problems: Doctor) -> None:
    found = problems()
    assert "install PostgreSQL" in found["failure Postgres"]
    assert "install Redis" in found["failure Redis"]
    assert "skipped" in found["warning trial start"]
    assert "skipped" in problems(*EXTERNAL)["warning trial start"]


def test_trial_host_that_cannot_start_is_a_failure_with_its_reason(
    problems: Doctor, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def refuse(*arguments: Any, **options: Any) -> NoReturn:
        raise HostError("the disk is full")

    monkeypatch.setattr(trial.Application, "run", refuse)
    assert problems()["failure trial start"].startswith("the disk is full")
    assert "the disk is full" in problems(*EXTERNAL)["warning trial start"]
    monkeypatch.setattr(tempfile, "tempdir", str(Path("nowhere").absolute()))
    assert "set TMPDIR" in problems()["failure trial start"]


@pytest.mark.parametrize(
    "reply", [b"", b"+OK\r\n" * 9, b"HTTP/1.1 502 Bad Gateway\r\ncontent-length: 0\r\n\r\n"], ids=["none", "ok", "http"]
)
def test_server_with_another_protocol_is_a_failure_at_every_address(problems: Doctor, reply: bytes) -> None:
    with other_server(reply) as port:
        urls = [f"--set={name}.url={scheme}://127.0.0.1:{port}" for name, scheme in [("postgres",) * 2, ("redis",) * 2]]
        found = problems(*NO_PLUGINS, *urls, f"--set=server.port={port}", f"--url=http://127.0.0.1:{port}")
    assert "another program has it" in found["failure listener"]
    assert "start the host" in found["failure front door"]
    assert "check [postgres] url" in found["failure Postgres"]
    assert "check [redis] url" in found["failure Redis"]


def test_silent_server_is_a_failure(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(servers, "ANSWER_TIMEOUT_S", 0.01)
    with socket.create_server(("127.0.0.1", 0)) as silent:
        address = f"127.0.0.1:{silent.getsockname()[1]}"
        for found in (
            servers.check_redis(ServiceUrl(f"redis://{address}")),
            servers.check_postgres(ServiceUrl(f"postgresql://{address}/d")),
        ):
            assert (found.state, found.found) == ("failure", "the server did not answer within 0.01 s")


def test_malformed_and_unknown_addresses_are_failures(problems: Doctor, monkeypatch: pytest.MonkeyPatch) -> None:
    def resolve_nothing(host: str | bytes, *arguments: Any, **options: Any) -> NoReturn:
        if isinstance(host, str):
            host.encode("idna")
        raise socket.gaierror(socket.EAI_NONAME, "unknown name")

    monkeypatch.setattr(socket, "getaddrinfo", resolve_nothing)
    sets = ["--set=server.host={}", "--set=postgres.url=postgresql://{}/d", "--set=redis.url=redis://{}"]
    found = problems(*NO_PLUGINS, *(item.format("x.invalid") for item in sets))
    assert all("unknown name" in found[f"failure {subject}"] for subject in ("listener", "Postgres", "Redis"))
    found = problems(*NO_PLUGINS, *(item.format("a..b") for item in sets[1:]), "--url=http://a..b")
    assert all("malformed" in found[f"failure {subject}"] for subject in ("front door", "Postgres", "Redis"))
    assert "'colour'" in servers.check_redis(ServiceUrl(f"redis://{CLOSED}?colour=red")).found


def test_mistake_under_server_keeps_the_default_address_from_being_asked(
    problems: Doctor, monkeypatch: pytest.MonkeyPatch
) -> None:
    asked: list[object] = []
    monkeypatch.setattr(access, "check_listener", lambda settings: asked.append(settings) or [])
    assert "server.host" in problems(*NO_PLUGINS, *EXTERNAL, "--set=server.host=a..b")["failure configuration"]
    assert asked == []


def test_missing_certificate_and_token_with_a_line_break_are_failures(problems: Doctor) -> None:
    Path("token").write_text("Löwen\nLöwen")
    sets = ["--set=server.certfile=no.pem", "--set=server.keyfile=no.pem", '--set=admin.token={file="token"}']
    found = problems(*NO_PLUGINS, *EXTERNAL, *sets)
    assert "no.pem cannot be used" in found["failure certificate"]
    assert "line break" in found["failure admin"]
    assert "failure listener" not in found


@pytest.mark.parametrize(("version", "cause"), [("junk", "cannot tell which PostgreSQL"), ("18", "global/pg_control")])
def test_damaged_database_is_a_failure(problems: Doctor, version: str, cause: str) -> None:
    Path("data/postgres/pgdata").mkdir(parents=True)
    Path("data/postgres/pgdata/PG_VERSION").write_text(version)
    Path("data/redis").touch()
    found = problems(*NO_PLUGINS)
    assert cause in found["failure Postgres data"]
    assert "quartet restore" in found["failure Postgres data"]
    assert "redis is a file" in found["failure data folder"]


def test_data_folder_that_cannot_be_reached_is_a_failure(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / "link").symlink_to("nowhere")
    assert machine.check_data_dir(tmp_path / "link").state == "failure"
    assert machine.check_data_dir(tmp_path / ("long" * 100)).state == "failure"
    (tmp_path / "postgres").mkdir()
    # Root may use every folder, whatever its permissions.
    monkeypatch.setattr(os, "access", lambda path, mode: False)
    (finding,) = machine.check_data_entries(tmp_path, ["frontrow"])
    assert finding.found == f"this user may not use {tmp_path / 'postgres'}"


def test_deleted_working_directory_is_named(
    problems: Doctor, tmp_path: Path, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    (tmp_path / "gone").mkdir()
    with monkeypatch.context() as inside:
        inside.chdir(tmp_path / "gone")
        (tmp_path / "gone").rmdir()
        assert "working directory was deleted" in problems(*NO_PLUGINS, *EXTERNAL)["failure folder"]
        monkeypatch.setattr(database, "configure_logging", lambda *arguments: None)
        assert main(["psql"]) == 1
    assert "working directory was deleted" in capsys.readouterr().err


def test_plugin_that_prints_exits_and_raises_is_reported(
    problems: Doctor, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    install(tmp_path, "careless", PLUGIN)
    monkeypatch.syspath_prepend(tmp_path)
    words = [*NO_PLUGINS, *EXTERNAL, "--set=plugins.careless.enabled=true"]
    found = problems(*words, "--set=plugins.careless.exits=true")
    assert "plugins.careless (--set): the check of this section raised SystemExit" in found["failure configuration"]
    assert main(["check-config", *words]) == 0
    assert "failed in notes_of: ZeroDivisionError" in capsys.readouterr().out


@pytest.mark.parametrize("command", ["doctor", "check-config"])
@pytest.mark.parametrize(
    ("name", "text", "cause"),
    [
        ("bad-1.dist-info/entry_points.txt", "[any]\njunk\n", "bad-1.dist-info cannot be read"),
        ("pydantic/__init__.py", "raise ImportError('half installed')", "half installed — install quartet-host"),
    ],
    ids=["metadata", "library"],
)
@pytest.mark.slow
def test_damaged_package_is_named(tmp_path: Path, command: str, name: str, text: str, cause: str) -> None:
    (tmp_path / name).parent.mkdir()
    (tmp_path / name).write_text(text)
    done = subprocess.run(
        [sys.executable, "-m", "host.cli", command, "--set=server.port=0", *EXTERNAL],
        env=os.environ | {"PYTHONPATH": os.pathsep.join((str(tmp_path), os.environ.get("PYTHONPATH", "")))},
        capture_output=True,
        text=True,
        check=False,
    )
    assert done.returncode == 1
    assert cause in done.stdout + done.stderr
    assert "Traceback" not in done.stderr
