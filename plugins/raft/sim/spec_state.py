"""The variables of the specification: what `spec` keeps of each server."""

from collections.abc import Iterable
from dataclasses import dataclass, field
from typing import Final

from quartet_raft.core.configuration import Configuration, decode_configuration
from quartet_raft.core.effects import Role
from quartet_raft.core.messages import CONFIGURATION, Entry
from quartet_raft.core.node import CANDIDATE as CANDIDATE_ROLE
from quartet_raft.core.node import LEADER as LEADER_ROLE
from quartet_raft.core.node import Node

FOLLOWER: Final = "Follower"
CANDIDATE: Final = "Candidate"
LEADER: Final = "Leader"
STATES: Final = {
    Role.FOLLOWER: FOLLOWER,
    Role.PRECANDIDATE: FOLLOWER,
    Role.CANDIDATE: CANDIDATE,
    Role.LEADER: LEADER,
}
UNKNOWN: Final = -1


class Terms:
    """The terms of a log's entries, by index from 1. Those before `start` are not known: a snapshot has taken them."""

    __slots__ = ("items", "last", "length", "start", "start_term")

    def __init__(self, start: int = 0, start_term: int = 0, items: Iterable[int] = ()) -> None:
        self.start = start
        self.start_term = start_term
        self.items = list(items)
        self.length = start + len(self.items)
        """Len(log): the index of the last entry."""
        self.last = self.at(self.length)
        """LastTerm(log)."""

    def __len__(self) -> int:
        return self.length

    def at(self, index: int) -> int:
        """The term of an entry that is there; UNKNOWN before `start`."""
        place = index - self.start
        return self.items[place - 1] if place > 0 else self.start_term if place == 0 else UNKNOWN

    def append(self, term: int) -> None:
        """One entry more."""
        self.items.append(term)
        self.length += 1
        self.last = term

    def truncate(self, length: int) -> None:
        """Remove the entries beyond `length`."""
        del self.items[max(0, length - self.start) :]
        self.length = self.start + len(self.items)
        self.last = self.at(self.length)

    def upto(self, index: int, term: int) -> "Terms":
        """The entries up to `index`, which is at most the last; `term` is its term, for when it is not known here."""
        if index < self.start:
            return Terms(index, term)
        return Terms(self.start, self.start_term, self.items[: index - self.start])

    def agrees(self, other: "Terms", first: int, last: int) -> bool:
        """Whether both have the same entries from `first` to `last`, as far as is known."""
        if first > last:
            return True
        if last > self.length or last > other.length:
            return False
        for index in range(first, last + 1):
            mine, theirs = self.at(index), other.at(index)
            if mine != theirs and UNKNOWN not in (mine, theirs):
                return False
        return True


@dataclass(slots=True, eq=False)
class Server:
    """The specification's variables of one server."""

    term: int = 0
    state: str = FOLLOWER
    vote: int = 0
    log: Terms = field(default_factory=Terms)
    commit: int = 0
    granted: dict[int, bool] = field(default_factory=dict)
    match: dict[int, int] = field(default_factory=dict)
    configurations: list[tuple[int, Configuration]] = field(default_factory=list)
    votes: dict[int, int] = field(default_factory=dict)
    """The candidate this node sent its vote to, by term. A restart must not undo these votes."""
    stood: dict[int, tuple[int, int]] = field(default_factory=dict)
    """By term, index and term of its last entry when it stood: what its requests must say."""
    acked: int = 0
    """The highest acknowledged index that is still valid in this node's log."""
    since: int = 0
    """The node's requests up to this term are unknown, because observation began later."""

    @classmethod
    def of(cls, node: Node) -> "Server":
        """Read the variables from a running node; its earlier promises are unknown."""
        server = cls(node.term, STATES[node.role], node.vote, commit=node.commit_index, since=node.term)
        log = node.log
        entries = log.between(log.start_index + 1, log.last_index)
        server.log = Terms(log.start_index, log.start_term, (entry.term for entry in entries))
        server.configurations = list(node.configurations)
        if node.role is CANDIDATE_ROLE:
            server.granted = dict(node.votes)
        elif node.role is LEADER_ROLE:
            server.match = {number: progress.match for number, progress in node.progress.items()}
        return server

    @property
    def configuration(self) -> Configuration:
        """The newest one in the log."""
        return self.configurations[-1][1]

    def append(self, entry: Entry) -> None:
        """Add an entry to the log. A configuration counts at once."""
        self.log.append(entry.term)
        if entry.kind == CONFIGURATION:
            self.configurations.append((entry.index, decode_configuration(entry.data)))

    def truncate(self, length: int) -> None:
        """Remove the entries beyond `length`."""
        self.log.truncate(length)
        self.acked = min(self.acked, length)
        while self.configurations[-1][0] > length:
            self.configurations.pop()
