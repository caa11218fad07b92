"""Members come, go and lose their disks while the group runs; nodes that were started apart stay apart, and say so."""

import gc
import socket
from dataclasses import replace
from pathlib import Path

import pytest
import trio

from plugins.raft.process.recovery import recover_alone
from quartet_raft.core.identity import Founder, Newcomer, Start, Wait, decide_start
from quartet_raft.network.directory import group_of
from quartet_raft.network.folder import NodeRemoved, NotThisGroup
from quartet_raft.network.handshake import VERSION, Welcome
from quartet_raft.network.joining import report_of
from tests.archives import unpack
from tests.plugins.raft.process.nodes import are_voters, nodes_in
from tests.waiting import eventually

RELEASED = Path(__file__).parent / "released" / "raft-group.tar.gz"


async def test_node_that_lost_its_disk_is_refilled_and_votes_again(tmp_path: Path) -> None:
    async with nodes_in(tmp_path, 3) as nodes:
        await nodes.start(1, 2, 3)
        await nodes.put(1, "colour", "red")
        await nodes.settled(1, 2, 3)
        leader = await nodes.leader(1)
        wiped, other = (number for number in (1, 2, 3) if number != leader)
        before = nodes.processes[wiped].directory.member
        await nodes.lose_disk(wiped)
        await nodes.start(wiped, among=(1, 2, 3))
        await nodes.settled(1, 2, 3)
        assert nodes.processes[wiped].directory.member != before
        # With another one gone it is needed, for its vote and for its log.
        await nodes.stop(other)
        await nodes.put(wiped, "shape", "round")
        assert await nodes.get(wiped, "colour") == "red"


async def test_members_are_added_and_removed_while_the_group_runs(tmp_path: Path) -> None:
    async with nodes_in(tmp_path, 4) as nodes:
        await nodes.start(1, 2, 3)
        await nodes.put(1, "colour", "red")
        await nodes.settled(1, 2, 3)
        where = {"id": 4, "address": str(nodes.peers[4])}
        status, answer = await nodes.insist(1, "POST", "/members", where)
        assert (status, answer["type"]) == (409, "no-answer")
        await nodes.start(4, among=(1, 4), joins=True)
        assert (await nodes.insist(2, "POST", "/members", where))[0] == 202
        await nodes.until(4, are_voters(1, 2, 3, 4))
        leader = await nodes.leader(4)
        other = 4 if leader != 4 else 1
        await nodes.remove(other, leader)
        await nodes.until(other, are_voters(*{1, 2, 3, 4} - {leader}))
        assert "was removed" in str(await nodes.end_of(leader))
        await nodes.put(other, "shape", "round")
        assert await nodes.get(other, "colour") == "red"


@pytest.mark.slow
async def test_node_elects_and_follows_a_member_that_joined_while_it_was_away(tmp_path: Path) -> None:
    async with nodes_in(tmp_path, 4) as nodes:
        await nodes.start(1, 2, 3)
        await nodes.put(1, "colour", "red")
        await nodes.settled(1, 2, 3)
        await nodes.stop(3)
        await nodes.start(4, among=(1, 4), joins=True)
        assert (await nodes.insist(1, "POST", "/members", {"id": 4, "address": str(nodes.peers[4])}))[0] == 202
        await nodes.until(4, lambda members: members.get(4, {}).get("role") == "voter")
        await nodes.remove(4, 1)
        assert isinstance(await nodes.end_of(1), NodeRemoved)
        await nodes.put(4, "shape", "round")
        await nodes.stop(2)
        await nodes.until(4, lambda members: not any(member["is_leader"] for member in members.values()))
        await nodes.start(3, among=(1, 2, 3))
        assert await nodes.get(3, "shape") == "round"


async def test_removed_follower_hears_of_it_and_ends(tmp_path: Path) -> None:
    async with nodes_in(tmp_path, 3) as nodes:
        await nodes.start(1, 2, 3)
        await nodes.put(1, "colour", "red")
        await nodes.settled(1, 2, 3)
        leader = await nodes.leader(1)
        follower = next(number for number in (1, 2, 3) if number != leader)
        await nodes.remove(leader, follower)
        assert "was removed" in str(await nodes.end_of(follower))


@pytest.mark.parametrize("role", ["voter", "learner"])
async def test_node_that_joined_ends_at_its_removal(role: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    if role == "learner":
        monkeypatch.setattr("quartet_raft.network.members.next_change", lambda node, member_at: None)
        # It comes and goes between two looks at the members.
        monkeypatch.setattr("quartet_raft.network.members.POLL_S", 1.0)
    async with nodes_in(tmp_path, 2) as nodes:
        await nodes.start(1)
        await nodes.start(2, among=(1, 2), joins=True)
        # The new node greets before it is a member.
        while not ((transport := nodes.processes[2].transport) and transport.member_at(1)):  # noqa: ASYNC110
            await trio.sleep(0.02)
        assert (await nodes.insist(1, "POST", "/members", {"id": 2, "address": str(nodes.peers[2])}))[0] == 202
        await nodes.until(2, lambda members: members.get(2, {}).get("role") == role)
        await nodes.remove(1, 2)
        with trio.fail_after(20):
            assert isinstance(await nodes.end_of(2), NodeRemoved)


async def test_removed_leader_ends_at_a_new_start_without_its_commit_index(tmp_path: Path) -> None:
    async with nodes_in(tmp_path, 2) as nodes:
        await nodes.start(1, 2)
        await nodes.put(1, "colour", "red")
        await nodes.settled(1, 2)
        leader = await nodes.leader(1)
        await nodes.remove(3 - leader, leader)
        await nodes.end_of(leader)
        del nodes.ended[leader]
        (nodes.data_dir(leader) / "applied").unlink(missing_ok=True)
        await nodes.start(leader, among=(1, 2))
        with trio.fail_after(20):
            assert isinstance(await nodes.end_of(leader), NodeRemoved)


async def test_member_is_not_removed_when_the_group_would_stop(tmp_path: Path) -> None:
    async with nodes_in(tmp_path, 3) as nodes:
        await nodes.start(1, 2, 3)
        await nodes.put(1, "colour", "red")
        await nodes.settled(1, 2, 3)
        leader = await nodes.leader(1)
        dead, alive = (number for number in (1, 2, 3) if number != leader)
        await nodes.stop(dead)
        for number in (leader, alive):
            await nodes.until(number, lambda members: not members[dead]["is_connected"])
        status, answer = await nodes.insist(leader, "DELETE", f"/members/{alive}")
        assert (status, answer["type"]) == (409, "no-majority")
        await nodes.remove(leader, dead)
        await nodes.settled(leader, alive)
        assert (await nodes.insist(leader, "DELETE", f"/members/{dead}"))[0] == 404


async def test_node_that_was_started_apart_is_refused_and_ends_with_the_reason(tmp_path: Path) -> None:
    async with nodes_in(tmp_path, 3) as nodes:
        await nodes.start(1)
        await nodes.put(1, "colour", "of 1")
        await nodes.stop(1)
        await nodes.start(2, 3, among=(1, 2, 3))
        await nodes.put(2, "colour", "of 2 and 3")
        await nodes.start(1)
        assert await nodes.get(1, "colour") == "of 1"
        await eventually(lambda: any("belongs to group" in line for line in nodes.log))
        await nodes.stop(1)
        await nodes.start(1, among=(1, 2, 3))
        reason = await nodes.end_of(1)
        assert isinstance(reason, NotThisGroup)
        assert "started apart" in str(reason)


async def test_one_node_goes_on_alone_after_the_majority_is_lost(tmp_path: Path) -> None:
    async with nodes_in(tmp_path, 3) as nodes:
        await nodes.start(1, 2, 3)
        await nodes.put(1, "colour", "red")
        await nodes.settled(1, 2, 3)
        assert await nodes.get(1, "colour") == "red"
        await nodes.stop(1, 2, 3)
        recover_alone(nodes.data_dir(1), 1, "another")
        await nodes.start(1)
        await nodes.put(1, "shape", "round")
        assert await nodes.get(1, "colour") == "red"
        # A lost node that comes back has the old group's log: it joins only without it.
        await nodes.start(2, among=(1, 2))
        while not any(line.startswith("node 1 at") and "belongs to group" in line for line in nodes.log):
            await nodes.get(1, "colour")
        await nodes.lose_disk(2)
        await nodes.start(2, among=(1, 2), joins=True)
        assert (await nodes.insist(1, "POST", "/members", {"id": 2, "address": str(nodes.peers[2])}))[0] == 202
        await nodes.until(2, are_voters(1, 2))


async def test_folders_of_the_first_release_keep_opening(tmp_path: Path) -> None:
    unpack(RELEASED, tmp_path)
    async with nodes_in(tmp_path, 3) as nodes:
        await nodes.start(1, 2, 3)
        await nodes.put(1, "new", "value")
        for number in (1, 9, 11, 299):
            assert await nodes.get(2, f"key-{number}") == f"value-{number}"
        assert await nodes.get(3, "key-10") is None


GROUP = group_of((1, 2, 3))
# These members have folders of 0.1.1, so their group has no identity yet.
FRESH = Welcome(version=VERSION, member=1, group=GROUP)
BEGUN = Welcome(version=VERSION, member=1, group=GROUP, has_begun=True, members=(1, 2, 3))
KNOWN = replace(BEGUN, met=3)
APART = Welcome(version=VERSION, member=1, group=group_of((1,)), has_begun=True, members=(1,))


def start_of_node_3(answers: dict[int, Welcome], *, has_waited: bool, joins: bool = False) -> Start | Wait:
    node = Newcomer(3, (1, 2, 3), GROUP, Founder("token"), joins=joins)
    reports = {number: report_of(answer, "") for number, answer in answers.items()}
    return decide_start(node, reports, has_waited, "random")


@pytest.mark.parametrize(
    ("answers", "has_waited", "is_first"),
    [
        ({}, True, None),
        ({1: FRESH}, False, True),
        ({1: APART}, True, None),
        ({1: APART, 2: FRESH}, False, None),
        ({1: BEGUN, 2: BEGUN}, False, True),  # nobody ever met it: it only comes late
        ({1: BEGUN}, False, None),  # the other may have
        ({1: BEGUN}, True, False),
        ({1: BEGUN, 2: KNOWN}, False, False),
        ({1: KNOWN}, False, False),
    ],
)
def test_node_without_a_log_begins_as_the_others_say(
    answers: dict[int, Welcome], has_waited: bool, is_first: bool | None
) -> None:
    step = start_of_node_3(answers, has_waited=has_waited)
    if is_first is None:
        assert isinstance(step, Wait)
    else:
        assert isinstance(step, Start)
        assert (step.group.id, step.is_first) == (GROUP, is_first)


def test_node_that_joins_is_never_a_first_member() -> None:
    assert isinstance(start_of_node_3({1: FRESH, 2: FRESH}, has_waited=True, joins=True), Wait)
    joined = start_of_node_3({1: BEGUN, 2: BEGUN}, has_waited=False, joins=True)
    assert isinstance(joined, Start)
    assert (joined.group.id, joined.is_first) == (GROUP, False)


async def test_node_whose_port_is_taken_says_so_and_leaves_no_socket_open(tmp_path: Path) -> None:
    async with nodes_in(tmp_path, 1) as nodes:
        with socket.create_server(nodes.peers[1]):
            with pytest.raises(RuntimeError, match="started"):
                await nodes.start(1)
            assert "cannot listen on" in str(nodes.ended[1])
        # A socket that nobody closed warns when it is collected, and that fails the test.
        gc.collect()
