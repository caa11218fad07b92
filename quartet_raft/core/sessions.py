"""Client sessions: a command that arrives twice is applied once (paper §8, thesis §6.3).

They are part of the replicated state: the same on all nodes, and in the snapshots. A client registers (its id is the
index of that entry), numbers its commands from 1, and has one under way at a time; the last result is kept for a retry.
Which sessions expire is decided by the log alone: the least recently used, once there are more than `sessions_max`.
"""

import struct
from collections.abc import Callable, Iterator
from contextlib import suppress
from typing import Any, Final, NamedTuple, Protocol, cast, runtime_checkable

from quartet_raft.core.messages import COMMAND, Entry

_COMMAND: Final = struct.Struct("<qq")
_START: Final = struct.Struct("<qI")
_ITEM: Final = struct.Struct("<qqI")
_VERSION: Final = b"version"
_VERSION_CLIENT: Final = -1
"""No session can be this client. In a snapshot, its sequence is the group's version, and its result the annex."""
_RECEIPTS_CLIENT: Final = -2
"""Nor this one. In a snapshot, its result is the receipts."""

COMMAND_HEAD_BYTES: Final = _COMMAND.size
REGISTERED: Final = b"="
EXPIRED: Final = b"x"
STALE: Final = b"<"
"""First byte of a result that is no result of the machine: a session was opened (its id follows, 8 bytes), the
session is not known (any more), the command is older than the last one applied."""


class Machine(Protocol):
    """A replicated state machine: `kv.KeyValue`, or anything else that is a function of its commands.

    It may also have `freeze() -> Iterator[bytes]`: the snapshot of this moment in parts, which are made when they are
    asked for, while commands go on. A machine of many megabytes needs it, or its node stops while it takes a snapshot.
    docs/raft/differences.md describes `canonical_state`, `machine_version` and `version_needed`, also optional.

    The store also has `snapshot_annex() -> bytes` and `restore_annex(data)`. An annex travels with a snapshot, but
    replicas do not compare it, and the snapshots of older releases lack it. So a machine must be correct without it.
    """

    def apply(self, command: bytes) -> bytes:
        """Carry out a committed command; its result. The same on all nodes: no clock, no randomness, no I/O."""
        ...

    def read(self, query: bytes) -> bytes:
        """Answer a query, and change nothing."""
        ...

    def snapshot(self) -> bytes:
        """The whole state."""
        ...

    def restore(self, data: bytes) -> None:
        """Restore the state from a snapshot; b"" is the initial state."""
        ...


@runtime_checkable
class LoadingMachine(Protocol):
    """The store, which reads a snapshot in parts. A loader has the method `add(part)`."""

    def open_loader(self) -> Any: ...

    def restore_loaded(self, loader: Any) -> None: ...


class _Head(NamedTuple):
    """The part of a snapshot before the machine's."""

    applied_index: int
    clients: dict[int, tuple[int, bytes]]
    size: int


def _read_head(data: bytes) -> _Head:
    """Raises ValueError if the data end within the head."""
    clients = {}
    at = _START.size
    with suppress(struct.error):
        applied_index, count = _START.unpack_from(data)
        for _ in range(count):
            client, sequence, size = _ITEM.unpack_from(data, at)
            at += _ITEM.size
            clients[client] = (sequence, bytes(data[at : at + size]))
            at += size
        if at <= len(data):
            return _Head(applied_index, clients, at)
    raise ValueError("a snapshot of sessions is cut short")


class SessionsLoader:
    """Takes the parts of a snapshot in order. It keeps the head, and passes the rest to the machine's loader."""

    def __init__(self, of_machine: Any) -> None:
        self.of_machine = of_machine
        self.head: _Head | None = None
        self.start = b""
        """The parts so far, while they hold no whole head."""

    def add(self, part: bytes) -> None:
        if self.head is None:
            self.start += part
            try:
                self.head = _read_head(self.start)
            except ValueError:
                return
            part = self.start[self.head.size :]
            self.start = b""
        self.of_machine.add(part)


def register_command() -> bytes:
    """The command that opens a session."""
    return _COMMAND.pack(0, 0)


def session_command(client: int, sequence: int, command: bytes) -> bytes:
    """Encode a session's command. Client -1 means no session: the command is applied each time it arrives."""
    return _COMMAND.pack(client, sequence) + command


def version_command(version: int) -> bytes:
    """The entry after which commands may need this version of the machine. It is shorter than a session's command."""
    return _VERSION + version.to_bytes(8)


class Sessions:
    """A machine that knows its clients."""

    __slots__ = ("applied_index", "clients", "machine", "sessions_max")

    def __init__(self, machine: Machine, sessions_max: int = 1024) -> None:
        """`sessions_max` must be the same on all nodes."""
        self.machine = machine
        self.sessions_max = sessions_max
        self.clients: dict[int, tuple[int, bytes]] = {}
        """Client to the number and result of its last command; the least recently used comes first."""
        self.applied_index = 0

    @property
    def group_version(self) -> int:
        """The version of the machine that the log needs so far. Only `CheckedSessions` keep track of it."""
        return 1

    def apply(self, entry: Entry) -> bytes:
        """Apply one committed entry; the result, b"" for entries that are not commands.

        Raises ValueError when an entry is left out or comes twice: the shell broke the order.
        """
        if entry.index != self.applied_index + 1:
            raise ValueError(f"entry {entry.index} after entry {self.applied_index}")
        self.applied_index = entry.index
        data = entry.data
        if entry.kind != COMMAND:
            return b""
        if len(data) < COMMAND_HEAD_BYTES:
            if data.startswith(_VERSION):
                self._require_version(max(self.group_version, int.from_bytes(data[len(_VERSION) :], signed=True)))
            return EXPIRED
        client, sequence = _COMMAND.unpack_from(data)
        if client == -1:
            return self._apply_command(data[COMMAND_HEAD_BYTES:])
        clients = self.clients
        if client == 0:
            clients[entry.index] = (0, b"")
            while len(clients) > self.sessions_max:
                del clients[next(iter(clients))]
            return REGISTERED + struct.pack("<q", entry.index)
        last = clients.pop(client, None)
        if last is None:
            return EXPIRED
        if sequence > last[0]:
            last = (sequence, self._apply_command(data[COMMAND_HEAD_BYTES:]))
            result = last[1]
            self._note_write(client, sequence, entry)
        elif sequence == last[0]:
            result = last[1]
            self._note_repeat(client, sequence, entry)
        else:
            result = STALE
        clients[client] = last
        return result

    def read(self, query: bytes) -> bytes:
        """The state machine's result for a query."""
        return self.machine.read(query)

    def snapshot(self) -> bytes:
        """Clients in the order of their use, then the machine."""
        return self._head() + self._snapshot_machine()

    def freeze(self) -> Iterator[bytes]:
        """The snapshot of this moment in parts, made when they are asked for if the machine can do that."""
        head = self._head()
        freeze: Callable[[], Iterator[bytes]] | None = getattr(self.machine, "freeze", None)
        rest = self._freeze_machine(freeze) if freeze is not None else iter((self._snapshot_machine(),))

        def parts() -> Iterator[bytes]:
            yield head
            yield from rest

        return parts()

    def _head(self) -> bytes:
        annex = self._snapshot_annex()
        clients = self.clients
        if receipts := self._snapshot_receipts():
            clients = {_RECEIPTS_CLIENT: (0, receipts)} | clients
        if annex or self.group_version > 1:
            clients = {_VERSION_CLIENT: (self.group_version, annex)} | clients
        parts = [_START.pack(self.applied_index, len(clients))]
        for client, (sequence, result) in clients.items():
            parts += [_ITEM.pack(client, sequence, len(result)), result]
        return b"".join(parts)

    def restore(self, data: bytes) -> None:
        """Restore from a snapshot; b"" is a new group's empty state. Raises ValueError if it is corrupt."""
        if not data:
            self.applied_index = 0
            self.clients = {}
            self._restore_receipts(b"")
            self._require_version(1)
            self._restore_machine(b"")
            return
        head = _read_head(data)
        self._restore_with(head, lambda: self._restore_machine(data[head.size :]))

    def open_loader(self) -> "SessionsLoader | None":
        """Takes a snapshot in parts for `restore_loaded`, and changes nothing. None if the machine cannot do that."""
        machine = self.machine
        return SessionsLoader(machine.open_loader()) if isinstance(machine, LoadingMachine) else None

    def restore_loaded(self, loader: "SessionsLoader") -> None:
        """Like `restore`, with the parts that the loader has taken."""
        if loader.head is None:
            self.restore(loader.start)
        else:
            self._restore_with(loader.head, lambda: self._restore_loaded_machine(loader.of_machine))

    def _restore_with(self, head: "_Head", restore_machine: Callable[[], None]) -> None:
        applied_index, clients, _ = head
        # The index comes first, because a machine may ask for it while it restores.
        self.applied_index, self.clients = applied_index, clients
        version, annex = clients.pop(_VERSION_CLIENT, (1, b""))
        _, receipts = clients.pop(_RECEIPTS_CLIENT, (0, b""))
        self._restore_receipts(receipts)
        self._require_version(version)
        restore_machine()
        if annex and (restore_annex := getattr(self.machine, "restore_annex", None)):
            restore_annex(annex)

    # --- Receipts, which a subclass may keep. They are no part of the replicated state.

    def _note_write(self, client: int, sequence: int, entry: Entry) -> None:
        """The entry has applied a new command of a session."""

    def _note_repeat(self, client: int, sequence: int, entry: Entry) -> None:
        """The entry has the number of its session's last command, and was not applied."""

    def _snapshot_receipts(self) -> bytes:
        return b""

    def _restore_receipts(self, data: bytes) -> None:
        """Take the receipts of a snapshot; b"" if it has none."""

    # --- The calls of the machine, which `quartet_raft.machine` checks

    def _require_version(self, version: int) -> None:
        """The log needs this version of the machine from here on."""

    def _apply_command(self, command: bytes) -> bytes:
        return self.machine.apply(command)

    def _snapshot_machine(self) -> bytes:
        return self.machine.snapshot()

    def _snapshot_annex(self) -> bytes:
        snapshot_annex: Callable[[], bytes] | None = getattr(self.machine, "snapshot_annex", None)
        return b"" if snapshot_annex is None else snapshot_annex()

    def _freeze_machine(self, freeze: Callable[[], Iterator[bytes]]) -> Iterator[bytes]:
        return freeze()

    def _restore_machine(self, data: bytes) -> None:
        self.machine.restore(data)

    def _restore_loaded_machine(self, loader: Any) -> None:
        cast("LoadingMachine", self.machine).restore_loaded(loader)
