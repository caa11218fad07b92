"""Keeps the addresses of a running node's peers current. The group's list outranks `--peers`.

A member announces its own address whenever it connects. A node that has missed that, because it was down, hears the
address from any other member. The later `Sighting` decides between two addresses.
"""

from collections.abc import Callable, Iterable
from typing import Final

import trio

from quartet_raft.core.configuration import number_of
from quartet_raft.core.node import Node
from quartet_raft.network.directory import Directory, Sighting, numbers_in
from quartet_raft.network.handshake import Greeting, Welcome
from quartet_raft.network.options import NodeOptions
from quartet_raft.network.probing import Contact, Survey, contacts_of, find_group, learn_addresses
from quartet_raft.network.transport import TcpTransport

POLL_S: Final = 0.1
SEARCH_PAUSE_S: Final = 1.0
"""The pause between two searches for the group, while a member or the leader is missing."""
ANSWER_S: Final = 3.0
"""How long a search waits for an answer. Nothing waits for the search, so it leaves time for a slow link."""
LEADERLESS_SEARCHES_MIN: Final = 3
"""So many searches in a row must find no leader. A single one may have met an election."""


class Addresses:
    """One node's part. `run` first. `changed` is called when the directory has something new to save."""

    def __init__(
        self,
        options: NodeOptions,
        directory: Directory,
        node: Node,
        transport: TcpTransport,
        changed: Callable[[], None],
    ) -> None:
        self._options = options
        self._directory = directory
        self._node = node
        self._transport = transport
        self._changed = changed
        self._survey = Survey(options)
        self._leaderless_searches = 0
        self.detours: dict[int, str] = {}
        """By number, an address of `--peers` to call while the group is nowhere found. Its refusal says why."""

    async def run(self) -> None:
        """Search for missing members, and record where the others are, until cancelled."""
        async with trio.open_nursery() as nursery:
            nursery.start_soon(self._record_sightings)
            while True:
                await trio.sleep(SEARCH_PAUSE_S)
                self._survey = await self._search()
                self._choose_detours()
                self._leaderless_searches = self._leaderless_searches + 1 if self._finds_no_leader() else 0

    def learn(self, tellers: Iterable[Greeting | Welcome]) -> None:
        """Take the addresses that nodes of this group tell. A member that is connected keeps its address."""
        if learn_addresses(self._directory, tellers, skip=self._connected()):
            self._changed()

    def is_group_leaderless(self) -> bool:
        """Whether the group has had no leader for longer than an election takes, as far as its members say."""
        return self._leaderless_searches >= LEADERLESS_SEARCHES_MIN

    def _finds_no_leader(self) -> bool:
        """Whether the last search has reached the group, and nothing suggests that the group has a leader."""
        answers = self._survey.answers_of(self._directory.own_group)
        if not answers or self._transport.refusals():
            return False
        return all(answer.has_leader is False for answer in answers)

    def why_silent(self, number: int) -> str:
        """A sentence about a member that is not connected."""
        address = self._directory.peers[number].address
        silence = self._survey.silences.get(Contact(number, address))
        sentence = f"it does not run at {address}, or cannot be reached"
        return sentence if silence is None else f"{sentence}: {silence.reason}"

    async def _search(self) -> Survey:
        missing = set(numbers_in(self._node.configuration)).difference(self._connected(), [self._options.id])
        if self._node.leader and not missing:
            return Survey(self._options)
        survey = await find_group(self._options, self._directory, ANSWER_S)
        self.learn(survey.answers_of(self._directory.own_group))
        return survey

    def _choose_detours(self) -> None:
        survey = self._survey
        self.detours.clear()
        if self._connected() or survey.answers_of(self._directory.own_group):
            return
        for contact in contacts_of(self._options.peers):
            silence = survey.silences.get(contact)
            if contact in survey.answers or (silence is not None and silence.is_refusal):
                self.detours[contact.number] = contact.address

    def _connected(self) -> dict[int, int]:
        """By number, the members to which this node has a connection."""
        members = self._node.configuration.members
        return {number_of(one): one for one in members if self._transport.member_at(number_of(one)) == one}

    async def _record_sightings(self) -> None:
        """Record a node that has become a member since it connected. Its greeting could not say so yet."""
        directory = self._directory
        while True:
            await trio.sleep(POLL_S)
            for number, member in self._connected().items():
                seen = directory.sightings.get(number)
                route = self._transport.route(member)
                if route is None or number in self.detours or (seen is not None and seen.member == member):
                    continue
                address, _ = route
                starts = directory.peer_starts.get(number, 0) if directory.peers[number].member == member else 0
                directory.sightings[number] = Sighting(address, member, starts, self._node.configuration_index)
                self._changed()


def note_on_peers(options: NodeOptions, directory: Directory, members: tuple[int, ...]) -> str:
    """Where `--peers` contradicts the group's list, and what to do about it; "" if it does not."""
    sentences = []
    for number, address in sorted(options.peers.items()):
        if number == options.id or not members:
            continue
        known = directory.peers.get(number)
        if number not in members:
            sentences.append(
                f"--peers names node {number}, which is not a member, and the list of peers changes no members: "
                f"run `quartet raft member add {number} {address}`, or take the node out of --peers"
            )
        elif known is not None and known.address != str(address):
            sentences.append(f"--peers has node {number} at {address}, but the group knows it at {known.address}")
    return "; ".join(sentences)
