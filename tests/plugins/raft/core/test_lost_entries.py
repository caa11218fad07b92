"""Nodes whose disks went back to an older copy: a follower is refilled, and a contradicted node withdraws."""

import pytest

from plugins.raft.sim.first_node import FirstNode
from quartet_raft.core.effects import Refused, Role
from quartet_raft.core.inputs import Campaign, Propose, Read, Tick
from quartet_raft.core.messages import COMMAND, AppendEntries, AppendResponse, Entry, InstallSnapshot, Message, Snapshot
from quartet_raft.core.node import Contradiction, Durable, Loss, Node
from quartet_raft.core.prng import Prng
from quartet_raft.core.settings import Settings
from tests.plugins.raft.core.group_kit import FIRST, Group


def disk(*terms: int) -> Durable:
    entries = tuple(Entry(index, term, COMMAND, b"x") for index, term in enumerate(terms, 1))
    return Durable(max(terms, default=0), 0, FIRST.snapshot, entries)


def with_six_entries(node_class: type[Node] = Node) -> Group:
    group = Group(node_class=node_class)
    group.feed(1, Campaign())
    for request in range(5):
        group.feed(1, Propose(((request, b"x"),)))
    group.heartbeat()
    return group


@pytest.mark.parametrize("kept", [0, 1, 5])
@pytest.mark.parametrize("is_busy", [False, True])
def test_follower_from_an_older_copy_catches_up_within_two_heartbeats(kept: int, is_busy: bool) -> None:
    group = with_six_entries()
    group.start(2, disk(*[1] * kept))
    for request in (10, 11):
        if is_busy:
            group.feed(1, Propose(((request, b"x"),)))
        group.heartbeat()
    assert group.nodes[2].last_applied == group.nodes[1].log.last_index
    assert group.nodes[1].losses == {2: Loss(6, kept)}


def test_released_node_shows_the_busy_loop() -> None:
    group = with_six_entries(FirstNode)
    group.start(2, disk(1))
    with pytest.raises(AssertionError, match="busy loop"):
        group.feed(1, Propose(((10, b"x"),)))


def test_rejection_from_before_the_acknowledgement_is_no_loss() -> None:
    group = with_six_entries()
    leader = group.nodes[1]
    group.feed(1, Propose(((10, b"x"),)))
    for index, hint in ((3, 1), (7, 6), (8, 2)):
        assert leader.handle(group.now, AppendResponse(1, 2, 1, False, index, hint, 1, leader.reads.number)).send == ()
    assert (leader.progress[2].match, leader.losses) == (7, {})


@pytest.mark.parametrize("kept", [0, 2, 5])
@pytest.mark.parametrize("loses_first_probe", [False, True])
def test_node_whose_committed_entries_the_leader_lacks_withdraws(kept: int, loses_first_probe: bool) -> None:
    group = with_six_entries()
    for number in (1, 2):
        group.start(number, Durable(1, 0, FIRST.snapshot, disk(*[1] * kept).entries))
    group.cut = {3} if loses_first_probe else set()
    group.feed(1, Campaign())
    group.cut = set()
    group.heartbeat()
    leader, witness = group.nodes[1], group.nodes[3]
    assert leader.role is Role.LEADER
    assert witness.contradiction == Contradiction(kept + 1, 1)
    assert leader.progress[3].match <= kept
    assert witness.handle(group.now, Read(9, False)).answers == (Refused(0, "no-leader", (9,)),)
    assert witness.handle(group.now, Campaign()).send == ()


def test_acknowledgement_beyond_the_leaders_log_commits_nothing() -> None:
    group = with_six_entries()
    for number in (1, 2):
        group.start(number, FIRST)
    # Node 1 leads term 1 a second time, so node 3 sees no contradiction and acknowledges all that it has committed.
    group.sent.clear()
    group.feed(1, Campaign())
    leader = group.nodes[1]
    assert (leader.term, leader.log.last_index) == (1, 1)
    assert [one.index for one in group.sent if type(one) is AppendResponse and one.sender == 3] == [6]

    group.cut = {2, 3}
    group.feed(1, Propose(((10, b"only on the leader"),)))
    assert (leader.log.last_index, leader.commit_index) == (2, 1)


@pytest.mark.parametrize(
    "message",
    [AppendEntries(3, 1, 2, 4, 3, 0, 1, ()), InstallSnapshot(3, 1, 2, 4, 3, 0, True, b"", b"")],
)
def test_contradiction_shows_in_compacted_entries(message: Message) -> None:
    node = Node(2, Settings(), Durable(2, 0, Snapshot(9, 2, FIRST.snapshot.configuration, b"")), Prng(1), 0)
    assert node.handle(0, message).send == ()
    assert node.contradiction == Contradiction(4, 1)


@pytest.mark.parametrize(("place", "applied"), [((2, 1), 2), ((3, 1), 0), ((4, 2), 0), ((0, 0), 0)])
def test_node_applies_the_recalled_commit_only_if_its_log_has_that_entry(place: tuple[int, int], applied: int) -> None:
    node = Node(2, Settings(), disk(1, 1, 2), Prng(1), 0)
    node.recall_commit(*place)
    assert len(node.handle(0, Tick()).apply) == applied
