"""Sends commands to the leader and retries them across elections. A client session makes each retry safe (paper §8)."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import Final

import trio

from host.api import OutcomeUnknown
from quartet_raft.core.configuration import number_of
from quartet_raft.core.effects import Status
from quartet_raft.core.sessions import COMMAND_HEAD_BYTES, EXPIRED, register_command, session_command
from quartet_raft.machine import result_of
from quartet_raft.network.forward import Forwarder
from quartet_raft.network.wire import CONTENT_BYTES_MAX
from quartet_raft.requests import Applied, NotTaken
from quartet_raft.runner import NodeRunner

RETRY_S: Final = 0.05
FIRST_ATTEMPT_S: Final = 1.0
"""After this time a read asks again, because its message may be lost. An answer to any attempt counts."""
SESSIONS_MAX: Final = 128
"""Commands or batches of one node in flight; more wait. Seven nodes stay below the group's 1,024 sessions."""


@dataclass(slots=True)
class _Session:
    id: int
    sequence: int = 0


class Proposer:
    """Proposes commands for any number of tasks on one node."""

    def __init__(self, runner: NodeRunner, forwarder: Forwarder) -> None:
        self._runner = runner
        self._forwarder = forwarder
        self._idle: list[_Session] = []
        self._slots = trio.Semaphore(SESSIONS_MAX)
        self._forwarded: dict[trio.CancelScope, int] = {}
        """The attempts that wait for another node, each with the term of that leader."""
        runner.on_status.append(self._give_up_on_former_leaders)

    async def propose(self, command: bytes, deadline: float) -> bytes:
        """Apply a command at most once and return its result. Raises NotTaken, OutcomeUnknown, MachineError."""
        self.check_size(command)
        return await self.propose_all((command,), deadline)

    def check_size(self, command: bytes) -> None:
        """Raise NotTaken if a command is too large for the log."""
        node = self._runner.node
        size = COMMAND_HEAD_BYTES + len(command)
        if size > node.settings.entry_bytes_max or (
            size > CONTENT_BYTES_MAX and node.configuration.members != (node.id,)
        ):
            raise NotTaken("too-large", 0)

    async def propose_all(
        self, commands: Sequence[bytes], deadline: float, is_wanted: Callable[[int], bool] = lambda _: True
    ) -> bytes:
        """Apply each command at most once, in one session. Returns the last result, and raises like `propose`.

        A retry skips what the session has passed. That includes a command which the leader refused while it took a
        later one, so only the state machine can tell what was applied. Each attempt asks `is_wanted` by place.
        """
        try:
            self._slots.acquire_nowait()
        except trio.WouldBlock:
            with trio.move_on_at(deadline) as waiting:
                await self._slots.acquire()
            if waiting.cancelled_caught:
                raise NotTaken("overloaded", 0) from None
        try:
            session = self._idle_session() or await self._open_session(deadline)
            try:
                entries = [session_command(session.id, *one) for one in enumerate(commands, session.sequence + 1)]
                session.sequence += len(entries)
                applied = await self._send(entries, deadline, is_wanted)
                if applied.result == EXPIRED:
                    await self._confirm_session(session, applied.index, deadline)
                return result_of(applied.result)
            finally:
                self._idle.append(session)
        finally:
            self._slots.release()

    def _idle_session(self) -> _Session | None:
        machine = self._runner.machine
        while self._idle:
            session = self._idle.pop()
            if session.id in machine.clients or session.id > machine.applied_index:
                return session
        return None

    async def _open_session(self, deadline: float) -> _Session:
        try:
            return _Session((await self.send_entry(register_command(), deadline)).index)
        except OutcomeUnknown:
            raise NotTaken("no-leader", 0) from None

    async def _confirm_session(self, session: _Session, index: int, deadline: float) -> None:
        """A state machine may return the same byte as an expired session. It did so if the session still exists."""
        machine = self._runner.machine
        with trio.move_on_at(deadline):
            while machine.applied_index < index:  # noqa: ASYNC110 - rare; an event would cost every entry
                await trio.sleep(RETRY_S)
            if session.id in machine.clients:
                return
        raise OutcomeUnknown("the session expired: an earlier attempt may have applied the command")

    async def send_entry(self, entry: bytes, deadline: float) -> Applied:
        """Have an entry applied, perhaps more than once. Raises NotTaken, OutcomeUnknown."""
        return await self._send([entry], deadline, lambda _: True)

    async def _send(self, entries: list[bytes], deadline: float, is_wanted: Callable[[int], bool]) -> Applied:
        unknown: OutcomeUnknown | None = None
        while wanted := [entry for place, entry in enumerate(entries) if is_wanted(place)]:
            # A new leader or a broken connection ends an attempt. A slow commit gets all the time that is left.
            timeout_s = max(0.0, deadline - trio.current_time())
            node = self._runner.node
            try:
                if node.leader in (0, node.id) or not self._runner.started:
                    return await self._runner.propose_all(wanted, timeout_s)
                return await self._forward(node.leader, wanted, timeout_s)
            except (NotTaken, OutcomeUnknown) as error:
                if isinstance(error, OutcomeUnknown):
                    unknown = error
                is_final = isinstance(error, NotTaken) and error.reason == "too-large"
                if is_final or deadline - trio.current_time() <= 2 * RETRY_S:
                    raise unknown or error from None
            await trio.sleep(RETRY_S)
        raise OutcomeUnknown("nobody waits for the commands any more")

    async def _forward(self, leader: int, entries: list[bytes], timeout_s: float) -> Applied:
        with trio.CancelScope() as scope:
            self._forwarded[scope] = self._runner.node.term
            try:
                return await self._forwarder.propose_all(number_of(leader), entries, timeout_s)
            finally:
                del self._forwarded[scope]
        raise OutcomeUnknown("another node leads now: the command may have been applied, or may still be")

    def _give_up_on_former_leaders(self, status: Status) -> None:
        """A frozen leader never answers. A lease would run out at its successor while the renewal still waited."""
        for scope, term in self._forwarded.items():
            if status.leader and status.term != term:
                scope.cancel(reason="another node leads")
