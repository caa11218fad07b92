"""Refuses a second host on the same data folder. Without embedded servers, no other lock would notice it."""

import fcntl
import os
from contextlib import ExitStack, suppress
from pathlib import Path

import trio

from host.base.errors import HostError


async def run_marking_use(folder: Path, *, task_status: trio.TaskStatus[None] = trio.TASK_STATUS_IGNORED) -> None:
    """Lock the folder until the cancellation. Raises `HostError` if another host has it."""
    with ExitStack() as stack:
        # A host also runs on a file system that has no locks.
        with suppress(OSError):
            descriptor = os.open(folder, os.O_RDONLY)
            stack.callback(os.close, descriptor)
            try:
                fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
            except BlockingIOError:
                text = f"another host uses the data folder {folder}, and the two would overwrite each other's files"
                remedy = "give each host its own data.dir. See /-/manual/operating/upgrades#the-host"
                raise HostError(f"{text} — {remedy}") from None
        task_status.started()
        await trio.sleep_forever()
