"""The store of a node over HTTP: large values, changes of several keys, lifetimes, watchers, backups, secrets, TLS."""

import json
import ssl
from pathlib import Path
from typing import Any

import httpx
import pytest
import trio
import trustme

from plugins.raft.process import upkeep
from plugins.raft.process.backup import restore
from quartet_raft.core.kv import KeyValue
from quartet_raft.network.directory import Address, Directory
from quartet_raft.network.options import VALUE_BYTES_MAX, NodeOptions
from quartet_raft.replica import Replica
from quartet_raft.storage import StorageDamaged, StorageError
from tests.plugins.raft.process.nodes import Nodes, are_voters, nodes_in


async def put(nodes: Nodes, key: str, **body: Any) -> tuple[int, Any]:
    return await nodes.ask(1, "PUT", f"/kv/{key}", body)


async def test_first_write_of_a_group_has_a_revision(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    # The write then reaches the new leader before the leader has configured the store.
    monkeypatch.setattr(upkeep, "TICK_S", 2.0)
    async with nodes_in(tmp_path, 1) as nodes:
        await nodes.start(1)
        assert (await nodes.insist(1, "PUT", "/kv/a", {"value": "1", "ttl_s": 600}))[0] == 200
        _, found = await nodes.insist(1, "POST", "/v3/kv/range", {"key": "YQ=="})
        assert [one["create_revision"] for one in found["kvs"]] == ["2"]


async def test_store_keeps_large_values_lists_prefixes_and_changes_keys_together(tmp_path: Path) -> None:
    async with nodes_in(tmp_path, 1) as nodes:
        await nodes.start(1)
        await nodes.put(1, "a/1", "x" * VALUE_BYTES_MAX)
        assert len(await nodes.get(1, "a%2F1")) == VALUE_BYTES_MAX
        assert (await put(nodes, "a/1", value="x" * (VALUE_BYTES_MAX + 1)))[0] == 413
        for key in ("a/1", "a/2", "a/3", "b", "sessions"):
            assert (await put(nodes, key, value=key))[0] == 200
            assert await nodes.get(1, f"{key}") == key
        _, page = await nodes.ask(1, "GET", "/kv?prefix=a/&limit=2")
        assert ([item["key"] for item in page["items"]], page["after"]) == (["a/1", "a/2"], "a/2")
        _, page = await nodes.ask(1, "GET", "/kv?prefix=a/&limit=2&after=a/2")
        assert (page["items"], page["after"]) == ([{"key": "a/3", "value": "a/3"}], None)
        for limit in ("0", "1001", "0000000019999", "000000001" + "9" * 30):
            assert (await nodes.ask(1, "GET", f"/kv?limit={limit}"))[0] == 422
        move = {"if": [{"key": "b", "value": "b"}, {"key": "c", "value": None}]}
        move["writes"] = [{"key": "b", "value": None}, {"key": "c", "value": "b"}]
        assert (await nodes.ask(1, "POST", "/changes", move))[0] == 200
        assert await nodes.get(1, "b") is None
        status, answer = await nodes.ask(1, "POST", "/changes", move)
        assert (status, answer["type"], answer["key"]) == (409, "mismatch", "b")
        assert (await put(nodes, "c", value="new", expected="old"))[0] == 409
        assert (await put(nodes, "%00x", value="x"))[0] == 422


async def test_key_with_a_lifetime_goes_on_all_nodes_and_watchers_hear_of_it(tmp_path: Path) -> None:
    async with nodes_in(tmp_path, 3) as nodes:
        await nodes.start(1, 2, 3)
        await nodes.put(1, "stays", "here")
        await nodes.settled(1, 2, 3)
        index = (await nodes.insist(1, "GET", "/kv?prefix=x"))[1]["index"]
        query = f"/watch?prefix=lease&after={index}"
        async with await trio.open_tcp_stream(
            "127.0.0.1", int(nodes.processes[2].http_url.rpartition(":")[2])
        ) as stream:
            await stream.send_all(f"GET {query} HTTP/1.1\r\nhost: 127.0.0.1\r\n\r\n".encode())
            session = (await nodes.insist(1, "POST", "/kv/sessions"))[1]["session"]
            once = {"Raft-Session": str(session), "Raft-Sequence": "1"}
            await nodes.insist(1, "PUT", "/kv/lease/1", {"value": "mine", "ttl_s": 0.2}, headers=once)
            await nodes.put(1, "other", "value")
            text = b""
            while b'"value":null' not in text:
                text += await stream.receive_some()
        events = [json.loads(line[5:]) for line in text.decode().splitlines() if line.startswith("data:")]
        seen = [change for event in events for change in event["changes"]]
        assert [change["value"] for change in seen] == ["mine", None]
        assert {change["key"] for change in seen} == {"lease/1"}
        for number in (1, 2, 3):
            assert await nodes.get(number, "lease%2F1") is None
            assert await nodes.get(number, "stays") == "here"


async def test_backup_begins_a_new_group(tmp_path: Path) -> None:
    backup = tmp_path / "backup"
    async with nodes_in(tmp_path / "old", 1) as nodes:
        await nodes.start(1)
        await nodes.put(1, "colour", "red")
        async with httpx.AsyncClient(trust_env=False) as client:
            backup.write_bytes((await client.get(f"{nodes.processes[1].http_url}/backup")).content)
    async with nodes_in(tmp_path / "new", 3) as nodes:
        for number in nodes.peers:
            restore(backup, nodes.data_dir(number), number, nodes.peers, bump=10**9)
        await nodes.start(1, 2, 3)
        await nodes.put(1, "shape", "round")
        assert await nodes.get(3, "colour") == "red"


async def test_node_tells_prometheus_and_load_balancers_how_it_is(tmp_path: Path) -> None:
    async with nodes_in(tmp_path, 3) as nodes:
        await nodes.start(1, among=(1, 2, 3))
        assert (await nodes.ask(1, "GET", "/readyz"))[0] == 503
        assert (await nodes.ask(1, "GET", "/livez"))[0] == 200
        await nodes.start(2, 3, among=(1, 2, 3))
        await nodes.put(1, "colour", "red")
        assert (await nodes.insist(1, "GET", "/readyz"))[0] == 200
        async with httpx.AsyncClient(trust_env=False, timeout=30) as client:
            text = ""
            while "quartet_raft_has_leader 1.0" not in text:
                text = (await client.get(f"{nodes.processes[1].http_url}/metrics")).text
        assert "quartet_raft_keys 1.0" in text
        assert 'quartet_raft_peer_connected{peer="2"}' in text
        await nodes.stop(2, 3)
        assert (await nodes.ask(1, "GET", "/readyz"))[0] == 503


def contexts(authority: trustme.CA) -> dict[str, ssl.SSLContext]:
    certificate = authority.issue_cert("raft")
    found = {}
    for name, purpose in (("tls_server", ssl.Purpose.CLIENT_AUTH), ("tls_client", ssl.Purpose.SERVER_AUTH)):
        context = found[name] = ssl.create_default_context(purpose)
        certificate.configure_cert(context)
        authority.configure_trust(context)
        context.check_hostname = False
        context.verify_mode = ssl.CERT_REQUIRED
    return found


async def test_nodes_with_a_secret_and_tls_let_nobody_else_in(tmp_path: Path) -> None:
    tls = contexts(trustme.CA())
    async with nodes_in(tmp_path, 5) as nodes:
        await nodes.start(1, 2, 3, secret=b"a secret of the group", **tls)
        await nodes.put(1, "colour", "red")
        assert (await nodes.ask(1, "DELETE", "/members/2"))[0] == 401
        await nodes.start(4, among=(1, 4), joins=True, secret=b"another secret here", **tls)
        assert "secret" in str(await nodes.end_of(4))
        await nodes.start(4, among=(1, 4), joins=True, secret=b"a secret of the group", **tls)
        headers = {"authorization": "Bearer a secret of the group"}
        where = {"id": 4, "address": str(nodes.peers[4])}
        leader = await nodes.leader(1)
        assert (await nodes.insist(leader, "POST", "/members", where, headers=headers))[0] == 202
        await nodes.until(4, are_voters(1, 2, 3, 4))
        await nodes.start(5, among=(1, 5), joins=True, secret=b"a secret of the group")
        while not any("TLS failed" in line for line in nodes.log):
            await nodes.get(1, "colour")


@pytest.mark.parametrize("tail", [b"", b"x"])
def test_backup_that_is_not_whole_is_refused(tmp_path: Path, tail: bytes) -> None:
    file = tmp_path / "backup"
    file.write_bytes(b"QRAFTSN2" + bytes(20) + tail)
    with pytest.raises(StorageDamaged):
        restore(file, tmp_path / "n1", 1, {1: Address("127.0.0.1", 1)})


@pytest.mark.parametrize("has_log_file", [False, True])
async def test_folder_of_an_interrupted_restore_does_not_start_empty(tmp_path: Path, has_log_file: bool) -> None:
    async with nodes_in(tmp_path, 1) as nodes:
        folder = nodes.data_dir(1)
        Directory(1, "0" * 16, is_restored=True).save(folder)
        if has_log_file:
            (folder / "0000000000000001.wal").touch()
        for _ in range(2):
            with trio.fail_after(10), pytest.raises(StorageError, match="unfinished restore"):
                await Replica(NodeOptions(1, nodes.peers, folder), KeyValue()).run()
