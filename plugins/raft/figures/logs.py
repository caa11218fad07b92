"""Two figures that show five logs: a write whose messages the reader delivers, and a leader that is cut off.

Each takes the reader's moves so far, and returns the logs, the moves that are possible now, and a sentence.
"""

from abc import ABC, abstractmethod
from collections.abc import Sequence
from typing import Any, Final

from plugins.raft.figures.group import Group
from quartet_raft.core.effects import Role
from quartet_raft.core.inputs import Campaign, Propose, Tick
from quartet_raft.core.messages import COMMAND, AppendEntries, Entry, Message
from quartet_raft.core.settings import Settings

MOVES_MAX: Final = 24
ENTRIES_MAX: Final = 7
"""A longer log would not fit on a phone."""
SETTINGS: Final = Settings(election_timeout_us=10**12, pre_vote=False, check_quorum=False)
"""No election timer runs out by itself, so the reader has time."""
MINORITY: Final = frozenset({1, 2})

Buttons = dict[str, tuple[str, bool]]
"""By move: its label, and whether it is possible now."""


class ImpossibleMove(ValueError):
    """A move that the figure does not offer at that point."""


class _Logs(ABC):
    """Five nodes that n1 leads."""

    def __init__(self) -> None:
        self.group = Group(5, SETTINGS)
        self.nodes = self.group.nodes
        self.apart: frozenset[int] = frozenset()
        self.writes: list[Entry] = []
        self.narration = ""
        self.group.feed(1, Campaign())
        self.settle()

    @abstractmethod
    def buttons(self) -> Buttons:
        """All moves of the figure."""

    @abstractmethod
    def make(self, move: str) -> None:
        """Make a move that is possible, and write the narration."""

    def play(self, moves: Sequence[str]) -> dict[str, Any]:
        for place, move in enumerate(moves, start=1):
            if not self.buttons().get(move, ("", False))[1]:
                raise ImpossibleMove(f"move {place}, {move!r}, is not possible at that point")
            self.make(move)
        if len(moves) >= MOVES_MAX:
            self.narration += " That was the last move; undo it or start over."
        return {
            "moves": list(moves),
            "nodes": [self._node(number) for number in self.nodes],
            "is_split": bool(self.apart),
            "writes": [{"text": entry.data.decode(), "fate": self.fate(entry)} for entry in self.writes],
            "buttons": {
                move: {"label": label, "is_possible": is_possible and len(moves) < MOVES_MAX}
                for move, (label, is_possible) in self.buttons().items()
            },
            "narration": self.narration,
        }

    def heartbeat(self) -> None:
        self.group.now_us += SETTINGS.heartbeat_us
        for number in self.nodes:
            self.group.feed(number, Tick())

    def settle(self) -> None:
        self.group.settle(self.apart)
        self.heartbeat()
        self.group.settle(self.apart)

    def write(self, number: int) -> Entry:
        self.group.feed(number, Propose(((len(self.writes) + 1, b"x=%d" % (len(self.writes) + 1)),)))
        self.writes.append(self.log(number)[-1])
        return self.writes[-1]

    def log(self, number: int) -> tuple[Entry, ...]:
        log = self.nodes[number].log
        return log.between(log.start_index + 1, log.last_index)

    def holders(self, entry: Entry) -> list[int]:
        return [number for number in self.nodes if entry in self.log(number)]

    def fate(self, entry: Entry) -> str:
        holders = self.holders(entry)
        if any(self.nodes[number].commit_index >= entry.index for number in holders):
            return "committed"
        return "waiting" if holders else "overwritten"

    def _node(self, number: int) -> dict[str, Any]:
        node = self.nodes[number]
        log = [
            {
                "text": entry.data.decode() if entry.kind == COMMAND else "–",
                "term": entry.term,
                "is_committed": entry.index <= node.commit_index,
            }
            for entry in self.log(number)
        ]
        return {"number": number, "role": node.role.name.lower(), "term": node.term, "log": log}


class _Commit(_Logs):
    """A move names a follower, and delivers the next message between that follower and the leader."""

    def __init__(self) -> None:
        super().__init__()
        self._entry = self.write(1)
        self._replies = 0
        self.narration = "A client asks n1 to write x=1. n1 stores the entry and sends it to the four followers."

    def buttons(self) -> Buttons:
        return {str(number): self._button(self._next(number)) for number in self.nodes if number != 1}

    def make(self, move: str) -> None:
        number, was_committed = int(move), self.fate(self._entry) == "committed"
        message = self._next(number)
        assert message is not None
        self.group.deliver(message)
        if not isinstance(message, AppendEntries):
            # A follower replies twice: at once, to show that it lives, and again when the entry is on its disk.
            for reply in [reply for reply in self.group.sent if reply.sender == number]:
                self.group.deliver(reply)
            self._replies += 1
            self.narration = f"The reply of n{number} arrives. n1 knows of {self._replies + 1} copies"
            if was_committed:
                self.narration += ". The client did not have to wait for this one."
            elif self.fate(self._entry) == "committed":
                self.narration += ", a majority of five. It commits x=1 and answers the client."
            else:
                self.narration += ", and needs 3. The client waits."
        elif message.entries:
            self.narration = f"n{number} stores x=1 and replies. {len(self.holders(self._entry))} nodes have the entry"
            self.narration += "." if was_committed else f", but n1 knows of only {self._replies + 1}. The client waits."
        else:
            self.narration = f"n{number} learns from the leader that x=1 is committed, and may apply it."
            while (rest := self._next(number)) is not None:
                self.group.deliver(rest)

    def _next(self, number: int) -> Message | None:
        sent = self.group.sent
        return next(
            (one for one in sent if one.sender == number), next((one for one in sent if one.to == number), None)
        )

    @staticmethod
    def _button(message: Message | None) -> tuple[str, bool]:
        if message is None:
            return "No message", False
        if isinstance(message, AppendEntries):
            return "Deliver entry" if message.entries else "Deliver commit", True
        return "Deliver reply", True


class _Partition(_Logs):
    """The reader splits and heals the network, writes to both leaders, and starts an election."""

    def __init__(self) -> None:
        super().__init__()
        self.narration = "n1 leads all five nodes. Split the network, and then write to n1."

    def buttons(self) -> Buttons:
        leads = {number: node.role is Role.LEADER for number, node in self.nodes.items()}
        has_room = {number: len(self.log(number)) < ENTRIES_MAX for number in self.nodes}
        return {
            "network": ("Heal the network" if self.apart else "Split the network", True),
            "write-1": ("Write to n1", leads[1] and has_room[1]),
            "elect": ("Time out n3", not leads[3] and has_room[3]),
            "write-3": ("Write to n3", leads[3] and has_room[3]),
        }

    def make(self, move: str) -> None:
        if move == "network":
            self.narration = self._heal() if self.apart else self._split()
        elif move == "elect":
            self.narration = self._elect()
        else:
            self.narration = self._write(int(move[-1]))

    def _split(self) -> str:
        self.apart = MINORITY
        return "n1 and n2 can no longer reach n3, n4 and n5. No node has noticed yet."

    def _heal(self) -> str:
        waiting = [entry for entry in self.writes if self.fate(entry) == "waiting"]
        had_led = self.nodes[1].role is Role.LEADER
        self.apart = frozenset()
        self.settle()
        words = "The network is whole again."
        if had_led and self.nodes[1].role is not Role.LEADER:
            words = f"n1 hears of term {self.nodes[1].term} and steps down."
        if not waiting:
            return f"{words} All five logs are equal."
        names = ", ".join(entry.data.decode() for entry in waiting)
        if self.fate(waiting[0]) == "committed":
            return f"{words} Nobody else was elected, so n1 reaches a majority and commits {names}."
        return f"{words} The log of n3 overwrites {names}. No client was told that it is committed."

    def _elect(self) -> str:
        self.group.feed(3, Campaign())
        self.settle()
        words = f"n3 times out and wins term {self.nodes[3].term}."
        if self.nodes[1].role is Role.LEADER:
            return f"{words} n1 has heard nothing, and still acts as the leader of term {self.nodes[1].term}."
        return f"{words} n1 hears of the new term and steps down."

    def _write(self, number: int) -> str:
        entry = self.write(number)
        self.settle()
        words = f"n{number} copies {entry.data.decode()} to {len(self.holders(entry))} of the five logs"
        if self.fate(entry) != "committed":
            return f"{words}. That is no majority, so the client waits."
        if any(self.fate(other) == "waiting" for other in self.writes):
            return f"{words} and commits it. The two sides have different logs. Heal the network to see which stays."
        return f"{words} and commits it."


def commit(moves: Sequence[str]) -> dict[str, Any]:
    """The write after these deliveries. Raises ImpossibleMove."""
    return _Commit().play(moves)


def partition(moves: Sequence[str]) -> dict[str, Any]:
    """The two sides after these moves. Raises ImpossibleMove."""
    return _Partition().play(moves)
