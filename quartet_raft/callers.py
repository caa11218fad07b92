"""Keeps the requests of one node from their arrival to their answer, and tells each caller once."""

from collections import deque
from typing import Final

from quartet_raft.core.effects import Accepted, Answer, Changed, ReadReady, Refused
from quartet_raft.core.inputs import Propose
from quartet_raft.core.messages import Entry
from quartet_raft.requests import Outcome, Sink

PROPOSALS_MAX: Final = 32_768
PROPOSALS_BYTES_MAX: Final = 192 * 1024 * 1024
"""Commands that wait for the core, enough for a full `Proposer`; more are refused as "overloaded"."""
PROPOSE_ITEMS: Final = 512
PROPOSE_BYTES: Final = 1024 * 1024
"""A `Propose` is full with this many commands or bytes."""


class Callers:
    """A command is first queued, then a request in the core, and then waits for its entry to be applied."""

    def __init__(self) -> None:
        self.queued: deque[tuple[bytes, Sink, int]] = deque()
        self.was_alone = True
        """Whether the last `Propose` had only one command."""
        self._queued_bytes = 0
        self._requests: dict[int, tuple[Sink, int]] = {}
        self._waiting: dict[int, tuple[int, Sink, int]] = {}
        self._request_id = 0

    def queue(self, command: bytes, sink: Sink, tag: int) -> bool:
        """Queue a command for the next `Propose`. Returns False if too many wait."""
        if len(self.queued) >= PROPOSALS_MAX or self._queued_bytes >= PROPOSALS_BYTES_MAX:
            return False
        self.queued.append((command, sink, tag))
        self._queued_bytes += len(command)
        return True

    def next_proposal(self) -> Propose:
        """Take as many queued commands as fit into one input."""
        queued, requests = self.queued, self._requests
        items: list[tuple[int, bytes]] = []
        request = self._request_id
        size = 0
        while queued and len(items) < PROPOSE_ITEMS and size < PROPOSE_BYTES:
            command, sink, tag = queued.popleft()
            request += 1
            requests[request] = (sink, tag)
            items.append((request, command))
            size += len(command)
        self._request_id = request
        self._queued_bytes -= size
        self.was_alone = len(items) == 1
        return Propose(tuple(items))

    def register(self, sink: Sink, tag: int) -> int:
        """The id for a request that is no command."""
        self._request_id += 1
        self._requests[self._request_id] = (sink, tag)
        return self._request_id

    def answer(self, answer: Answer, applied_index: int) -> None:
        """Pass on an answer of the core."""
        requests = self._requests
        if type(answer) is Accepted:
            index, term, ids = answer
            waiting = self._waiting
            for request in ids:
                sink, tag = requests.pop(request)
                waiting[index] = (term, sink, tag)
                index += 1
        elif type(answer) is Refused:
            # "stepped-down" alone leaves open what became of a request.
            outcome = Outcome.UNKNOWN if answer.reason == "stepped-down" else Outcome.REFUSED
            for request in answer.request_ids:
                sink, tag = requests.pop(request)
                sink(tag, outcome, 0, answer.reason, answer.leader)
        elif type(answer) is ReadReady:
            for request in answer.request_ids:
                sink, tag = requests.pop(request)
                sink(tag, Outcome.READY, applied_index, b"", 0)
        elif type(answer) is Changed:
            sink, tag = requests.pop(answer.request_id)
            sink(tag, Outcome.CHANGED, 0, b"", 0)

    def applied(self, entries: tuple[Entry, ...], results: list[bytes], leader: int) -> None:
        """Give their results to those who wait for these entries."""
        waiting, applied = self._waiting, Outcome.APPLIED
        if not waiting:
            return
        for entry, result in zip(entries, results, strict=True):
            found = waiting.pop(entry.index, None)
            if found is not None:
                term, sink, tag = found
                if term == entry.term:
                    sink(tag, applied, entry.index, result, 0)
                else:
                    # Another entry stands there: this command has not happened and never will.
                    sink(tag, Outcome.REFUSED, 0, "stepped-down", leader)

    def abandon_waiting(self, leader: int) -> None:
        """Report an unknown outcome to callers whose commands are in the log."""
        waiting, self._waiting = self._waiting, {}
        for index, (_, sink, tag) in waiting.items():
            sink(tag, Outcome.UNKNOWN, index, b"", leader)

    def abandon(self, leader: int) -> None:
        """Answer everybody, because the node stops."""
        for sink, tag in self._requests.values():
            sink(tag, Outcome.UNKNOWN, 0, b"", 0)
        self._requests.clear()
        self.abandon_waiting(leader)
        for _, sink, tag in self.queued:
            sink(tag, Outcome.REFUSED, 0, "no-leader", 0)
        self.queued.clear()
        self._queued_bytes = 0
