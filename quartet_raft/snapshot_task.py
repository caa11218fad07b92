"""Decides when a node takes a snapshot, and takes a large one in parts while the node runs.

Half a second without a heartbeat costs a leader its term, and a store of a gigabyte takes longer than that to write.
"""

import time
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, nullcontext
from typing import Final, NamedTuple

import trio

from quartet_raft.core.configuration import encode_configuration
from quartet_raft.core.inputs import SnapshotTaken
from quartet_raft.core.messages import Snapshot
from quartet_raft.core.node import Node
from quartet_raft.core.sessions import Sessions
from quartet_raft.core.settings import SNAPSHOT_EVERY
from quartet_raft.storage import Storage
from quartet_raft.storage.parts import Parts
from quartet_raft.storage.snapshot_files import damage_of

STRETCH_BYTES: Final = 4 * 1024 * 1024
STRETCH_MAX: Final = 5
"""The default number of entries between snapshots counts once per `STRETCH_BYTES` of the last one, up to so many times.

Each snapshot repeats the whole state with its history, which would otherwise cost a fifth of a busy node's time.
"""
WRITE_BYTES: Final = 1024 * 1024
LOAD_BYTES: Final = 256 * 1024
PAUSE_FACTOR: Final = 5
"""A pause between two parts lasts this many times as long as making the last part did.

Without pauses, each step of a request waits for one part, and the snapshot occupies a whole core.
"""
BACKLOG_BYTES_MIN: Final = 32 * 1024 * 1024
"""While a snapshot is written, the log may grow by the size that starts a snapshot, and always by this much."""
RENEW_POLL_S: Final = 0.02


class Frozen(NamedTuple):
    """A state machine as it was after `index`. Its parts are made when they are asked for."""

    index: int  # type: ignore[assignment]
    term: int
    configuration: bytes
    parts: Iterator[bytes]


class Snapshotter:
    """Starts a snapshot after `entries_max` entries or `bytes_max` bytes (0 is no limit), and gives it to `taken`."""

    def __init__(
        self,
        node: Node,
        machine: Sessions,
        storage: Storage,
        taken: Callable[[SnapshotTaken], None],
        entries_max: int,
        bytes_max: int,
        in_background: bool,
        threads: trio.CapacityLimiter | None,
    ) -> None:
        self._node = node
        self._machine = machine
        self._storage = storage
        self._taken = taken
        self._entries_max = entries_max
        self._bytes_max = bytes_max
        self._in_background = in_background
        self._threads = threads
        self.busy: AbstractContextManager[None] = nullcontext()
        """Surrounds the call of the state machine."""
        self.damages: list[str] = []
        """What was wrong with each snapshot that was replaced for its damage."""
        self._asked = 0
        self._renew_to = 0
        self._wanted = 0
        self._frozen: Frozen | None = None
        self._wake = trio.Event()

    @property
    def log_bytes(self) -> int:
        """The size of the entries in memory."""
        return self._node.log.bytes_between(0, self._node.log.last_index)

    @property
    def is_overdue(self) -> bool:
        """Whether the log has grown by all that it may since the snapshot under way began."""
        return self._frozen is not None and self._backlog() >= 1

    def start_if_due(self) -> None:
        """Start a snapshot if the applied entries since the last one are too many or too large, or it is damaged."""
        since, applied = max(self._node.snapshot.index, self._asked), self._machine.applied_index
        if applied <= since or self._frozen is not None or getattr(self._machine, "is_frozen", False):
            return
        is_large = self._bytes_max > 0 and self._node.log.bytes_between(since, applied) >= self._due_bytes()
        damage = damage_of(self._node.snapshot) if since == self._node.snapshot.index else ""
        is_renewed = since < max(self._renew_to, self._wanted)
        if not (is_large or damage or is_renewed) and applied - since < self._due_entries():
            return
        if self._in_background:
            self._asked = applied
            if damage:
                self.damages.append(damage)
            with self.busy:
                self._frozen = freeze(self._node, self._machine)
            self._wake.set()
        else:
            self.take()

    def take(self) -> None:
        """Take a snapshot at once, if anything was applied since the last one."""
        applied = self._machine.applied_index
        if applied > max(self._node.snapshot.index, self._asked):
            self._asked = applied
            self._taken(SnapshotTaken(applied, self._machine.snapshot()))

    def ask(self) -> None:
        """Have a snapshot of all that is applied now taken, at the usual pace."""
        self._wanted = self._machine.applied_index
        self.start_if_due()

    async def renew(self) -> None:
        """Wait until the node has a snapshot of all that is applied now. After a cancellation, it is still taken."""
        wanted = self._renew_to = self._machine.applied_index
        while self._node.snapshot.index < wanted:
            self.start_if_due()
            await trio.sleep(RENEW_POLL_S)

    async def run(self) -> None:
        """Write the snapshots that start in the background. Raises StorageFailed, MachineError."""
        while True:
            while self._frozen is None:
                self._wake = trio.Event()
                await self._wake.wait()
            taken = await store(self._frozen, self._storage, self._threads, self._is_urgent)
            self._frozen = None
            self._taken(taken)

    def _is_urgent(self) -> bool:
        """Whether the log grows fast, or a caller of `renew` waits."""
        return self._backlog() >= 1 / 4 or self._node.snapshot.index < self._renew_to

    def _due_entries(self) -> int:
        if self._entries_max != SNAPSHOT_EVERY:
            return self._entries_max
        return SNAPSHOT_EVERY * min(1 + len(self._node.snapshot.data) // STRETCH_BYTES, STRETCH_MAX)

    def _due_bytes(self) -> int:
        """A large state waits for a log of half its size, so that snapshots write about twice what the log does."""
        return max(self._bytes_max, len(self._node.snapshot.data) // 2)

    def _backlog(self) -> float:
        """The share of its allowed growth that the log has used since the last snapshot began."""
        if not self._bytes_max:
            return 0
        return self._node.log.bytes_between(self._asked, self._node.log.last_index) / max(
            self._due_bytes(), BACKLOG_BYTES_MIN
        )


def restore_machine(machine: Sessions, snapshot: Snapshot) -> None:
    """Restore in parts if the machine can, so that the snapshot is never in memory as a whole."""
    data = snapshot.data
    if isinstance(data, Parts) and data.loader is not None:
        loader, data.loader = data.loader, None
        machine.restore_loaded(loader)
    elif (fresh := machine.open_loader()) is not None:
        for at in range(0, len(data), LOAD_BYTES):
            fresh.add(data[at : at + LOAD_BYTES])
        machine.restore_loaded(fresh)
    else:
        machine.restore(data[:])


def freeze(node: Node, machine: Sessions) -> Frozen:
    """The present state; takes no longer for a large store than for a small one."""
    index = machine.applied_index
    configuration = encode_configuration(node.configuration_at(index))
    return Frozen(index, node.log.term_at(index), configuration, machine.freeze())


async def store(
    frozen: Frozen,
    storage: Storage,
    threads: trio.CapacityLimiter | None,
    is_urgent: Callable[[], bool] = lambda: False,
) -> SnapshotTaken:
    """Write a snapshot to disk and return the event to feed to the core. It makes no pauses while `is_urgent`.

    Raises StorageFailed. After a cancellation a part of a file is left, which the next start deletes.
    """
    writer = await trio.to_thread.run_sync(
        storage.begin_snapshot, frozen.index, frozen.term, frozen.configuration, limiter=threads
    )
    try:
        gathered: list[bytes] = []
        size = 0
        began_s = time.thread_time()
        for part in frozen.parts:
            await trio.sleep(0 if is_urgent() else (time.thread_time() - began_s) * PAUSE_FACTOR)
            gathered.append(part)
            size += len(part)
            if size >= WRITE_BYTES:
                await trio.to_thread.run_sync(storage.write_snapshot_part, writer, gathered, limiter=threads)
                gathered, size = [], 0
            began_s = time.thread_time()
        await trio.to_thread.run_sync(storage.write_snapshot_part, writer, gathered, limiter=threads)
        snapshot = await trio.to_thread.run_sync(storage.finish_snapshot, writer, limiter=threads)
    finally:
        writer.close()
    return SnapshotTaken(snapshot.index, snapshot.data)
