"""The lab gives a removed node's number to a new one. Messages for the old node must not count for the new one."""

import pytest
import trio

from plugins.raft.lab import actions
from quartet_raft.core.effects import Role
from quartet_raft.core.messages import AppendEntries
from tests.plugins.raft.lab.helpers import running_lab

LOOK_S = 0.5
"""More than ten election timeouts."""


async def remove(lab, number):
    with trio.fail_after(60):
        while number in lab.cluster.nodes:
            await lab.attempt(actions.OnNode(action="remove", node=number))


@pytest.mark.parametrize("has_led", [False, True], ids=["follower", "leader"])
async def test_node_that_missed_a_removal_gets_no_majority_from_the_new_node(tmp_path, clock, has_led):
    async with running_lab(tmp_path) as lab:
        cluster = lab.cluster
        # With this rule, a leader that is cut off would step down.
        await lab.operator.do(actions.Rules(action="rules", pre_vote=True, check_quorum=False, lease_reads=False))
        await lab.put(b"k", b"old")
        leader = await lab.led()
        stale, reused, kept = sorted(cluster.nodes, key=lambda number: number == leader, reverse=has_led)
        await lab.operator.do(actions.OnNode(action="isolate", node=stale))
        await lab.put(b"k", b"new")
        await lab.operator.do(actions.Add(action="add", node=4))
        await remove(lab, reused)
        await lab.put(b"k", b"newer")

        cluster.network.split([1, 2, 3, 4], [[stale, reused], [kept, 4]])
        await lab.operator.do(actions.Add(action="add", node=reused, learner=True))
        await trio.sleep(LOOK_S)
        assert cluster.watch.found == {}
        assert (cluster.nodes[stale].core.role is Role.LEADER) == has_led
        assert cluster.nodes[reused].core.leader == 0

        await lab.operator.do(actions.Whole(action="heal"))
        with trio.fail_after(60):
            while reused not in cluster.nodes[kept].core.configuration.voters:
                await lab.attempt(actions.Add(action="add", node=reused))
        await lab.put(b"k", b"all four vote")
        # Three of four nodes are a majority only if the new one takes part.
        victim = next(number for number in (await lab.led(), kept) if number != reused)
        await lab.operator.do(actions.OnNode(action="kill", node=victim))
        await lab.put(b"k", b"three vote")
        assert cluster.watch.found == {}


async def test_fresh_cluster_gets_no_message_of_the_one_before(tmp_path, clock):
    async with running_lab(tmp_path) as lab:
        await lab.operator.do(actions.LinkChange(action="link", delay_ms=400))
        lab.cluster.network.send(AppendEntries(1000, 1, 2, 0, 0, 0, 0, ()))
        await lab.operator.do(actions.Whole(action="reset"))
        await trio.sleep(LOOK_S)
        assert lab.cluster.nodes[2].core.term < 1000
