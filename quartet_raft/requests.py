"""Pending requests (commands, reads, membership changes) and their outcomes.

The runner tells a sink, once, what became of a request. `Call` is the sink for a task that waits; the lane of pipelined
commands has its own, because an object and a wake-up for each of 20,000 commands a second would be most of the cost.
"""

import math
from collections.abc import Callable
from enum import IntEnum
from typing import NamedTuple

import trio

from host.api import HostError, OutcomeUnknown
from quartet_raft.core.configuration import number_of
from quartet_raft.core.effects import Reason
from quartet_raft.core.sessions import Sessions
from quartet_raft.machine import MachineError


class Outcome(IntEnum):
    """The outcome of a request. UNKNOWN means it may have taken effect, or still may."""

    APPLIED = 0
    READY = 1
    CHANGED = 2
    REFUSED = 3
    UNKNOWN = 4


class NotTaken(HostError):
    """The node rejected the request with no effect. `leader` is a redirect hint, or 0 if unknown."""

    def __init__(self, reason: Reason, leader: int, detail: str = "") -> None:
        self.reason = reason
        self.leader = number_of(leader)
        super().__init__(
            _WORDS[reason] + (f"; node {self.leader} leads" if leader else "") + (detail and f": {detail}")
        )


_WORDS: dict[Reason, str] = {
    "not-leader": "this node does not lead",
    "no-leader": "no leader is known: a majority may be gone, or an election is under way",
    "overloaded": "too many requests are waiting for a majority; try again",
    "too-large": "the command is too large",
    "transferring": "the leader is handing over; try again",
    "change-pending": "another change of members is under way; try again",
    "no-commit-in-term": "the leader is new and has not committed anything in its term yet; try again",
    "invalid-change": "that change of members is invalid: compare it with the present members",
    "invalid-target": "that node cannot become leader: choose a member that has a vote",
    "stepped-down": "the leader stepped down before it could serve the request; try again",
    "stopped": "the node has stopped",
    "old-member": "the command needs a newer version of the state machine on all members",
}


class Applied(NamedTuple):
    """A command is committed and applied. `result` is the machine's."""

    index: int  # type: ignore[assignment]
    result: bytes


Sink = Callable[[int, Outcome, int, bytes | Reason, int], None]
"""Called as sink(tag, outcome, index, result or reason, leader hint). Must not raise or await."""


def reading(machine: Sessions, query: bytes, sink: Sink) -> Sink:
    """A sink for a read, which gives `sink` the machine's result. A mistake in `read` is a refusal with its text."""

    def served(tag: int, outcome: Outcome, index: int, value: bytes | Reason, leader: int) -> None:
        if outcome is Outcome.READY:
            try:
                value = machine.read(query)
            except MachineError as error:
                outcome, value = Outcome.REFUSED, str(error).encode(errors="replace")
        sink(tag, outcome, index, value, leader)

    return served


class Call:
    """One request of a task: hand `finish` to the runner, then `wait`."""

    __slots__ = ("_mistake", "_read", "_task", "index", "is_done", "leader", "outcome", "value")

    def __init__(self, read: Callable[[], bytes] | None = None) -> None:
        """`read` is called at the very moment when a read may be served, and gives its result."""
        self._task: trio.lowlevel.Task | None = None
        self.is_done = False
        self._read = read
        self._mistake: MachineError | None = None
        self.outcome = Outcome.UNKNOWN
        self.index = 0
        self.value: bytes | Reason = b""
        self.leader = 0

    def finish(self, tag: int, outcome: Outcome, index: int, value: bytes | Reason, leader: int) -> None:
        """Take the answer. Of several, the first counts."""
        if self.is_done:
            return
        self.outcome, self.index, self.value, self.leader = outcome, index, value, leader
        if outcome is Outcome.READY and self._read is not None:
            try:
                self.value = self._read()
            except MachineError as error:
                self._mistake = error
        self.is_done = True
        self.wake()

    def wake(self) -> None:
        """End the wait, with or without an answer."""
        task, self._task = self._task, None
        if task is not None:
            trio.lowlevel.reschedule(task)

    async def sleep(self) -> None:
        """Wait for `finish` or `wake`."""
        if self.is_done:
            await trio.lowlevel.checkpoint()
        else:
            self._task = trio.lowlevel.current_task()
            await trio.lowlevel.wait_task_rescheduled(self._abort)

    def _abort(self, raise_cancel: object) -> trio.lowlevel.Abort:
        self._task = None
        return trio.lowlevel.Abort.SUCCEEDED

    async def wait(self, timeout_s: float) -> Applied:
        """Wait for the answer.

        Raises:
            NotTaken: it was refused; nothing happened.
            OutcomeUnknown: it may have happened, or may yet: also when the time is over, or the wait is cancelled.
            MachineError: the state machine's `read` failed.
        """
        with trio.move_on_after(timeout_s):
            await self.sleep()
        return self.result()

    def result(self) -> Applied:
        """The answer so far. Raises as `wait` does."""
        if self._mistake is not None:
            raise self._mistake
        if self.outcome is Outcome.REFUSED:
            raise NotTaken(self.value, self.leader)  # type: ignore[arg-type]
        if self.outcome is Outcome.UNKNOWN:
            raise OutcomeUnknown("no majority answered in time: the command may have been carried out, or may yet be")
        assert isinstance(self.value, bytes)
        return Applied(self.index, self.value)


class BatchCall(Call):
    """The sink for several commands. It has the last answer, or UNKNOWN unless all of them had the same outcome."""

    __slots__ = ("_count", "_outcomes")

    def __init__(self, count: int) -> None:
        super().__init__()
        self._count = count
        self._outcomes: set[int] = set()

    def finish(self, tag: int, outcome: Outcome, index: int, value: bytes | Reason, leader: int) -> None:
        """Take the answer to one command."""
        self._outcomes.add(outcome)
        self._count -= 1
        if not self._count:
            super().finish(tag, outcome if len(self._outcomes) == 1 else Outcome.UNKNOWN, index, value, leader)


class Timeouts:
    """Ends the waits of calls at their deadlines. One timer for all costs far less than a cancel scope for each."""

    def __init__(self) -> None:
        self._deadlines: dict[Call, float] = {}
        self._timer = trio.CancelScope()
        self._timer_at = math.inf

    async def wait(self, call: Call, timeout_s: float) -> Applied:
        """As `call.wait`, while `run` runs."""
        deadline = self._deadlines[call] = trio.current_time() + timeout_s
        if deadline < self._timer_at:
            self._timer.deadline = self._timer_at = deadline
        try:
            await call.sleep()
        finally:
            del self._deadlines[call]
        return call.result()

    async def run(self) -> None:
        """Keep the time until cancelled."""
        while True:
            with self._timer:
                await trio.sleep_forever()
            now, self._timer_at = trio.current_time(), math.inf
            for call, deadline in self._deadlines.items():
                if deadline <= now:
                    call.wake()
                else:
                    self._timer_at = min(self._timer_at, deadline)
            self._timer = trio.CancelScope(deadline=self._timer_at)
