"""Groups stay apart: after lost disks, under one name, from one backup, and whichever way a node reaches another."""

import shutil
from pathlib import Path

import pytest
import trio
import trio.testing

from plugins.raft.process.backup import restore
from plugins.raft.process.recovery import recover_alone
from quartet_raft import NotThisGroup
from quartet_raft.network import joining
from quartet_raft.network import members as membership
from quartet_raft.network.directory import Directory, load_directory
from quartet_raft.network.handshake import (
    Greeting,
    Refused,
    Welcome,
    call,
    challenge_caller,
    encode_record,
    next_payload,
)
from quartet_raft.network.lane import Lane
from quartet_raft.network.wire import Frames, WireError
from quartet_raft.storage import Storage, StorageDamaged, StorageFailed
from tests.archives import unpack
from tests.plugins.raft.process.nodes import Nodes, nodes_in
from tests.waiting import eventually

RELEASED = Path(__file__).parents[3] / "released" / "format_2"


@pytest.fixture(autouse=True)
def short_patience(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(joining, "PATIENCE_S", 1.0)


def directory_of(nodes: Nodes, number: int) -> Directory:
    directory = nodes.processes[number].directory
    assert directory is not None
    return directory


async def refusal_of(nodes: Nodes, number: int) -> str:
    """Wait until a running node is refused by a peer, and check that it is not ready."""
    process = nodes.processes[number]
    await eventually(lambda: process.transport and process.transport.refusals())
    assert (await nodes.ask(number, "GET", "/readyz"))[0] == 503
    return " ".join(process.transport.refusals().values())


async def test_survivor_of_two_lost_disks_is_refused_and_keeps_its_data(tmp_path: Path) -> None:
    async with nodes_in(tmp_path, 3) as nodes:
        await nodes.start(1, 2, 3)
        await nodes.put(1, "owner", "old")
        assert await nodes.get(3, "owner") == "old"
        await nodes.stop(3)
        await nodes.lose_disk(1)
        await nodes.lose_disk(2)
        await nodes.start(1, 2, among=(1, 2, 3))
        await nodes.put(1, "owner", "new")
        await nodes.start(3, among=(1, 2, 3))
        assert "started apart" in await refusal_of(nodes, 3)

        await nodes.lose_disk(2)
        await nodes.start(2, among=(1, 2, 3))
        await eventually(lambda: "different groups" in nodes.processes[2].waits_for)

        await nodes.stop(1, 2, 3)
        recover_alone(nodes.data_dir(3), 3, "recovered")
        await nodes.start(3)
        assert await nodes.get(3, "owner") == "old"


@pytest.mark.slow
async def test_late_first_member_helps_when_the_leader_dies_right_after_its_start(tmp_path: Path) -> None:
    async with nodes_in(tmp_path, 3) as nodes:
        await nodes.start(1, 2, among=(1, 2, 3))
        await nodes.put(1, "owner", "a")
        leader = await nodes.leader(1)
        await nodes.start(3, among=(1, 2, 3))
        await nodes.stop(leader)
        assert await nodes.get(3, "owner") == "a"


async def test_node_of_another_group_is_not_added_and_gets_no_command_through(tmp_path: Path) -> None:
    async with nodes_in(tmp_path, 2) as nodes:
        await nodes.start(1)
        await nodes.start(2)
        await nodes.put(1, "owner", "1")
        await nodes.put(2, "owner", "2")
        status, answer = await nodes.insist(1, "POST", "/members", {"id": 2, "address": str(nodes.peers[2])})
        assert (status, answer["type"]) == (409, "other-group")
        assert 2 not in directory_of(nodes, 1).peers
        with pytest.raises(WireError, match="started apart"):
            await Lane.open(nodes.peers[1], 1, own=directory_of(nodes, 2))


async def test_adding_a_node_that_refuses_says_why(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(membership, "ANSWER_TIMEOUT_S", 0.5)
    async with nodes_in(tmp_path, 2) as nodes:
        await nodes.start(1)
        await nodes.start(2, secret=b"another secret")
        await nodes.put(1, "owner", "1")
        detail = ""
        while "--secret-file" not in detail:  # A busy machine may not connect in time.
            detail = (await nodes.insist(1, "POST", "/members", {"id": 2, "address": str(nodes.peers[2])}))[1]["detail"]


@pytest.mark.parametrize("welcome", [Welcome(group="id"), Welcome(group="id", refused="removed", is_removed=True)])
async def test_upgraded_node_takes_no_answer_from_an_earlier_version_with_the_same_id(welcome: Welcome) -> None:
    greeting = Greeting(kind="peer", to=2, nonce="nonce", member=1, group="id", identity="random")
    ours, theirs = trio.testing.memory_stream_pair()

    async def answer_as_release_0_1_1() -> None:
        frames = Frames()
        await next_payload(theirs, frames)
        await challenge_caller(theirs, frames, greeting, b"")
        await theirs.send_all(encode_record(welcome))

    async with trio.open_nursery() as nursery:
        nursery.start_soon(answer_as_release_0_1_1)
        with pytest.raises(WireError, match="stop all nodes") as caught:
            await call(ours, greeting, b"")
    assert not isinstance(caught.value, Refused)


async def test_name_is_checked_at_a_join_and_at_a_restart(tmp_path: Path) -> None:
    async with nodes_in(tmp_path, 2) as nodes:
        await nodes.start(1, group="production")
        await nodes.put(1, "owner", "production")
        await nodes.start(2, among=(1, 2), joins=True, group="staging")
        await eventually(lambda: "--group 'production'" in nodes.processes[2].waits_for)
        status, answer = await nodes.insist(1, "POST", "/members", {"id": 2, "address": str(nodes.peers[2])})
        assert status == 409
        assert "--group 'staging'" in answer["detail"]

        await nodes.stop(1, 2)
        with pytest.raises(RuntimeError, match="started"):
            await nodes.start(1, group="staging")
        assert isinstance(nodes.ended[1], NotThisGroup)
        await nodes.start(1)
        assert await nodes.get(1, "owner") == "production"


@pytest.mark.slow
async def test_one_backup_restored_twice_makes_two_groups(tmp_path: Path) -> None:
    async with nodes_in(tmp_path, 3) as nodes:

        async def start_restored(*numbers: int) -> None:
            for number in numbers:
                shutil.rmtree(nodes.data_dir(number), ignore_errors=True)
                restore(RELEASED / "raft-store.backup", nodes.data_dir(number), number, nodes.peers, bump=10**9)
            await nodes.start(*numbers, among=(1, 2, 3))

        await start_restored(1, 2, 3)
        await nodes.put(1, "owner", "first")
        await nodes.settled(1, 2, 3)
        # The second restore goes machine by machine. The running nodes must not refill a restored one.
        await nodes.stop(1)
        await start_restored(1)
        await eventually(lambda: "earlier restore" in nodes.processes[1].waits_for)
        await nodes.stop(2)
        await start_restored(2)
        assert await nodes.get(1, "owner") is None
        await nodes.put(1, "owner", "second")
        await eventually(lambda: "started apart" in str(nodes.processes[3].transport.refusals()))

        await nodes.stop(3)
        await start_restored(3)
        assert await nodes.get(3, "owner") == "second"
        await nodes.settled(1, 2, 3)


@pytest.mark.slow
async def test_released_groups_with_one_id_are_kept_apart_once_one_is_upgraded(tmp_path: Path) -> None:
    unpack(RELEASED / "raft-group.tar.gz", tmp_path)
    shutil.copytree(tmp_path / "n3", tmp_path / "twin")
    async with nodes_in(tmp_path, 4) as nodes:
        await nodes.start(1, 2, among=(1, 2, 3))
        await nodes.put(1, "owner", "production")
        assert not directory_of(nodes, 1).identity
        assert any("no identity until all members have answered" in line for line in nodes.log)
        # The store does not wait for the dead member.
        assert (await nodes.insist(1, "POST", "/v3/lease/grant", {"TTL": 600}))[0] == 200
        await nodes.start(4, among=(1, 4), joins=True, group="sample")
        assert (await nodes.insist(1, "POST", "/members", {"id": 4, "address": str(nodes.peers[4])}))[0] == 202
        await nodes.get(4, "owner")

        await nodes.start(3, among=(1, 2, 3))
        await eventually(lambda: sum("all members are upgraded" in line for line in nodes.log) == 4)
        await nodes.lose_disk(3)
        (tmp_path / "twin").rename(nodes.data_dir(3))
        await nodes.start(3, among=(1, 2, 3))
        assert "finished the upgrade" in await refusal_of(nodes, 3)


@pytest.mark.slow
async def test_older_copy_of_a_folder_has_no_vote_until_it_is_refilled(tmp_path: Path) -> None:
    """Nodes 2 and 3 would otherwise elect a leader that lacks an acknowledged write."""
    async with nodes_in(tmp_path, 3) as nodes:
        await nodes.start(1, 2, 3)
        await nodes.put(1, "owner", "old")
        await nodes.stop(3)
        shutil.copytree(nodes.data_dir(3), tmp_path / "copy")
        await nodes.start(3, among=(1, 2, 3))
        await nodes.settled(1, 2, 3)
        await nodes.stop(2)
        await nodes.put(3, "owner", "new")
        await nodes.stop(1)
        await nodes.lose_disk(3)
        (tmp_path / "copy").rename(nodes.data_dir(3))

        await nodes.start(2, 3, among=(1, 2, 3))
        await eventually(lambda: nodes.processes[3].runner)
        assert directory_of(nodes, 3).member != 3
        await nodes.start(1, among=(1, 2, 3))
        assert await nodes.get(3, "owner") == "new"
        await nodes.settled(1, 2, 3)


@pytest.mark.slow
async def test_two_older_copies_that_went_on_are_kept_apart_from_the_third_node(tmp_path: Path) -> None:
    """Both histories reach the same term and index, so Raft would take them for equal."""

    async def write_in_term(term: int, value: str, *numbers: int) -> None:
        await nodes.put(2, "owner", value)
        while (leader := nodes.processes[await nodes.leader(2)]).runner.node.term < term:
            await leader.hand_over()
        await nodes.put(2, "owner", value)
        for number in numbers:
            await eventually(lambda n=number: max(load_directory(nodes.data_dir(n)).leaders, default=0) >= term)

    async with nodes_in(tmp_path, 3) as nodes:
        await nodes.start(1, 2, 3)
        await nodes.settled(1, 2, 3)
        await nodes.stop(1, 2, 3)
        for number in (2, 3):
            shutil.copytree(nodes.data_dir(number), tmp_path / f"copy{number}")
        await nodes.start(1, 2, 3)
        await write_in_term(6, "real", 1)
        await nodes.stop(1)
        for number in (2, 3):
            await nodes.lose_disk(number)
            (tmp_path / f"copy{number}").rename(nodes.data_dir(number))
        await nodes.start(2, 3, among=(1, 2, 3))
        await write_in_term(6, "fork", 2, 3)

        await nodes.start(1, among=(1, 2, 3))
        assert "different histories" in await refusal_of(nodes, 1)
        await nodes.lose_disk(1)
        await nodes.start(1, among=(1, 2, 3))
        assert await nodes.get(1, "owner") == "fork"


async def test_second_leader_of_a_term_is_noticed_on_an_open_connection(tmp_path: Path) -> None:
    async with nodes_in(tmp_path, 2) as nodes:
        await nodes.start(1, 2)
        await nodes.put(1, "owner", "a")
        await nodes.settled(1, 2)
        leader = nodes.processes[await nodes.leader(1)]
        term = leader.runner.node.term
        for number in (1, 2):
            directory_of(nodes, number).leaders |= dict.fromkeys(range(term + 1, term + 50), 1)
        while leader.runner.node.term == term:
            await leader.hand_over()
            await trio.sleep(0.02)
        assert "different histories" in await refusal_of(nodes, 1)


@pytest.mark.slow
async def test_nodes_without_a_majority_say_who_is_missing_and_what_to_do(tmp_path: Path) -> None:
    async with nodes_in(tmp_path, 4) as nodes:
        await nodes.start(1, 2, 3)
        await nodes.settled(1, 2, 3)
        await nodes.lose_disk(2)
        await nodes.lose_disk(3)
        await nodes.start(2, among=(1, 2, 3))
        await eventually(lambda: "quartet raft recover" in nodes.processes[2].waits_for)
        await nodes.start(3, among=(1, 2, 3))
        await eventually(lambda: nodes.processes[2].runner)
        await nodes.stop(3)
        await nodes.start(4, among=(1, 4), joins=True)

        def problem_of(number: int) -> str:
            health = nodes.processes[number].health
            return health.problem if health is not None else ""

        await eventually(lambda: f"node 3: it does not run at {nodes.peers[3]}" in problem_of(1))
        await eventually(lambda: "node 2: it lost its data" in problem_of(1) and problem_of(2) and problem_of(4))
        await eventually(lambda: all("quartet raft recover" in problem_of(number) for number in (1, 2)))
        assert f"quartet raft member add 4 {nodes.peers[4]}" in problem_of(4)


async def test_recovery_keeps_the_data_of_a_folder_with_a_damaged_directory(tmp_path: Path) -> None:
    async with nodes_in(tmp_path, 1) as nodes:
        await nodes.start(1)
        await nodes.put(1, "owner", "a")
        await nodes.stop(1)
        (nodes.data_dir(1) / "node.json").write_text("")
        with pytest.raises(StorageDamaged, match="quartet raft recover"):
            load_directory(nodes.data_dir(1))
        recover_alone(nodes.data_dir(1), 1, "recovered")
        await nodes.start(1)
        assert await nodes.get(1, "owner") == "a"


@pytest.mark.slow
async def test_node_that_joins_while_a_member_is_dead_offers_every_feature(tmp_path: Path) -> None:
    async with nodes_in(tmp_path, 4) as nodes:
        await nodes.start(1, 2, 3)
        await nodes.put(1, "owner", "a")
        await nodes.stop(3)
        await nodes.start(4, among=(1, 4), joins=True)
        assert (await nodes.insist(1, "POST", "/members", {"id": 4, "address": str(nodes.peers[4])}))[0] == 202
        await nodes.get(4, "owner")
        assert (await nodes.insist(4, "PUT", "/kv/lock", {"value": "a", "ttl_s": 600}))[0] == 200


def test_recovery_that_fails_halfway_has_left_the_old_group(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """With the new configuration and the old identity, the node would lead the old group alone."""
    unpack(RELEASED / "raft-group.tar.gz", tmp_path)
    write = Storage.write

    def write_and_fail(storage: Storage, batch: object) -> None:
        write(storage, batch)
        raise StorageFailed("the power is cut")

    monkeypatch.setattr(Storage, "write", write_and_fail)
    with pytest.raises(StorageFailed):
        recover_alone(tmp_path / "n1", 1, "recovered")
    assert load_directory(tmp_path / "n1").identity
