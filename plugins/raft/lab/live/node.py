"""One node of the lab, with the disk and clock that outlive its restarts."""

import os
import shutil
import time
from collections.abc import Callable
from pathlib import Path

import trio

from host.api import first_error
from plugins.raft.lab.view.sentences import Before
from plugins.raft.sim.plan import NODE_VERSION
from plugins.raft.sim.rules import NODES
from quartet_raft.clock import Clock
from quartet_raft.core.kv import KeyValue
from quartet_raft.core.node import Durable, Node
from quartet_raft.core.sessions import Sessions
from quartet_raft.core.settings import Settings
from quartet_raft.runner import NodeRunner, Observer, Transport
from quartet_raft.storage import Files, Storage, StorageDamaged, StorageError, StorageFailed
from quartet_raft.storage.frames import FRAME_HEAD, SEGMENT_HEAD
from quartet_raft.storage.recovery import recover

SEGMENT_BYTES = 1024 * 1024


class LabFiles(Files):
    """A disk that may be full, or slow."""

    def __init__(self) -> None:
        self.is_full = False
        self.slow_s = 0.0

    def write(self, descriptor: int, data: bytes, offset: int) -> None:
        """Write, unless the disk is full."""
        if self.is_full:
            raise OSError(28, "No space left on device")
        super().write(descriptor, data, offset)

    def sync(self, descriptor: int) -> None:
        """Make durable, after a while when the disk is slow. Runs in a thread."""
        if self.slow_s:
            time.sleep(self.slow_s)
        super().sync(descriptor)


class LabNode:
    """One node, running or not. `state` is "up", "down" or "damaged"; `core` the last node that ran here."""

    def __init__(
        self, number: int, folder: Path, ended: Callable[["LabNode"], None], clock: Clock | None = None
    ) -> None:
        self.number = number
        self.folder = folder
        self.files = LabFiles()
        self.clock = clock or Clock()
        self.state = "down"
        self.reason = ""
        self.core: Node | None = None
        self.runner: NodeRunner | None = None
        self.before = Before()
        """Where its node stood after the last step."""
        self.joined_after = (0, 0)
        """The term and index of the cluster's newest entry when this node was added."""
        self.flipped: tuple[Path, int] | None = None
        self.waits_for_disk = False
        """Whether its disk ended its last run, or refused its last start."""
        self.first = Durable.empty()
        """What its disk begins with. A full disk may refuse the first start."""
        self._scope = trio.CancelScope()
        self._ended = ended
        self._is_over = trio.Event()

    @property
    def is_up(self) -> bool:
        """Whether the node is running and not paused."""
        return self.state == "up" and self.runner is not None and not self.runner.is_paused

    def open(self, durable: Durable) -> tuple[Storage, Durable]:
        """Open its disk. Blocks. Raises StorageError."""
        if self.files.is_full:
            raise StorageFailed(f"the disk of n{self.number} is full")
        return Storage.open(self.folder, self.number, first=durable, files=self.files, segment_bytes=SEGMENT_BYTES)

    def begin(
        self,
        storage: Storage,
        durable: Durable,
        settings: Settings,
        transport: Transport,
        observer: Observer,
        seed: int,
        snapshot_every: int,
        threads: trio.CapacityLimiter,
    ) -> NodeRunner:
        """Create a node from the state on disk; call `run` next."""
        self.runner = NodeRunner(
            settings,
            storage,
            durable,
            transport,
            Sessions(KeyValue()),
            seed=seed,
            clock=self.clock,
            snapshot_every=snapshot_every,
            observer=observer,
            threads=threads,
            node_class=NODES[NODE_VERSION],
        )
        self.core = self.runner.node
        self.before = Before(commit=self.core.commit_index)
        self.state, self.reason = "up", ""
        self.waits_for_disk = False
        self._scope = trio.CancelScope()
        self._is_over = trio.Event()
        return self.runner

    async def run(self, *, task_status: trio.TaskStatus[None] = trio.TASK_STATUS_IGNORED) -> None:
        """Run the node until it is stopped, or its disk fails."""
        runner = self.runner
        assert runner is not None
        try:
            with self._scope:
                await runner.run(task_status=task_status)
        except* StorageFailed as group:
            self.note_failure(first_error(group))
        finally:
            runner.storage.close()
            self.state = "down"
            self.runner = None
            self._is_over.set()
            self._ended(self)

    async def stop(self, reason: str) -> None:
        """Stop it, as a crash does: what its disk has not is gone. Nothing when it does not run."""
        if self.runner is None:
            return
        self.reason = reason
        self._scope.cancel(reason=reason)
        await self._is_over.wait()

    def note_failure(self, error: BaseException) -> None:
        """Keep the disk's error as the reason. Visitors read it, so paths begin at the node's folder."""
        self.reason = str(error).replace(str(self.folder), self.folder.name)
        self.waits_for_disk = True

    def tear(self) -> None:
        """Leave half a frame at the end of the log, as a power cut in the middle of a write does. Blocks."""
        path, end = self._tail()
        with path.open("r+b") as file:
            file.seek(end)
            file.write(os.urandom(FRAME_HEAD + 20))

    def flip(self) -> None:
        """Flip one bit of durable data, unless one is already flipped. Blocks."""
        if self.flipped is not None:
            return
        path, end = self._tail()
        self.flipped = path, max(SEGMENT_HEAD + FRAME_HEAD, end - 1)
        self._toggle()

    def mend(self) -> None:
        """Flip the damaged bit back. Blocks."""
        if self.flipped is not None:
            self._toggle()
            self.flipped = None

    def wipe(self) -> None:
        """Throw the disk away. Blocks."""
        shutil.rmtree(self.folder, ignore_errors=True)
        self.flipped = None

    def _toggle(self) -> None:
        assert self.flipped is not None
        path, place = self.flipped
        with path.open("r+b") as file:
            file.seek(place)
            byte = file.read(1)
            file.seek(place)
            file.write(bytes([byte[0] ^ 1]))

    def _tail(self) -> tuple[Path, int]:
        """The last segment, and where its last frame ends."""
        # Not where its zeros begin: a frame may end with some.
        last = recover(self.folder, self.number).segments[-1]
        return last.path, last.end


async def open_disk(
    lab_node: LabNode, durable: Durable, threads: trio.CapacityLimiter
) -> tuple[Storage, Durable] | None:
    """Open a node's disk in a thread; None, with the reason noted on the node, when that cannot be."""
    try:
        return await trio.to_thread.run_sync(lab_node.open, durable, limiter=threads)
    except StorageError as error:
        lab_node.state = "damaged" if isinstance(error, StorageDamaged) else "down"
        lab_node.note_failure(error)
    return None
