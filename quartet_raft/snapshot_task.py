"""Takes a large snapshot while the node runs: built incrementally on the loop, written in a thread.

Half a second without a heartbeat costs a leader its term, and a store of a gigabyte takes longer than that to write.
"""

import time
from collections.abc import Iterator
from typing import Final, NamedTuple

import trio

from quartet_raft.core.configuration import encode_configuration
from quartet_raft.core.inputs import SnapshotTaken
from quartet_raft.core.node import Node
from quartet_raft.core.sessions import Sessions
from quartet_raft.storage import Storage

WRITE_BYTES: Final = 1024 * 1024
PAUSE_FACTOR: Final = 5
"""A pause between two parts lasts this many times as long as making the last part did.

Without pauses, each step of a request waits for one part, and the snapshot occupies a whole core.
"""


class Frozen(NamedTuple):
    """A state machine as it was after `index`. Its parts are made when they are asked for."""

    index: int  # type: ignore[assignment]
    term: int
    configuration: bytes
    parts: Iterator[bytes]


def freeze(node: Node, machine: Sessions) -> Frozen:
    """The present state; takes no longer for a large store than for a small one."""
    index = machine.applied_index
    configuration = encode_configuration(node.configuration_at(index))
    return Frozen(index, node.log.term_at(index), configuration, machine.freeze())


async def store(frozen: Frozen, storage: Storage, threads: trio.CapacityLimiter | None) -> SnapshotTaken:
    """Write a snapshot to disk and return the event to feed to the core.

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
            await trio.sleep((time.thread_time() - began_s) * PAUSE_FACTOR)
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
