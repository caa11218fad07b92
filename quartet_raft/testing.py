"""Checks that a state machine behaves alike in separate processes, also through snapshots and restores."""

import os
import warnings
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import ProcessPoolExecutor
from contextlib import ExitStack
from multiprocessing import get_context
from typing import Final, Literal, NamedTuple
from unittest.mock import patch

from quartet_raft.core.messages import COMMAND, Entry
from quartet_raft.core.sessions import Machine, session_command
from quartet_raft.digests import Digest, Relation, hash_in_steps, relate
from quartet_raft.machine import CheckedSessions, result_of

_Factory = Callable[[], Machine]
_Life = Literal["runs", "restarts", "catches up"]
_LIVES: Final[dict[_Life, str]] = {
    "runs": "another process",
    "restarts": "a process that restarts from a snapshot after each command",
    "catches up": "a process that restores each snapshot over another state",
}


class ReplicasDiffer(AssertionError):
    """Two processes differ after `command`. Its `position` counts from 1; 0 stands for the initial state."""

    def __init__(self, position: int, command: bytes, detail: str) -> None:
        where = f"command {position}, {command!r:.200}" if position else "the initial state"
        super().__init__(f"the replicas first differ at {where}: {detail}")
        self.position = position
        self.command = command


class _Step(NamedTuple):
    answers: dict[str, bytes]
    digest: Digest
    is_previous: bool
    """Whether the previous code made this step."""


def check_machine(
    factory: Callable[[], Machine],
    commands: Iterable[bytes],
    queries: Iterable[bytes] = (),
    *,
    previous: Callable[[], Machine] | None = None,
) -> None:
    """Apply the commands in four processes, and compare results, states and the answers to `queries` after each.

    `factory` is a class, or a function at the top of a module. `previous` makes the code that is deployed now, which
    then runs in the first process. Before a command that needs a newer version, that process upgrades: the new code
    restores the previous code's snapshot. Raises ReplicasDiffer, MachineError. Warns if the snapshots have other bytes
    and the machine lacks `canonical_state`, because only the answers were compared then.
    """
    commands, queries = list(commands), list(queries)
    if not callable(factory) or not all(isinstance(one, bytes) for one in commands + queries):
        raise TypeError("check_machine takes the machine's class, and lists of bytes as commands and queries")
    if any("<" in getattr(one, "__qualname__", "") for one in (factory, previous)):
        raise TypeError("other processes cannot import a lambda or a local class: define it at the top of a module")
    if not commands:
        warnings.warn("check_machine got no commands, so it checks only the initial state", stacklevel=2)
    runs = []
    with ExitStack() as stack:
        lives: list[_Life] = ["runs", *_LIVES]
        for seed, life in enumerate(lives):
            with patch.dict(os.environ, PYTHONHASHSEED=str(seed)):
                pool = stack.enter_context(ProcessPoolExecutor(1, get_context("spawn")))
                runs.append(pool.submit(_run, factory, None if seed else previous, life, commands, queries))
    # A run ends early at its first error, which may only be the result of an earlier difference.
    traces, errors = zip(*[run.result() for run in runs], strict=True)
    doubt = ""
    for position, (command, first, *others) in enumerate(zip([b"", *commands], *traces, strict=False)):
        where = ""
        if previous is not None:
            where = " in the previous code" if first.is_previous else " after an upgrade from the previous code"
        for who, step in zip(_LIVES.values(), others, strict=True):
            for name, answer in step.answers.items():
                if answer != first.answers[name]:
                    detail = f"{name} returns {first.answers[name]!r:.200}{where}, but {answer!r:.200} in {who}"
                    raise ReplicasDiffer(position, command, detail)
            if relate(first.digest, step.digest) is Relation.OTHER_STATE:
                raise ReplicasDiffer(position, command, f"{who} has another state")
            if not doubt and not step.digest.is_canonical and first.digest.state != step.digest.state:
                doubt = f"after {position} commands, the snapshot has other bytes in {who}"
    if error := errors[traces.index(min(traces, key=len))]:
        raise error
    if doubt:
        warnings.warn(f"the states cannot be compared: {doubt}. Add canonical_state() to the machine", stacklevel=2)


def _run(
    factory: _Factory, previous: _Factory | None, life: _Life, commands: list[bytes], queries: list[bytes]
) -> tuple[list[_Step], Exception | None]:
    trace: list[_Step] = []
    try:
        trace.extend(_steps(factory, previous, life, commands, queries))
    except Exception as error:
        return trace, error
    return trace, None


def _steps(
    factory: _Factory, previous: _Factory | None, life: _Life, commands: list[bytes], queries: list[bytes]
) -> Iterator[_Step]:
    machine = _start(previous or factory)
    successor = None if previous is None else _start(factory)
    yield _look(machine, b"", queries, is_previous=successor is not None)
    for index, command in enumerate(commands, start=1):
        # A group never gives a command to code that is too old for it.
        if successor is not None and successor.version_needed(command) > machine.version:
            successor.restore(machine.snapshot())
            machine = successor
            successor = None
        entry = Entry(index, 1, COMMAND, session_command(-1, 0, command))
        if life == "catches up":
            parts = machine.freeze()
            machine.apply(entry)  # Neither the frozen parts nor the restored state may show this.
            machine.restore(b"".join(parts))
        result = result_of(machine.apply(entry))
        if life == "restarts":
            snapshot, machine = machine.snapshot(), _start(factory)
            machine.restore(snapshot)
        yield _look(machine, result, queries, is_previous=successor is not None)


def _start(factory: _Factory) -> CheckedSessions:
    machine = CheckedSessions(factory())
    machine.restore(b"")
    return machine


def _look(machine: CheckedSessions, result: bytes, queries: list[bytes], *, is_previous: bool) -> _Step:
    head = Digest(machine.applied_index, machine.version, machine.is_canonical, None)
    digest = next(filter(None, hash_in_steps(head, machine.freeze_state())))
    answers = {"apply": result} | {f"read({query!r})": machine.read(query) for query in queries}
    return _Step(answers, digest, is_previous)
