"""The runner: commands and reads through real nodes in one loop, and what clients are told when things break."""

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from itertools import cycle
from pathlib import Path

import pytest
import trio
import trio.testing

from host.api import OutcomeUnknown
from plugins.raft.kv_client import command_of
from quartet_raft.clock import Clock
from quartet_raft.core.configuration import Configuration
from quartet_raft.core.effects import Role
from quartet_raft.core.kv import KeyValue, Operation
from quartet_raft.core.messages import AppendResponse, Message, VoteResponse
from quartet_raft.core.node import DISK_PATIENCE, Durable
from quartet_raft.core.sessions import Sessions
from quartet_raft.core.settings import Settings
from quartet_raft.requests import NotTaken, Outcome
from quartet_raft.runner import PROPOSALS_MAX, NodeRunner, NodeStopped
from quartet_raft.storage import Files, Storage, StorageFailed
from tests.waiting import eventually

STEADY = Settings(election_timeout_us=600_000_000, heartbeat_us=10_000, snapshot_trailing_entries=5)
"""No election timer runs out by itself, however busy the machine is. Tests move the clocks and start the elections."""
PUT = command_of(Operation("put", b"k", b"v"), None)


class JumpingClock(Clock):
    """A clock that a test can move forward."""

    ahead_us = 0

    def read(self) -> int:
        return super().read() + self.ahead_us

    def true_us(self, clock_us: int) -> int:
        return super().true_us(clock_us - self.ahead_us)


class Wires:
    """Delivers at once; `cut` nodes neither send nor hear. Notes what was sent."""

    def __init__(self) -> None:
        self.runners: dict[int, NodeRunner] = {}
        self.cut: set[int] = set()
        self.sent: list[Message] = []

    def send(self, message: Message) -> None:
        self.sent.append(message)
        if message.sender not in self.cut and message.to not in self.cut and message.to in self.runners:
            self.runners[message.to].receive(message)

    def flush(self) -> None:
        pass


class GatedFiles(Files):
    """A disk whose fsync fails when it is told to, and waits when it is told to."""

    def __init__(self) -> None:
        self.fails = False
        self.gate: trio.Event | None = None

    def sync(self, descriptor: int) -> None:
        if self.gate is not None:
            trio.from_thread.run(self.gate.wait)
        if self.fails:
            raise OSError(5, "Input/output error")


class Group:
    """Runners in a nursery."""

    def __init__(self, folder: Path, size: int, snapshot_every: int, in_background: bool = False) -> None:
        self.wires = Wires()
        self.files = {number: GatedFiles() for number in range(1, size + 1)}
        group = Configuration(tuple(self.files))
        for number, files in self.files.items():
            storage, durable = Storage.open(folder / f"n{number}", number, first=Durable.first(group), files=files)
            self.wires.runners[number] = NodeRunner(
                STEADY,
                storage,
                durable,
                self.wires,
                Sessions(KeyValue()),
                seed=number,
                clock=JumpingClock(),
                snapshot_every=snapshot_every,
                in_background=in_background,
            )

    def time_out(self, *numbers: int) -> None:
        """Let the election timeout of these nodes pass."""
        for number in numbers:
            runner = self.wires.runners[number]
            runner.clock.ahead_us += 2 * STEADY.election_timeout_us
            runner.unreachable(0)  # any input wakes it

    async def elect(self, *numbers: int) -> NodeRunner:
        """Let these nodes time out in turn until one of them leads."""
        for number in cycle(numbers):
            self.time_out(number)
            await trio.testing.wait_all_tasks_blocked()
            nodes = [self.wires.runners[each].node for each in numbers]
            if any(node.role in (Role.CANDIDATE, Role.LEADER) for node in nodes):
                break
        return await self.leader(*set(self.files) - set(numbers))

    async def leader(self, *others: int) -> NodeRunner:
        """Wait for a leader that is none of `others` and has committed in its term."""
        with trio.fail_after(20):
            while True:
                for runner in self.wires.runners.values():
                    node = runner.node
                    if (
                        runner.id not in others
                        and node.role is Role.LEADER
                        and node.commit_index == node.log.last_index > 0
                    ):
                        return runner
                await trio.sleep(0.005)


@asynccontextmanager
async def group_of(
    folder: Path,
    size: int = 3,
    snapshot_every: int = 1000,
    in_background: bool = False,
) -> AsyncIterator[Group]:
    group = Group(folder, size, snapshot_every, in_background)
    try:
        async with trio.open_nursery() as nursery:
            for runner in group.wires.runners.values():
                await nursery.start(runner.run)
            await group.elect(*group.files)
            yield group
            nursery.cancel_scope.cancel(reason="the test is over")
    finally:
        for runner in group.wires.runners.values():
            runner.storage.close()


async def test_command_is_applied_on_all_and_read_from_any(tmp_path: Path) -> None:
    async with group_of(tmp_path) as group:
        leader = await group.leader()
        applied = await leader.propose(PUT, 30)
        assert applied.result == b"+"
        for runner in group.wires.runners.values():
            read = await runner.read(b"k", 30)
            assert read.result == b"+v"
            assert read.index >= applied.index


async def test_commands_of_many_clients_share_proposals_and_fsyncs(tmp_path: Path) -> None:
    async with group_of(tmp_path) as group:
        leader = await group.leader()
        before = leader.storage.syncs
        outcomes: list[Outcome] = []
        everybody = trio.Event()

        def finish(tag: int, outcome: Outcome, index: int, value: object, hint: int) -> None:
            outcomes.append(outcome)
            if len(outcomes) == 2000:
                everybody.set()

        for tag in range(2000):
            leader.submit(PUT, finish, tag)
        with trio.fail_after(20):
            await everybody.wait()
        assert set(outcomes) == {Outcome.APPLIED}
        assert leader.storage.syncs - before < 50


async def test_follower_refuses_and_names_the_leader(tmp_path: Path) -> None:
    async with group_of(tmp_path) as group:
        leader = await group.leader()
        follower = next(runner for runner in group.wires.runners.values() if runner is not leader)
        await eventually(lambda: follower.node.leader == leader.id)
        with pytest.raises(NotTaken) as caught:
            await follower.propose(PUT, 30)
        assert (caught.value.reason, caught.value.leader) == ("not-leader", leader.id)


async def test_leader_that_is_cut_off_tells_its_clients_that_nobody_knows(tmp_path: Path) -> None:
    async with group_of(tmp_path) as group:
        leader = await group.leader()
        group.wires.cut.add(leader.id)
        outcomes: list[Outcome] = []
        leader.submit(PUT, lambda tag, outcome, index, value, hint: outcomes.append(outcome), 0)
        while not outcomes:
            await trio.testing.wait_all_tasks_blocked()
            group.time_out(leader.id)
        assert outcomes == [Outcome.UNKNOWN]
        assert leader.node.role is not Role.LEADER
        other = await group.elect(*set(group.files) - {leader.id})
        await other.propose(command_of(Operation("put", b"k", b"new"), None), 30)
        group.wires.cut.clear()
        await eventually(lambda: leader.machine.applied_index >= other.machine.applied_index)
        # What it could not commit was replaced, and is nowhere.
        assert leader.machine.snapshot() == other.machine.snapshot()


async def test_nothing_is_acknowledged_while_the_disk_works(tmp_path: Path) -> None:
    async with group_of(tmp_path) as group:
        leader = await group.leader()
        gates = {}
        for number, files in group.files.items():
            if number != leader.id:
                gates[number] = files.gate = trio.Event()
        group.wires.sent.clear()
        with pytest.raises(OutcomeUnknown):
            await leader.propose(PUT, 0.03)
        await trio.testing.wait_all_tasks_blocked()
        index = leader.node.log.last_index
        acknowledged = [m for m in group.wires.sent if type(m) is AppendResponse and m.success and m.index >= index]
        granted = [m for m in group.wires.sent if type(m) is VoteResponse and m.granted and not m.pre]
        assert acknowledged == []
        assert granted == []
        for number, gate in gates.items():
            group.files[number].gate = None
            gate.set()
        again = await group.leader()
        assert (await again.propose(PUT, 30)).result == b"+"


async def test_failed_fsync_stops_the_node_and_nobody_hears_of_the_batch(tmp_path: Path) -> None:
    group = Group(tmp_path, 1, 1000)
    (runner,) = group.wires.runners.values()
    outcomes: list[Outcome] = []
    with pytest.RaisesGroup(StorageFailed, flatten_subgroups=True):
        async with trio.open_nursery() as nursery:
            await nursery.start(runner.run)
            await group.elect(1)
            group.files[1].fails = True
            runner.submit(PUT, lambda tag, outcome, index, value, hint: outcomes.append(outcome), 0)
    assert outcomes == [Outcome.UNKNOWN]
    runner.submit(PUT, lambda tag, outcome, index, value, hint: outcomes.append(outcome), 0)
    assert outcomes[1:] == [Outcome.REFUSED]
    with pytest.raises(NodeStopped):
        await runner.read(b"k", 1)
    runner.storage.close()


@pytest.mark.parametrize("in_background", [False, True])
async def test_snapshots_keep_the_log_short_and_a_late_node_gets_one(tmp_path: Path, in_background: bool) -> None:
    async with group_of(tmp_path, snapshot_every=20, in_background=in_background) as group:
        leader = await group.leader()
        late = next(runner for runner in group.wires.runners.values() if runner is not leader)
        group.wires.cut.add(late.id)
        while leader.node.log.last_index < 100 or len(leader.node.log) >= 60:
            await leader.propose(PUT, 30)
        group.wires.cut.clear()
        await eventually(lambda: late.machine.applied_index >= leader.machine.applied_index)
        assert late.node.snapshot.index > 0


async def test_leadership_is_handed_over(tmp_path: Path) -> None:
    async with group_of(tmp_path) as group:
        leader = await group.leader()
        target = next(number for number in group.files if number != leader.id)
        await leader.transfer(target, 30)
        assert (await group.leader(leader.id)).id == target


async def test_paused_node_does_nothing_until_it_goes_on(tmp_path: Path) -> None:
    async with group_of(tmp_path) as group:
        leader = await group.leader()
        leader.pause()
        other = await group.elect(*set(group.files) - {leader.id})
        term = leader.node.term
        await trio.sleep(0.1)
        assert leader.node.term == term < other.node.term
        leader.resume()
        await eventually(lambda: leader.node.term >= other.node.term)


async def test_commands_beyond_the_limit_are_refused(tmp_path: Path) -> None:
    async with group_of(tmp_path) as group:
        leader = await group.leader()
        outcomes: list[tuple[Outcome, object]] = []
        for tag in range(PROPOSALS_MAX + 1):
            leader.submit(PUT, lambda tag, outcome, index, value, hint: outcomes.append((outcome, value)), tag)
        assert outcomes == [(Outcome.REFUSED, "overloaded")]


async def test_leader_whose_disk_hangs_steps_down_although_the_others_answer(tmp_path: Path) -> None:
    async with group_of(tmp_path) as group:
        leader = await group.leader()
        gate = group.files[leader.id].gate = trio.Event()
        try:
            last = leader.node.log.last_index
            leader.submit(PUT, lambda tag, outcome, index, value, hint: None, 0)
            await eventually(lambda: leader.node.commit_index > last)
            for _ in range(DISK_PATIENCE + 1):
                assert leader.node.role is Role.LEADER
                await eventually(lambda: all(peer.is_active for peer in leader.node.progress.values()))
                group.time_out(leader.id)
                await trio.testing.wait_all_tasks_blocked()
            assert leader.node.role is not Role.LEADER
        finally:
            gate.set()
