"""Writes a node's log in one long-lived thread. All that waits becomes one batch with one fsync."""

from collections.abc import Callable
from queue import SimpleQueue

import trio

from quartet_raft.core.effects import Persist
from quartet_raft.storage import Storage


class DiskWriter:
    """The queue has no limit of its own: the core stops taking entries while too many are unwritten."""

    def __init__(self, storage: Storage, persisted: Callable[[int], None]) -> None:
        """`persisted` is called on the loop with the last token of each durable batch. It must not raise."""
        self._storage = storage
        self._persisted = persisted
        self._queue: SimpleQueue[list[Persist]] = SimpleQueue()
        self._applied: tuple[int, int] | None = None
        self._is_closed = False

    def write(self, persists: list[Persist]) -> None:
        """Have these written after all earlier ones."""
        self._queue.put(persists)

    def note_applied(self, index: int, term: int) -> None:
        """Have the last applied entry noted for the next start."""
        self._applied = (index, term)
        self._queue.put([])

    def close(self) -> None:
        """End `run` after the batch under way. What still waits is not written."""
        self._is_closed = True
        self._queue.put([])

    async def run(self) -> None:
        """Write until `close`; a cancellation alone does not end it. Raises StorageFailed."""
        # The thread has a limiter of its own, because it would keep a token of a shared one for good.
        token = trio.lowlevel.current_trio_token()
        await trio.to_thread.run_sync(self._write_all, token, thread_name="raft-disk", limiter=trio.CapacityLimiter(1))

    def _write_all(self, token: trio.lowlevel.TrioToken) -> None:
        queue, storage = self._queue, self._storage
        noted = None
        while True:
            persists = queue.get()
            while not queue.empty():
                persists += queue.get()
            is_closed = self._is_closed
            if persists and not is_closed:
                batch = storage.prepare(persists)
                storage.write(batch)
                token.run_sync_soon(self._persisted, batch.token)
                del batch, persists  # They may hold a whole snapshot.
            if (applied := self._applied) is not None and applied != noted:
                storage.note_applied(*applied)
                noted = applied
            if is_closed:
                return
