"""Each input of a node's routes and commands takes effect, is refused by name, or is reported as ignored."""

import os
from pathlib import Path
from unittest.mock import Mock

import pytest

from plugins.raft.process import command, running
from plugins.raft.process.backup_commands import BACKUP, IMPORT
from quartet_raft.network.options import NodeOptions
from tests.closed_port import CLOSED
from tests.plugins.raft.process.kit import run, run_against
from tests.plugins.raft.process.nodes import nodes_in
from tests.plugins.raft.process.test_commands import EMPTY_BACKUP


async def test_expected_null_gives_a_lock_to_one_client(tmp_path: Path) -> None:
    async with nodes_in(tmp_path, 1) as nodes:
        await nodes.start(1)
        for key, first in (
            ("plain", {"value": "A"}),
            ("empty", {"value": ""}),
            ("timed", {"value": "A", "ttl_s": 300}),
        ):
            assert (await nodes.insist(1, "PUT", f"/kv/{key}", first | {"expected": None}))[0] == 200
            status, answer = await nodes.insist(1, "PUT", f"/kv/{key}", first | {"value": "B", "expected": None})
            assert (status, answer["type"], await nodes.get(1, key)) == (409, "mismatch", first["value"])
            assert "/-/manual/operating/upgrades#" in answer["detail"]


async def test_writes_that_would_not_do_what_they_say_are_refused(tmp_path: Path) -> None:
    async with nodes_in(tmp_path, 1) as nodes:
        await nodes.start(1)
        value = {"value": "1"}
        assert (await nodes.insist(1, "PUT", "/kv/caf%EF%BF%BD", value))[0] == 200
        for method, path, body, headers, words in (
            ("PUT", "/kv/caf%E9", value, {}, "not UTF-8"),
            ("DELETE", "/kv/caf%E9", None, {}, "not UTF-8"),
            ("PUT", "/kv/", value, {}, "key is empty"),
            ("PUT", "/kv/a", value, {"If-None-Match": "*"}, "If-None-Match"),
            ("DELETE", "/kv/a", None, {"If-Match": '"x"'}, "If-Match"),
            ("POST", "/changes", {"writes": [{"key": "", "value": "1"}]}, {}, "key is empty"),
            ("POST", "/changes", {"writes": [{"key": "a", "value": None, "ttl_s": 5}]}, {}, "ttl_s"),
            ("POST", "/members", {"id": True, "address": CLOSED}, {}, "the node's number"),
            ("POST", "/v3/kv/put", {"key": "YQ==", "prevKv": True, "prev_kv": False}, {}, "two different values"),
        ):
            status, answer = await nodes.insist(1, method, path, body, headers=headers)
            assert status in (400, 422), (path, answer)
            assert words in str(answer)
        assert len((await nodes.insist(1, "GET", "/kv"))[1]["items"]) == 1

        body = {"key": "YQ==", "prevKv": True, "prev_kv": True}
        put = await nodes.client.post(f"{nodes.processes[1].http_url}/v3/kv/put?lease=5", json=body)
        assert (put.status_code, put.headers.get("x-quartet-ignored")) == (200, "lease")


async def test_changed_peers_are_reported(tmp_path: Path) -> None:
    async with nodes_in(tmp_path, 2) as nodes:
        for among, is_reported in (((1,), False), ((1,), False), ((1, 2), True)):
            await nodes.start(1, among=among)
            await nodes.put(1, "a", "1")
            assert any("changes no members" in line for line in nodes.log) == is_reported
            await nodes.stop(1)


async def test_import_from_a_node_warns_of_lost_lifetimes(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    async with nodes_in(tmp_path, 1) as nodes:
        await nodes.start(1)
        await nodes.insist(1, "PUT", "/kv/a", {"value": "1", "ttl_s": 300})
        url = nodes.processes[1].http_url
        assert await run(IMPORT, url, "--peers", f"1={nodes.peers[1]}", "--data-dir", tmp_path / "new") == 0
    assert "never expire in the copy" in capsys.readouterr().err


async def test_http_url_gets_a_scheme(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    urls = []

    async def run_node(options: NodeOptions, *_: object) -> int:
        urls.append(options.http_url)
        return 0

    monkeypatch.setattr(running, "run_node", run_node)
    words = ("--id", 1, "--peers", f"1={CLOSED}", "--data-dir", tmp_path, "--http-url")
    codes = [await run(command.NODE, *words, f"{scheme}{CLOSED}", ctx=Mock()) for scheme in ("", "https://", "ftp://")]
    assert (codes, urls) == ([0, 0, 2], [f"http://{CLOSED}", f"https://{CLOSED}"])


async def test_backup_follows_a_link_and_touches_no_other_file(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    for name in ("real", "real.part", "link.part"):
        (tmp_path / name).write_bytes(b"old")
    (tmp_path / "link").symlink_to("real")
    for content, code, kept in ((b"damaged", 1, b"old"), (EMPTY_BACKUP, 0, EMPTY_BACKUP)):
        assert await run_against(content, BACKUP, tmp_path / "link") == code
        found = {name: (tmp_path / name).read_bytes() for name in os.listdir(tmp_path)}
        assert found == {"link": kept, "real": kept, "real.part": b"old", "link.part": b"old"}


@pytest.mark.parametrize("name", ["pipe", "folder", "missing/", "missing/file", "-"])
async def test_backup_refuses_what_is_no_file(name: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    os.mkfifo(tmp_path / "pipe")
    (tmp_path / "folder").mkdir()
    with pytest.raises(SystemExit, match="2"):
        await run(BACKUP, name, "--url", f"http://{CLOSED}")
