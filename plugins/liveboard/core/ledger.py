"""The host's compact form of a board: encoded operations by revision, and their order.

It holds only bytes and numbers. The garbage collector pauses the program while it scans other objects, which would take
a tenth of a second for ten large boards.
"""

from bisect import bisect_left
from collections.abc import Iterator
from struct import Struct
from typing import Final

from plugins.liveboard.core import operations as o
from plugins.liveboard.core.digests import MerkleTree
from plugins.liveboard.core.opset import Entry, light_entry
from plugins.liveboard.core.versions import Versions, missing_ranges

OPERATION_OVERHEAD_BYTES: Final = 450
"""Memory used per operation beyond its own bytes: hashes, position and number."""
# Compares as the board orders: by clock, site and number.
_ORDER: Final = Struct(">Q8sQ")
_ID: Final = Struct(">8sQ")


class Ledger:
    """Grows by `append`, by operations that are not in it, each the next of its site."""

    __slots__ = ("_datas", "_kinds", "_leaves", "_orders", "_revs", "bytes", "lamport_max", "tree", "versions")

    def __init__(self) -> None:
        self._datas: list[bytes] = []
        self._kinds = bytearray()
        self._leaves: list[bytes] = []
        self._orders: list[bytes] = []
        self._revs: dict[bytes, int] = {}
        self.tree = MerkleTree()
        self.versions: dict[bytes, int] = {}
        self.lamport_max = 0
        self.bytes = 0

    def __len__(self) -> int:
        return len(self._datas)

    def get(self, id: o.OpId) -> Entry | None:
        """An operation without its body, None when it is not there."""
        rev = self.rev_of(id)
        return None if rev is None else light_entry(self._datas[rev - 1])

    def rev_of(self, id: o.OpId) -> int | None:
        """An operation's revision, None when it is not there."""
        return self._revs.get(_ID.pack(*id))

    def data(self, rev: int) -> bytes:
        """The operation of a revision, from 1 on."""
        return self._datas[rev - 1]

    def datas(self) -> list[bytes]:
        """A copy of all operations, by revision."""
        return self._datas.copy()

    def datas_between(self, first: int, last: int) -> list[bytes]:
        """The operations of these revisions, as far as they exist."""
        return self._datas[first - 1 : last]

    def revs_of_kind(self, kind: int) -> Iterator[int]:
        """The revisions of one of `codec.KINDS`. Reading every operation of a large board would stall the host."""
        rev = 0
        while rev := self._kinds.find(kind, rev) + 1:
            yield rev

    def leaf(self, rev: int) -> bytes:
        """The hash of the operation at `rev`."""
        return self._leaves[rev - 1]

    def append(self, entry: Entry) -> None:
        """Take up the next revision."""
        operation = entry.operation
        site, seq, lamport = operation.site, operation.seq, operation.lamport
        id, order = _ID.pack(site, seq), _ORDER.pack(lamport, site, seq)
        assert id not in self._revs, f"revision {len(self) + 1} holds an operation that was there"
        rank = len(self._orders)
        if rank and order < self._orders[-1]:
            rank = bisect_left(self._orders, order)
        self._orders.insert(rank, order)
        self.tree.insert(rank, entry.leaf)
        self._datas.append(entry.data)
        self._kinds.append(entry.data[0])
        self._leaves.append(entry.leaf)
        self._revs[id] = len(self._datas)
        self.versions[site] = max(self.versions.get(site, 0), seq)
        self.lamport_max = max(self.lamport_max, lamport)
        self.bytes += len(entry.data)

    def replace_pruned(self, entry: Entry) -> None:
        """Put a pruned operation in the place of the whole one it is the hash of."""
        rev = self._revs.get(_ID.pack(entry.operation.site, entry.operation.seq))
        if rev is not None and self._leaves[rev - 1] == entry.leaf:
            self.bytes += len(entry.data) - len(self._datas[rev - 1])
            self._datas[rev - 1], self._kinds[rev - 1] = entry.data, entry.data[0]

    def missing_in(self, versions: Versions) -> Iterator[int]:
        """The revisions that a replica with those versions lacks now, found as they are asked for."""
        ranges = list(missing_ranges(versions, self.versions))
        return (self._revs[_ID.pack(site, seq)] for site, first, last in ranges for seq in range(first, last + 1))
