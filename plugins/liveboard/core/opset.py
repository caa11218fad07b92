"""The set of a board's operations. Versions, digests and the picture derive from it.

Merging is set union, so operations may arrive in any order and any number of times. The set refuses different bytes
under a known id (equivocation). Clients take operations only from the server, so the server's version counts.
"""

from bisect import bisect_left
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from enum import Enum

from plugins.liveboard.core import digests
from plugins.liveboard.core.codec import decode_operation, decode_stamp
from plugins.liveboard.core.operations import Operation, OpId, Order, Pruned
from plugins.liveboard.core.versions import Versions


class Added(Enum):
    """The result of offering an operation."""

    NEW = "new"
    KNOWN = "known"
    EQUIVOCATION = "equivocation"


@dataclass(frozen=True, slots=True)
class Entry:
    """An operation with its bytes and their hash (the original hash if it was pruned)."""

    operation: Operation
    data: bytes
    leaf: bytes


def entry_of(data: bytes, *, with_points: bool = True) -> Entry:
    """The entry of an operation's bytes, as `decode_operation` reads them. Raises `CodecError`."""
    operation = decode_operation(data, with_points=with_points)
    body = operation.body
    return Entry(operation, data, body.hash if isinstance(body, Pruned) else digests.leaf_hash(data))


def light_entry(data: bytes) -> Entry:
    """The entry of an operation that was read before and is kept for its bytes: its body is left unread.

    A decoded stroke takes some forty times the memory of its bytes. Raises `CodecError` when not even the stamp is
    there.
    """
    operation = decode_stamp(data)
    body = operation.body
    return Entry(operation, data, body.hash if isinstance(body, Pruned) else digests.leaf_hash(data))


class OperationSet:
    """Grows by `add`, and by nothing else."""

    __slots__ = ("_digest", "_entries", "_orders", "_tree", "lamport_max", "versions")

    def __init__(self, entries: Iterable[Entry] = ()) -> None:
        self._entries: dict[OpId, Entry] = {}
        self._orders: list[Order] = []
        self._tree = digests.MerkleTree()
        self._digest = 0
        self.versions: dict[bytes, int] = {}
        self.lamport_max = 0
        for entry in entries:
            self.add(entry)

    def __len__(self) -> int:
        return len(self._entries)

    def __contains__(self, id: OpId) -> bool:
        return id in self._entries

    def __iter__(self) -> Iterator[Entry]:
        """All entries in the board's order."""
        return (self._entries[OpId(site, seq)] for _, site, seq in self._orders)

    def get(self, id: OpId) -> Entry | None:
        return self._entries.get(id)

    def add(self, entry: Entry) -> Added:
        """Take an operation into the set, unless it is there, or another one is there under its id."""
        operation = entry.operation
        known = self._entries.get(operation.id)
        if known is not None:
            return Added.KNOWN if known.leaf == entry.leaf else Added.EQUIVOCATION
        self._entries[operation.id] = entry
        order = operation.order
        rank = len(self._orders)
        if rank and order < self._orders[-1]:
            rank = bisect_left(self._orders, order)
        self._orders.insert(rank, order)
        self._tree.insert(rank, entry.leaf)
        self._digest = digests.add_hash(self._digest, entry.leaf)
        self.lamport_max = max(self.lamport_max, operation.lamport)
        self._advance(operation.site)
        return Added.NEW

    @property
    def digest(self) -> bytes:
        """The sum of all hashes, the same in whatever order they came."""
        return digests.digest_bytes(self._digest)

    @property
    def tree(self) -> digests.MerkleTree:
        """The hash tree over the board's order."""
        return self._tree

    @property
    def root(self) -> bytes:
        return self._tree.root()

    @property
    def gaps(self) -> int:
        """Operations beyond the versions: here, but with one of their site's missing before them."""
        return len(self._entries) - sum(self.versions.values())

    def missing_in(self, versions: Versions) -> list[Entry]:
        """The entries that a replica with these versions lacks, in board order."""
        return [entry for entry in self if entry.operation.seq > versions.get(entry.operation.site, 0)]

    def _advance(self, site: bytes) -> None:
        seq = self.versions.get(site, 0)
        while OpId(site, seq + 1) in self._entries:
            seq += 1
        if seq:
            self.versions[site] = seq
