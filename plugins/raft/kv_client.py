"""Runs one key-value operation on a node and interprets the result.

Shared by the lab and by `quartet raft node`. Sessions make a retry safe: a command that comes twice with the same
session and sequence is applied once, and answers the same (paper §8).
"""

import struct
from typing import Final, NamedTuple

import trio

from host.api import HttpProblem, OutcomeUnknown
from plugins.raft.receipts import Repeat
from quartet_raft.core.kv import MISMATCH, MISSING, OK, Operation, encode_operation
from quartet_raft.core.sessions import EXPIRED, REGISTERED, STALE, register_command, session_command
from quartet_raft.core.store import FULL
from quartet_raft.requests import NotTaken
from quartet_raft.runner import NodeRunner

NOBODY: Final = -1
"""The client of a command that belongs to no session."""


class Session(NamedTuple):
    """A command's place in its session."""

    client: int
    sequence: int


class Answer(NamedTuple):
    """The result of an operation. `value` is None if the key is missing or the reply has no value."""

    index: int  # type: ignore[assignment]
    output: bytes
    value: bytes | None
    node: int
    term: int
    ms: float
    is_retry_index: bool = False
    """Whether an earlier entry, which this node does not know, has applied the write."""

    def place(self) -> dict[str, object]:
        """The fields of an HTTP answer that say where and when the operation ran."""
        fields: dict[str, object] = {"index": self.index, "term": self.term, "node": self.node, "ms": self.ms}
        if self.is_retry_index:
            fields["is_retry_index"] = True
        return fields


async def register(runner: NodeRunner, timeout_s: float) -> int:
    """Open a session; its number. Raises like `write`."""
    applied = await runner.propose(register_command(), timeout_s)
    assert applied.result.startswith(REGISTERED)
    number: int = struct.unpack("<q", applied.result[1:9])[0]
    return number


def command_of(operation: Operation, session: Session | None) -> bytes:
    """The bytes for the log."""
    return _in_session(encode_operation(operation), session)


def _in_session(command: bytes, session: Session | None) -> bytes:
    client, sequence = session if session is not None else (NOBODY, 0)
    return session_command(client, sequence, command)


async def write(runner: NodeRunner, operation: Operation, session: Session | None, timeout_s: float) -> Answer:
    """Have an operation applied. Raises like `write_command`."""
    return await write_command(runner, encode_operation(operation), session, timeout_s)


async def write_command(runner: NodeRunner, command: bytes, session: Session | None, timeout_s: float) -> Answer:
    """Have a command of the store applied.

    Raises:
        NotTaken: nothing happened.
        OutcomeUnknown: it may have happened, or may yet.
        HttpProblem: 409, the session is not known, or has gone on; 507, the store is full.
    """
    started = trio.current_time()
    applied = await runner.propose(_in_session(command, session), timeout_s)
    result = applied.result
    if session is not None and result[:1] == EXPIRED:
        detail = (
            f"there is no session {session.client}, or it has expired: "
            "open a new session, and read the key to learn whether an earlier attempt was applied"
        )
        raise HttpProblem(409, detail, type="session-expired")
    if session is not None and result[:1] == STALE:
        detail = (
            f"session {session.client} is beyond command {session.sequence}: "
            "send only one write of a session at a time, with rising numbers"
        )
        raise HttpProblem(409, detail, type="session-stale")
    if result == FULL:
        raise HttpProblem(507, "the store is at its quota: delete keys, or raise --quota-bytes", type="no-space")
    return _answer(runner, applied.index, result, started)


def as_first_answered(answer: Answer, repeat: Repeat | None) -> Answer:
    """Give a retry the index and term of the entry that applied it. Raises HttpProblem 409 if it is no retry."""
    if repeat is None:
        return answer
    if repeat.first is None:
        return answer._replace(is_retry_index=True)
    if repeat.is_other_write:
        detail = (
            f"the session has used Raft-Sequence {repeat.first.sequence} for another write. "
            "Nothing was written: give each new write a higher number"
        )
        raise HttpProblem(409, detail, type="sequence-used")
    return answer._replace(index=repeat.first.entry_index, term=repeat.first.term)


async def read(runner: NodeRunner, key: bytes, timeout_s: float, *, lease: bool = False) -> Answer:
    """Read a key, linearizably, from any node. Raises NotTaken, OutcomeUnknown (there: no answer in time).

    With `lease` a leader answers at once while its lease lasts.
    """
    started = trio.current_time()
    applied = await runner.read(key, timeout_s, lease=lease)
    return _answer(runner, applied.index, applied.result, started)


def stale_read(runner: NodeRunner, key: bytes) -> Answer:
    """Read this node's applied state, which may be stale. Raises HttpProblem 503 rather than deny a key on its disk."""
    machine = runner.machine
    output = machine.read(key)
    if output == MISSING and runner.has_unapplied_writes:
        detail = "this node holds writes that may be committed, and needs a leader to find out"
        raise HttpProblem(503, detail, type="behind", headers={"Retry-After": "1"})
    return _answer(runner, machine.applied_index, output, trio.current_time())


def _answer(runner: NodeRunner, index: int, output: bytes, started: float) -> Answer:
    value = output[1:] if output[:1] == OK else None
    return Answer(index, output, value, runner.id, runner.node.term, round((trio.current_time() - started) * 1000, 2))


def is_missing(answer: Answer) -> bool:
    """Whether the key was not there."""
    return answer.output == MISSING


def is_mismatch(answer: Answer) -> bool:
    """Whether a swap found another value than expected."""
    return answer.output[:1] == MISMATCH


def problem_of(error: NotTaken | OutcomeUnknown) -> HttpProblem:
    """The answer for a client that was refused, or left without an answer."""
    if isinstance(error, OutcomeUnknown):
        return HttpProblem(503, str(error), type="unknown", title="Outcome unknown")
    status = 413 if error.reason == "too-large" else 409 if error.reason.startswith("invalid") else 503
    headers = {"Retry-After": "1"} if status == 503 else {}
    return HttpProblem(status, str(error), type=error.reason, headers=headers, leader=error.leader)
