"""The store's promises without a majority, after a start, and after each command of an operator."""

import shutil
from types import SimpleNamespace

import pytest
import trio

from plugins.raft.process.backup import bumped, load_store, restore
from plugins.raft.process.recovery import recover_alone
from quartet_raft import open_replica
from quartet_raft.core.sessions import Sessions
from tests.plugins.raft.core.store_kit import SECOND_US, lead, locked
from tests.plugins.raft.etcd.served import b64, first_of
from tests.plugins.raft.process.nodes import nodes_in

pytestmark = pytest.mark.slow

ALL = {"key": "AA==", "range_end": "AA=="}
KEY = {"key": b64("key")}


async def call(nodes, number, name, body):
    return (await nodes.insist(number, "POST", f"/v3/{name}", body))[1]


async def work(nodes, number, value):
    """Use the store, and return all that a client remembers of that."""
    session = (await nodes.insist(number, "POST", "/kv/sessions"))[1]["session"]
    headers = {"Raft-Session": str(session), "Raft-Sequence": "1"}
    lease = (await call(nodes, number, "lease/grant", {"TTL": 600}))["ID"]
    await call(nodes, number, "kv/put", {"key": b64(f"lock-{value}"), "lease": lease})
    index = (await nodes.insist(number, "PUT", "/kv/key", {"value": value}, headers=headers))[1]["index"]
    revision = int((await call(nodes, number, "kv/range", KEY))["kvs"][0]["mod_revision"])
    return SimpleNamespace(session=session, headers=headers, value=value, lease=lease, index=index, revision=revision)


async def resumed(nodes, number, seen):
    """What both kinds of watch get first when they go on from a remembered place."""
    watch = {"create_request": KEY | {"start_revision": seen.revision + 1}}
    return (
        await first_of(nodes.processes[number].http_url, "POST /v3/watch", watch, "events", "canceled"),
        await first_of(nodes.processes[number].http_url, f"GET /watch?prefix=key&after={seen.index}", None, "event:"),
    )


async def renewed(nodes, number, seen):
    return (await call(nodes, number, "lease/keepalive", {"ID": seen.lease}))["result"].get("TTL")


async def check_goes_on(nodes, number, seen, value):
    """Nothing was lost, so all that a client remembers is still true."""
    now = await work(nodes, number, value)
    assert now.revision > seen.revision
    assert now.index > seen.index
    by_revision, by_index = await resumed(nodes, number, seen)
    assert b64(value) in by_revision
    assert value in by_index
    assert await renewed(nodes, number, seen) == "600"
    past = await call(nodes, number, "kv/range", KEY | {"revision": seen.revision})
    assert past["kvs"][0]["mod_revision"] == str(seen.revision)
    status, retried = await nodes.insist(number, "PUT", "/kv/key", {"value": seen.value}, headers=seen.headers)
    assert (status, retried["index"]) == (200, seen.index)
    assert (await nodes.insist(number, "PUT", "/kv/key", {"value": "other"}, headers=seen.headers))[0] == 409
    assert await nodes.get(number, "key") == value
    return now


async def test_what_clients_remember_outlasts_restarts_and_changes_of_members(tmp_path):
    async with nodes_in(tmp_path, 4) as nodes:
        await nodes.start(1, 2, 3, snapshot_every=5)
        await nodes.settled(1, 2, 3)
        seen = await work(nodes, 1, "first")
        await nodes.stop(1, 2, 3)
        await nodes.start(1, 2, 3)
        seen = await check_goes_on(nodes, 2, seen, "restarted")
        await nodes.start(4, among=(1, 2, 3, 4), joins=True)
        await nodes.insist(1, "POST", "/members", {"id": 4, "address": str(nodes.peers[4])})
        await nodes.settled(1, 2, 3, 4)
        seen = await check_goes_on(nodes, 4, seen, "added")
        await nodes.remove(4, 1)
        await nodes.settled(2, 3, 4)
        seen = await check_goes_on(nodes, 4, seen, "removed")
        await nodes.lose_disk(3)
        await nodes.start(3, among=(2, 3, 4), joins=True)
        await check_goes_on(nodes, 3, seen, "replaced")


@pytest.mark.parametrize("command", ["restore", "recover"])
async def test_what_clients_remember_of_lost_writes_does_not_mislead_them(tmp_path, command):
    folder, backup = tmp_path / "n1", tmp_path / "backup"
    async with nodes_in(tmp_path, 2) as nodes:
        await nodes.start(1)
        kept = await work(nodes, 1, "kept")
        backup.write_bytes((await nodes.client.get(f"{nodes.processes[1].http_url}/backup")).raise_for_status().content)
        await nodes.stop(1)
        shutil.copytree(folder, tmp_path / "behind")
        await nodes.start(1)
        lost = await work(nodes, 1, "lost")
        await nodes.lose_disk(1)
        if command == "restore":
            restore(backup, folder, 1, {1: nodes.peers[1]})
        else:
            recover_alone((tmp_path / "behind").rename(folder), 1, "recovered")
        await nodes.start(1)
        assert await nodes.get(1, "key") == "kept"
        now = await work(nodes, 1, "new")
        assert (now.revision > lost.revision, now.index > lost.index, now.session > lost.session) == (True,) * 3

        await nodes.stop(1)
        await nodes.start(1)
        await nodes.start(2, among=(1, 2), joins=True)
        await nodes.insist(1, "POST", "/members", {"id": 2, "address": str(nodes.peers[2])})
        await nodes.settled(1, 2)
        for number in (1, 2):
            assert (await renewed(nodes, number, kept), await renewed(nodes, number, lost)) == ("600", None)
            for seen in (kept, lost):
                by_revision, by_index = await resumed(nodes, number, seen)
                assert "compact_revision" in by_revision
                assert "reset" in by_index
            assert "compacted" in (await call(nodes, number, "kv/range", KEY | {"revision": lost.revision}))["error"]
            assert (await nodes.insist(number, "DELETE", "/kv/key", headers=lost.headers))[0] == 409
        await check_goes_on(nodes, 2, now, "later")


def test_restored_lease_begins_anew_because_its_renewals_may_be_lost():
    store = locked(60)
    lead(store, 1, 0, 55 * SECOND_US)
    _, store = load_store(bumped(Sessions(store), store, 1000, 1, b""))
    lead(store, 2, 0, 60 * SECOND_US)
    assert store.lease_count == 1
    lead(store, 3, 0, 2 * SECOND_US)
    assert store.lease_count == 0


class Text:
    text = b""

    def apply(self, command):
        self.text += command
        return self.text

    def read(self, query):
        return self.text

    def snapshot(self):
        return self.text

    def restore(self, data):
        self.text = data


@pytest.mark.parametrize("snapshot_every", [1, 1000])
async def test_recover_keeps_the_state_of_a_program_s_own_machine(tmp_path, snapshot_every):
    for count in (1, 2):
        async with open_replica(1, {1: "127.0.0.1:0"}, tmp_path, Text(), snapshot_every=snapshot_every) as replica:
            assert await replica.propose(b"word", 60) == b"word" * count
        recover_alone(tmp_path, 1, "recovered")


@pytest.mark.parametrize("is_restarted", [False, True])
async def test_node_without_a_majority_serves_its_copy_and_refuses_the_rest(tmp_path, is_restarted):
    async with nodes_in(tmp_path, 2) as nodes:
        await nodes.start(1, 2, timeout_s=1)
        last = await nodes.leader(1)
        seen = await work(nodes, last, "first")
        await work(nodes, last, "second")
        await nodes.stop(3 - last)
        assert (await nodes.ask(last, "POST", "/v3/kv/put", {"key": b64("open")}))[0] == 503
        if is_restarted:
            await nodes.stop(last)
            await nodes.start(last, among=(1, 2), timeout_s=1)
        while "no leader" not in (await nodes.ask(last, "GET", "/status"))[1]["problem"]:  # noqa: ASYNC110
            await trio.sleep(0.05)
        stale = ALL | {"serializable": True}
        for name, body, status in (
            ("kv/range", stale, 200),
            ("kv/txn", {"success": [{"request_range": stale}]}, 200),
            ("lease/leases", {}, 200),
            ("cluster/member/list", {}, 200),
            ("maintenance/status", {}, 200),
            ("kv/range", ALL, 503),
            ("lease/keepalive", {"ID": seen.lease}, 503),
        ):
            assert (name, (await nodes.ask(last, "POST", f"/v3/{name}", body))[0]) == (name, status)
        assert (await call(nodes, last, "kv/range", stale))["count"] == "3"
        for status, paths in {
            200: "/livez /metrics /members /version /kv/key?stale=1",
            503: "/readyz /health /backup /kv/key",
        }.items():
            for path in paths.split():
                assert (path, (await nodes.client.get(nodes.processes[last].http_url + path)).status_code) == (
                    path,
                    status,
                )
        by_revision, by_index = await resumed(nodes, last, seen)
        assert b64("second") in by_revision
        assert "second" in by_index
