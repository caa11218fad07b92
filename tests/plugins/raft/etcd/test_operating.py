"""What clients see of a node's start and stop, and the calls and commands for operators."""

import hashlib
import re
import ssl
import time
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any

import httpx
import pytest
import trio

from plugins.raft.process import gate
from plugins.raft.process.backup import restore
from plugins.raft.process.client_port import ClientPort
from plugins.raft.process.etcd import copying
from quartet_raft.network.directory import Address
from quartet_raft.storage import Files, StorageError
from tests.plugins.raft.etcd.grpc_kit import ask_unready, connected
from tests.plugins.raft.etcd.served import b64, served

pytestmark = pytest.mark.trio

ALONE = {1: Address("127.0.0.1", 0)}
ALL = {"key": "AA==", "range_end": "AA=="}
SECRET = "0123456789abcdef"


async def test_a_node_keeps_clients_waiting_until_it_can_serve_them(tmp_path: Path) -> None:
    async with served(tmp_path, 2, started=1) as group:
        with connected(group.nodes[1].http_url) as client:
            put = client.start("Put", key=b"a")
            assert (await ask_unready("GET", group.url("/readyz"))).status_code == 503
            await group.start(2)
            assert (await put.next()).header.revision == 2
        await group.stop(1)
        await group.stop(2)
        await group.start(1)
        while (await group.ask("maintenance/status", {}))[0] != 200:
            pass
        group.nodes[1].options = replace(group.nodes[1].options, timeout_s=0.05)
        assert "no leader" in str(await group.ask("watch", {"create_request": ALL}))
        assert (await group.client.get(group.url("/watch"))).status_code == 503


async def test_a_stopping_node_ends_its_streams_and_answers_its_calls(tmp_path: Path, monkeypatch: Any) -> None:
    monkeypatch.setattr(gate, "CALL_GRACE_S", 60)
    async with served(tmp_path) as group, trio.open_nursery() as nursery:
        node = group.nodes[1]
        with connected(node.http_url) as client:
            await client.ask("Put", key=b"a")
            watch = client.start("Watch", create_request={"key": b"b"})
            await watch.next()
            node.runner.pause()
            calls = client.start("Put", key=b"a"), client.start("LeaseGrant", TTL=60)
            while len(node.machine.machine.waiting) < len(calls):  # noqa: ASYNC110
                await trio.sleep(0.01)
            nursery.start_soon(node.drain)
            assert await watch.next() == "UNAVAILABLE: this node is stopping: use another node"
            node.runner.resume()
            assert [(await call.next()).header.member_id for call in calls] == [1, 1]


async def test_snapshot_needs_the_secret_and_can_be_restored(tmp_path: Path) -> None:
    async with served(tmp_path / "old", secret=SECRET.encode()) as group:
        await group.put("a", "x" * 300_000)
        with connected(group.nodes[1].http_url) as client:
            assert [(await client.ask(one))[:17] for one in ("Snapshot", "MoveLeader")] == ["PERMISSION_DENIED"] * 2
            client.metadata = [("token", SECRET)]
            assert (
                await client.ask("MoveLeader", targetID=2) == "FAILED_PRECONDITION: etcdserver: bad leader transferee"
            )
            stream, data = client.start("Snapshot"), b""
            while message := await stream.next():
                data += message.blob
    assert (len(data) % 512, data[-32:]) == (32, hashlib.sha256(data[:-32]).digest())
    file = tmp_path / "saved"
    for wrong, reason in (
        (data[:-1], "not whole"),
        (b"", "cannot be read"),
        (bytes(16) + b"\xed\xda\x0c\xed", "of etcd"),
    ):
        file.write_bytes(wrong)
        with pytest.raises(StorageError, match=reason):
            restore(file, tmp_path / "n1", 1, ALONE)
    file.write_bytes(data)
    restore(file, tmp_path / "n1", 1, ALONE)
    async with served(tmp_path) as group:
        assert (await group.ask("kv/range", ALL))[1]["count"] == "1"


async def test_grpcs_health_service_follows_the_node(tmp_path: Path) -> None:
    async with served(tmp_path) as group:
        with connected(group.nodes[1].http_url) as client:
            changes = client.start("/grpc.health.v1.Health/Watch")
            assert (await client.ask("Check")).status == (await changes.next()).status == 1
            assert await client.ask("Check", service="other") == "NOT_FOUND: unknown service"
            large = client.start("/grpc.health.v1.Health/Watch", service="x" * 70_000)
            assert "larger than max" in str(await large.next())
            group.nodes[1].health.poll = lambda: None
            group.nodes[1].health.problem = "its disk hangs"
            assert (await client.ask("Check")).status == (await changes.next()).status == 2


async def test_import_copies_one_revision_while_the_source_changes(tmp_path: Path, monkeypatch: Any) -> None:
    def meddle(request: httpx.Request) -> None:
        if request.url.path.endswith("LeaseLeases"):
            trio.from_thread.run(group.ask, "lease/revoke", {"ID": 2})
            trio.from_thread.run(group.put, "late")

    monkeypatch.setattr(copying, "PAGE_KEYS", 2)
    async with served(tmp_path / "old") as group:
        for lease, key in ((1, "a"), (3, "a\0"), (2, "b")):
            await group.ask("lease/grant", {"ID": lease, "TTL": 600})
            await group.ask("kv/put", {"key": b64(key), "lease": lease})
        before = (await group.ask("kv/range", ALL))[1]["kvs"]
        url, transport = group.url("/"), httpx.HTTPTransport(http1=False, http2=True)
        with httpx.Client(base_url=url, transport=transport, event_hooks={"request": [meddle]}, timeout=30) as client:
            run = partial(copying.import_etcd, client, None, tmp_path, ALONE, "", 0)
            report = await trio.to_thread.run_sync(run)
            assert (report["keys"], report["revision"], report["missed"]) == (3, 7, 2)
            with pytest.raises(StorageError, match="holds the log"):
                run()
    async with served(tmp_path) as group:
        while len(after := (await group.ask("kv/range", ALL))[1]["kvs"]) == 3:
            pass
        assert after == before[:2]


async def test_grpcio_accepts_the_certificates_of_the_manual(tmp_path: Path) -> None:
    for page in ("node", "certificates"):
        text = (Path(__file__).parents[4] / f"docs/raft/{page}.md").read_text().replace("\\\n", "")
        for command in re.findall(r"^ *openssl req.*", text, re.MULTILINE):
            await trio.run_process(command.split(), cwd=tmp_path, capture_stderr=True)
    port, authority = ClientPort(tmp_path / "cert.pem", tmp_path / "key.pem"), tmp_path / "ca.pem"
    async with served(tmp_path, port=port, verify=ssl.create_default_context(cafile=authority)) as group:
        with connected(group.nodes[1].http_url, authority.read_bytes()) as client:
            assert (await client.ask("Put", key=b"a")).header.revision == 2


async def test_defragmenting_frees_the_disk_of_deleted_keys(tmp_path: Path, monkeypatch: Any) -> None:
    monkeypatch.setattr(Files, "sync", lambda files, descriptor: time.sleep(0.05))

    def snapshot_bytes() -> int:
        return sum(path.stat().st_size for path in (tmp_path / "n1").glob("*.snapshot"))

    async with served(tmp_path) as group:
        await group.put("large", "x" * 1_000_000)
        assert await group.ask("maintenance/defragment", {}) == (200, {})
        assert snapshot_bytes() > 1_000_000
        await group.ask("kv/deleterange", {"key": b64("large")})
        await group.ask("kv/compaction", {"revision": await group.put("kept")})
        await group.forgets()
        for _ in range(2):
            assert await group.ask("maintenance/defragment", {}) == (200, {})
            assert 0 < snapshot_bytes() < 10_000
        await group.stop(1)
        await group.start(1)
        await group.ready(1)
        assert [record["key"] for record in (await group.ask("kv/range", ALL))[1]["kvs"]] == [b64("kept")]


async def test_defragmenting_needs_the_login(tmp_path: Path) -> None:
    async with served(tmp_path, port=ClientPort(users={b"ann": b"secret"})) as group:
        assert (await group.ask("maintenance/defragment", {}))[1]["message"] == "etcdserver: user name is empty"
        assert await group.ask("maintenance/defragment", {}, auth=("ann", "secret")) == (200, {})
