"""Hashes for comparing boards: an order-independent sum, and a tree that locates differences.

`leaf_hash` is the SHA-256 of 0x00 and the operation's bytes. The *digest* is the sum of all leaf hashes modulo 2^256.
It costs one addition per operation and detects accidents, but an attacker who chooses operations can forge it (Wagner,
CRYPTO 2002). So certificates rely on the *root*, the Merkle Tree Hash of RFC 9162 §2.1.1 over the ordered operations.
"""

from collections.abc import Iterable
from hashlib import sha256
from typing import Final

from plugins.liveboard.core.operations import HASH_BYTES

DIGEST_MODULUS: Final = 1 << 8 * HASH_BYTES
EMPTY_ROOT: Final = sha256(b"").digest()


def leaf_hash(data: bytes) -> bytes:
    """The hash of an operation's bytes (RFC 9162: HASH(0x00 || d))."""
    return sha256(b"\x00" + data).digest()


def add_hash(digest: int, leaf: bytes) -> int:
    """The digest of a set with one more operation."""
    return (digest + int.from_bytes(leaf, "big")) % DIGEST_MODULUS


def digest_bytes(digest: int) -> bytes:
    """A digest as 32 bytes, the most significant first."""
    return digest.to_bytes(HASH_BYTES, "big")


class MerkleTree:
    """The tree over a list of leaf hashes that mostly grows at its end.

    Nothing is hashed until somebody asks; then only what lies right of the leftmost change. `node(level, index)` is the
    tree hash of the leaves from index·2^level on, 2^level of them or as many as there are.
    """

    __slots__ = ("_clean", "_levels", "leaves")

    def __init__(self, leaves: Iterable[bytes] = ()) -> None:
        self.leaves = list(leaves)
        self._levels: list[list[bytes]] = []
        # The leaves before this one are as they were when the levels above were computed.
        self._clean = 0

    def insert(self, rank: int, leaf: bytes) -> None:
        """Put a leaf before the one that is now at `rank`."""
        self.leaves.insert(rank, leaf)
        self._clean = min(self._clean, rank)

    @property
    def height(self) -> int:
        """The level at which node 0 is the root."""
        return max(len(self.leaves) - 1, 0).bit_length()

    def root(self) -> bytes:
        """The tree hash of all leaves."""
        return self.node(self.height, 0) or EMPTY_ROOT

    def node(self, level: int, index: int) -> bytes | None:
        """The hash at a place, None where there is no leaf. Above the root, node 0 is the root."""
        if level == 0:
            return self.leaves[index] if index < len(self.leaves) else None
        self._grow(len(self.leaves))
        if level > len(self._levels):
            return self.node(len(self._levels), 0) if index == 0 else None
        row = self._levels[level - 1]
        return row[index] if index < len(row) else None

    def settle(self, leaves: int) -> bool:
        """Hash the nodes above the next `leaves` leaves, except the last leaf. Return False if more remain.

        The root of a large board takes a tenth of a second: who must not wait that long asks for it after this.
        """
        count = min(len(self.leaves) - 1, self._clean + leaves)
        if count > self._clean:
            self._grow(count)
        return count >= len(self.leaves) - 1

    def _grow(self, count: int) -> None:
        """Bring all levels up to date above the first `count` leaves. An odd one at the end of all rises as it is."""
        if self._clean == count and len(self._levels) == self.height:
            return
        is_whole = count == len(self.leaves)
        below, size, clean = self.leaves, count, self._clean
        for level in range(self.height):
            if level == len(self._levels):
                self._levels.append([])
            row = self._levels[level]
            clean //= 2
            del row[clean:]
            even = size & ~1
            for at in range(2 * clean, even, 2):
                row.append(sha256(b"\x01" + below[at] + below[at + 1]).digest())
            if is_whole:
                row.extend(below[even:])
            below, size = row, len(row)
        self._clean = count
