"""A node that is stopped while it starts its tasks ends without an error."""

import pytest
import trio

from tests.plugins.raft.process.nodes import nodes_in
from tests.waiting import PATIENCE_S

pytestmark = pytest.mark.slow

# Trio runs the tasks of one turn in a random order, so each moment needs several tries.
TRIES = 6


async def test_a_stop_at_any_turn_of_the_start_is_no_crash(tmp_path):
    async with nodes_in(tmp_path, 3) as nodes:
        await nodes.start(1, 2, 3)
        await nodes.put(1, "key", "value")
        await nodes.stop(1)
        for turns in list(range(8)) * TRIES:
            await nodes.start(1, among=(1, 2, 3))
            with trio.fail_after(PATIENCE_S):
                while nodes.processes[1].transport is None:
                    await trio.lowlevel.checkpoint()
            for _ in range(turns):
                await trio.lowlevel.checkpoint()
            await nodes.stop(1)
        await nodes.start(1, among=(1, 2, 3))
        assert await nodes.get(1, "key") == "value"
        assert nodes.ended == {}
