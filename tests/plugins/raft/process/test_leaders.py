"""A node notes who led each term, so that it can tell a forked history later."""

import trio

from quartet_raft.core.messages import AppendEntries, AppendResponse
from tests.plugins.raft.process.nodes import nodes_in


async def test_leader_is_noted_although_it_first_rejected_its_predecessor(tmp_path):
    async with nodes_in(tmp_path, 2) as nodes:
        await nodes.start(1, 2)
        await nodes.settled(1, 2)
        sender, receiver = nodes.processes[1], nodes.processes[2]
        term = receiver.runner.node.term + 50
        # A candidate answers a late heartbeat of the former leader with its new term, and then wins that term.
        sender.transport.send(AppendResponse(term, 1, 2, False, 0, 0, 0, 0))
        sender.transport.send(AppendEntries(term, 1, 2, 0, 0, 0, 1, ()))
        sender.transport.flush()
        while max(receiver.directory.leaders, default=0) < term:  # noqa: ASYNC110
            await trio.sleep(0.02)
        assert term in receiver.directory.leaders
