"""The runner: commands and reads through real nodes in one loop, and what clients are told when things break."""

from pathlib import Path

import pytest
import trio
import trio.testing

from host.api import OutcomeUnknown
from plugins.raft.kv_client import command_of
from quartet_raft.callers import PROPOSALS_MAX
from quartet_raft.core.effects import Role
from quartet_raft.core.kv import Operation
from quartet_raft.core.messages import AppendResponse, VoteResponse
from quartet_raft.core.node import DISK_PATIENCE
from quartet_raft.requests import NotTaken, Outcome
from quartet_raft.runner import NodeStopped
from quartet_raft.storage import StorageFailed
from tests.plugins.raft.kit import PUT, Group, group_of
from tests.waiting import eventually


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
