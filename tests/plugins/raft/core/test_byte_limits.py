"""What a node holds and sends is limited in bytes, however large the entries are and however long a disk hangs."""

import random

import pytest

from quartet_raft.core.effects import Accepted, Refused
from quartet_raft.core.inputs import Campaign, Persisted, Propose, Read, SnapshotTaken
from quartet_raft.core.messages import COMMAND, AppendEntries, AppendResponse, Entry, ReadIndexResponse
from quartet_raft.core.node import Node
from quartet_raft.core.progress import SNAPSHOT
from quartet_raft.core.settings import Settings
from quartet_raft.core.sized_log import SizedLog
from tests.plugins.raft.core.group_kit import Group

MIB = bytes(1024 * 1024)


def led() -> Group:
    group = Group()
    group.feed(1, Campaign())
    return group


def write(group: Group, count: int) -> None:
    for request in range(count):
        group.feed(1, Propose(((request, MIB),)))


def test_sizes_equal_the_sums_after_any_changes() -> None:
    rng, log = random.Random(1), SizedLog(0, 0, (Entry(1, 1, COMMAND, b"abc"),))
    for _ in range(3000):
        index, choice = rng.randint(log.start_index, log.last_index), rng.random()
        if choice < 0.05:
            log.compact(index)
        elif choice < 0.1:
            log.truncate(index + 1)
        elif choice < 0.11:
            log.reset(index + 5, 1)
        elif choice < 0.3:
            indexes = range(log.last_index + 1, log.last_index + rng.randint(1, 4))
            log.extend([Entry(at, 1, COMMAND, bytes(rng.randrange(9))) for at in indexes])
        else:
            log.append(Entry(log.last_index + 1, 1, COMMAND, bytes(rng.randrange(9))))
        sizes = {entry.index: len(entry.data) for entry in log.between(log.start_index + 1, log.last_index)}
        after, last = rng.randint(0, log.last_index + 2), rng.randint(0, log.last_index + 2)
        assert log.bytes_between(after, last) == sum(size for at, size in sizes.items() if after < at <= last)
        fitting = [at for at in range(log.start_index, log.last_index + 1) if log.bytes_between(at, 1 << 60) <= 20]
        assert log.reach_back(log.last_index, 20) == fitting[0]


def test_oversized_command_is_refused_alone() -> None:
    answers = led().nodes[1].handle(0, Propose(((1, b"a"), (2, MIB + b"!"), (3, b"b")))).answers
    assert answers == (Refused(0, "too-large", (2,)), Accepted(2, 1, (1, 3)))


def test_silent_peer_is_sent_a_limited_window() -> None:
    group = led()
    group.cut = {3}
    write(group, 30)
    sent = [entry for m in group.sent if type(m) is AppendEntries and m.to == 3 for entry in m.entries]
    assert sum(len(entry.data) for entry in sent) == Node.inflight_bytes_max


def test_snapshot_keeps_few_large_entries() -> None:
    group = led()
    write(group, 30)
    group.feed(1, SnapshotTaken(31, b"state"))
    assert group.nodes[1].log.bytes_between(0, 31) == Node.trailing_bytes_max


@pytest.mark.parametrize(("count", "is_kept"), [(100, True), (130, False)])
def test_peer_that_receives_a_snapshot_keeps_a_limited_log(count: int, is_kept: bool) -> None:
    group = led()
    leader = group.nodes[1]
    group.cut = {3}
    write(group, 30)
    group.feed(1, SnapshotTaken(31, b"state"))
    group.heartbeat()
    assert leader.progress[3].state == SNAPSHOT
    write(group, count)
    group.feed(1, SnapshotTaken(31 + count, b"state"))
    assert leader.log.start_index == (31 if is_kept else 31 + count - 4)


def test_leader_with_a_hung_disk_refuses_commands_although_they_would_commit() -> None:
    leader = led().nodes[1]
    for request in range(100):
        answers = leader.handle(0, Propose(((request, MIB),))).answers
        for peer in (2, 3):
            leader.handle(0, AppendResponse(1, peer, 1, True, leader.log.last_index, 0, 0, 1))
    assert answers == (Refused(0, "overloaded", (99,)),)
    assert leader.log.bytes_between(0, leader.commit_index) == Settings().uncommitted_bytes_max + len(MIB)


@pytest.mark.slow
def test_follower_with_a_hung_disk_keeps_one_answer_and_limited_reads() -> None:
    follower = led().nodes[2]
    follower.handle(0, AppendEntries(1, 1, 2, 1, 1, 1, 1, (Entry(2, 1, COMMAND, b"x"),)))
    for round_ in range(2, 100):
        follower.handle(0, AppendEntries(1, 1, 2, 2, 1, 2, round_, ()))
    for request in range(Settings().reads_max):
        (asked,) = follower.handle(0, Read(request, False)).send
        follower.handle(0, ReadIndexResponse(1, 1, 2, asked.nonce, 2))
    assert follower.handle(0, Read(-1, False)).answers == (Refused(1, "overloaded", (-1,)),)
    assert follower.handle(0, Persisted(follower.token)).send == (AppendResponse(1, 2, 1, True, 2, 0, 0, 99),)
