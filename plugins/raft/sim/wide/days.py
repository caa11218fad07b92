"""Draws a wide plan from a seed: a day of `sim.days` with more faults on top, or a day for leases or for founding."""

from typing import Final

from plugins.raft.sim.day_parts import all_nodes, any_set, isolate_leader, restarts
from plugins.raft.sim.days import mixed, plan_of
from plugins.raft.sim.plan import FAULTS_MAX, MS, NODE_VERSION, WALL_RIGHT, Fault, FaultKind, Plan
from quartet_raft.core.prng import Prng

K = FaultKind
LEASES_SETTLE_MS: Final = 3000
"""Time after the healing for refills, and then for the last leases to run out."""


def wide_plan_of(seed: int, rule: str = "", node_version: int = NODE_VERSION) -> Plan:
    """The wide plan that is drawn from a seed; its faults are in the order of time."""
    prng = Prng(seed * 2)
    plan = plan_of(seed, rule, node_version)
    dice = prng.below(10)
    if dice < 5:
        size = (3, 3, 3, 5)[prng.below(4)]
        plan = plan._replace(nodes=size, voters=size, duration_ms=1000 + prng.below(1000), stubborn=prng.below(2))
        plan = plan._replace(clients=2, pre_vote=True, check_quorum=True, lease_reads=False, loss=min(plan.loss, 50))
        plan, faults = (_outages, _outages, mixed, mixed, _founding)[dice](plan, prng)
    else:
        faults = [*plan.faults]
    # A damaged disk is replaced here, so that its machine returns.
    faults = [fault._replace(kind=K.DISK_LOST) if fault.kind == K.BIT_FLIP else fault for fault in faults]
    plan = plan._replace(
        is_wide=True,
        settle_ms=plan.settle_ms + LEASES_SETTLE_MS,
        keys=2 + prng.below(5),
        think_ms=max(plan.think_ms, 10 * plan.clients),
        snapshot_every=max(plan.snapshot_every, 6) if plan.snapshot_every else (0, 15)[prng.below(2)],
        holders=2 if dice < 2 else prng.below(3),
        watchers=1 + prng.below(3),
        upgrade_ms=prng.below(plan.duration_ms) if prng.chance(250) else 0,
        quota_bytes=(900, 1800, 1 << 20, 1 << 20)[prng.below(4)],
        history_bytes=(0, 1500, 5000, 1 << 20)[prng.below(4)],
        log_bytes=(0, 400)[prng.below(2)],
    )
    faults += _clocks(plan, prng)
    if plan.nodes == plan.voters:
        faults += [fault for _ in range(prng.below(4)) for fault in _disk_or_address(plan, prng)]
    return plan._replace(faults=tuple(sorted(faults)[:FAULTS_MAX]))


def slow_plan_of(seed: int, rule: str = "", node_version: int = NODE_VERSION) -> Plan:
    """A wide plan with slow disks, links or processors. Every third has no other fault, and `bounds` times it."""
    prng = Prng(seed * 2 + 1)
    plan = wide_plan_of(seed, rule, node_version)._replace(lease_clock=2)
    is_only_slow = seed % 3 == 0
    if is_only_slow:
        size = (1, 3, 3, 3, 5)[prng.below(5)]
        plan = Plan(seed, size, size, duration_ms=5000, clients=1, think_ms=400, rule=rule, node_version=node_version)
        plan = plan._replace(is_wide=True, holders=1, watchers=1, settle_ms=6000, lease_clock=2)
    faults, chosen = [], 1 + prng.below(7)
    for bit, (kind, ms_max) in enumerate(((K.SLOW_DISK, 250), (K.SLOW_LINK, 50), (K.STARVE, 60))):
        if chosen >> bit & 1:
            at = (500 + prng.below(300) if is_only_slow else prng.below(plan.duration_ms)) * MS
            nodes, ms = all_nodes(plan) if prng.chance(500) else [1 + prng.below(plan.nodes)], 10 + prng.below(ms_max)
            faults += [Fault(at + prng.below(ms * MS), kind, node, ms) for node in nodes]
    return plan._replace(faults=tuple(sorted([*faults, *plan.faults][:FAULTS_MAX])))


def _outages(plan: Plan, prng: Prng) -> tuple[Plan, list[Fault]]:
    """Nobody can renew a lease for longer than it lasts."""
    plan = plan._replace(duration_ms=2500, think_ms=80, check_quorum=prng.chance(700))
    at = (450 + prng.below(400)) * MS
    length_ms = 200 + prng.below(1200)
    later = at + length_ms * MS
    dice = prng.below(5)
    if dice < 2:
        # Without check-quorum, the leader still leads its term after the pause.
        return plan._replace(check_quorum=False), [Fault(at, K.PAUSE, n, length_ms) for n in all_nodes(plan)]
    if dice == 2:
        return plan, [Fault(at, K.CRASH, n) for n in all_nodes(plan)] + restarts(plan, prng, later)
    if dice == 3:
        return plan, [Fault(at, K.CRASH_FOLLOWER, n) for n in all_nodes(plan)] + restarts(plan, prng, later)
    return plan, [*isolate_leader(plan, at), Fault(later, K.HEAL)]


def _founding(plan: Plan, prng: Prng) -> tuple[Plan, list[Fault]]:
    """Machines are killed and cut off while they choose the group's identity."""
    plan = plan._replace(probe_ms=20)
    faults = []
    for _ in range(1 + prng.below(8)):
        at, node = prng.below(150 * MS), 1 + prng.below(plan.nodes)
        later = at + prng.below((30, 400)[prng.below(2)] * MS)
        dice = prng.below(20)
        if dice < 14:
            faults += [Fault(at, K.CRASH, node), Fault(later, K.RESTART, node)]
        elif dice < 19:
            faults += [Fault(at, K.SPLIT, any_set(plan, prng)), Fault(later, K.HEAL)]
        else:
            faults.append(Fault(at, K.DISK_LOST, node, prng.below(50)))
    return plan, faults


def _clocks(plan: Plan, prng: Prng) -> list[Fault]:
    """Wall clocks that are hours off or jump. Monotonic clocks run at any rate, unless reads rely on them."""
    faults = []
    for _ in range(prng.below(6)):
        at, node = prng.below(plan.duration_ms) * MS, prng.below(plan.nodes + 1) * prng.below(2)
        if prng.chance(600):
            offset_s = (prng.below(2 * WALL_RIGHT) - WALL_RIGHT, prng.below(3) - 1)[prng.below(2)]
            faults.append(Fault(at, K.WALL_CLOCK, node, WALL_RIGHT + offset_s))
        else:
            rate = 1010 if plan.lease_reads or prng.chance(400) else 500 + prng.below(1500)
            faults.append(Fault(at, K.SKEW, node, rate))
    return faults


def _disk_or_address(plan: Plan, prng: Prng) -> list[Fault]:
    """A disk hangs, is lost or goes back to an older copy, or an address leads to another group."""
    at, node = (250 + prng.below(plan.duration_ms - 250)) * MS, 1 + prng.below(plan.nodes)
    later = at + (30 + prng.below(400)) * MS
    dice = prng.below(10)
    if dice < 2:
        return [Fault(at, K.DISK_HANG, node * prng.below(2), 50 + prng.below(1500))]
    if dice < 4:
        return [Fault(at, K.DISK_LOST, node * prng.below(2), prng.below(200))]
    if dice < 8:
        restart = [Fault(at + MS, K.CRASH, node), Fault(at + 5 * MS, K.RESTART, node)] if dice == 7 else []
        return [Fault(at, K.DISK_COPY, node), *restart, Fault(later, K.DISK_RESTORE, node)]
    lost = [Fault(at + MS, K.DISK_LOST, node % plan.nodes + 1, 0)] if dice == 9 else []
    return [Fault(at, K.OTHER_GROUP, node, 20 + prng.below(200)), *lost]
