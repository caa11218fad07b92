"""The runner's limits in bytes, and what it knows after a restart."""

from collections.abc import AsyncIterator, Iterator
from contextlib import asynccontextmanager
from pathlib import Path
from typing import Any

import pytest
import trio

from quartet_raft import disk_task, snapshot_task
from quartet_raft.clock import Clock
from quartet_raft.core.configuration import Configuration
from quartet_raft.core.messages import COMMAND, AppendEntries, Entry
from quartet_raft.core.node import Durable
from quartet_raft.core.sessions import Sessions, session_command
from quartet_raft.inbox import INBOX_BYTES_MAX, Inbox
from quartet_raft.requests import Call, Outcome
from quartet_raft.runner import LogContradicted, NodeRunner
from quartet_raft.storage import Storage
from tests.plugins.raft.kit import STEADY, GatedFiles, Wires
from tests.waiting import eventually

KIB = session_command(-1, 0, bytes(1008))


class Blob:
    """Has a snapshot of a given size, which does not end while `is_slow`."""

    def __init__(self, size: int = 0) -> None:
        self.size = size
        self.is_slow = False
        self.snapshots = 0

    def apply(self, command: bytes) -> bytes:
        return b""

    def freeze(self) -> Iterator[bytes]:
        self.snapshots += 1
        while self.is_slow:
            yield b""
        yield bytes(self.size)

    def restore(self, data: bytes) -> None:
        pass


@asynccontextmanager
async def running(folder: Path, machine: Blob, size: int = 1, **options: Any) -> AsyncIterator[NodeRunner]:
    """Node 1 of a group whose other nodes do not run."""
    first = Durable.first(Configuration(tuple(range(1, size + 1))))
    storage, durable = Storage.open(folder, 1, first=first, files=GatedFiles())
    runner = NodeRunner(
        STEADY, storage, durable, Wires(), Sessions(machine), seed=1, clock=Clock(), in_background=True, **options
    )
    try:
        async with trio.open_nursery() as nursery:
            await nursery.start(runner.run)
            if size == 1:
                runner.campaign()
                await eventually(lambda: runner.node.last_applied > 0)
            yield runner
            nursery.cancel_scope.cancel(reason="the test is over")
    finally:
        storage.close()


def append(term: int, after: int, count: int, commit: int) -> AppendEntries:
    entries = tuple(Entry(after + place + 1, term, COMMAND, KIB) for place in range(count))
    return AppendEntries(term, 2, 1, after, 1 if after else 0, commit, 1, entries)


@pytest.mark.parametrize(("state_kib", "snapshots"), [(0, 10), (100, 2)])
async def test_size_of_log_starts_a_snapshot_but_a_large_state_waits(
    tmp_path: Path, state_kib: int, snapshots: int
) -> None:
    machine = Blob(state_kib * 1024)
    async with running(tmp_path, machine, snapshot_bytes=10 * 1024) as runner:
        for _ in range(10):
            taken, before = machine.snapshots, runner.node.snapshot.index
            for _ in range(10):
                await runner.propose(KIB, 30)
            with trio.move_on_after(0 if state_kib and taken else 20):
                await eventually(lambda: runner.node.snapshot.index > before)  # noqa: B023
        await eventually(lambda: machine.snapshots == snapshots)


async def test_log_waits_for_a_snapshot_that_is_slower_than_the_writes(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(snapshot_task, "BACKLOG_BYTES_MIN", 20 * 1024)
    machine = Blob()
    machine.is_slow = True
    async with running(tmp_path, machine, snapshot_bytes=10 * 1024) as runner:
        for _ in range(29):
            await runner.propose(KIB, 30)
        await eventually(lambda: runner.persisted == runner.node.token)
        call, syncs = Call(), runner.storage.syncs
        runner.submit(KIB, call.finish, 0)
        await eventually(lambda: runner.snapshots.is_overdue)
        await trio.sleep(0.05)
        assert (runner.storage.syncs, call.is_done) == (syncs, False)
        machine.is_slow = False
        await call.wait(30)


async def test_oversized_command_is_refused_at_once(tmp_path: Path) -> None:
    async with running(tmp_path, Blob()) as runner:
        calls = [Call() for _ in range(3)]
        for call, command in zip(calls, (KIB, bytes(STEADY.entry_bytes_max + 1), KIB), strict=True):
            runner.submit(command, call.finish, 0)
        assert calls[1].value == "too-large"
        await calls[2].wait(30)
        assert calls[0].outcome is Outcome.APPLIED


def test_inbox_drops_messages_beyond_its_bytes() -> None:
    inbox, message = Inbox(), AppendEntries(1, 2, 1, 0, 0, 0, 0, (Entry(1, 1, COMMAND, bytes(INBOX_BYTES_MAX // 4)),))
    for _ in range(2):
        for _ in range(9):
            inbox.add_message(message)
        assert len(inbox.events) == 4
        inbox.take()


@pytest.mark.parametrize(
    ("commit", "note", "applied"), [(3, None, 3), (2, None, 2), (3, b"", 0), (3, b"\x03" + bytes(19), 0)]
)
async def test_restarted_node_applies_what_it_knew_and_admits_the_rest(
    tmp_path: Path, commit: int, note: bytes | None, applied: int
) -> None:
    async with running(tmp_path, Blob(), 3) as runner:
        runner.receive(append(1, 0, 3, commit))
        await eventually(lambda: runner.node.last_applied == commit)
    if note is not None:
        (tmp_path / "applied").write_bytes(note)
    async with running(tmp_path, Blob(), 3) as runner:
        assert (runner.machine.applied_index, runner.has_unapplied_writes) == (applied, applied < 3)
        runner.receive_now([append(1, 3, 1, 3)])
        assert (runner.machine.applied_index, runner.has_unapplied_writes) == (3, False)


async def test_contradicted_node_stops_with_the_reason_also_after_a_restart(tmp_path: Path) -> None:
    async with running(tmp_path, Blob(), 3) as runner:
        runner.receive(append(1, 0, 3, 3))
        await eventually(lambda: runner.node.last_applied == 3)
    with pytest.RaisesGroup(pytest.RaisesExc(LogContradicted, match="entry 2 is committed"), flatten_subgroups=True):
        async with running(tmp_path, Blob(), 3) as runner:
            runner.receive(append(2, 1, 1, 0))
            await trio.sleep(20)


@pytest.mark.parametrize("request_name", ["propose", "change_members", "transfer"])
async def test_request_in_a_cancelled_scope_has_no_effect(tmp_path: Path, request_name: str) -> None:
    arguments = {"propose": (KIB,), "change_members": ((1,), (2,)), "transfer": (2,)}[request_name]
    async with running(tmp_path, Blob()) as runner:
        last = runner.node.log.last_index
        runner.pause()
        with trio.CancelScope() as scope:
            scope.cancel(reason="the caller gave up before it asked")
            await getattr(runner, request_name)(*arguments, 30)
        assert scope.cancelled_caught
        assert not runner.inbox.events
        runner.resume()
        assert (await runner.propose(KIB, 30)).index == last + 1


@pytest.mark.parametrize(("every", "snapshots"), [(10, 2), (11, 3)], ids=["default", "chosen"])
async def test_large_state_waits_for_more_entries_only_by_default(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, every: int, snapshots: int
) -> None:
    monkeypatch.setattr(snapshot_task, "SNAPSHOT_EVERY", 10)
    monkeypatch.setattr(snapshot_task, "STRETCH_BYTES", 1000)
    machine = Blob(1000)
    async with running(tmp_path, machine, snapshot_every=every) as runner:
        for index in (10, 30) if every == 10 else (11, 22, 33):
            while runner.node.last_applied < index:
                await runner.propose(KIB, 30)
            await eventually(lambda: runner.node.snapshot.index == index)  # noqa: B023
        assert machine.snapshots == snapshots


async def test_lone_entry_on_a_quick_disk_commits_at_once(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(disk_task, "BLOCK_S_MAX", 20)
    async with running(tmp_path, Blob()) as runner:
        call, syncs = Call(), runner.storage.syncs
        runner.submit(KIB, call.finish, 0)
        runner.work()
        assert (call.outcome, runner.storage.syncs) == (Outcome.APPLIED, syncs + 1)


async def test_quick_disk_that_hangs_delays_only_the_commit(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(disk_task, "BLOCK_S_MAX", 0.05)
    async with running(tmp_path, Blob()) as runner:
        call = Call()
        gate = runner.storage.files.gate = trio.Event()
        runner.submit(KIB, call.finish, 0)
        runner.work()
        gate.set()
        assert not call.is_done
        await call.wait(20)
