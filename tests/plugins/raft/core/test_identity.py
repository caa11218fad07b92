"""Nodes found groups under random starts, kills, partitions and lost disks; a model of their data judges the result."""

from collections.abc import Callable
from dataclasses import dataclass, field
from itertools import count
from random import Random

import pytest

from quartet_raft.core.identity import (
    Founder,
    Group,
    Newcomer,
    Report,
    Start,
    Wait,
    decide_start,
    decide_upgrade,
    is_same_group,
)

ORIGIN = "origin"
SEEDS = 150
STEPS = 400


@dataclass
class Disk:
    founder: Founder
    group: Group | None = None
    is_first: bool = False
    met: set[int] = field(default_factory=set)
    history: tuple[int, ...] = ()


class World:
    """Probes take several steps, so a node decides on answers that are out of date.

    Raft is reduced to this: a majority of one group's first members extends the longest history among them.
    """

    def __init__(self, seed: int, size: int, draw_id: Callable[[], str] | None = None) -> None:
        self.random = random = Random(seed)
        self.numbers = tuple(range(1, size + 1))
        self.draw = lambda: f"{random.getrandbits(64):x}"
        self.draw_id = draw_id or self.draw
        self.disks = {number: Disk(Founder(self.draw())) for number in self.numbers}
        self.up: set[int] = set()
        self.cut: set[tuple[int, int]] = set()
        self.answers: dict[int, dict[int, Report]] = {number: {} for number in self.numbers}
        self.identities: set[str] = set()
        self.writes = count()

    def reaches(self, one: int, other: int) -> bool:
        return {one, other} <= self.up and (one, other) not in self.cut

    def probe(self, asker: int, other: int) -> None:
        disk = self.disks[other]
        if asker == other or not self.reaches(asker, other):
            return
        if disk.group is None:
            self.answers[asker][other] = Report(Group(ORIGIN, "", ORIGIN), name="", founder=disk.founder)
        else:
            self.answers[asker][other] = Report(disk.group, True, "", self.numbers, asker if asker in disk.met else 0)

    def decide(self, number: int, has_waited: bool) -> None:
        disk, reports = self.disks[number], self.answers[number]
        self.answers[number] = {}
        if number in self.up and disk.group is None:
            node = Newcomer(number, self.numbers, ORIGIN, disk.founder)
            step = decide_start(node, reports, has_waited, self.draw_id())
            if isinstance(step, Wait):
                disk.founder = step.founder
            else:
                disk.group, disk.is_first = step
                self.identities.add(step.group.identity)

    def write(self, leader: int) -> bool:
        group = self.disks[leader].group
        if group is None or not self.disks[leader].is_first:
            return False
        ours = {n: disk for n, disk in self.disks.items() if disk.group and is_same_group(disk.group, group)}
        voters = [n for n, disk in ours.items() if disk.is_first and self.reaches(leader, n)]
        if leader not in voters or len(voters) <= len(self.numbers) // 2:
            return False
        history = (*max((ours[n].history for n in voters), key=len), next(self.writes))
        for number in voters:
            ours[number].met.add(leader)
            ours[leader].met.add(number)
            ours[number].history = history
        assert all(disk.history == history[: len(disk.history)] for disk in ours.values()), "two histories, one group"
        return True

    def kill(self, number: int) -> None:
        self.up.discard(number)
        self.answers[number] = {}

    def misbehave(self, *, loses_disks: bool) -> None:
        random = self.random
        absent = random.sample(self.numbers, random.randrange(len(self.numbers) // 2 + 1))
        for number in self.numbers:
            self.kill(number)
            if loses_disks and random.randrange(3) == 0:
                self.disks[number] = Disk(Founder(self.draw()))
        for _ in range(random.randrange(STEPS)):
            number, other, roll = random.choice(self.numbers), random.choice(self.numbers), random.randrange(100)
            if roll < 12:
                self.up |= {number}.difference(absent)
            elif roll < 16:
                self.kill(number)
            elif roll < 17 and loses_disks:
                self.kill(number)
                self.disks[number] = Disk(Founder(self.draw()))
            elif roll < 22:
                self.cut = {(number, other), *random.sample(sorted(self.cut), len(self.cut) // 2)}
            elif roll < 85:
                # The answers were gathered at the node's last turn.
                self.decide(number, has_waited=random.randrange(3) > 0)
                for other in self.numbers:
                    self.probe(number, other)
            else:
                self.write(number)

    def settle(self, numbers: tuple[int, ...]) -> None:
        """Only these nodes run, and reach each other."""
        for number in self.numbers:
            self.kill(number)
        self.up, self.cut = set(numbers), set()
        for _ in range(12):
            for number in numbers:
                for other in numbers:
                    self.probe(number, other)
                self.decide(number, has_waited=True)


@pytest.mark.parametrize("size", [1, 2, 3, 4, 5])
def test_nodes_that_keep_their_disks_found_exactly_one_group(size: int) -> None:
    for seed in range(SEEDS):
        world = World(seed, size)
        world.misbehave(loses_disks=False)
        world.settle(world.numbers)
        assert len(world.identities) == 1, seed
        assert all(disk.group is not None for disk in world.disks.values()), seed
        assert any(world.write(number) for number in world.numbers), seed


@pytest.mark.parametrize("size", [3, 5])
def test_any_majority_of_the_founders_goes_on_without_the_others(size: int) -> None:
    for seed in range(SEEDS):
        world = World(seed, size)
        world.misbehave(loses_disks=False)
        majority = tuple(sorted(world.random.sample(world.numbers, size // 2 + 1)))
        world.settle(majority)
        disks = [world.disks[number] for number in majority]
        known = [disk.group for disk in disks] + [disk.founder.accepted for disk in disks]
        founders = next((one.founders for one in known if one is not None), ())
        assert founders, seed
        if set(majority) <= dict(founders).keys():
            assert any(world.write(number) for number in majority), seed


def lose_disks(size: int, draw_id: Callable[[], str] | None = None) -> None:
    for seed in range(SEEDS):
        world = World(seed, size, draw_id)
        for _ in range(3):
            world.misbehave(loses_disks=True)


@pytest.mark.parametrize("size", [3, 5])
def test_lost_disks_never_give_one_group_two_histories(size: int) -> None:
    lose_disks(size)


def test_model_finds_two_histories_when_the_id_is_derived_as_in_release_0_1_1() -> None:
    with pytest.raises(AssertionError, match="two histories"):
        lose_disks(3, lambda: ORIGIN)


def test_members_of_an_earlier_version_agree_on_one_identity() -> None:
    members, legacy = (1, 2, 3), Group(ORIGIN, "", ORIGIN)
    for seed in range(SEEDS):
        random = Random(seed)
        founders, groups = {n: Founder(f"token {n}") for n in members}, dict.fromkeys(members, legacy)
        reports: dict[int, dict[int, Report]] = {n: {} for n in members}
        for step in range(STEPS):
            number, other = random.sample(members, 2)
            reports[number][other] = Report(groups[other], True, founder=founders[other])
            if not groups[number].identity:
                found = decide_upgrade(number, legacy, founders[number], members, reports[number], f"id {step}")
                (groups if isinstance(found, Group) else founders)[number] = found
        assert len(set(groups.values())) == 1, seed
        assert groups[1].identity, seed


def test_member_of_an_earlier_version_does_not_take_the_identity_of_a_group_with_the_same_id() -> None:
    production = Report(Group(ORIGIN, "production", ORIGIN, ((1, "a"), (2, "b"), (3, "c"))), True, met=3)
    own = Founder("staging")
    assert decide_upgrade(3, Group(ORIGIN), own, (1, 2, 3), {1: production, 2: production}, "new") == own


def running(identity: str, name: str = "") -> Report:
    return Report(Group(identity, identity, ORIGIN + name), True, name, (1, 2, 3, 4, 5), 5)


@pytest.mark.parametrize(
    ("reports", "joins", "wanted"),
    [
        ({1: running("a"), 2: running("b")}, False, "different groups"),
        ({1: running("a"), 2: running("b"), 3: running("b")}, False, "different groups"),
        ({1: running("a"), 2: running("b"), 3: running("b"), 4: running("b")}, False, "b"),
        ({1: running("a"), 2: running("b"), 3: running("b"), 4: running("b")}, True, "different groups"),
        ({1: running("a", "staging"), 2: running("b"), 3: running("b"), 4: running("b")}, True, "b"),
        ({1: running("a")}, False, "more of the members"),
        ({1: running("a"), 2: running("a")}, True, "more of the members"),
        ({1: running("a", "staging")}, True, "--group 'staging'"),
        ({1: running("a", "staging"), 2: running("a", "staging")}, False, "--group 'staging'"),
    ],
)
def test_empty_node_among_several_groups_joins_only_one_that_is_clearly_its_own(
    reports: dict[int, Report], joins: bool, wanted: str
) -> None:
    step = decide_start(Newcomer(5, (1, 2, 3, 4, 5), ORIGIN, Founder("t"), joins=joins), reports, True, "new")
    if len(wanted) == 1:
        assert step == Start(running(wanted).group, False)
    else:
        assert isinstance(step, Wait)
        assert wanted in step.reason


def test_late_node_is_no_first_member_while_members_outside_its_peers_may_have_met_it() -> None:
    group = Group("id", "id", ORIGIN, ((1, "a"), (2, "b")))
    node = Newcomer(3, (1, 2, 3), ORIGIN, Founder("c"))
    for members, is_first in (((1, 2, 3), True), ((1, 2, 3, 4, 5), False)):
        reports = dict.fromkeys((1, 2), Report(group, True, "", members))
        assert decide_start(node, reports, True, "new") == Start(group, is_first)


def test_empty_majority_founds_no_group_beside_a_recovered_node() -> None:
    nodes = {number: Newcomer(number, (1, 2, 3), ORIGIN, Founder(f"token{number}")) for number in (2, 3)}
    recovered = Report(Group("id", "random", "id"), True, "", (1,))
    for number in (2, 3) * 10:
        other = Report(Group(ORIGIN, "", ORIGIN), name="", founder=nodes[5 - number].founder)
        step = decide_start(nodes[number], {1: recovered, 5 - number: other}, True, "new")
        assert isinstance(step, Wait)
        nodes[number] = nodes[number]._replace(founder=step.founder)
    assert "--join" in step.reason


def test_restored_node_beside_a_running_group_says_how_to_be_refilled() -> None:
    node = Newcomer(3, (1, 2, 3), "backup", Founder("c"), is_restored=True)
    running = Report(Group("id", "id", ORIGIN, ((1, "a"), (2, "b"))), True, "", (1, 2, 3))
    step = decide_start(node, {1: running, 2: running}, True, "new")
    assert isinstance(step, Wait)
    assert "empty folder" in step.reason
