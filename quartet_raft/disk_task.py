"""Writes a node's log in one long-lived thread. All that waits becomes one batch with one fsync."""

import socket
from collections.abc import Callable
from queue import Empty, SimpleQueue
from typing import Final

import trio

from quartet_raft.core.effects import Persist
from quartet_raft.core.node import Node
from quartet_raft.storage import Storage

NOTE_APPLIED_S: Final = 0.1
BLOCK_S_MAX: Final = 0.001
"""The longest that the loop waits for the disk. A disk counts as quick while its last batch took less."""


class DiskWriter:
    """The queue has no limit of its own: the core stops taking entries while too many are unwritten."""

    def __init__(self, storage: Storage, persisted: Callable[[int], None]) -> None:
        """`persisted` is called on the loop with the last token of each durable batch. It must not raise."""
        self._storage = storage
        self._persisted = persisted
        self._queue: SimpleQueue[list[Persist]] = SimpleQueue()
        self._applied: tuple[int, int] | None = None
        self._token = self._reported = self._asked = 0
        self._written: SimpleQueue[None] = SimpleQueue()
        self._is_quick = self._is_awaited = False
        self._is_closed = False

    def write(self, persists: list[Persist]) -> None:
        """Have these written after all earlier ones."""
        if persists:
            self._asked = persists[-1].token
        self._queue.put(persists)

    def write_and_wait(self, persists: list[Persist]) -> None:
        """As `write`, but block for up to `BLOCK_S_MAX` if the disk is quick and idle, and call `persisted` if it ends.

        On such a disk, waking the loop and sharing the interpreter with it cost more than the fsync.
        """
        self._is_awaited = self._is_quick and self._reported == self._asked
        self.write(persists)
        if self._is_awaited:
            try:  # noqa: SIM105  `suppress` would cost each write three calls.
                self._written.get(timeout=BLOCK_S_MAX)
            except Empty:
                pass
            # The thread sets the token before it reads this flag, so either it wakes the loop or we see the token.
            self._is_awaited = False
            self._report_token()

    def note_applied(self, node: Node) -> None:
        """Have the last applied entry noted for the next start."""
        applied = (node.last_applied, node.log.term_at(node.last_applied))
        if applied != self._applied:
            self._applied = applied
            self._queue.put([])

    def close(self) -> None:
        """End `run` after the batch under way. What still waits is not written."""
        self._is_closed = True
        self._queue.put([])

    async def run(self, nursery: trio.Nursery) -> None:
        """Write until `close`; a cancellation alone does not end it. Raises StorageFailed, outside any group."""
        # A socket of our own wakes the loop at a smaller cost than `run_sync_soon` does.
        sender, receiver = socket.socketpair()
        with sender:
            sender.setblocking(False)
            nursery.start_soon(self._report, receiver)
            # The thread has a limiter of its own, because it would keep a token of a shared one for good.
            limiter = trio.CapacityLimiter(1)
            await trio.to_thread.run_sync(self._write_all, sender, thread_name="raft-disk", limiter=limiter)

    async def run_notes(self, node: Node) -> None:
        """Note how far `node` has applied its log, for its next start, until cancelled."""
        while True:
            await trio.sleep(NOTE_APPLIED_S)
            self.note_applied(node)

    async def _report(self, receiver: socket.socket) -> None:
        with receiver:
            receiver.setblocking(False)
            while True:
                await trio.lowlevel.wait_readable(receiver.fileno())
                if not receiver.recv(256):
                    return
                self._report_token()

    def _report_token(self) -> None:
        if self._token > self._reported:
            self._reported = self._token
            self._persisted(self._reported)

    def _write_all(self, sender: socket.socket) -> None:
        queue, storage = self._queue, self._storage
        noted = None
        while True:
            persists = queue.get()
            while not queue.empty():
                persists += queue.get()
            is_closed = self._is_closed
            if persists and not is_closed:
                batch = storage.prepare(persists)
                before_s = storage.sync_s
                storage.write(batch)
                self._is_quick = storage.sync_s - before_s < BLOCK_S_MAX
                self._token = batch.token
                try:
                    if self._is_awaited:
                        self._written.put(None)
                    else:
                        sender.send(b"\0")
                except OSError:
                    pass  # A full socket wakes the loop as well, and a closed one means that the node stops.
                del batch, persists  # They may hold a whole snapshot.
            if (applied := self._applied) is not None and applied != noted:
                storage.note_applied(*applied)
                noted = applied
            if is_closed:
                storage.give_back_room()
                return
