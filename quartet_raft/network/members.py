"""Membership changes in a running group: operator requests and the leader's automatic steps.

A new node is a learner first: it is sent the log and has no vote, so that it cannot hold the group up. Once it has
caught up, the leader makes it a voter, in place of the earlier member with its number if there is one. All of that can
be read off the configuration, so that the next leader goes on where one stopped.
"""

from collections.abc import Awaitable, Callable, Mapping
from typing import Any, Final

import trio

from host.api import HostError, OutcomeUnknown
from quartet_raft.core.configuration import Configuration, number_of
from quartet_raft.core.effects import Role
from quartet_raft.core.refill import next_change, with_learner, without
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
REJOIN_HINT: Final = "To add it again, rename its folder and start it with --join"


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
        why_not_add: Callable[[int, Address], Awaitable[str]],
        left: Callable[[int], None],
        detours: Mapping[int, str],
    ) -> None:
        """`why_not_add` checks a node at an address.

        `left` ends a member's connections, so that it greets again. It is called when a removal is committed.
        `detours` has, by number, the addresses to call in place of the directory's.
        """
        self._detours = detours
        self._left = left
        self._seen_members: set[int] = set()
        self._runner = runner
        self._transport = transport
        self._directory = directory
        self._log = log
        self._removed = removed
        self._why_not_add = why_not_add
        self._invited: set[int] = set()

    async def run(self) -> None:
        """Maintain the required connections and, while this node leads, complete pending changes."""
        # A task starts even if the node has just been stopped, and the transport may have ended by then.
        await trio.lowlevel.checkpoint_if_cancelled()
        while True:
            if self._is_removed():
                self._removed(f"node {self._directory.number} was removed from the group. {REJOIN_HINT}")
            self._note_joiners()
            self._note_leavers()
            self.connect()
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

    def _note_joiners(self) -> None:
        """Make a new member tell its address again, if another node with its number has greeted since."""
        for member in set(self._runner.node.configuration.members) - self._seen_members:
            known = self._directory.peers.get(number_of(member))
            if known is not None and known.member not in (0, member):
                self._left(member)
            self._seen_members.add(member)

    def _note_leavers(self) -> None:
        node = self._runner.node
        if node.configuration_index > node.commit_index:
            return
        for member in self._seen_members.difference(node.configuration.members):
            self._left(member)
            self._seen_members.remove(member)

    def connect(self) -> None:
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
                transport.keep(number, self._detours.get(number) or directory.peers[number].address)

    # --- What the leader does by itself

    def _next_change(self) -> Configuration | None:
        """The members as they should be next; None when nothing is to be done, or not by this node, or not now."""
        node = self._runner.node
        change = next_change(node, self._transport.member_at)
        for member in set(change.learners if change is not None else ()).difference(node.configuration.members):
            self._log(f"node {number_of(member)} comes back without its log: it is refilled before it may vote again")
        return change

    async def _make(self, change: Configuration) -> None:
        try:
            await self._runner.change_members(change.voters, change.learners, CHANGE_TIMEOUT_S)
        except NotTaken, OutcomeUnknown:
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
        if reason := await self._why_not_add(number, address):
            raise MembershipError(reason, "other-group")
        self._directory.learn(number, str(address))
        member = 0
        self._invited.add(number)
        try:
            self.connect()
            with trio.move_on_after(ANSWER_TIMEOUT_S):
                while not transport.member_at(number):  # noqa: ASYNC110
                    await trio.sleep(POLL_S / 2)
            member = transport.member_at(number)
            if not member and (refusal := transport.refusals().get(number)):
                raise MembershipError(f"node {number} at {address} cannot be added: {refusal}", "no-answer")
            if not member:
                raise MembershipError(
                    f"no node {number} answers at {address}: start it with --id {number} --join", "no-answer"
                )
            now = node.configuration
            if member not in now.members:
                change = with_learner(now, member)
                await self._runner.change_members(change.voters, change.learners, CHANGE_TIMEOUT_S)
        finally:
            self._invited.discard(number)
            if not member and known is not None:
                self._directory.learn(number, known.address)

    async def remove(self, number: int) -> None:
        """Remove a member. Raises MembershipError, NotTaken, OutcomeUnknown."""
        self._must_lead()
        now = self._runner.node.configuration
        voters, learners = without(now.voters, number), without(now.learners, number)
        if (voters, learners) == (now.voters, now.learners):
            raise MembershipError(f"node {number} is not a member", "no-member")
        if not voters:
            raise MembershipError(f"node {number} is the only voter: add another node first", "last-voter")
        there = [
            member for member in voters if member in (self._runner.id, self._transport.member_at(number_of(member)))
        ]
        if len(there) <= len(voters) // 2:
            text = f"only {len(there)} of the {len(voters)} voters that would be left can be reached"
            advice = "Start or remove the members that are down first"
            raise MembershipError(f"{text}: the group would stop. {advice}", "no-majority")
        # The member may have joined since `run` last looked.
        self._seen_members.update(now.members)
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
