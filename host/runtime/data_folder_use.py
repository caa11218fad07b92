"""Notices a second host on the same data folder. Without embedded servers, no other lock would notice it."""

import fcntl
import os
from contextlib import ExitStack, suppress
from pathlib import Path

import structlog
import trio

log: structlog.stdlib.BoundLogger = structlog.get_logger("quartet.host")


async def run_marking_use(folder: Path, *, task_status: trio.TaskStatus[None] = trio.TASK_STATUS_IGNORED) -> None:
    """Warn if another host uses `folder`, and hold a shared lock on the folder until the cancellation."""
    with ExitStack() as stack:
        # A host also runs on a file system that has no locks.
        with suppress(OSError):
            descriptor = os.open(folder, os.O_RDONLY)
            stack.callback(os.close, descriptor)
            try:
                fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
            except BlockingIOError:
                log.warning(
                    "another host uses this data folder, and the two overwrite each other's files: "
                    "give each host its own data.dir",
                    folder=str(folder),
                )
            fcntl.flock(descriptor, fcntl.LOCK_SH | fcntl.LOCK_NB)
        task_status.started()
        await trio.sleep_forever()
