"""An election whose deciding vote the reader delays. n3 is down, so n1 needs the vote of n2."""

from typing import Any, Final

from plugins.raft.figures.group import Group
from quartet_raft.core.inputs import Campaign, Input, Tick
from quartet_raft.core.messages import AppendEntries, Message, RequestVote, VoteResponse
from quartet_raft.core.settings import Settings

DELAY_MS_MAX: Final = 320
FLIGHT_MS: Final = 15
"""How long every other message takes."""
FIRST_MS: Final = 10
END_MS: Final = 400
SEED: Final = 5
"""With this seed, the next timeout of n2 is shorter than that of n1."""
SETTINGS: Final = Settings(pre_vote=False, check_quorum=False)
RUNNING: Final = (1, 2)
_KINDS: Final = {RequestVote: "request", VoteResponse: "vote", AppendEntries: "heartbeat"}


def delayed_vote(delay_ms: int) -> dict[str, Any]:
    """The roles of the nodes over time, their messages, and what came of the first vote."""
    election = _Election(delay_ms)
    election.run()
    return {
        "delay_ms": delay_ms,
        "end_ms": END_MS,
        "roles": [span for spans in election.roles.values() for span in spans],
        "messages": election.messages,
        "narration": " ".join(election.sentences),
    }


class _Election:
    def __init__(self, delay_ms: int) -> None:
        self.roles: dict[int, list[dict[str, Any]]] = {number: [] for number in RUNNING}
        self.messages: list[dict[str, Any]] = []
        self.sentences: list[str] = []
        self._delay_ms = delay_ms
        self._group = Group(3, SETTINGS, SEED)
        self._arriving: dict[int, list[Message]] = {}
        self._delayed: Message | None = None

    def run(self) -> None:
        for now_ms in range(END_MS):
            self._group.now_us = now_ms * 1000
            if now_ms == FIRST_MS:
                self._feed(1, Campaign(), now_ms)
            for message in self._arriving.pop(now_ms, ()):
                self._feed(message.to, message, now_ms)
            for number in RUNNING:
                if not now_ms or self._group.nodes[number].deadline_us <= self._group.now_us:
                    self._feed(number, Tick(), now_ms)

    def _feed(self, number: int, event: Input, now_ms: int) -> None:
        node = self._group.nodes[number]
        if self._delayed is not None and event is self._delayed:
            fate = "counts" if self._delayed.term == node.term else f"is ignored, because n1 is in term {node.term}"
            self.sentences.append(f"The vote for term {self._delayed.term} arrives at {now_ms} ms and {fate}.")
        self._group.feed(number, event)
        self._note_role(number, node.role.name.lower(), node.term, now_ms)
        while self._group.sent:
            self._send(self._group.sent.pop(0), now_ms)

    def _note_role(self, number: int, role: str, term: int, now_ms: int) -> None:
        spans = self.roles[number]
        if spans and (spans[-1]["role"], spans[-1]["term"]) == (role, term):
            return
        if spans:
            spans[-1]["to_ms"] = now_ms
        spans.append({"node": number, "role": role, "term": term, "from_ms": now_ms, "to_ms": END_MS})
        if role == "leader":
            self.sentences.append(f"n{number} wins term {term}.")
        elif role == "candidate" and now_ms > FIRST_MS:
            self.sentences.append(f"n{number} times out at {now_ms} ms.")

    def _send(self, message: Message, now_ms: int) -> None:
        if message.to not in RUNNING:
            return
        kind, arrives_ms = _KINDS.get(type(message)), now_ms + FLIGHT_MS
        if kind == "vote" and self._delayed is None:
            self._delayed, kind, arrives_ms = message, "delayed", now_ms + self._delay_ms
        if isinstance(message, VoteResponse) and not message.granted:
            self.sentences.append(f"n{message.sender} steps down but refuses its vote: n{message.to} lacks an entry.")
        self._arriving.setdefault(arrives_ms, []).append(message)
        if kind is not None and arrives_ms < END_MS:
            ends = {"from": message.sender, "to": message.to, "from_ms": now_ms, "to_ms": arrives_ms}
            self.messages.append({"kind": kind, **ends})
