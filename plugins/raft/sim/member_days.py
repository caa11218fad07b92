"""Fault schedules with membership changes."""

from plugins.raft.sim.day_parts import all_nodes, any_set, isolate_leader, restarts
from plugins.raft.sim.plan import MS, Fault, FaultKind, Plan
from quartet_raft.core.prng import Prng

K = FaultKind


def members(plan: Plan, prng: Prng) -> tuple[Plan, list[Fault]]:
    """Members come and go while leaders are cut off in the middle of it (Jepsen on RethinkDB 2.2.3)."""
    voters = (2, 3, 4, 4, 5)[prng.below(5)]
    plan = plan._replace(voters=voters, nodes=voters + 1 + prng.below(2), duration_ms=2000, batch=16)
    faults = []
    group = (1 << (voters + 1)) - 2
    at = 300 * MS
    while at < 1900 * MS:
        for _ in range(1 + prng.below(3)):
            group = _next_group(plan, prng, group)
            kind = K.CHANGE_JOINT if prng.chance(300) else K.CHANGE
            faults.append(Fault(at + prng.below(30) * MS, kind, group))
        cut = at + prng.below(40) * MS
        later = cut + (50 + prng.below(500)) * MS
        dice = prng.below(5)
        if dice == 0:
            faults += [Fault(cut, K.CRASH, 0), *restarts(plan, prng, cut)]
        elif dice == 1:
            faults += [Fault(cut, K.SPLIT, any_set(plan, prng)), Fault(later, K.HEAL)]
        elif dice == 2:
            node = 1 + prng.below(plan.nodes)
            faults += [Fault(at - 1, K.SPLIT, 1 << node), Fault(later, K.HEAL)]
        elif dice == 3:
            faults += [Fault(at - 1, K.SPLIT, any_set(plan, prng)), Fault(cut, K.CAMPAIGN, 1 + prng.below(plan.nodes))]
            faults += [Fault(later, K.HEAL)]
        else:
            faults += [Fault(cut, K.TRANSFER, 1 + prng.below(plan.nodes))]
        at += (60 + prng.below(400)) * MS
    return plan, faults


def single_steps(plan: Plan, prng: Prng) -> tuple[Plan, list[Fault]]:
    """One leader adds a node, the next removes another; neither sees the other change (raft-dev, 2015)."""
    plan = plan._replace(voters=4, nodes=5 + prng.below(2), duration_ms=2000, think_ms=200, clients=2, loss=0, batch=16)
    plan = plan._replace(pre_vote=False, check_quorum=False, delay_max_us=500, fsync_max_us=200, late=0)
    faults = []
    at = 350 * MS
    while at < 1900 * MS:
        old = 1 + prng.below(4)
        if prng.chance(500):
            faults += [Fault(at, K.CUT, *pair) for n in range(1, 5) if n != old for pair in ((old, n), (n, old))]
            faults += [Fault(at - 20 * MS, K.CAMPAIGN, old), Fault(at + 1, K.ADD, 5)]
            new = 1 + prng.below(4)
            faults += [Fault(at + 10 * MS, K.CAMPAIGN, new)]
            away = 1 + prng.below(4)
            faults += [Fault(at + 10 * MS + 600 + prng.below(800), K.CUT, new, away)]
            faults += [Fault(at + 12 * MS + prng.below(3 * MS), K.REMOVE, old)]
            meet = at + 25 * MS
            faults += [Fault(meet, K.HEAL), Fault(meet + 1, K.SPLIT, 1 << old | 1 << away | 1 << 5)]
            faults += [Fault(meet + n * 6 * MS, K.CAMPAIGN, old) for n in (1, 2)]
            faults += [Fault(meet + 20 * MS, K.PROPOSE, 0, 1)]
        else:
            mask = any_set(plan, prng)
            outside = [n for n in all_nodes(plan) if not mask >> n & 1]
            faults.append(Fault(at, K.SPLIT, mask))
            faults += [Fault(at + (1 + n) * 100, K.REMOVE, outside[n % len(outside)]) for n in range(len(outside))]
            faults += [Fault(at + 2 * MS + n * 40 * MS, K.CAMPAIGN, n) for n in outside]
        later = at + (60 + prng.below(300)) * MS
        faults.append(Fault(later, K.HEAL))
        at = later + (60 + prng.below(100)) * MS
    return plan, faults


def inherited_changes(plan: Plan, prng: Prng) -> tuple[Plan, list[Fault]]:
    """Leaders change the members and are gone before the change is complete: their successors must complete it."""
    voters = 3 + prng.below(2)
    plan = plan._replace(voters=voters, nodes=voters + 2, duration_ms=6000, pre_vote=True, check_quorum=True)
    plan = plan._replace(loss=300 + prng.below(200), delay_max_us=4000, fsync_max_us=3000, late=0, clients=1)
    faults = []
    group = (1 << (voters + 1)) - 2
    at = 350 * MS
    while at < 5500 * MS:
        if prng.chance(200):
            faults.append(Fault(at, K.DEMOTE, 0))
        else:
            group = _next_group(plan, prng, group)
            faults.append(Fault(at, K.CHANGE_JOINT, group))
        gone = at + (8 + prng.below(40)) * MS
        back = gone + (350 + prng.below(100)) * MS
        if prng.chance(500):
            faults += [Fault(gone, K.CRASH, 0), *[Fault(back, K.RESTART, node) for node in all_nodes(plan)]]
        else:
            faults += [*isolate_leader(plan, gone), Fault(back, K.HEAL)]
        at = back + prng.below(50) * MS
    return plan, faults


def _next_group(plan: Plan, prng: Prng, group: int) -> int:
    """Often one node more or less, sometimes any other group; never fewer than two."""
    changed = group ^ (1 << (1 + prng.below(plan.nodes))) if prng.chance(800) else any_set(plan, prng)
    return changed if changed.bit_count() >= 2 else group
