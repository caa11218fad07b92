"""Watches of etcd's API."""

import random
from pathlib import Path
from typing import Any

import pytest
import trio

from plugins.raft.process.etcd import watching
from quartet_raft.core.store import Limits, Watcher
from quartet_raft.core.store.records import DeleteRange, Put
from tests.plugins.raft.core.store_kit import ask
from tests.plugins.raft.etcd.grpc_kit import connected
from tests.plugins.raft.etcd.served import Messages, b64, served

pytestmark = pytest.mark.trio

A, B = b64("a"), b64("b")


async def revisions(messages: Messages, count: int) -> dict[str, list[int]]:
    """The revisions of the next `count` events, for each watch."""
    found: dict[str, list[int]] = {}
    while sum(map(len, found.values())) < count:
        message = await messages.next()
        assert "canceled" not in message
        for event in message.get("events", ()):
            found.setdefault(message.get("watch_id", "0"), []).append(int(event["kv"]["mod_revision"]))
    return found


async def test_watches_beside_concurrent_writers_get_exactly_their_changes(tmp_path: Path) -> None:
    wanted: list[tuple[dict[str, Any], str]] = [
        ({"key": A}, "a"),
        ({"key": B, "range_end": b64("d")}, "bc"),
        ({"key": b64("d"), "range_end": "AA=="}, "de"),
    ]
    written: dict[int, str] = {}

    async def write(seed: int) -> None:
        for key in random.Random(seed).choices("abcde", k=40):
            written[await group.put(key)] = key

    async def follow(creation: dict[str, Any], keys: str) -> None:
        async with group.watch(creation | {"start_revision": 1}) as messages:
            found = [(await revisions(messages, 1))["0"]]
            await done.wait()
            expected = sorted(revision for revision, key in written.items() if key in keys)
            rest = await revisions(messages, len(expected) - len(found[0]))
            assert found[0] + rest.get("0", []) == expected

    done = trio.Event()
    async with served(tmp_path) as group, trio.open_nursery() as followers:
        for creation, keys in wanted:
            followers.start_soon(follow, creation, keys)
        async with trio.open_nursery() as writers:
            for seed in range(4):
                writers.start_soon(write, seed)
        done.set()


async def test_an_idle_watch_does_no_work_and_outlives_a_compaction(tmp_path: Path, monkeypatch: Any) -> None:
    async with served(tmp_path) as group, group.watch({"key": A}) as messages:
        await messages.next()
        await group.put("b")
        looks: list[Any] = []
        monkeypatch.setattr(watching, "Watcher", lambda *arguments: looks.append(1) or Watcher(*arguments))
        for _ in range(5):
            revision = await group.put("b")
        assert not looks
        await group.ask("kv/compaction", {"revision": revision})
        assert len(looks) <= 1
        await group.put("a")
        assert await revisions(messages, 1) == {"0": [revision + 1]}


async def test_a_watch_at_the_compaction_is_served_and_one_before_it_is_told(tmp_path: Path) -> None:
    async with served(tmp_path) as group:
        await group.put("a")
        await group.ask("kv/deleterange", {"key": A})
        await group.ask("kv/compaction", {"revision": 3})
        async with group.watch({"key": A, "start_revision": 3, "prev_kv": True}) as messages:
            assert (await messages.next())["created"]
            assert (await messages.next())["events"] == [{"type": "DELETE", "kv": {"key": A, "mod_revision": "3"}}]
        async with group.watch({"key": A, "start_revision": 2}) as messages:
            await messages.next()
            assert (await messages.next()) | {"header": 0} == {"header": 0, "canceled": True, "compact_revision": "3"}
            assert await messages.next() is None


async def test_a_key_written_twice_in_a_transaction_has_the_value_before_it_as_previous(tmp_path: Path) -> None:
    twice = [{"request_put": {"key": A, "value": B}}, {"request_delete_range": {"key": A, "range_end": "AA=="}}]
    async with served(tmp_path) as group, group.watch({"key": A, "prev_kv": True, "start_revision": 3}) as messages:
        await messages.next()
        await group.put("a", "a")
        assert (await group.ask("kv/txn", {"success": twice}))[0] == 200
        assert [event["prev_kv"]["value"] for event in (await messages.next())["events"]] == [A, A]
        await group.put("a")
        await messages.next()
        await group.ask("kv/txn", {"success": twice[::-1]})
        assert ["prev_kv" in event for event in (await messages.next())["events"]] == [True, False]


@pytest.mark.slow
async def test_a_client_that_stops_reading_is_told_that_it_fell_behind(tmp_path: Path) -> None:
    limits = Limits(history_bytes=4_000_000)
    async with served(tmp_path, limits=limits) as group, group.watch({"key": A}) as messages:
        await messages.next()
        for _ in range(30):
            last = await group.put("a", "x" * 1_000_000)
        await group.forgets()
        found = []
        while "events" in (message := await messages.next()):
            found += [int(event["kv"]["mod_revision"]) for event in message["events"]]
        assert found == list(range(2, 2 + len(found)))
        assert found[-1] + 1 < int(message["compact_revision"]) <= last


async def test_a_large_revision_is_split_only_for_a_client_that_takes_fragments(tmp_path: Path) -> None:
    async with served(tmp_path) as group:
        for key in "abc":
            await group.put(key, "x" * 500_000)
        await group.ask("kv/deleterange", {"key": A, "range_end": "AA=="})
        creation = {"key": A, "range_end": "AA==", "start_revision": 5, "prev_kv": True}
        async with group.watch(creation, creation | {"fragment": True}) as messages:
            found = [await messages.next() for _ in range(5)][2:]
        assert [(len(one["events"]), one.get("fragment")) for one in found] == [(3, None), (2, True), (1, None)]


async def test_progress_of_an_idle_watch_names_the_latest_revision(tmp_path: Path, monkeypatch: Any) -> None:
    monkeypatch.setattr(watching, "PROGRESS_S", 0.05)
    async with served(tmp_path) as group, group.watch({"key": A, "progress_notify": True}) as messages:
        await messages.next()
        revision = await group.put("b")
        while (message := await messages.next())["header"]["revision"] != str(revision):
            pass
        assert list(message) == ["header"]


@pytest.mark.slow
@pytest.mark.parametrize("is_on_leader", [False, True])
async def test_a_watch_that_requires_a_leader_ends_without_one(tmp_path: Path, is_on_leader: bool) -> None:
    async with served(tmp_path, 2) as group:
        kept = next(number for number, node in group.nodes.items() if node.is_leader == is_on_leader)
        async with group.watch({"key": A}, number=kept, header="Grpc-Metadata-hasleader: true") as messages:
            await messages.next()
            with connected(group.nodes[kept].http_url) as client:
                client.metadata = [("hasleader", "true")]
                watch = client.start("Watch", create_request={"key": b"a"})
                await watch.next()
                await group.stop(3 - kept)
                assert await watch.next() == "UNAVAILABLE: etcdserver: no leader"
            assert (await messages.next())["error"]["message"] == "etcdserver: no leader"
        status, answer = await group.ask("kv/put", {"key": A}, kept, headers={"Grpc-Metadata-hasleader": "true"})
        assert (status, answer["error"]) == (503, "etcdserver: no leader")
        assert (await group.ask("kv/range", {"key": A, "serializable": True}, kept))[0] == 200
        assert (await group.client.get(group.url("/health", kept))).status_code == 503


async def test_a_deletion_beyond_the_history_keeps_its_watches_and_previous_values(tmp_path: Path) -> None:
    async with served(tmp_path, limits=Limits(history_bytes=100_000)) as group:
        sizes = [900_000, 1_400_000]
        for key, size in zip("ab", sizes, strict=True):
            await group.put(key, "x" * size)
        with connected(group.nodes[1].http_url) as client:
            creation = {"key": b"a", "range_end": b"c", "prev_kv": True, "fragment": True}
            watch = client.start("Watch", create_request=creation)
            await watch.next()
            # The put makes the store forget the deletion before any task runs.
            for request in (DeleteRange(b"a", b"c"), Put(b"z")):
                ask(group.nodes[1].machine.machine, request)
            for size in sizes:
                assert [len(event.prev_kv.value) for event in (await watch.next()).events] == [size]
