"""Membership changes in a running group: operator requests and the leader's automatic steps.

A new node is a learner first: it is sent the log and has no vote, so that it cannot hold the group up. Once it has
caught up, the leader makes it a voter, in place of the earlier member with its number if there is one. All of that can
be read off the configuration, so that the next leader goes on where one stopped.
"""

from collections.abc import Callable, Iterable
from typing import Any, Final

import trio

from host.api import HostError, OutcomeUnknown
from quartet_raft.core.configuration import Configuration, number_of
from quartet_raft.core.effects import Role
from quartet_raft.core.progress import REPLICATE
from quartet_raft.network.directory import Address, Directory, numbers_in
from quartet_raft.network.transport import TcpTransport
from quartet_raft.requests import NotTaken
from quartet_raft.runner import NodeRunner

POLL_S: Final = 0.1
"""How often a node looks whom it must be connected to, and a leader whether a member can be promoted."""
CHANGE_TIMEOUT_S: Final = 10.0
ANSWER_TIMEOUT_S: Final = 5.0
NON_MEMBER_S: Final = 10.0
"""How long a node keeps a connection that it opened to answer a node outside its list of members."""
REJOIN_HINT: Final = "To add it again, delete its folder and start it with --join"
CAUGHT_UP: Final = 256
"""A learner that lacks no more entries is up to date: the rest arrives while the change is made."""


class MembershipError(HostError):
    """The members stay as they are, for the reason that is said. `type` names it."""

    def __init__(self, text: str, type: str) -> None:
        super().__init__(text)
        self.type = type


class Members:
    """The members as one node knows them. `run` first."""

    def __init__(
        self,
        runner: NodeRunner,
        transport: TcpTransport,
        directory: Directory,
        log: Callable[[str], None],
        removed: Callable[[str], None],
    ) -> None:
        self._runner = runner
        self._transport = transport
        self._directory = directory
        self._log = log
        self._removed = removed
        self._invited: set[int] = set()

    async def run(self) -> None:
        """Maintain the required connections and, while this node leads, complete pending changes."""
        while True:
            if self._is_removed():
                self._removed(f"node {self._directory.number} was removed from the group. {REJOIN_HINT}")
            self._connect()
            change = self._next_change()
            if change is not None:
                await self._make(change)
            await trio.sleep(POLL_S)

    def _is_removed(self) -> bool:
        """Whether this node was a member and is none any more. One that is being refilled reads old members, too."""
        node, directory = self._runner.node, self._directory
        if node.configuration_index > node.commit_index:
            return False
        is_member = node.id in node.configuration.members
        directory.was_member = directory.was_member or is_member
        return directory.was_member and not is_member

    def _connect(self) -> None:
        """Keep connections to all members; a node that has no group yet, to everybody that it knows.

        A node that is behind has an old list of members. It must still answer a new leader or candidate (thesis §4.1).
        """
        directory, transport, node = self._directory, self._transport, self._runner.node
        wanted = set(numbers_in(node.configuration)) | self._invited or set(directory.peers)
        since_s = trio.current_time() - NON_MEMBER_S
        wanted |= {number for number, at_s in transport.unknown_at_s.items() if at_s > since_s}
        if node.leader:
            wanted.add(number_of(node.leader))
        for number in transport.numbers:
            if number not in wanted:
                transport.drop(number)
        for number in wanted:
            if number != directory.number and number in directory.peers:
                transport.keep(number, directory.peers[number].address)

    def all_upgraded(self) -> bool:
        """Whether all members know the commands that the first release did not have."""
        peers = self._directory.peers
        return all(number in peers and peers[number].member for number in numbers_in(self._runner.node.configuration))

    def all_current(self) -> bool:
        """Whether no member runs a version from before revisions and leases."""
        return True

    # --- What the leader does by itself

    def _next_change(self) -> Configuration | None:
        """The members as they should be next; None when nothing is to be done, or not by this node, or not now."""
        node = self._runner.node
        now = node.configuration
        if node.role is not Role.LEADER or now.is_joint or node.configuration_index > node.commit_index:
            return None
        for member in now.learners:
            peer = node.progress.get(member)
            if peer is not None and peer.state == REPLICATE and peer.match + CAUGHT_UP >= node.log.last_index:
                return _promoted(now, member)
        for number in numbers_in(now):
            member = self._transport.member_at(number)
            if member and member not in now.members:
                self._log(f"node {number} comes back without its log: it is refilled before it may vote again")
                return _with_learner(now, member)
        return None

    async def _make(self, change: Configuration) -> None:
        try:
            await self._runner.change_members(change.voters, change.learners, CHANGE_TIMEOUT_S)
        except (NotTaken, OutcomeUnknown):
            return  # another leader, or this one a little later, sees that it is still to be done

    # --- What an operator asks for

    def describe(self) -> list[dict[str, Any]]:
        """The members, for a person."""
        node, directory = self._runner.node, self._directory
        now = node.configuration
        connected = self._transport.connected()
        found = []
        for member in now.members:
            number = number_of(member)
            peer, progress = directory.peers.get(number), node.progress.get(member)
            found.append(
                {
                    "id": number,
                    "role": _role(now, member),
                    "is_leader": member == node.leader,
                    "address": peer.address if peer is not None else "",
                    "url": peer.url if peer is not None else "",
                    "is_connected": member == node.id
                    or (connected.get(number, False) and self._transport.member_at(number) == member),
                    "behind": None if progress is None else max(0, node.log.last_index - progress.match),
                }
            )
        return found

    async def add(self, number: int, address: Address) -> None:
        """Make the node at `address` a learner; it becomes a voter by itself. For a known number it replaces that node.

        Raises MembershipError, NotTaken, OutcomeUnknown.
        """
        self._must_lead()
        node, transport = self._runner.node, self._transport
        here = transport.member_at(number)
        known = self._directory.peers.get(number)
        if number == self._directory.number or (here in node.configuration.members and here):
            if known is not None and known.address == str(address):
                return
            raise MembershipError(f"node {number} is a member and running; remove it first", "is-running")
        self._directory.learn(number, str(address))
        self._invited.add(number)
        try:
            self._connect()
            with trio.move_on_after(ANSWER_TIMEOUT_S):
                while not transport.member_at(number):  # noqa: ASYNC110
                    await trio.sleep(POLL_S / 2)
            member = transport.member_at(number)
            if not member:
                raise MembershipError(
                    f"no node {number} answers at {address}: start it with --id {number} --join", "no-answer"
                )
            now = node.configuration
            if member not in now.members:
                change = _with_learner(now, member)
                await self._runner.change_members(change.voters, change.learners, CHANGE_TIMEOUT_S)
        finally:
            self._invited.discard(number)

    async def remove(self, number: int) -> None:
        """Remove a member. Raises MembershipError, NotTaken, OutcomeUnknown."""
        self._must_lead()
        now = self._runner.node.configuration
        voters, learners = _without(now.voters, number), _without(now.learners, number)
        if (voters, learners) == (now.voters, now.learners):
            raise MembershipError(f"node {number} is not a member", "no-member")
        if not voters:
            raise MembershipError(f"node {number} is the only voter", "last-voter")
        there = [
            member for member in voters if member in (self._runner.id, self._transport.member_at(number_of(member)))
        ]
        if len(there) <= len(voters) // 2:
            text = f"only {len(there)} of the {len(voters)} voters that would be left can be reached"
            raise MembershipError(f"{text}: the group would stop", "no-majority")
        await self._runner.change_members(voters, learners, CHANGE_TIMEOUT_S)

    def _must_lead(self) -> None:
        node = self._runner.node
        if node.role is not Role.LEADER:
            raise NotTaken("not-leader" if node.leader else "no-leader", node.leader)


def _role(now: Configuration, member: int) -> str:
    """A member's role: learner or voter or, during joint consensus, possibly joining or leaving."""
    if member in now.learners:
        return "learner"
    if not now.is_joint:
        return "voter"
    return "leaving" if member not in now.voters else "voter" if member in now.outgoing else "joining"


def _without(members: Iterable[int], number: int) -> tuple[int, ...]:
    return tuple(member for member in members if number_of(member) != number)


def _with_learner(now: Configuration, member: int) -> Configuration:
    """With one learner more, in place of another with its number."""
    return Configuration(now.voters, (), tuple(sorted((*_without(now.learners, number_of(member)), member))))


def _promoted(now: Configuration, member: int) -> Configuration:
    """With a learner as a voter, in place of the one with its number."""
    voters = (*_without(now.voters, number_of(member)), member)
    return Configuration(tuple(sorted(voters)), (), tuple(other for other in now.learners if other != member))
