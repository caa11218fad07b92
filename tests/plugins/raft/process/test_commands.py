"""The operator's commands: they wait out an election, and explain a mistake in one line."""

import socket
from argparse import ArgumentParser, ArgumentTypeError
from pathlib import Path
from zlib import crc32

import pytest

from host.api import PlainCommand
from plugins.raft.lab_commands import LAB
from plugins.raft.process import backup_commands
from plugins.raft.process.backup_commands import BACKUP, IMPORT, RESTORE
from plugins.raft.process.command import NODE, secret_of
from plugins.raft.process.etcd import copying
from plugins.raft.process.member_commands import MEMBER, RECOVER
from quartet_raft.core.store import Limits
from quartet_raft.storage.snapshot_files import encode_crc, encode_head
from tests.closed_port import CLOSED
from tests.plugins.raft.process.kit import run, run_against
from tests.plugins.raft.process.nodes import nodes_in

EMPTY_BACKUP = encode_head(1, 1, b"") + encode_crc(crc32(encode_head(1, 1, b"")))


async def test_leader_that_just_died_is_removed(tmp_path: Path) -> None:
    async with nodes_in(tmp_path, 3) as nodes:
        await nodes.start(1, 2, 3)
        await nodes.settled(1, 2, 3)
        leader = await nodes.leader(1)
        await nodes.stop(leader)
        assert await run(MEMBER, "remove", leader, "--url", nodes.processes[leader % 3 + 1].http_url) == 0
        await nodes.settled(*nodes.processes)


async def test_folder_that_cannot_be_written_is_named(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    file = tmp_path / "backup"
    async with nodes_in(tmp_path, 1) as nodes:
        await nodes.start(1)
        await nodes.put(1, "colour", "red")
        assert await run(BACKUP, file, "--url", nodes.processes[1].http_url) == 0
    assert await run(RESTORE, file, "--id", 1, "--peers", f"1={nodes.peers[1]}", "--data-dir", file / "n1") == 1
    assert f"cannot write to {file}/n1: Not a directory" in capsys.readouterr().err


async def test_commands_say_that_the_given_secret_is_wrong(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    (tmp_path / "other").write_text("the secret of another group")
    async with nodes_in(tmp_path, 1) as nodes:
        await nodes.start(1, secret=b"the secret of this group")
        await nodes.put(1, "colour", "red")
        options = (f"--url={nodes.processes[1].http_url}", f"--secret-file={tmp_path}/other")
        assert await run(MEMBER, "remove", 2, *options) == 1
        assert await run(BACKUP, tmp_path / "backup", *options) == 1
    assert capsys.readouterr().err.count("--secret-file is not this group's secret") == 2


async def test_recover_says_to_stop_a_running_node(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    async with nodes_in(tmp_path, 1) as nodes:
        await nodes.start(1)
        await nodes.put(1, "colour", "red")
        assert await run(RECOVER, "--id=1", "--data-dir", nodes.data_dir(1), "--yes") == 1
    assert "stop that process" in capsys.readouterr().err


@pytest.mark.parametrize(("command", "word"), [(MEMBER, "list"), (BACKUP, "file"), (LAB, "state")])
async def test_url_without_a_scheme_is_refused(
    command: PlainCommand, word: str, capsys: pytest.CaptureFixture[str]
) -> None:
    with pytest.raises(SystemExit, match="2"):
        await run(command, word, f"--url={CLOSED}")
    assert "must begin with http:// or https://" in capsys.readouterr().err


async def test_backup_syncs_its_folder_after_the_rename(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    synced: list[Path] = []
    monkeypatch.setattr(backup_commands, "sync_folder", lambda folder: synced.extend(folder.iterdir()))
    assert await run_against(EMPTY_BACKUP, BACKUP, tmp_path / "backup") == 0
    assert synced == [tmp_path / "backup"]


@pytest.mark.parametrize("has_leftover", [False, True])
async def test_backup_reports_endless_redirects(
    has_leftover: bool, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    if has_leftover:
        (tmp_path / "backup.part").write_bytes(EMPTY_BACKUP)
    assert await run_against("", BACKUP, tmp_path / "backup") == 1
    assert "5 redirects reached no leader" in capsys.readouterr().err
    assert not (tmp_path / "backup").exists()


@pytest.mark.parametrize("secret", [b"\xbe" * 32, b"the first line\nthe second line"])
def test_secret_that_no_command_could_send_is_refused(tmp_path: Path, secret: bytes) -> None:
    (tmp_path / "secret").write_bytes(secret)
    with pytest.raises(ArgumentTypeError, match="one line of ASCII"):
        secret_of(str(tmp_path / "secret"))


@pytest.mark.parametrize("has_leftover", [False, True])
async def test_only_its_owner_reads_a_backup(
    has_leftover: bool, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    if has_leftover:
        (tmp_path / "backup.part").touch(0o644)
    assert await run_against(EMPTY_BACKUP, BACKUP, tmp_path / "backup") == 0
    assert (tmp_path / "backup").stat().st_mode & 0o777 == 0o600


@pytest.mark.parametrize(("missed", "code"), [(0, 0), (2, 1)])
async def test_import_fails_if_it_missed_writes(
    missed: int, code: int, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setattr(copying, "import_etcd", lambda *_: {"missed": missed})
    assert await run(IMPORT, CLOSED, "--peers", f"1={CLOSED}", "--data-dir", tmp_path) == code
    printed = capsys.readouterr().err
    assert ("--require-data" in printed) == (not missed)
    assert "no login" not in printed


async def test_import_names_the_values_that_the_store_would_refuse(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setattr(copying, "WRITE_BYTES_MAX", len("fits" + "value"))
    monkeypatch.setattr(copying, "Limits", lambda: Limits(quota_bytes=10))
    async with nodes_in(tmp_path, 1) as nodes:
        await nodes.start(1)
        await nodes.put(1, "fits", "value")
        await nodes.put(1, "over", "value!")
        assert (
            await run(IMPORT, nodes.processes[1].http_url, f"--peers=1={CLOSED}", "--data-dir", tmp_path / "new") == 0
        )
    printed = capsys.readouterr().err
    assert "would refuse to write these keys again (1 in all): 'over'." in printed
    assert "--quota-bytes" in printed


@pytest.mark.parametrize("exists", [False, True])
async def test_new_data_folder_is_synced_in_its_parent(
    exists: bool, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    synced: list[Path] = []
    monkeypatch.setattr("quartet_raft.storage.files.sync_folder", synced.append)
    async with nodes_in(tmp_path / "disk", 1) as nodes:
        if exists:
            nodes.data_dir(1).mkdir(parents=True)
        await nodes.start(1)
        await nodes.put(1, "colour", "red")
    assert tmp_path / "disk" in synced
    assert (tmp_path in synced) != exists


@pytest.mark.parametrize(
    ("command", "words"),
    [
        (MEMBER, "--url=https://{} list"),
        (MEMBER, "list --url=http://{}"),
        (BACKUP, "file --url=http://{}"),
        (IMPORT, "http://{} --peers=1=a:1 --data-dir=new"),
        (IMPORT, "{} --peers=1=a:1 --data-dir=new"),
        (NODE, "--http-url=http://{} --id=1 --peers=1=a:1 --data-dir=new"),
    ],
)
def test_url_whose_port_would_wrap_round_is_refused(
    command: PlainCommand, words: str, capsys: pytest.CaptureFixture[str]
) -> None:
    parser = ArgumentParser()
    command.arguments(parser)
    parser.parse_args(words.format("127.0.0.1:65535").split())
    with socket.create_server(("127.0.0.1", 0)) as own:
        address = f"127.0.0.1:{own.getsockname()[1] + 65_536}"
        with pytest.raises(SystemExit):
            parser.parse_args(words.format(address).split())
    assert f"{address}' has no valid port" in capsys.readouterr().err


async def test_redirect_whose_port_would_wrap_round_is_not_followed(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    with socket.create_server(("127.0.0.1", 0)) as own:
        redirect = f"http://127.0.0.1:{own.getsockname()[1] + 65_536}/"
        assert await run_against(redirect, BACKUP, tmp_path / "backup") == 1
        assert await run_against(redirect, MEMBER, "list") == 1
    assert capsys.readouterr().err.count("has no valid port") == 2
