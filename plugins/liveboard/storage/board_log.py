"""A board's operations in memory, by revision, with their digests and receipts."""

import hmac
from collections.abc import Iterable, Iterator
from typing import Final

from plugins.liveboard.core import digests
from plugins.liveboard.core.frames import RECEIPT_BYTES, committed_bytes
from plugins.liveboard.core.ledger import OPERATION_OVERHEAD_BYTES, Ledger
from plugins.liveboard.core.operations import SITE_BYTES
from plugins.liveboard.core.opset import Entry

CHECKPOINT_OPERATIONS: Final = 16
"""Operations between stored digests. Computing any other digest takes fewer additions than this."""
PAGE_OPERATIONS_MAX: Final = 2048


class BoardLog:
    """The board as this host knows it: a prefix of the database's revisions, without a hole."""

    def __init__(self, room: str, secret: bytes) -> None:
        self.board = Ledger()
        # The site that erases marks for good. No client can guess it and claim it first.
        self.final_site = hmac.digest(secret, b"purge", "sha256")[:SITE_BYTES]
        # The revision at the last `replace`.
        self.pruned_at = 0
        self._receipts = hmac.new(secret, b"receipt\x00" + room.encode() + b"\x00", "sha256")
        # By revision. Signing them anew would be most of the cost of a join.
        self._given_receipts = bytearray()
        self._digests = [0]
        self._digest = 0

    @property
    def rev(self) -> int:
        return len(self.board)

    def append(self, entry: Entry) -> None:
        """Take up the operation of the revision after `rev`."""
        self.board.append(entry)
        self._given_receipts += self.receipt(entry.leaf)
        self._digest = digests.add_hash(self._digest, entry.leaf)
        if len(self.board) % CHECKPOINT_OPERATIONS == 0:
            self._digests.append(self._digest)

    def data(self, rev: int) -> bytes:
        """The operation of a revision from 1 to `rev`."""
        return self.board.data(rev)

    def replace(self, entries: Iterable[Entry]) -> None:
        """Put pruned entries in the place of the whole ones, or the other way round."""
        self.pruned_at = self.rev
        for entry in entries:
            self.board.replace_pruned(entry)

    def digest_at(self, rev: int) -> bytes:
        """The digest of the first `rev` operations; 0 <= rev <= `self.rev`."""
        if rev == self.rev:
            return digests.digest_bytes(self._digest)
        start = rev // CHECKPOINT_OPERATIONS
        digest = self._digests[start]
        for at in range(start * CHECKPOINT_OPERATIONS + 1, rev + 1):
            digest = digests.add_hash(digest, self.board.leaf(at))
        return digests.digest_bytes(digest)

    def receipt(self, leaf: bytes) -> bytes:
        """The server's word that it had the operation of this hash. Nobody else can give it."""
        mac = self._receipts.copy()
        mac.update(leaf)
        return mac.digest()[:RECEIPT_BYTES]

    def receipt_of(self, rev: int) -> bytes:
        """The receipt of a revision."""
        return bytes(self._given_receipts[(rev - 1) * RECEIPT_BYTES : rev * RECEIPT_BYTES])

    def is_receipt(self, receipt: bytes, leaf: bytes) -> bool:
        return hmac.compare_digest(receipt, self.receipt(leaf))

    def page(self, rev: int, bytes_max: int) -> tuple[bytes, int]:
        """A `Committed` frame of the operations from `rev` on, about `bytes_max` long, and its last revision."""
        datas, size = [], 0
        for data in self.board.datas_between(rev, rev + PAGE_OPERATIONS_MAX):
            datas.append(data)
            if (size := size + len(data)) >= bytes_max:
                break
        last = rev + len(datas) - 1
        given = bytes(self._given_receipts[(rev - 1) * RECEIPT_BYTES : last * RECEIPT_BYTES])
        receipts = [given[at : at + RECEIPT_BYTES] for at in range(0, len(given), RECEIPT_BYTES)]
        return committed_bytes(rev, zip(receipts, datas, strict=True)), last

    def frames_without_revision(self, revs: Iterable[int], bytes_max: int) -> Iterator[bytes]:
        """`Committed` frames of these operations under revision 0, each about `bytes_max` long."""
        for page in pages_of(self, revs, bytes_max):
            yield committed_bytes(0, [(self.receipt_of(rev), self.data(rev)) for rev in page])


def pages_of(log: BoardLog, revs: Iterable[int], bytes_max: int) -> Iterator[list[int]]:
    """The revisions in groups that fill a frame of about `bytes_max`."""
    page: list[int] = []
    size = 0
    for rev in revs:
        page.append(rev)
        size += len(log.data(rev))
        if size >= bytes_max or len(page) == PAGE_OPERATIONS_MAX:
            yield page
            page, size = [], 0
    if page:
        yield page


def memory_bytes(operations: int, operation_bytes: int) -> int:
    """Estimate the memory used by a board with this many operations."""
    return operation_bytes + operations * OPERATION_OVERHEAD_BYTES
