"""Checks what a user's state machine does, and names the method and the entry of a mistake.

A mistake that leaves the state intact fails one request: a result that is no bytes, or any mistake in `read`. Any other
stops the node, because the state may be half changed, or could never be saved. None from `apply` counts as b"".
"""

import inspect
import logging
from collections.abc import Callable, Iterable, Iterator
from typing import Any, Final

from host.api import HostError
from quartet_raft.core.sessions import Machine, Sessions

_MARK: Final = b"\xff\x00quartet_raft\x00\xff"
_MISTAKE: Final = _MARK + b"!"
_LITERAL: Final = _MARK + b"="
"""A result travels as bytes, through sessions and snapshots. It is a mistake's text after `_MISTAKE`. A machine's own
result that begins with `_MARK` gets `_LITERAL` before it."""

_log = logging.getLogger("quartet_raft")


class MachineError(HostError):
    """A method of the state machine raised an exception or returned something wrong."""


def result_of(data: bytes) -> bytes:
    """The machine's result of a command that `CheckedSessions` applied. Raises MachineError if it returned none."""
    if not data.startswith(_MARK):
        return data
    if data.startswith(_MISTAKE):
        raise MachineError(data[len(_MISTAKE) :].decode(errors="replace"))
    return data.removeprefix(_LITERAL)


class CheckedSessions(Sessions):
    """Sessions whose methods raise MachineError for the machine's mistakes."""

    __slots__ = ("_has_warned",)

    def __init__(self, machine: Machine) -> None:
        """Raises TypeError for a method that is `async def`. The node would never run its body."""
        super().__init__(machine)
        self._has_warned = False
        for method in ("apply", "snapshot", "restore", "freeze"):
            if inspect.iscoroutinefunction(found := getattr(machine, method, None)) or inspect.isasyncgenfunction(
                found
            ):
                raise TypeError(f"{type(machine).__name__}.{method} is `async def`: make it a plain `def`")

    def _apply_command(self, command: bytes) -> bytes:
        try:
            result: object = self.machine.apply(command)
        except Exception as error:
            hint = "Every node stops at this entry until the method is fixed; return errors as results"
            raise MachineError(f"{self._raised('apply', self.applied_index, error)}. {hint}") from error
        if type(result) is bytes and (result < _MARK or not result.startswith(_MARK)):  # `<` is far quicker
            return result
        if result is None:
            if not self._has_warned:
                self._has_warned = True
                _log.warning('%s; it counts as b""', self._returned("apply", self.applied_index, None, "bytes"))
            return b""
        try:
            data = self._bytes("apply", self.applied_index, result)
        except MachineError as error:
            if inspect.isawaitable(result):
                raise
            return _MISTAKE + f"{error}. The command was applied".encode(errors="replace")
        return _LITERAL + data if data.startswith(_MARK) else data

    def read(self, query: bytes) -> bytes:
        """The state machine's result for a query."""
        index = self.applied_index
        return self._bytes("read", index, self._call("read", index, self.machine.read, query))

    def _snapshot_machine(self) -> bytes:
        index = self.applied_index
        return self._bytes("snapshot", index, self._call("snapshot", index, self.machine.snapshot))

    def _freeze_machine(self, freeze: Callable[[], Iterator[bytes]]) -> Iterator[bytes]:
        index = self.applied_index
        frozen = self._call("freeze", index, freeze)
        if not isinstance(frozen, Iterable) or isinstance(frozen, bytes | str):
            raise self._returned("freeze", index, frozen, "an iterator of bytes")
        parts, end = iter(frozen), object()
        # The body of a generator function runs only now. Later, it would see the state after later entries.
        first = self._call("freeze", index, next, parts, end)

        def checked(part: object) -> Iterator[bytes]:
            while part is not end:
                yield self._bytes("freeze", index, part)
                part = self._call("freeze", index, next, parts, end)

        return checked(first)

    def _restore_machine(self, data: bytes) -> None:
        result = self._call("restore", self.applied_index, self.machine.restore, data)
        if inspect.isawaitable(result) or inspect.isgenerator(result):
            raise self._returned("restore", self.applied_index, result, "None")

    def _call(self, method: str, index: int, function: Callable[..., Any], *arguments: object) -> object:
        try:
            return function(*arguments)
        except Exception as error:
            raise MachineError(self._raised(method, index, error)) from error

    def _bytes(self, method: str, index: int, result: object) -> bytes:
        if not isinstance(result, bytes | bytearray | memoryview):
            raise self._returned(method, index, result, "bytes")
        return bytes(result)

    def _raised(self, method: str, index: int, error: Exception) -> str:
        return f"{type(self.machine).__name__}.{method} raised {error!r} at entry {index}"

    def _returned(self, method: str, index: int, result: object, wanted: str) -> MachineError:
        if inspect.iscoroutine(result):
            result.close()
            wanted += ": make it a plain `def`"
        kind = "None" if result is None else type(result).__name__
        return MachineError(f"{type(self.machine).__name__}.{method} returned {kind} at entry {index}, not {wanted}")
