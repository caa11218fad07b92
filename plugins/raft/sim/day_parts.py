"""Shared parts of fault schedules. Each call draws its random numbers in a fixed order."""

from plugins.raft.sim.plan import MS, Fault, FaultKind, Plan
from quartet_raft.core.prng import Prng

K = FaultKind


def all_nodes(plan: Plan) -> range:
    """The numbers of all nodes."""
    return range(1, plan.nodes + 1)


def shuffled(plan: Plan, prng: Prng) -> list[int]:
    """All nodes, in any order."""
    order = list(all_nodes(plan))
    for place in range(len(order) - 1, 0, -1):
        other = prng.below(place + 1)
        order[place], order[other] = order[other], order[place]
    return order


def any_set(plan: Plan, prng: Prng) -> int:
    """Any set of nodes but none and all."""
    return (1 + prng.below((1 << plan.nodes) - 2)) << 1 if plan.nodes > 1 else 2


def restarts(plan: Plan, prng: Prng, at: int) -> list[Fault]:
    """Restart all stopped nodes, each at its own time."""
    return [Fault(at + (5 + prng.below(300)) * MS, K.RESTART, n) for n in all_nodes(plan)]


def isolate_leader(plan: Plan, at: int) -> list[Fault]:
    """Cut the leader off from everybody, in both directions."""
    return [fault for n in all_nodes(plan) for fault in (Fault(at, K.CUT, 0, n), Fault(at, K.CUT, n, 0))]
