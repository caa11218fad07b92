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

    __slots__ = ("_group_version", "_has_warned", "is_canonical", "is_frozen", "version")

    def __init__(self, machine: Machine) -> None:
        """Raises TypeError for a wrong version, or a method that is `async def`, whose body would never run."""
        super().__init__(machine)
        self._has_warned = False
        self._group_version = 1
        self.is_canonical = hasattr(machine, "canonical_state")
        self.is_frozen = False
        """Whether snapshots and comparisons share `freeze`, and one uses it. A machine need not allow two at once."""
        self.version: int = getattr(machine, "machine_version", 1)
        if type(self.version) is not int or not 1 <= self.version < 1 << 63:
            raise TypeError(f"{type(machine).__name__}.machine_version is {self.version!r}: use an integer from 1 on")
        if self.version > 1 and not hasattr(machine, "version_needed"):
            raise TypeError(f"{type(machine).__name__} has a machine_version: add the method version_needed(command)")
        for method in ("apply", "snapshot", "restore", "freeze", "canonical_state", "version_needed"):
            if inspect.iscoroutinefunction(found := getattr(machine, method, None)) or inspect.isasyncgenfunction(
                found
            ):
                raise TypeError(f"{type(machine).__name__}.{method} is `async def`: make it a plain `def`")

    @property
    def group_version(self) -> int:
        """The version of the machine that the log needs so far."""
        return self._group_version

    @property
    def is_comparable(self) -> bool:
        """Whether replicas can compare the present state. Only the store ever says no."""
        return getattr(self.machine, "is_comparable", True)

    def version_needed(self, command: bytes) -> int:
        """The first version of the machine that knows a command."""
        if (method := getattr(self.machine, "version_needed", None)) is None:
            return 1
        version = self._call("version_needed", self.applied_index, method, command)
        if type(version) is not int or version < 1:
            raise self._returned("version_needed", self.applied_index, version, "an integer from 1 on")
        return version

    def _require_version(self, version: int) -> None:
        if version > self.version:
            raise MachineError(
                f"the group needs version {version} of {type(self.machine).__name__} at entry {self.applied_index}, "
                f"and this node has version {self.version}: start it with the newer code"
            )
        self._group_version = version

    def freeze_state(self) -> Iterator[bytes]:
        """What replicas compare, in parts: the machine's state of this moment, without the sessions."""
        for method in ("canonical_state", "freeze"):
            if (freeze := getattr(self.machine, method, None)) is not None:
                return self._freeze_machine(freeze, method)
        return iter((self._snapshot_machine(),))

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

    def _freeze_machine(self, freeze: Callable[[], Iterator[bytes]], method: str = "freeze") -> Iterator[bytes]:
        index = self.applied_index
        frozen = self._call(method, index, freeze)
        if method == "canonical_state" and isinstance(frozen, bytes | bytearray | memoryview):
            frozen = (frozen,)
        if not isinstance(frozen, Iterable) or isinstance(frozen, bytes | str):
            raise self._returned(method, index, frozen, "an iterator of bytes")
        parts, end = iter(frozen), object()
        # The body of a generator function runs only now. Later, it would see the state after later entries.
        first = self._call(method, index, next, parts, end)

        def checked(part: object) -> Iterator[bytes]:
            while part is not end:
                yield self._bytes(method, index, part)
                part = self._call(method, index, next, parts, end)
            self.is_frozen = False

        self.is_frozen = not self.is_canonical
        return checked(first)

    def _restore_machine(self, data: bytes) -> None:
        result = self._call("restore", self.applied_index, self.machine.restore, data)
        if inspect.isawaitable(result) or inspect.isgenerator(result):
            raise self._returned("restore", self.applied_index, result, "None")

    def _restore_loaded_machine(self, loader: Any) -> None:
        self._call("restore", self.applied_index, super()._restore_loaded_machine, loader)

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
