"""A new node with a member's number takes that member's place only at its address, or when an operator says so."""

from pathlib import Path

import trio

from plugins.raft.process.local import free_addresses
from tests.plugins.raft.process.nodes import Nodes, are_voters, nodes_in
from tests.waiting import eventually


def refusals_of(nodes: Nodes, number: int) -> str:
    transport = nodes.processes[number].transport
    return str(transport.refusals()) if transport is not None else ""


async def test_stray_node_replaces_a_member_only_on_request(tmp_path: Path) -> None:
    async with nodes_in(tmp_path / "group", 3) as nodes, nodes_in(tmp_path / "stray", 3) as stray:
        await nodes.start(1, 2, 3)
        await nodes.put(1, "colour", "red")
        await nodes.settled(1, 2, 3)
        stray.peers = nodes.peers | {3: free_addresses(1)[0]}
        await nodes.stop(3)
        await stray.start(3, among=(1, 2, 3), joins=True)
        with trio.fail_after(20):
            await eventually(lambda: refusals_of(stray, 3).count("member replace 3") == 2)

        await nodes.start(3, among=(1, 2, 3))
        await nodes.settled(1, 2, 3)
        assert 3 in nodes.processes[1].runner.node.configuration.voters

        await nodes.stop(3)
        status = 409
        while status == 409:  # A leader may not have noticed yet that the member is down.
            status, _ = await nodes.insist(1, "POST", "/members", {"id": 3, "address": str(stray.peers[3])})
        assert await stray.get(3, "colour") == "red"
        for number in (1, 2):
            members = await nodes.until(number, are_voters(1, 2, 3))
            assert members[3]["address"] == str(stray.peers[3])


async def test_added_node_keeps_its_address_although_a_twin_has_greeted_after_it(tmp_path: Path) -> None:
    async with nodes_in(tmp_path / "group", 3) as nodes, nodes_in(tmp_path / "twin", 3) as twin:
        await nodes.start(1, 2)
        await nodes.put(1, "colour", "red")
        twin.peers = nodes.peers | {3: free_addresses(1)[0]}
        for starter in (nodes, twin):
            await starter.start(3, among=(1, 2, 3), joins=True)
            for number in (1, 2):
                peers = nodes.processes[number].directory.peers
                address = str(starter.peers[3])
                await eventually(lambda peers=peers, address=address: 3 in peers and peers[3].address == address)
        assert (await nodes.insist(1, "POST", "/members", {"id": 3, "address": str(nodes.peers[3])}))[0] == 202
        with trio.fail_after(20):
            await nodes.settled(1, 2, 3)
