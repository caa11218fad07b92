"""etcd's calls through a real gRPC client. `clients/` has the judges with etcd's own clients."""

from pathlib import Path
from typing import Any

import httpx
import pytest
import trio
from google.protobuf.json_format import MessageToDict

from plugins.raft.process.client_port import ClientPort
from plugins.raft.process.etcd import protobuf, watching
from plugins.raft.process.etcd.locks import Locks
from quartet_raft.core.store import Limits, Watcher, history
from tests.plugins.raft.etcd.grpc_kit import PATHS, Client, Stream, connected
from tests.plugins.raft.etcd.served import b64, certificate_in, served

pytestmark = pytest.mark.trio

ALL = {"key": b"\0", "range_end": b"\0"}


async def wait_for_keys(client: Client, count: int) -> None:
    while (await client.ask("Range", **ALL)).count != count:
        pass


async def test_keys_leases_and_watches_are_the_same_over_grpc_and_json(tmp_path: Path) -> None:
    async with served(tmp_path) as group:
        with connected(group.nodes[1].http_url) as client:
            watch, renewals = Stream(client, "Watch"), Stream(client, "LeaseKeepAlive")
            watch.send(create_request={"key": b"a", "prev_kv": True, "filters": [0, 0]})
            assert (await watch.next()).created
            await client.ask("LeaseGrant", ID=7, TTL=600)
            for lease, ttl_s in ((7, 600), (8, 0)):
                renewals.send(ID=lease)
                assert ttl_s == (await renewals.next()).TTL
            await client.ask("Put", key=b"a", value=b"x" * 100_000, lease=7)
            await group.put("b", "y")
            nested = {"success": [{"request_txn": {"success": [{"request_range": ALL}] * 2}}]}
            in_json = MessageToDict(protobuf.CLASSES["Txn"](**nested))
            for method, fields, path, body in (
                ("Txn", nested, "kv/txn", in_json),
                ("MemberList", {}, "cluster/member/list", {}),
                ("LeaseLeases", {}, "lease/leases", {}),
                ("Hash", {}, "maintenance/hash", {}),
                ("HashKV", {"revision": 2}, "maintenance/hashkv", {"revision": 2}),
                ("Alarm", {}, "maintenance/alarm", {}),
            ):
                answer = MessageToDict(await client.ask(method, **fields), preserving_proto_field_name=True)
                assert await group.ask(path, body) == (200, answer)
            before = (await client.ask("Hash")).hash
            await client.ask("LeaseRevoke", ID=7)
            assert (await client.ask("HashKV", revision=3)).hash == before != (await client.ask("HashKV")).hash
            assert [(one.type, one.prev_kv.lease) for one in (await watch.next()).events] == [(1, 7)]
            watch.send(cancel_request={})
            assert (await watch.next()).canceled
            watch.send(create_request={"key": b"b"})
            assert (await watch.next()).watch_id == 1


async def test_locks_and_elections_go_to_one_contender_at_a_time(tmp_path: Path, monkeypatch: Any) -> None:
    async with served(tmp_path) as group:
        with connected(group.nodes[1].http_url) as client:
            calls = []
            for lease in range(1, 5):
                await client.ask("LeaseGrant", ID=lease, TTL=600)
                calls.append(client.start("Lock", name=b"door", lease=lease))
                await wait_for_keys(client, lease)
            holder, leaver, expirer, last = calls
            assert (await holder.next()).key == (await client.ask("Lock", name=b"door", lease=1)).key == b"door/1"
            leaver.call.cancel()
            await client.ask("LeaseRevoke", ID=3)
            assert await expirer.next() == "UNKNOWN: mutex: session is expired"
            await wait_for_keys(client, 2)
            unlocked = await client.ask("Unlock", key=b"door/1")
            assert (await last.next()).header.revision == unlocked.header.revision

            assert await client.ask("Leader", name=b"chair") == "UNKNOWN: election: no leader"
            observer = client.start("Observe", name=b"chair")
            ann = (await client.ask("Campaign", name=b"chair", value=b"ann")).leader
            assert (await observer.next()).kv.value == b"ann"
            again = await client.ask("Campaign", name=b"chair", lease=ann.lease, value=b"ann")
            assert again.header.revision == ann.rev
            bob = client.start("Campaign", name=b"chair", lease=2, value=b"bob")
            await wait_for_keys(client, 3)
            await client.ask("Proclaim", leader=ann, value=b"again")
            await client.ask("Resign", leader=ann)
            assert (await bob.next()).leader.key == b"chair/2"
            assert await client.ask("Proclaim", leader=ann) == "UNKNOWN: election: not leader"
            assert [(await observer.next()).kv.value for _ in range(2)] == [b"again", b"bob"]
            assert (await group.ask("election/leader", {"name": b64("chair")}))[1]["kv"]["value"] == b64("bob")

            # A node stops, although a contender waits and no write can end.
            waiter = client.start("Lock", name=b"door")
            await wait_for_keys(client, 3)
            writes = []

            async def stalled(*_: Any) -> None:
                await trio.sleep(10)
                writes.append("outlasted the node")

            monkeypatch.setattr(group.nodes[1].proposer, "propose_all", stalled)
            await group.stop(1)
            assert ((await waiter.next())[:11], writes) == ("UNAVAILABLE", [])


async def test_cancelled_lock_call_leaves_the_key_to_its_retry(tmp_path: Path, monkeypatch: Any) -> None:
    has_ended, locked = trio.Event(), []

    async def lock(*arguments: Any, real: Any = Locks.lock) -> Any:
        locked.append(1)
        try:
            return await real(*arguments)
        except trio.Cancelled:
            has_ended.set()
            raise

    monkeypatch.setattr(Locks, "lock", lock)
    async with served(tmp_path) as group:
        with connected(group.nodes[1].http_url) as client:
            holder = await client.ask("Lock", name=b"door")
            await client.ask("LeaseGrant", ID=2, TTL=600)
            calls, store = [], group.nodes[1].machine.machine
            for callers in (1, 2):
                calls.append(client.start("Lock", name=b"door", lease=2))
                while len(locked) <= callers:
                    await client.ask("Status")
                await wait_for_keys(client, 2)
            first, retry = calls
            first.call.cancel()
            await has_ended.wait()
            assert store.revision == holder.header.revision + 1
            # The first call may also end at another node, which removes the key.
            await client.ask("Unlock", key=b"door/2")
            await wait_for_keys(client, 2)
            await client.ask("Unlock", key=holder.key)
            assert (await retry.next()).key == b"door/2"


async def test_a_bad_call_gets_its_status_and_fails_alone(tmp_path: Path, monkeypatch: Any) -> None:
    monkeypatch.setattr(protobuf, "ANSWER_BYTES_MAX", 150_000)
    async with served(tmp_path, limits=Limits(quota_bytes=105_000)) as group:
        with connected(group.nodes[1].http_url) as client:
            await client.ask("Put", key=b"a", value=bytes(100_000))
            assert (await group.ask("maintenance/alarm", {}))[1]["alarms"] == [{"memberID": "1", "alarm": "NOSPACE"}]
            for method, fields, status in (
                ("Put", {"key": b"a", "value": bytes(1_600_000)}, "INVALID_ARGUMENT: etcdserver: request is too large"),
                ("Put", {"value": bytes(3_000_000)}, "RESOURCE_EXHAUSTED: grpc: received message larger than max"),
                ("Authenticate", {"name": "x" * 70_000}, "RESOURCE_EXHAUSTED"),
                ("Range", {"key": b"a", "sort_order": 9}, 'INVALID_ARGUMENT: field "sort_order"'),
                ("Txn", {"success": [{"request_range": ALL}] * 2}, "RESOURCE_EXHAUSTED: the request was carried out"),
                ("Alarm", {"action": 2}, "FAILED_PRECONDITION: an alarm ends when its cause is gone: delete keys"),
                ("/etcdserverpb.Auth/RoleAdd", {}, "UNIMPLEMENTED: /etcdserverpb.Auth/RoleAdd is not supported: this"),
            ):
                assert (await client.ask(method, **fields)).startswith(status)
            async with httpx.AsyncClient(http1=False, http2=True, trust_env=False, timeout=30) as raw:
                for method, body, code in (
                    ("Put", b"", "13"),
                    ("Put", bytes(10), "13"),
                    ("Put", b"\0\0\0\0\2\x0a\x7f", "13"),
                    ("Put", b"\1\0\0\0\0", "12"),
                    ("Watch", b"\0\0\0\0\2\x0a", "13"),
                    ("Watch", b"\0\xff\xff\xff\xff", "8"),
                    ("Authenticate", b"\0\0\0\0\3\x0a\1\xff", "13"),
                ):
                    headers = {"content-type": "application/grpc"}
                    answer = await raw.post(group.url(PATHS[method]), content=body, headers=headers)
                    assert answer.headers["grpc-status"] == code
            watch = Stream(client, "Watch")
            watch.send(create_request={"key": b"quiet"})
            await watch.next()
            watch.requests.put(b"\xff")
            assert (await watch.next()).startswith("INTERNAL: grpc: error unmarshalling")
            assert (await client.ask("DeleteRange", **ALL)).deleted == 1
            assert not (await client.ask("Alarm")).alarms


async def test_a_watch_stream_keeps_its_order_and_its_bounds(tmp_path: Path, monkeypatch: Any) -> None:
    monkeypatch.setattr(history, "PASS_MAX", 1)
    monkeypatch.setattr(watching, "WATCHES_BYTES_MAX", 2 * watching.WATCH_OVERHEAD_BYTES + 10)
    async with served(tmp_path, limits=Limits(history_bytes=1_000_000)) as group:
        with connected(group.nodes[1].http_url) as client:
            revisions = [(await client.ask("Put", key=b"a", value=bytes(30_000))).header.revision for _ in range(10)]
            watch = Stream(client, "Watch")
            watch.send(create_request={"key": b"a", "start_revision": 1})
            watch.send(progress_request={})
            found = []
            while (message := await watch.next()).watch_id != watching.NO_WATCH:
                found += [event.kv.mod_revision for event in message.events]
            assert (found, message.header.revision) == (revisions, revisions[-1])

            # No progress is told while a watch is ahead of this node.
            watch.send(create_request={"key": b"b", "start_revision": 99})
            watch.send(progress_request={})
            assert (await watch.next()).created
            watch.send(create_request={"key": b"c"})
            assert "too many watches" in (await watch.next()).cancel_reason

            # The client does not read now. The node keeps nothing for it, and leaves the other watch asleep.
            looks: list[bytes] = []
            monkeypatch.setattr(watching, "Watcher", lambda *given: looks.append(given[1]) or Watcher(*given))
            for _ in range(10):
                await client.ask("Put", key=b"a", value=bytes(200_000))
            assert set(looks) == {b"a"}
            await group.forgets()
            while (message := await watch.next()).events:
                pass
            assert message.compact_revision


async def test_grpc_over_tls_needs_the_login(tmp_path: Path) -> None:
    trust, port = certificate_in(tmp_path), ClientPort(tmp_path / "cert.pem", tmp_path / "key.pem", {b"ann": b"pw"})
    async with served(tmp_path, port=port, verify=trust) as group:
        with connected(group.nodes[1].http_url, await trio.Path(tmp_path / "ca.pem").read_bytes()) as client:
            refusal = "INVALID_ARGUMENT: etcdserver: user name is empty"
            assert {one for one in PATHS if await client.ask(one) != refusal} == {
                "MemberList",
                "Status",
                "Authenticate",
                "AuthStatus",
                "Check",
            }
            client.metadata = [("token", "wrong")]
            assert await client.ask("Put", key=b"a") == "UNAUTHENTICATED: etcdserver: invalid auth token"
            client.metadata = [("token", (await client.ask("Authenticate", name="ann", password="pw")).token)]
            assert (await client.ask("Put", key=b"a")).header.revision == 2
