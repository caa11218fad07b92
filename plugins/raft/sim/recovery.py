"""The final checks of a run: the group has recovered, and the clients' history is linearizable."""

from collections.abc import Sequence
from typing import Protocol

from plugins.raft.sim import rules
from plugins.raft.sim.clients import Caller
from plugins.raft.sim.environment import Environment
from plugins.raft.sim.linearizability import check_history
from plugins.raft.sim.plan import Plan
from plugins.raft.sim.violation import Violation
from quartet_raft.core.configuration import number_of


class WithClients(Environment, Protocol):
    """A world and its clients."""

    clients: Sequence[Caller]


def check_end(world: WithClients) -> None:
    """The group must have recovered: one leader whom all members follow, all logs equal, all operations done."""
    if must_recover(world.plan):
        check_recovery(world)
    for client in world.clients:
        client.give_up()
    check_history(world.history)


def must_recover(plan: Plan) -> bool:
    """Whether the group of such a plan promises to be healthy at the end."""
    # Without pre-vote and check-quorum, members that were removed may keep the others from electing anybody for
    # long (thesis §4.2.3); and a node that lacks a rule of safety is judged by its safety.
    is_whole = not plan.rule or rules.rule_named(plan.rule).is_for_progress
    return plan.settle_ms >= 2000 and plan.pre_vote and plan.check_quorum and is_whole


def check_recovery(world: WithClients) -> None:
    """Raises Violation unless the group is healthy now."""
    leader = world.machines[world.leader()].node
    if leader is None:
        raise Violation("Recovery", "nobody leads although all is well again")
    last = leader.log.last_index
    if leader.commit_index != last:
        raise Violation("Recovery", f"leader {leader.id} has {last} entries and committed only {leader.commit_index}")
    configuration = leader.configuration
    if configuration.is_joint:
        raise Violation("Recovery", f"leader {leader.id} does not leave the joint configuration {configuration}")
    if leader.id not in configuration.voters:
        raise Violation("Recovery", f"leader {leader.id} has no vote in {configuration}")
    for member in configuration.members:
        node = world.machines[number_of(member)].node
        if node is not None and node.id == member and (node.leader, node.commit_index) != (leader.id, last):
            raise Violation(
                "Recovery",
                f"node {member} follows {node.leader} up to {node.commit_index}, not {leader.id} up to {last}",
            )
    if not all(client.is_done for client in world.clients):
        raise Violation("Recovery", "a client still has no answer although all is well again")
