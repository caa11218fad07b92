"""The group's list outranks `--peers`: nobody founds a second group, and any member tells the current addresses."""

import shutil
from pathlib import Path

import pytest
import trio

from plugins.raft.process.backup import restore
from plugins.raft.process.local import free_addresses
from plugins.raft.process.member_commands import MEMBER
from quartet_raft import NotThisGroup
from quartet_raft.network import joining
from quartet_raft.network.directory import Address, Directory, Sighting, load_directory
from tests.plugins.raft.process.kit import run
from tests.plugins.raft.process.nodes import Nodes, are_voters, nodes_in
from tests.waiting import eventually

BACKUP = Path(__file__).parents[3] / "released" / "format_2" / "raft-store.backup"
WAIT_S = 30


@pytest.fixture(autouse=True)
def short_patience(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(joining, "PATIENCE_S", 1.0)


async def start_with(nodes: Nodes, number: int, peers: dict[int, Address], **more: object) -> None:
    """Start a node with its current address, and with these addresses for the others."""
    current = nodes.peers
    nodes.peers = peers | {number: current[number]}
    await nodes.start(number, among=tuple(nodes.peers), **more)
    nodes.peers = current


async def move(nodes: Nodes, number: int, peers: dict[int, Address]) -> None:
    await nodes.stop(number)
    nodes.peers = nodes.peers | {number: free_addresses(1)[0]}
    await start_with(nodes, number, peers)


async def start_three(nodes: Nodes) -> dict[int, Address]:
    """Returns the first `--peers`."""
    await nodes.start(1, 2, 3)
    await nodes.put(1, "colour", "red")
    await nodes.settled(1, 2, 3)
    return {number: nodes.peers[number] for number in (1, 2, 3)}


async def add(nodes: Nodes, number: int, asked: int = 1) -> None:
    assert await run(MEMBER, "add", number, nodes.peers[number], "--url", nodes.processes[asked].http_url) == 0


async def status_with(nodes: Nodes, number: int, field: str, words: str) -> str:
    """Wait until a field of `/status` has these words."""

    async def read() -> str:
        _, status = await nodes.ask(number, "GET", "/status")
        return status[field] if words in status[field] else ""

    return await eventually(read, WAIT_S)


async def stays_waiting(nodes: Nodes, *numbers: int) -> None:
    await trio.sleep(3 * joining.PATIENCE_S)
    assert [number for number in numbers if nodes.processes[number].runner] == []


@pytest.mark.slow
async def test_longer_list_founds_no_second_group_and_member_add_grows_the_first(tmp_path: Path) -> None:
    async with nodes_in(tmp_path, 3) as nodes:
        await nodes.start(1)
        await nodes.put(1, "colour", "red")
        await nodes.start(2, 3, among=(1, 2, 3))
        await stays_waiting(nodes, 2, 3)
        await status_with(nodes, 2, "problem", f"member add 2 {nodes.peers[2]}")

        # The operator edits the first node's list last, and its restart takes a while.
        await nodes.stop(1)
        await stays_waiting(nodes, 2, 3)
        await status_with(nodes, 2, "problem", f"node 1 at {nodes.peers[1]}: connection refused")
        await nodes.start(1, among=(1, 2, 3))
        await status_with(nodes, 1, "note", f"member add 3 {nodes.peers[3]}")
        assert (await nodes.insist(1, "GET", "/readyz"))[0] == 200

        await add(nodes, 2)
        await add(nodes, 3)
        assert await nodes.get(3, "colour") == "red"
        assert (await nodes.ask(1, "GET", "/status"))[1]["note"] == ""


@pytest.mark.slow
async def test_group_of_another_name_holds_a_founding_back_until_its_node_is_emptied(tmp_path: Path) -> None:
    async with nodes_in(tmp_path, 3) as nodes:
        await nodes.start(1, group="old")
        await nodes.put(1, "colour", "red")
        await nodes.start(2, 3, among=(1, 2, 3))
        await stays_waiting(nodes, 2, 3)
        await nodes.lose_disk(1)
        await nodes.start(1, among=(1, 2, 3))
        assert await nodes.get(2, "colour") is None


@pytest.mark.slow
async def test_restored_nodes_found_no_group_beside_one_that_takes_writes(tmp_path: Path) -> None:
    async with nodes_in(tmp_path, 3) as nodes:
        await nodes.start(1)
        await nodes.put(1, "colour", "red")
        for number in (2, 3):
            restore(BACKUP, nodes.data_dir(number), number, nodes.peers, bump=10**9)
        await nodes.start(2, 3, among=(1, 2, 3))
        await stays_waiting(nodes, 2, 3)
        await status_with(nodes, 2, "problem", "stop that node")
        await status_with(nodes, 2, "problem", "--bump-revision")
        await nodes.stop(1)
        await nodes.put(2, "colour", "blue")


async def test_node_that_lists_a_stranger_says_so_and_stays_ready(tmp_path: Path) -> None:
    async with nodes_in(tmp_path, 3) as nodes:
        await nodes.start(1)
        await nodes.start(2)
        await nodes.start(3, secret=b"another group's secret")
        await nodes.put(1, "colour", "red")
        await nodes.stop(1)
        await nodes.start(1, among=(1, 2, 3))
        assert await nodes.get(1, "colour") == "red"
        assert (await nodes.insist(1, "GET", "/readyz"))[0] == 200
        _, status = await nodes.ask(1, "GET", "/status")
        assert f"member add 2 {nodes.peers[2]}" in status["note"]
        assert status["problem"] == ""


@pytest.mark.slow
@pytest.mark.parametrize("joins", [False, True])
@pytest.mark.parametrize("loss", ["disk", "node.json"])
async def test_first_node_that_lists_only_itself_is_refilled(
    loss: str, joins: bool, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    async with nodes_in(tmp_path, 3) as nodes:
        await nodes.start(1)
        await nodes.put(1, "colour", "red")
        for number in (2, 3):
            await nodes.start(number, among=(1, number), joins=True)
            await add(nodes, number)
        await nodes.settled(1, 2, 3)
        await nodes.stop(1)
        if loss == "disk":
            shutil.rmtree(nodes.data_dir(1))
        else:
            (nodes.data_dir(1) / loss).write_text("")
        monkeypatch.setattr(joining, "CALLS_S", 3.0)
        await nodes.start(1, joins=joins)
        with trio.fail_after(WAIT_S):
            assert await nodes.get(1, "colour") == "red"


@pytest.mark.slow
@pytest.mark.parametrize("loss", ["disk", "node.json", "nothing"])
async def test_node_with_an_outdated_list_finds_a_member_that_has_moved(loss: str, tmp_path: Path) -> None:
    async with nodes_in(tmp_path, 3) as nodes:
        first = await start_three(nodes)
        await nodes.stop(2)
        await move(nodes, 3, first)
        await nodes.put(1, "shape", "round")
        if loss == "disk":
            shutil.rmtree(nodes.data_dir(2))
        elif loss == "node.json":
            (nodes.data_dir(2) / loss).write_text("")
        else:
            # Now neither of the two knows where the other is.
            nodes.peers = nodes.peers | {2: free_addresses(1)[0]}
        await start_with(nodes, 2, first)
        with trio.fail_after(WAIT_S):
            await nodes.settled(1, 2, 3)
            await nodes.stop(1)
            await nodes.put(2, "size", "small")
        await status_with(nodes, 2, "note", f"knows it at {nodes.peers[3]}")


@pytest.mark.slow
async def test_address_of_a_replaced_member_outlives_restarts_and_reaches_a_node_that_was_down(tmp_path: Path) -> None:
    async with nodes_in(tmp_path, 5) as nodes:
        await nodes.start(1, 2, 3, 4, 5)
        await nodes.settled(1, 2, 3, 4, 5)
        first = dict(nodes.peers)
        await nodes.stop(2)
        await nodes.lose_disk(3)
        nodes.peers = first | {3: free_addresses(1)[0]}
        await nodes.start(3, among=(1, 3), joins=True)
        assert await run(MEMBER, "replace", 3, nodes.peers[3], "--url", nodes.processes[1].http_url) == 0
        await nodes.stop(3)
        for number in (1, 4, 5):
            await nodes.stop(number)
            await start_with(nodes, number, first)
        await start_with(nodes, 2, first)
        with trio.fail_after(WAIT_S):
            for number in (1, 2, 4, 5):
                await nodes.until(number, lambda members: members[3]["address"] == str(nodes.peers[3]))


@pytest.mark.slow
async def test_members_that_all_move_at_once_find_each_other_by_their_lists(tmp_path: Path) -> None:
    async with nodes_in(tmp_path, 3) as nodes:
        await start_three(nodes)
        await nodes.stop(1, 2, 3)
        nodes.peers = dict(enumerate(free_addresses(3), start=1))
        await nodes.start(1, 2, 3)
        await nodes.settled(1, 2, 3)
        assert await nodes.get(3, "colour") == "red"


@pytest.mark.slow
async def test_older_copy_is_noticed_by_members_that_have_moved(tmp_path: Path) -> None:
    async with nodes_in(tmp_path, 3) as nodes:
        first = await start_three(nodes)
        await nodes.stop(3)
        shutil.copytree(nodes.data_dir(3), tmp_path / "copy")
        await nodes.stop(1)
        await move(nodes, 2, first)
        await start_with(nodes, 3, nodes.peers)
        await nodes.put(3, "shape", "round")
        await nodes.lose_disk(3)
        await start_with(nodes, 1, first)
        await nodes.put(1, "size", "small")
        (tmp_path / "copy").rename(nodes.data_dir(3))
        await start_with(nodes, 3, first)
        await eventually(lambda: nodes.processes[3].runner)
        assert nodes.processes[3].directory.member != 3


@pytest.mark.slow
async def test_copy_of_a_running_nodes_folder_does_not_take_its_place(tmp_path: Path) -> None:
    async with nodes_in(tmp_path / "group", 3) as nodes, nodes_in(tmp_path / "copies", 3) as copies:
        await start_three(nodes)
        await eventually(lambda: 3 in load_directory(nodes.data_dir(3)).peers)
        shutil.copytree(nodes.data_dir(3), copies.data_dir(3), ignore=shutil.ignore_patterns("*.new"))
        with pytest.raises(RuntimeError, match="started"):
            await copies.start(3, among=(1, 2, 3))
        assert isinstance(copies.ended[3], NotThisGroup)
        assert f"runs at {nodes.peers[3]}" in str(copies.ended[3])


async def test_waiting_node_names_each_silent_address_and_why(tmp_path: Path) -> None:
    listeners = await trio.open_tcp_listeners(0, host="127.0.0.1")
    async with nodes_in(tmp_path, 3) as nodes, trio.open_nursery() as nursery:
        await nursery.start(trio.serve_listeners, trio.aclose_forcefully, listeners)
        nodes.peers[3] = Address(*listeners[0].socket.getsockname())
        await nodes.start(1, among=(1, 2, 3))
        problem = await status_with(nodes, 1, "problem", f"node 2 at {nodes.peers[2]}: connection refused")
        assert f"node 3 at {nodes.peers[3]}: it ends the connection" in problem
        nursery.cancel_scope.cancel()


@pytest.mark.slow
async def test_node_that_waits_beside_a_leader_does_not_suggest_recover(tmp_path: Path) -> None:
    async with nodes_in(tmp_path, 4) as nodes:
        first = await start_three(nodes)
        await nodes.start(4, among=(1, 4), joins=True)
        assert "recover" not in await status_with(nodes, 4, "problem", "member add 4")

        # At a new address, and without --join, an empty node asks only its listed peers.
        await nodes.lose_disk(2)
        await move(nodes, 3, first)
        await nodes.put(1, "shape", "round")
        nodes.peers = nodes.peers | {2: free_addresses(1)[0]}
        await start_with(nodes, 2, first)
        assert "recover" not in await status_with(nodes, 2, "problem", f"node 3 at {first[3]}")

        await nodes.stop(2)
        await nodes.stop(4)
        (nodes.data_dir(4) / "node.json").write_text("")
        with pytest.raises(RuntimeError, match="started"):
            await nodes.start(4, among=(1, 4), joins=True)
        assert "rename the folder" in str(nodes.ended[4])
        assert "recover" not in str(nodes.ended[4]).replace(str(tmp_path), "")


async def test_replace_refuses_a_number_that_is_no_member(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    async with nodes_in(tmp_path, 3) as nodes:
        await nodes.start(1, 2)
        await nodes.settled(1, 2)
        await nodes.start(3, among=(1, 3), joins=True)
        for asked in (1, 2):
            assert await run(MEMBER, "replace", 3, nodes.peers[3], "--url", nodes.processes[asked].http_url) == 1
            assert f"member add 3 {nodes.peers[3]}" in capsys.readouterr().err
        await nodes.until(1, are_voters(1, 2))


SUCCESSOR = 7 << 32 | 3


@pytest.mark.parametrize(
    ("told", "is_taken"),
    [
        (Sighting("new:1", SUCCESSOR, 3, 1), True),
        (Sighting("new:1", SUCCESSOR, 2, 99), False),
        (Sighting("new:1", 3, 99, 9), False),
        (Sighting("new:1", 9 << 32 | 3, 0, 11), True),
        (None, False),
    ],
)
def test_later_sighting_decides_between_two_addresses(told: Sighting | None, is_taken: bool, tmp_path: Path) -> None:
    saved = Directory(1, "group")
    saved.hear(3, "known:1", "", Sighting("known:1", SUCCESSOR, 2, 10))
    saved.save(tmp_path)
    directory = load_directory(tmp_path)
    directory.suggest(3, "listed:1")
    directory.hear(3, "new:1", "", told)
    assert directory.peers[3].address == ("new:1" if is_taken else "known:1")
