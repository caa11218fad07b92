"""Sends a board to view links without its deleted content; `core.redaction` says what that is.

Blanked operations have other hashes. So each frame that holds some also holds a pruned operation whose hash makes up
the difference, and the viewer's digest is the board's. That operation has no revision, so such a board goes out as a
resync.
"""

import secrets
import threading
from collections.abc import Iterable, Iterator

import trio

from plugins.liveboard.core import digests
from plugins.liveboard.core import operations as o
from plugins.liveboard.core.codec import as_pruned, encode_operation
from plugins.liveboard.core.frames import RECEIPT_BYTES, committed_bytes
from plugins.liveboard.core.redaction import GrowingRedaction, Redaction
from plugins.liveboard.storage.board_log import BoardLog, pages_of


class Redactor:
    """One room's. Viewers who arrive together share one redaction, and later ones pay only for what has changed."""

    def __init__(self) -> None:
        self._line = trio.Lock()
        # A thread goes on when its viewer leaves, and the next viewer gets its result.
        self._working = threading.Lock()
        self._growing = GrowingRedaction()

    async def redaction(self, log: BoardLog) -> Redaction:
        """The redaction of the board as it is now, or later."""
        rev = log.rev
        async with self._line:
            if self._growing.last.rev < rev:
                await trio.to_thread.run_sync(self._extend, log, log.rev, abandon_on_cancel=True)
            return self._growing.last

    def _extend(self, log: BoardLog, rev: int) -> None:
        with self._working:
            self._growing.extend(log.board, rev)


def without_deleted(log: BoardLog, rev: int, redaction: Redaction) -> bytes:
    """An operation for a viewer's certificate: pruned if it holds anything deleted."""
    is_withheld = rev in redaction.pruned or rev in redaction.blanked
    return as_pruned(log.data(rev), log.board.leaf(rev)) if is_withheld else log.data(rev)


def viewer_frames(
    log: BoardLog, revs: Iterable[int], redaction: Redaction, bytes_max: int, *, is_resync: bool
) -> Iterator[bytes]:
    """`Committed` frames of those operations that the redaction covers. Blanked ones need `is_resync`."""
    site = secrets.token_bytes(o.SITE_BYTES)
    seq = 0
    for page in pages_of(log, (rev for rev in revs if rev <= redaction.rev), bytes_max):
        operations = []
        difference = 0
        for rev in page:
            leaf = log.board.leaf(rev)
            data = redaction.blanked.get(rev)
            if data is not None:
                difference += int.from_bytes(leaf) - int.from_bytes(digests.leaf_hash(data))
            else:
                data = without_deleted(log, rev, redaction)
            operations.append((log.receipt_of(rev), data))
        if difference:
            assert is_resync, "only a resync has room for an operation without a revision"
            seq += 1
            balance = o.Operation(site, seq, 1, o.Pruned(digests.digest_bytes(difference % 2**256)))
            operations.append((bytes(RECEIPT_BYTES), encode_operation(balance)))
        yield committed_bytes(0 if is_resync else page[0], operations)
