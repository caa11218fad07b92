"""The wide simulation: it is clean with the shipped code, and finds each repair that is taken out."""

import pytest

from plugins.raft.sim.link import decode_link, encode_link
from plugins.raft.sim.plan import MS, WALL_RIGHT, Fault, FaultKind, Plan
from plugins.raft.sim.shrink import shrink
from plugins.raft.sim.soak import Total, soak
from plugins.raft.sim.wide.days import slow_plan_of, wide_plan_of
from plugins.raft.sim.wide.world import WideWorld
from plugins.raft.sim.world import World
from tests.plugins.raft.sim import without_repairs as without

K = FaultKind
CALM = Plan(
    0,
    3,
    3,
    duration_ms=1000,
    clients=2,
    holders=3,
    watchers=4,
    snapshot_every=6,
    trailing=0,
    is_wide=True,
    lease_clock=2,
)


def on_all(at_ms: int, kind: FaultKind, b: int = 0) -> tuple[Fault, ...]:
    return tuple(Fault(at_ms * MS, kind, node, b) for node in (1, 2, 3))


def day(*faults: Fault, **changes: int) -> Plan:
    return CALM._replace(faults=faults, **changes)


CUT_OFF = (Fault(400 * MS, K.SPLIT, 0b10), Fault(800 * MS, K.HEAL))
OLDER_COPY = (Fault(400 * MS, K.DISK_COPY, 1), Fault(600 * MS, K.DISK_RESTORE, 1))
DAYS = {
    without.CountsOutages: day(*on_all(700, K.PAUSE, 1000), duration_ms=1800, holders=8, check_quorum=False),
    without.WallClockLeases: day(*on_all(700, K.WALL_CLOCK, WALL_RIGHT + 3600)),
    without.LeasesNeverEnd: day(),
    without.LosesCommitTime: day(*on_all(500, K.SLOW_DISK, 120), duration_ms=6000, snapshot_every=0, think_ms=400),
    without.LateReads: day(snapshot_every=0, duration_ms=2000),
    without.LateFollower: day(snapshot_every=0),
    without.WatchSkipsSnapshot: day(*CUT_OFF),
    without.IndexWatchSkipsSnapshot: day(*CUT_OFF, upgrade_ms=2000),
    without.DeletionsLeaveNoTrace: day(history_bytes=0),
    without.TrustsOldSnapshots: day(*CUT_OFF, history_bytes=0),
    without.QuietWatchEnds: day(history_bytes=0),
    without.SnapshotNotFrozen: day(),
    without.NoQuota: day(quota_bytes=900),
    without.DerivedGroupId: day(Fault(500 * MS, K.OTHER_GROUP, 1, 200)),
    without.NoRefill: day(*OLDER_COPY, snapshot_every=0),
}


@pytest.mark.parametrize("world", without.CAUGHT_BY)
@pytest.mark.slow
def test_missing_repair_is_found_and_the_shipped_code_passes(world: type[WideWorld]) -> None:
    plans = (DAYS[world]._replace(seed=seed) for seed in range(20))
    plan = next(plan for plan in plans if world(plan, spec=False).run().violation == without.CAUGHT_BY[world])
    assert WideWorld(plan).run().violation == ""


@pytest.mark.slow
def test_no_seed_breaks_a_promise_and_every_fault_happens() -> None:
    total = Total()
    for plan, outcome in soak(0, 100, is_wide=True):
        total = total.plus(plan, outcome)
    assert [(encode_link(plan), outcome.detail) for plan, outcome in total.failures] == []
    assert dict(total.exercised).keys() >= {
        "compactions at the history's limit",
        "compactions of dropped revisions",
        "dropped changes rebuilt for watchers",
        "empty nodes that became new members",
        "followers sent lost entries again",
        "hung disks",
        "kills during the founding",
        "leases that ran out",
        "messages of another group refused",
        "older copies that became new members",
        "reads answered in time",
        "slow disks",
        "slow links",
        "starved processors",
        "snapshots read after further commands",
        "upgrades of a store with keys",
        "watches across an installed snapshot",
        "watches across dropped revisions",
        "watches told that they are compacted",
        "writes refused at the quota",
    }


def test_lost_disk_returns_as_a_new_voter() -> None:
    world = WideWorld(day(Fault(500 * MS, K.DISK_LOST, 2, 50)))
    assert world.run().violation == ""
    node = world.machines[2].node
    assert node is not None
    assert node.id != 2
    assert node.configuration.voters == (1, 3, node.id)


def test_emptied_node_does_not_join_another_group_that_alone_answers() -> None:
    faults = (Fault(500 * MS, K.SPLIT, 0b100), Fault(500 * MS, K.OTHER_GROUP, 3, 300), Fault(501 * MS, K.DISK_LOST, 1))
    outcome = WideWorld(day(*faults)).run()
    assert outcome.violation == ""
    assert dict(outcome.exercised)["probes answered by another group"] > 0


def test_exception_in_the_store_is_a_violation(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(WideWorld.store_class, "apply", lambda *_: {}["lost"])
    assert WideWorld(CALM).run()[:2] == ("Exception", "KeyError('lost')")


def test_same_seed_gives_the_same_run() -> None:
    assert WideWorld(wide_plan_of(3)).run() == WideWorld(wide_plan_of(3), spec=False).run()


@pytest.mark.parametrize(("draw", "prefix"), [(wide_plan_of, "v2w"), (slow_plan_of, "v2x")])
def test_wide_plans_come_back_from_their_links(draw, prefix: str) -> None:
    for seed in range(200):
        plan = draw(seed)
        assert encode_link(plan) == f"{prefix}{seed}"
        changed = plan._replace(holders=9)
        assert (decode_link(f"{prefix}{seed}"), decode_link(encode_link(changed))) == (plan, changed)


@pytest.mark.parametrize(
    ("link", "released"), [("v2w2", "71acf6907da7b817"), ("v2w20", "f1083b2302f68d28"), ("w3", "8b1bef64f5ddd6e1")]
)
def test_link_has_the_hash_that_release_0_1_2_gave_it(link: str, released: str) -> None:
    assert WideWorld(decode_link(link), spec=False).run()[7].startswith(released)


def test_wide_run_shrinks_to_the_fault_that_matters() -> None:
    cause = Fault(500 * MS, K.OTHER_GROUP, 1, 300)
    plan = day(Fault(300 * MS, K.DISK_HANG, 2, 50), cause, Fault(600 * MS, K.SNAPSHOT, 3))
    assert shrink(plan, lambda one: without.DerivedGroupId(one, spec=False).run().violation, 12).faults == (cause,)


def test_wide_plan_and_its_faults_need_the_wide_world() -> None:
    with pytest.raises(ValueError, match="only in the wide world"):
        World(CALM)
    with pytest.raises(ValueError, match="DISK_LOST needs a wide plan"):
        World(Plan(1, faults=(Fault(0, K.DISK_LOST, 1),)))
