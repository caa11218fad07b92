"""`--require-data`, the start commands that `restore` prints, and the exit code of a removed node."""

import json
import os
import shlex
import subprocess
import sys
from pathlib import Path

import httpx
import pytest
import trio

from plugins.raft.process import starting
from plugins.raft.process.backup_commands import BACKUP, RESTORE
from plugins.raft.process.command import NODE, peers_of
from plugins.raft.process.local import LocalGroup, free_addresses
from plugins.raft.process.member_commands import MEMBER, RECOVER
from tests.plugins.raft.process.kit import run
from tests.plugins.raft.process.nodes import nodes_in
from tests.waiting import PATIENCE_S, wait_until


@pytest.mark.parametrize("more", [(), ("--join",)])
@pytest.mark.parametrize(
    ("folder", "reason"),
    [
        ("missing", "does not exist"),
        ("disk/lost+found", "holds no data"),
        ("disk", "holds no data"),
        ("etcd", "holds no data"),
        ("file", "cannot be read: Not a directory"),
    ],
)
async def test_folder_without_data_is_refused_and_stays_as_it_is(
    folder: str, reason: str, more: tuple[str, ...], tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    (tmp_path / "disk/lost+found").mkdir(parents=True)
    (tmp_path / "file").touch()
    (tmp_path / "etcd").mkdir()
    (tmp_path / "etcd/0000000000000000-0000000000000000.wal").touch()
    before = set(await trio.Path(tmp_path).rglob("*"))
    words = ("--id=1", "--peers=1=127.0.0.1:0", "--data-dir", tmp_path / folder, "--require-data", *more)
    assert await run(NODE, *words) == 2
    assert f"--require-data: {tmp_path / folder} {reason}" in capsys.readouterr().err
    assert set(await trio.Path(tmp_path).rglob("*")) == before


@pytest.mark.parametrize(
    ("listed", "wanted"),
    [
        ("1=a:8101,2=a:7102,3=[fd00::1]:7101", "a:8102 a:8103 [fd00::1]:8101"),
        ("1=localhost:7101,2=127.0.0.1:7102,3=mine:7103", "localhost:8101 127.0.0.1:8102 mine:8103"),
        ("1=a:7101,2=A:7102,3=b:7101", "a:8101 A:8102 b:8101"),
        ("1=[::1]:7101,2=[0::1]:7102,3=127.0.0.2:7101", "[::1]:8101 [0::1]:8102 127.0.0.2:8101"),
    ],
)
def test_start_commands_share_no_port_on_one_host(listed: str, wanted: str) -> None:
    peers = peers_of(listed)
    commands = [shlex.split(starting.start_command(number, peers, Path("n"), "")) for number in peers]
    assert [words[words.index("--http") + 1] for words in commands] == wanted.split()


@pytest.mark.slow
def test_command_that_restore_prints_starts_the_node(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    peer, http = free_addresses(2)
    monkeypatch.setattr(starting, "FIRST_HTTP_PORT", http.port)
    monkeypatch.chdir(tmp_path)

    async def back_up() -> None:
        async with nodes_in(tmp_path, 1) as nodes:
            await nodes.start(1)
            await nodes.put(1, "colour", "red")
            assert await run(BACKUP, "backup", "--url", nodes.processes[1].http_url) == 0

    trio.run(back_up)
    assert trio.run(run, RESTORE, "backup", "--id=1", f"--peers=1={peer}", "--data-dir=it's new", "--group=-a b") == 0
    command = capsys.readouterr().err.splitlines()[-1]
    assert "--require-data" in command
    (tmp_path / "elsewhere").mkdir()
    environment = {"PATH": f"{Path(sys.executable).parent}:{os.defpath}"}
    shell = ["sh", "-c", f"cd elsewhere && exec {command}"]
    with subprocess.Popen(shell, stdout=subprocess.PIPE, env=environment) as node:
        try:
            url = json.loads(node.stdout.readline())["http"]
            wait_until(lambda: httpx.get(f"{url}/readyz", timeout=PATIENCE_S).is_success, "the node")
            assert httpx.get(f"{url}/kv/colour", timeout=PATIENCE_S).json()["value"] == "red"
        finally:
            node.kill()
    assert trio.run(run, RECOVER, "--id=1", "--data-dir=it's new", "--yes") == 0
    assert "--require-data" in capsys.readouterr().err


@pytest.mark.slow
def test_removed_node_exits_with_0_also_if_it_was_down_or_starts_again(tmp_path: Path) -> None:
    def exit_code(number: int) -> int:
        wait_until(lambda: group.has_ended(number), f"the end of node {number}")
        assert "rename its folder" in group.log(number).read_text().splitlines()[-1]
        group.log(number).unlink()
        return group.stop(number)

    with LocalGroup(tmp_path, 3, ("--election-timeout-ms=1000",)) as group:
        for url in group.urls.values():
            wait_until(lambda url=url: httpx.get(f"{url}/readyz", timeout=PATIENCE_S).is_success, url)
        leader = group.leader()
        down, last = (number for number in group.peers if number != leader)
        group.kill(down)
        assert trio.run(run, MEMBER, "remove", down, "--url", group.urls[last]) == 0
        assert trio.run(run, MEMBER, "remove", leader, "--url", group.urls[last]) == 0
        assert exit_code(leader) == 0
        for number in (down, leader):
            group.start(number)
            assert exit_code(number) == 0
