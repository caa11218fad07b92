"""Generates a plan from a seed. A "day" is one kind of fault schedule.

Faults that are drawn evenly seldom meet in the way that a certain mistake needs, so each seed first draws a kind of
day, whose faults come in the combinations that public bugs had. `mixed` days draw evenly.
"""

from collections.abc import Callable
from typing import Final

from plugins.raft.sim.day_parts import all_nodes, any_set, isolate_leader, restarts, shuffled
from plugins.raft.sim.member_days import inherited_changes, members, single_steps
from plugins.raft.sim.plan import FAULTS_MAX, MS, NODE_VERSION, Fault, FaultKind, Plan
from quartet_raft.core.prng import Prng

K = FaultKind
LATER: Final = 1 << 40
"""Seeds from here on draw kinds of days that were added later, so that links to earlier seeds keep their runs."""
LOST_DISKS: Final = 2 << 40
"""As many seeds from here on lose a disk, except on the first node version, whose links keep their runs."""


def plan_of(seed: int, rule: str = "", node_version: int = NODE_VERSION) -> Plan:
    """The plan that is drawn from a seed; its faults are in the order of time."""
    prng = Prng(seed * 2 + 1)
    days = DAYS if seed < LATER else LATER_DAYS
    if LOST_DISKS <= seed < 2 * LOST_DISKS and node_version > 1:
        days = (lost_disks,)
    day = days[prng.below(len(days))]
    nodes = (3, 3, 5, 5, 5, 4)[prng.below(6)]
    plan = Plan(
        seed=seed,
        nodes=nodes,
        voters=nodes,
        duration_ms=600 + prng.below(1400),
        clients=1 + prng.below(4),
        keys=1 + prng.below(4),
        think_ms=5 + prng.below(60),
        loss=(0, 0, 10, 50, 150)[prng.below(5)],
        duplicate=(0, 0, 20, 100)[prng.below(4)],
        late=(0, 0, 20, 100)[prng.below(4)],
        delay_max_us=(500, 4000, 4000, 20_000)[prng.below(4)],
        late_max_us=(50_000, 200_000, 1_000_000)[prng.below(3)],
        fsync_max_us=(200, 3000, 3000, 20_000)[prng.below(4)],
        snapshot_every=(0, 0, 8, 25)[prng.below(4)],
        batch=(1, 2, 16, 16)[prng.below(4)],
        window=(1, 2, 8, 8)[prng.below(4)],
        trailing=(0, 4)[prng.below(2)],
        stubborn=prng.below(3),
        pre_vote=not prng.chance(150),
        check_quorum=not prng.chance(100),
        lease_reads=prng.chance(400),
        rule=rule,
        node_version=node_version,
    )
    plan, faults = day(plan, prng)
    plan = plan._replace(lease_reads=plan.lease_reads and plan.check_quorum)
    return plan._replace(faults=tuple(sorted(faults)[:FAULTS_MAX]))


def mixed(plan: Plan, prng: Prng) -> tuple[Plan, list[Fault]]:
    """Anything may happen. At most a minority of the voters has a disk that is damaged for good."""
    faults: list[Fault] = []
    may_be_damaged = (plan.voters - 1) // 2
    for _ in range(prng.below(16)):
        for fault in _trouble(plan, prng, prng.below(plan.duration_ms) * MS):
            if fault.kind == K.BIT_FLIP:
                if not may_be_damaged:
                    continue
                may_be_damaged -= 1
            faults.append(fault)
    return plan, faults


def _trouble(plan: Plan, prng: Prng, at: int) -> list[Fault]:
    """One trouble: what goes wrong, and often what mends it a while later."""
    node = prng.below(plan.nodes + 1)
    other = 1 + prng.below(plan.nodes)
    later = at + (20 + prng.below(400)) * MS
    dice = prng.below(100)
    if dice < 28:
        return [Fault(at, K.CRASH, node), *restarts(plan, prng, at)]
    if dice < 34:
        return [Fault(at + prng.below(10) * MS, K.CRASH, n) for n in all_nodes(plan)] + restarts(plan, prng, at)
    if dice < 54:
        return [Fault(at, K.SPLIT, any_set(plan, prng)), Fault(later, K.HEAL)]
    if dice < 64:
        return [Fault(at, K.CUT, node, other), Fault(later, K.HEAL)]
    if dice < 70:
        return [Fault(at, K.PAUSE, node, 10 + prng.below(500))]
    if dice < 75:
        return [Fault(at, K.SKEW, node, 960 + prng.below(81))]
    if dice < 79:
        return [Fault(at, K.DISK_FULL, other), Fault(later, K.DISK_FREE, other)]
    if dice < 81:
        return [Fault(at, K.BIT_FLIP, other), Fault(at + MS, K.CRASH, other)]
    if dice < 85:
        return [Fault(at, K.SNAPSHOT, other)]
    if dice < 91:
        return [Fault(at, K.TRANSFER, other)]
    if dice < 94:
        return [Fault(at, K.CAMPAIGN, other)]
    if dice < 97:
        return [Fault(at, K.LOSSY, prng.below(400)), Fault(later, K.LOSSY, plan.loss)]
    return [Fault(at, K.SLOW_DISK, other, 5 + prng.below(200)), Fault(later, K.SLOW_DISK, other, 0)]


def figure_8(plan: Plan, prng: Prng) -> tuple[Plan, list[Fault]]:
    """Leaders crash just after they took a command, over and over (paper Figure 8; MIT 6.5840 Figure8)."""
    plan = plan._replace(batch=1 + prng.below(2), duration_ms=2500, voters=5, nodes=5, think_ms=40)
    faults = []
    at = 300 * MS
    while at < 2400 * MS:
        faults += [Fault(at + n * prng.below(3) * MS, K.PROPOSE, 0, n) for n in range(1 + prng.below(3))]
        crash = at + prng.below(12) * MS
        faults.append(Fault(crash, K.CRASH, 0))
        if prng.chance(300):
            faults.append(Fault(at, K.SPLIT, any_set(plan, prng)))
            faults.append(Fault(at + (50 + prng.below(300)) * MS, K.HEAL))
        faults += [
            Fault(crash + (10 + prng.below(400)) * MS, K.RESTART, n) for n in all_nodes(plan) if prng.chance(400)
        ]
        at += (60 + prng.below(300)) * MS
    return plan, faults


def figure_8_exactly(plan: Plan, prng: Prng) -> tuple[Plan, list[Fault]]:
    """The five steps of the paper's Figure 8, with random roles and timing in each run."""
    plan = plan._replace(batch=1, duration_ms=2400, voters=5, nodes=5, think_ms=300, clients=1, snapshot_every=0)
    plan = plan._replace(pre_vote=False, check_quorum=False, delay_max_us=15_000, fsync_max_us=500, loss=0, late=0)
    faults = []
    for at in range(320 * MS, 2000 * MS, 450 * MS):
        order = shuffled(plan, prng)
        s1, s2, s5 = order[0], order[1], order[4]
        faults += [Fault(at, K.CAMPAIGN, s1)]
        # (a) S1 leads and gives an entry to S2 only. (b) It crashes; S5 is elected and keeps its entry for itself.
        cut_off = [n for n in order if n not in (s1, s2)]
        faults += [Fault(at + 70 * MS, K.CUT, s1, n) for n in cut_off]
        faults += [Fault(at + 71 * MS, K.PROPOSE, s1, 1), Fault(at + 100 * MS, K.CRASH, s1)]
        faults += [Fault(at + 100 * MS, K.HEAL), Fault(at + 101 * MS, K.CAMPAIGN, s5)]
        faults += [Fault(at + 104 * MS, K.CUT, s5, n) for n in order if n != s5]
        # (c) S5 crashes, S1 comes back, leads, and gives its entry to a third. (d) It crashes, and S5 comes back.
        faults += [Fault(at + 150 * MS, K.CRASH, s5), Fault(at + 150 * MS, K.HEAL), Fault(at + 150 * MS, K.RESTART, s1)]
        faults += [Fault(at + n * MS, K.CAMPAIGN, s1) for n in (152, 190)]
        # The third's disk is slow, so that its answer for the old entry comes after S1's own entry was cut off from it.
        others = order[2:4]
        cut = at + 228 * MS + prng.below(30 * MS)
        faults += [Fault(at + 212 * MS, K.SLOW_DISK, n, 40) for n in others]
        faults += [Fault(cut, K.CUT, s1, n) for n in others]
        crash = at + 300 * MS
        faults += [Fault(crash, K.SLOW_DISK, n, 0) for n in others]
        faults += [Fault(crash, K.CRASH, s1), Fault(crash, K.HEAL), Fault(crash, K.RESTART, s5)]
        faults += [Fault(crash + n * MS, K.CAMPAIGN, s5) for n in (10, 50)]
        faults += [Fault(crash + 100 * MS, K.RESTART, n) for n in order]
    return plan, faults


def duels(plan: Plan, prng: Prng) -> tuple[Plan, list[Fault]]:
    """Two nodes campaign at once and the voters restart mid-election (paper Figure 2, persistent state)."""
    plan = plan._replace(pre_vote=False, check_quorum=False, fsync_max_us=300, think_ms=60)
    faults = []
    at = 250 * MS
    while at < plan.duration_ms * MS:
        for node in all_nodes(plan):
            if prng.chance(500):
                faults.append(Fault(at + prng.below(6) * MS, K.CAMPAIGN, node))
            if prng.chance(400):
                crash = at + prng.below(8 * MS)
                faults.append(Fault(crash, K.CRASH, node))
                faults.append(Fault(crash + prng.below(3 * MS), K.RESTART, node))
        if prng.chance(500):
            faults.append(Fault(at, K.SPLIT, any_set(plan, prng)))
            faults.append(Fault(at + (5 + prng.below(30)) * MS, K.HEAL))
        at += (30 + prng.below(200)) * MS
    return plan, [*faults, *restarts(plan, prng, at)]


def old_leaders(plan: Plan, prng: Prng) -> tuple[Plan, list[Fault]]:
    """Leaders are isolated or paused while clients still read from them (Jepsen on etcd and Consul, 2014)."""
    clients = plan.voters + 2
    plan = plan._replace(
        clients=clients, stubborn=plan.voters, keys=1, think_ms=4 + prng.below(10), late=plan.late or 50
    )
    plan = plan._replace(check_quorum=prng.chance(500), lease_reads=prng.chance(500), duration_ms=1500)
    faults = []
    at = 300 * MS
    while at < 1400 * MS:
        later = at + (200 + prng.below(400)) * MS
        other = 1 + prng.below(plan.nodes)
        dice = prng.below(4)
        if dice == 0:
            faults += [Fault(at, K.PAUSE, 0, 150 + prng.below(400))]
        elif dice == 1:
            faults += [Fault(at, K.SPLIT, any_set(plan, prng)), Fault(later, K.HEAL)]
        elif dice == 2:
            # Nobody hears the leader, but it hears the others; or the other way round.
            faults += [Fault(at, K.CUT, *((0, n) if prng.chance(800) else (n, 0))) for n in all_nodes(plan)]
            faults += [Fault(later, K.HEAL)]
        else:
            faults += [Fault(at, K.TRANSFER, other), *isolate_leader(plan, at + prng.below(6 * MS))]
            faults += [Fault(later, K.HEAL)]
        at = later + prng.below(100) * MS
    return plan, [*faults, *restarts(plan, prng, at)]


def leases(plan: Plan, prng: Prng) -> tuple[Plan, list[Fault]]:
    """While an isolated leader's lease is still valid, other nodes campaign at once, some just restarted."""
    plan = plan._replace(
        voters=3 + prng.below(2), check_quorum=True, lease_reads=True, duration_ms=1500, loss=0, late=0
    )
    plan = plan._replace(
        nodes=plan.voters, clients=plan.voters + 3, stubborn=plan.voters, keys=1, think_ms=6 + prng.below(12)
    )
    plan = plan._replace(delay_max_us=500 + prng.below(2000), fsync_max_us=300)
    faults = []
    at = 350 * MS
    while at < 1300 * MS:
        other = 1 + prng.below(plan.nodes)
        if prng.chance(400):
            faults += [Fault(at, K.TRANSFER, other), *isolate_leader(plan, at + 200 + prng.below(4 * MS))]
            later = at + 150 * MS
        else:
            faults += isolate_leader(plan, at)
            if prng.chance(600):
                faults += _restarts_soon(plan, prng, at + 1)
            order = 5 + prng.below(10)
            faults += [
                Fault(at + (order + 8 * n) * MS, K.CAMPAIGN, (other + n) % plan.nodes + 1) for n in all_nodes(plan)
            ]
            later = at + 150 * MS
        faults.append(Fault(later, K.HEAL))
        at = later + (100 + prng.below(150)) * MS
    return plan, [*faults, *restarts(plan, prng, at)]


def _restarts_soon(plan: Plan, prng: Prng, at: int) -> list[Fault]:
    """Crash all but the leader, and start them again at once."""
    faults = []
    for node in all_nodes(plan):
        crash = at + prng.below(3 * MS)
        faults += [Fault(crash, K.CRASH_FOLLOWER, node), Fault(crash + prng.below(2 * MS), K.RESTART, node)]
    return faults


def divergence(plan: Plan, prng: Prng) -> tuple[Plan, list[Fault]]:
    """An isolated leader accepts commands that never commit, while the others advance and take snapshots."""
    plan = plan._replace(snapshot_every=2 + prng.below(8), trailing=0, duration_ms=2000, think_ms=10 + prng.below(40))
    plan = plan._replace(check_quorum=prng.chance(300))
    faults = []
    at = 300 * MS
    while at < 1900 * MS:
        count = 1 + prng.below(30)
        if prng.chance(500):
            faults += isolate_leader(plan, at)
            faults += [Fault(at + 1 + n, K.PROPOSE, 0, n) for n in range(count)]
        else:
            faults += [Fault(at, K.SPLIT, any_set(plan, prng))]
            faults += [Fault(at + 1 + n, K.PROPOSE, 1 + prng.below(plan.nodes), n) for n in range(count)]
        later = at + (200 + prng.below(500)) * MS
        faults.append(Fault(later, K.HEAL))
        if prng.chance(300):
            faults += [Fault(later, K.CRASH, 0), *restarts(plan, prng, later)]
        at = later + (50 + prng.below(200)) * MS
    return plan, faults


def late_answers(plan: Plan, prng: Prng) -> tuple[Plan, list[Fault]]:
    """A leader comes back while answers to its earlier term are on their way (Students' Guide, "term confusion")."""
    plan = plan._replace(voters=5, nodes=5, duration_ms=2000, clients=1, think_ms=100, snapshot_every=0, batch=16)
    plan = plan._replace(pre_vote=False, check_quorum=False, loss=0, late=300, late_max_us=400_000)
    plan = plan._replace(window=8, duplicate=0, delay_max_us=500, fsync_max_us=200)
    faults = []
    at = 300 * MS
    while at < 1600 * MS:
        order = shuffled(plan, prng)
        first, second = order[0], order[2]
        # The first leader gives its entries to one follower only; the second, who lacks them, has them cut off there.
        alone = at + 30 * MS
        faults += [Fault(at, K.CAMPAIGN, first)]
        faults += [Fault(alone, K.CUT, first, n) for n in order[2:]]
        faults += [Fault(alone + (1 + n) * MS, K.PROPOSE, first, n) for n in range(12)]
        faults += [Fault(alone + n * MS, K.CAMPAIGN, second) for n in (20, 40)]
        faults += [Fault(alone + 22 * MS, K.HEAL)]
        # The first leads again and reaches the second only: with an old answer taken for new, that is a majority.
        back = alone + (60 + prng.below(20)) * MS
        cut = back + (22 + prng.below(6)) * MS
        faults += [Fault(back + n * MS, K.CAMPAIGN, first) for n in (0, 20)]
        faults += [Fault(cut, K.CUT, first, n) for n in order[1:] if n != second]
        faults += [Fault(cut + n * MS, K.PROPOSE, first, n) for n in range(1, 16)]
        faults += [Fault(cut + (60 + prng.below(120)) * MS, K.HEAL)]
        at = cut + (200 + prng.below(100)) * MS
    return plan, faults


def stalled_disks(plan: Plan, prng: Prng) -> tuple[Plan, list[Fault]]:
    """The leader's disk hangs for long while its network is well."""
    plan = plan._replace(duration_ms=2500, voters=plan.nodes, check_quorum=True, think_ms=20, loss=0, late=0)
    faults = []
    at = 350 * MS
    while at < 1000 * MS:
        faults += [Fault(at, K.SLOW_DISK, 0, 200 + prng.below(3000))]
        at += (600 + prng.below(600)) * MS
    # A write that began just before the healing still takes its whole time.
    return plan._replace(settle_ms=plan.settle_ms + max(fault.b for fault in faults)), faults


def lost_disks(plan: Plan, prng: Prng) -> tuple[Plan, list[Fault]]:
    """While one node is cut off, another loses its disk and the third crashes."""
    plan = plan._replace(nodes=3, voters=3, duration_ms=1500)
    apart, damaged, third = shuffled(plan, prng)
    at = (300 + prng.below(200)) * MS
    loss = at + (20 + prng.below(400)) * MS
    faults = [Fault(at, K.SPLIT, 1 << apart), Fault(loss, K.BIT_FLIP, damaged), Fault(loss + MS, K.CRASH, damaged)]
    faults += [Fault(loss + 2 * MS, K.RESTART, damaged), Fault(loss + 2 * MS, K.HEAL)]
    faults += [Fault(loss + prng.below(50) * MS, K.CRASH, third), Fault(loss + 500 * MS, K.RESTART, third)]
    return plan, faults


Day = Callable[[Plan, Prng], tuple[Plan, list[Fault]]]
DAYS: Final[tuple[Day, ...]] = (
    mixed,
    mixed,
    mixed,
    figure_8,
    figure_8_exactly,
    duels,
    old_leaders,
    leases,
    members,
    single_steps,
    divergence,
    late_answers,
)
LATER_DAYS: Final[tuple[Day, ...]] = (inherited_changes, stalled_disks)
