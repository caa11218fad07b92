"""Watches whose keys do not change while the store drops or compacts its history."""

import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
import trio

from plugins.raft.process.etcd import searches, watching
from plugins.raft.process.etcd.messages import NODELETE, NOPUT
from quartet_raft.core import blocks
from quartet_raft.core.store import Limits, baseline, gaps, watcher
from quartet_raft.core.store.records import Put
from tests.plugins.raft.core.store_kit import ask
from tests.plugins.raft.etcd.grpc_kit import Stream, connected
from tests.plugins.raft.etcd.served import Messages, Served, b64, first_of, served

pytestmark = pytest.mark.trio

SHORT = Limits(history_bytes=10_000)


async def overflow(group: Served) -> int:
    """Write another key until the history holds nothing older. Returns the last revision."""
    for _ in range(3):
        revision = await group.put("z", "x" * 6000)
    # Without this, watches would still find the changes for a second.
    for _ in range(2):
        group.nodes[1].machine.machine.history.release()
    return revision


async def outcome_of(group: Served, **creation: Any) -> Any:
    """The first message of a watch after its creation."""
    with connected(group.nodes[1].http_url) as client:
        watch = client.start("Watch", create_request=creation)
        assert (await watch.next()).created
        return await watch.next()


def revisions_in(message: Any) -> list[int]:
    return [event.kv.mod_revision for event in message.events]


async def test_a_quiet_watch_gets_no_message_and_resumes_where_it_began(tmp_path: Path) -> None:
    async with served(tmp_path, limits=SHORT) as group:
        with connected(group.nodes[1].http_url) as client:
            watch = client.start("Watch", create_request={"key": b"a"})
            began = (await watch.next()).header.revision
            await overflow(group)
            last = await group.put("a")
            assert revisions_in(await watch.next()) == [last]
            assert revisions_in(await outcome_of(group, key=b"a", start_revision=began + 1)) == [last]
            async with group.watch({"key": b64("a"), "start_revision": began + 1}) as messages:
                await messages.next()
                assert (await messages.next())["events"][0]["kv"]["mod_revision"] == str(last)

            await group.ask("kv/compaction", {"revision": await overflow(group)})
            last = await group.put("a")
            assert revisions_in(await watch.next()) == [last]


async def test_only_dropped_changes_that_a_watch_wants_end_it(tmp_path: Path, monkeypatch: Any) -> None:
    monkeypatch.setattr(gaps, "STEP_KEYS", 1)
    async with served(tmp_path, limits=SHORT) as group:
        await group.put("b")
        await group.put("a")
        put = await group.put("a")
        await group.ask("kv/deleterange", {"key": b64("b")})
        created = await group.put("c")
        await overflow(group)
        last = await group.put("b")
        await group.ask("kv/deleterange", {"key": b64("a")})
        compacted = group.nodes[1].machine.machine.compacted
        for key, start, more, wanted in (
            (b"a", put - 1, {}, []),
            (b"a", put - 1, {"filters": [NOPUT]}, [last + 1]),
            (b"a", put, {}, [put]),
            (b"a", put, {"prev_kv": True}, []),
            (b"c", created, {"prev_kv": True}, [created]),
            (b"b", put + 1, {}, [put + 1]),
            (b"b", put + 1, {"prev_kv": True}, []),
            (b"b", put, {}, []),
            (b"b", put, {"filters": [NODELETE]}, [last]),
        ):
            message = await outcome_of(group, key=key, start_revision=start, **more)
            assert revisions_in(message) == wanted
            assert message.compact_revision == (0 if wanted else compacted)
            assert not any(event.HasField("prev_kv") for event in message.events)


async def test_a_compaction_of_dropped_revisions_ends_earlier_watches_as_in_etcd(tmp_path: Path) -> None:
    async with served(tmp_path, limits=SHORT) as group:
        await group.put("a")
        compaction = await group.put("a")
        await overflow(group)
        statuses = [(await group.ask("kv/compaction", {"revision": compaction}))[0] for _ in range(2)]
        assert statuses == [200, 400]
        assert (await outcome_of(group, key=b"quiet", start_revision=2)).compact_revision == compaction
        # A watch of the busy key could not begin again there.
        busy = await outcome_of(group, key=b"z", start_revision=2)
        assert busy.compact_revision == group.nodes[1].machine.machine.compacted > compaction
        message = await outcome_of(group, key=b"a", start_revision=compaction, prev_kv=True)
        assert revisions_in(message) == [compaction]


async def test_sleeping_watches_and_observers_outlive_changes_that_their_node_never_showed_them(tmp_path: Path) -> None:
    async with served(tmp_path, limits=SHORT) as group:
        store = group.nodes[1].machine.machine
        with connected(group.nodes[1].http_url) as client:
            watches = [client.start("Watch", create_request={"key": key}) for key in (b"a", b"z")]
            for watch in watches:
                await watch.next()
            await group.put("throne/1", "old")
            observer = client.start("Observe", name=b"throne")
            assert (await observer.next()).kv.value == b"old"
            # No task runs in between, as when a snapshot arrives.
            for _ in range(5):
                ask(store, Put(b"z", bytes(6000)))
            for _ in range(2):
                store.history.release()
            assert (await watches[1].next()).compact_revision
            last = await group.put("a")
            assert revisions_in(await watches[0].next()) == [last]
            await group.put("throne/1", "new")
            assert (await observer.next()).kv.value == b"new"


async def test_a_watch_that_is_still_searching_reports_no_progress(tmp_path: Path, monkeypatch: Any) -> None:
    monkeypatch.setattr(gaps, "STEP_KEYS", 1)
    monkeypatch.setattr(watching, "PROGRESS_S", 0)
    async with served(tmp_path, limits=SHORT) as group:
        await group.put("a1")
        start = await group.put("a2") + 1
        last = await overflow(group)
        message = await outcome_of(group, key=b"a", range_end=b"b", start_revision=start, progress_notify=True)
        assert message.header.revision == last


async def test_a_search_delays_no_other_watch_of_its_stream(tmp_path: Path, monkeypatch: Any) -> None:
    def held_cross(*arguments: Any) -> Iterator[gaps.Crossing | None]:
        while not may_end:
            steps.append(arguments[1])
            yield None
        yield from gaps.cross(*arguments)

    may_end = False
    steps: list[bytes] = []
    monkeypatch.setattr(watcher, "cross", held_cross)
    async with served(tmp_path, limits=SHORT) as group:
        start = await group.put("a1") + 1
        await overflow(group)
        with connected(group.nodes[1].http_url) as client:
            stream = Stream(client, "Watch")
            for watch_id, key, revision in ((1, b"a", start), (2, b"a0", start), (3, b"b", 0)):
                stream.send(
                    create_request={
                        "key": key,
                        "range_end": key + b"z",
                        "start_revision": revision,
                        "watch_id": watch_id,
                    }
                )
                assert (await stream.next()).created
            quiet = await group.put("a2")
            live = await group.put("b")
            assert revisions_in(await stream.next()) == [live]

            stream.send(cancel_request={"watch_id": 2})
            assert (await stream.next()).canceled
            steps.clear()
            stream.send(progress_request={})
            # A search takes its steps while the node answers other calls, and a canceled one takes none.
            await group.ask("kv/range", {"key": b64("b")})
            assert set(steps) == {b"a"}

            may_end = True
            assert revisions_in(await stream.next()) == [quiet]
            progress = await stream.next()
            assert (progress.watch_id, progress.header.revision) == (watching.NO_WATCH, live)


async def test_all_searches_together_take_one_turn_between_two_looks_at_the_sockets(tmp_path, monkeypatch) -> None:
    class Looks(trio.abc.Instrument):
        def before_io_wait(self, timeout: float) -> None:
            parts.append(0)

    def counted(*arguments: Any) -> Any:
        parts[-1] += 1
        return part(*arguments)

    parts = [0]
    part = baseline._Part
    monkeypatch.setattr(baseline, "_Part", counted)
    monkeypatch.setattr(searches, "TURN_S", 0)
    monkeypatch.setattr(gaps, "STEP_KEYS", 1)
    monkeypatch.setattr(blocks, "BLOCK_MAX", 4)
    async with served(tmp_path, limits=SHORT) as group:
        await group.ask("kv/txn", {"success": [{"request_put": {"key": b64(f"a{n}")}} for n in range(100)]})
        start = await group.put("y")
        await overflow(group)
        last = await group.put("b")
        trio.lowlevel.add_instrument(Looks())
        with connected(group.nodes[1].http_url) as client:
            creation = {"key": b"a", "range_end": b"c", "start_revision": start}
            for watch in [client.start("Watch", create_request=creation) for _ in range(5)]:
                assert (await watch.next()).created
                assert revisions_in(await watch.next()) == [last]
    assert sum(parts) > 25
    assert max(parts) == 1


async def test_requests_that_etcd_refuses_or_ignores_get_no_other_answer(tmp_path: Path) -> None:
    async with served(tmp_path) as group:
        with connected(group.nodes[1].http_url) as client:
            stream = Stream(client, "Watch")
            for start_revision in (2, 0):
                # At first the stream has no watch, and then one that begins in the future.
                stream.send(progress_request={})
                stream.send(create_request={"key": b"a", "start_revision": -1})
                assert "compacted" in (await stream.next()).cancel_reason
                stream.send(create_request={"key": b"a", "start_revision": start_revision})
                assert (await stream.next()).created


async def test_the_stores_own_watch_is_told_places_from_which_it_can_resume(tmp_path: Path) -> None:
    async def next_place() -> str:
        while not (ids := re.findall(r"^id: (\d+)", (await events.line()).decode())):
            pass
        return ids[0]

    async with served(tmp_path, limits=Limits(history_bytes=100_000)) as group:
        async with await trio.open_tcp_stream("127.0.0.1", int(group.nodes[1].http_url.split(":")[2])) as stream:
            await stream.send_all(b"GET /watch?prefix=a HTTP/1.1\r\nHost: localhost\r\n\r\n")
            events = Messages(stream)
            await events.line()
            for _ in range(8):
                await group.put("b", "x" * 3000)
            await next_place()
            await group.put("b")
            await group.ask("kv/compaction", {"revision": await group.put("b")})
            place = await next_place()
        await group.put("a")
        assert "changes" in await first_of(group.url("/"), f"GET /watch?prefix=a&after={place}", None, "event:")
