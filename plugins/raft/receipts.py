"""Remembers which log entry applied each session's last write, so that a retry can be told from another write.

The replicated sessions keep only a write's number and result. Receipts never change what an entry does, and nodes do
not compare them. So a node whose snapshot lacks them stays an identical replica.
"""

import struct
from typing import Final, NamedTuple
from zlib import crc32

from quartet_raft.core.messages import Entry
from quartet_raft.core.sessions import COMMAND_HEAD_BYTES, Machine
from quartet_raft.core.store import CHANGES
from quartet_raft.machine import CheckedSessions

_REPEATS_MAX: Final = 4096
"""A waiting request takes its repeat at once. The repeats of other nodes' requests only fill the table."""
_RECORD: Final = struct.Struct("<qqqqI")
_ANY_CONTENT: Final = 0
_CHANGES_KIND: Final = bytes([CHANGES])


class Receipt(NamedTuple):
    """The entry that applied a session's write."""

    sequence: int
    entry_index: int
    term: int
    checksum: int


class Repeat(NamedTuple):
    """An entry that was not applied, because its session had used its number."""

    first: Receipt | None
    """None if this node got the session from a snapshot without receipts."""
    is_other_write: bool


class ReceiptSessions(CheckedSessions):
    """Sessions that keep a receipt for each session's last write."""

    __slots__ = ("_receipts", "_repeats")

    def __init__(self, machine: Machine) -> None:
        super().__init__(machine)
        self._receipts: dict[int, Receipt] = {}
        self._repeats: dict[int, Repeat] = {}

    def take_repeat(self, index: int) -> Repeat | None:
        """What the entry at `index` repeated, which has just been applied. None if it was a new write."""
        return self._repeats.pop(index, None)

    def _note_write(self, client: int, sequence: int, entry: Entry) -> None:
        self._receipts[client] = Receipt(sequence, entry.index, entry.term, _checksum(entry))
        if len(self._receipts) > 2 * self.sessions_max:
            self._receipts = self._current_receipts()

    def _note_repeat(self, client: int, sequence: int, entry: Entry) -> None:
        first = self._receipts.get(client)
        if first is None or first.sequence != sequence:
            self._repeats[entry.index] = Repeat(None, is_other_write=False)
        else:
            checksums = {first.checksum, _checksum(entry)} - {_ANY_CONTENT}
            self._repeats[entry.index] = Repeat(first, is_other_write=len(checksums) > 1)
        if len(self._repeats) > _REPEATS_MAX:
            del self._repeats[next(iter(self._repeats))]

    def _current_receipts(self) -> dict[int, Receipt]:
        return {client: receipt for client, receipt in self._receipts.items() if client in self.clients}

    def _snapshot_receipts(self) -> bytes:
        receipts = sorted(self._current_receipts().items())
        return b"".join(_RECORD.pack(client, *receipt) for client, receipt in receipts)

    def _restore_receipts(self, data: bytes) -> None:
        if len(data) % _RECORD.size:
            raise ValueError("the receipts in a snapshot are cut short")
        self._receipts = {client: Receipt(*fields) for client, *fields in _RECORD.iter_unpack(data)}


def _checksum(entry: Entry) -> int:
    # In these commands of old logs, a lifetime is a time of the wall clock. Each attempt has other bytes.
    if entry.data.startswith(_CHANGES_KIND, COMMAND_HEAD_BYTES):
        return _ANY_CONTENT
    return crc32(entry.data)
