"""The changes of members that a leader makes by itself: it refills a node that lost its log, and promotes a learner."""

from collections.abc import Callable, Iterable
from typing import Final

from quartet_raft.core.configuration import Configuration, number_of
from quartet_raft.core.node import LEADER, Node
from quartet_raft.core.progress import REPLICATE

CAUGHT_UP: Final = 256
"""A learner that lacks no more entries is up to date: the rest arrives while the change is made."""


def next_change(node: Node, member_at: Callable[[int], int]) -> Configuration | None:
    """The members as they should be next; None when nothing is to be done, or not by this node, or not now.

    `member_at` gives the member that is connected under a number, or 0.
    """
    now = node.configuration
    if node.role is not LEADER or now.is_joint or node.configuration_index > node.commit_index:
        return None
    for member in now.learners:
        peer = node.progress.get(member)
        if peer is not None and peer.state == REPLICATE and peer.match + CAUGHT_UP >= node.log.last_index:
            return _promoted(now, member)
    for number in sorted({number_of(member) for member in now.members}):
        member = member_at(number)
        if member and member not in now.members:
            return with_learner(now, member)
    return None


def without(members: Iterable[int], number: int) -> tuple[int, ...]:
    """The members that have another number."""
    return tuple(member for member in members if number_of(member) != number)


def with_learner(now: Configuration, member: int) -> Configuration:
    """With one learner more, in place of another with its number."""
    return Configuration(now.voters, (), tuple(sorted((*without(now.learners, number_of(member)), member))))


def _promoted(now: Configuration, member: int) -> Configuration:
    """With a learner as a voter, in place of the one with its number."""
    voters = (*without(now.voters, number_of(member)), member)
    return Configuration(tuple(sorted(voters)), (), tuple(other for other in now.learners if other != member))
