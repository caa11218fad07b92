"""A node tells when nothing can commit, when that is over, and who leads. The tests poll by hand."""

from pathlib import Path

import pytest
import trio

from quartet_raft.core.messages import AppendEntries
from quartet_raft.health import Health
from quartet_raft.requests import Call
from tests.plugins.raft.kit import PUT, STEADY, Group, group_of
from tests.waiting import eventually

PATIENCE = 4 * STEADY.election_timeout_us // 200_000


class Watched:
    def __init__(self, group: Group) -> None:
        self.log: list[str] = []
        self.healths = {number: Health(runner, self.log.append) for number, runner in group.wires.runners.items()}

    def problems(self, polls: int = PATIENCE + 1) -> dict[int, str]:
        for health in self.healths.values():
            for _ in range(polls):
                health.poll()
        return {number: health.problem for number, health in self.healths.items() if health.problem}


@pytest.mark.parametrize("hung", ["one follower", "both followers", "leader"])
async def test_hung_disks_show_and_clear(tmp_path: Path, hung: str) -> None:
    async with group_of(tmp_path) as group:
        leader, runners = await group.leader(), group.wires.runners
        await eventually(lambda: all(runner.node.last_applied == 1 for runner in runners.values()))
        watched = Watched(group)
        assert watched.problems() == {}
        followers = [number for number in runners if number != leader.id]
        numbers = {"one follower": followers[:1], "both followers": followers, "leader": [leader.id]}[hung]
        gate = trio.Event()
        try:
            for number in numbers:
                group.files[number].gate = gate
            leader.submit(PUT, Call().finish, 0)
            commit = 1 if hung == "both followers" else 2
            await eventually(
                lambda: all(
                    (runner.node.log.last_index, runner.node.commit_index, runner.node.log.durable)
                    == (2, commit, 1 if number in numbers else 2)
                    for number, runner in runners.items()
                )
            )
            assert watched.problems(PATIENCE // 2) == {}
            problems = watched.problems()
        finally:
            gate.set()
        assert all("its disk" in problems.pop(number) for number in numbers)
        assert ["no majority" in text for text in problems.values()] == [True] * (hung == "both followers")
        await eventually(lambda: all(runner.node.last_applied == 2 for runner in runners.values()))
        assert watched.problems(1) == {}
        assert f"node {numbers[0]} can commit again" in watched.log


async def test_steady_writes_are_no_problem(tmp_path: Path) -> None:
    async with group_of(tmp_path) as group:
        leader, watched = await group.leader(), Watched(group)
        for _ in range(6):
            await leader.propose(PUT, 30)
            await eventually(
                lambda: {r.node.last_applied for r in group.wires.runners.values()} == {leader.node.last_applied}
            )
            leader.submit(PUT, Call().finish, 0)
            leader.work()
            assert watched.problems(PATIENCE // 2) == {}


async def test_follower_that_does_not_catch_up_says_so(tmp_path: Path) -> None:
    async with group_of(tmp_path) as group:
        leader = await group.leader()
        follower = next(runner for runner in group.wires.runners.values() if runner is not leader)
        await eventually(lambda: follower.node.last_applied == 1)
        follower.receive_now([AppendEntries(leader.node.term, leader.id, follower.id, 9, leader.node.term, 9, 0, ())])
        assert "does not catch up" in Watched(group).problems()[follower.id]


async def test_lost_majority_and_each_new_leader_are_logged(tmp_path: Path) -> None:
    async with group_of(tmp_path) as group:
        leader, watched = await group.leader(), Watched(group)
        group.wires.cut.add(leader.id)
        other = await group.elect(*set(group.files) - {leader.id})
        while leader.node.leader:
            group.time_out(leader.id)
            await trio.lowlevel.checkpoint()
        assert "no leader is known" in watched.problems()[leader.id]
        group.wires.cut.clear()
        await eventually(
            lambda: all(r.node.last_applied == other.node.last_applied for r in group.wires.runners.values())
        )
        assert watched.log.count(f"node {other.id} is the leader in term {other.node.term}") == 3
        assert watched.problems(1) == {}
