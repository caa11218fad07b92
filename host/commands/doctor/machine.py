"""Checks of what the machine gives the host: folders and open files."""

import errno
import os
import resource
import shutil
import stat
import tempfile
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Final

from host.commands.doctor.findings import Finding

# Beside the connections: files, sockets of servers and pools, pipes to children.
DESCRIPTORS_SPARE: Final = 200

# Postgres stops when it cannot make its next log segment, which has this size.
_FREE_BYTES_MIN: Final = 16 * 2**20
_FREE_BYTES_LOW: Final = 256 * 2**20
_TRIAL_BYTES: Final = 64 * 1024
_MAKE_ROOM: Final = "delete other files, or enlarge the disk"

# What the host itself keeps in the data folder. Other entries, such as lost+found, may belong to anybody.
_HOST_ENTRIES: Final = ("postgres", "postgres.lock", "postgres.log", "redis", "redis.lock", "redis.log", "workers")


def check_data_dir(folder: Path) -> Finding:
    """Whether the data folder, or the one in which it would be made, can be written to."""
    existing = folder.absolute()
    try:
        existing = _nearest_existing(existing)
        with tempfile.TemporaryFile(dir=existing) as trial:
            # An empty file needs no block, so a full disk or a used-up quota would allow it.
            trial.write(os.urandom(_TRIAL_BYTES))
            trial.flush()
            os.fsync(trial.fileno())
    except OSError as error:
        reason = error.strerror or str(error)
        mend = "set [data] dir to a folder that this user may write to"
        if error.errno in (errno.ENOSPC, errno.EDQUOT):
            mend = _MAKE_ROOM
        return Finding("data folder", "failure", f"{folder.absolute()}: {reason.lower()}", mend)
    # Everybody may write to /tmp and its like, but no one may remove another's files there: the sticky bit.
    mode = existing.stat().st_mode
    if existing == folder.absolute() and mode & stat.S_IWOTH and not mode & stat.S_ISVTX:
        found = f"{existing}: every user of this machine may change it"
        return Finding("data folder", "warning", found, f"chmod o-w {existing}")
    return Finding("data folder", "ok", str(folder.absolute()))


def check_data_entries(folder: Path, plugins: Iterable[str]) -> Iterator[Finding]:
    """A failure for each entry of the host or a plugin that this user cannot use, as after a run under sudo."""
    for name in (*_HOST_ENTRIES, *plugins):
        entry = folder.absolute() / name
        if not os.path.exists(entry):
            continue
        if not entry.suffix and not entry.is_dir():
            yield Finding("data folder", "failure", f"{entry} is a file, and the host needs a folder", "move it away")
        elif not os.access(entry, os.R_OK | os.W_OK | (os.X_OK if entry.is_dir() else 0)):
            mend = "run Quartet as its owner, or change its owner or permissions"
            yield Finding("data folder", "failure", f"this user may not use {entry}", mend)


def check_disks(folder: Path, plugins: Iterable[str]) -> Iterator[Finding]:
    """A finding for each disk of the data folder that is full, or nearly. An entry may be on a disk of its own."""
    folder = folder.absolute()
    nearest = next(each for each in (folder, *folder.parents) if os.path.exists(each))
    entries = [folder / name for name in (*_HOST_ENTRIES, *plugins)]
    by_disk: dict[int, Path] = {}
    for path in filter(os.path.exists, (nearest, *entries)):
        by_disk.setdefault(path.stat().st_dev, path)
    for path in by_disk.values():
        free_bytes = shutil.disk_usage(path).free
        left = f"{free_bytes // 2**20} MiB are free"
        if free_bytes < _FREE_BYTES_MIN:
            yield Finding("disk", "failure", f"the disk of {path} is full: {left}", _MAKE_ROOM)
        elif free_bytes < _FREE_BYTES_LOW:
            yield Finding("disk", "warning", f"the disk of {path} is nearly full: {left}", _MAKE_ROOM)


def check_descriptors(connections_max: int, descriptors_max: int) -> Finding:
    """Whether the process may open as many files as it would have connections."""
    needed = connections_max + DESCRIPTORS_SPARE
    if descriptors_max == resource.RLIM_INFINITY or descriptors_max >= needed:
        return Finding("open files", "ok", "no limit" if descriptors_max < 0 else f"up to {descriptors_max}")
    return Finding(
        "open files",
        "warning",
        f"up to {descriptors_max}, fewer than connections_max = {connections_max} needs",
        f"ulimit -n {needed}, or a smaller connections_max under [server.limits]",
    )


def _nearest_existing(path: Path) -> Path:
    """`path` or the nearest folder above it that exists. A link counts even if it leads nowhere."""
    try:
        path.lstat()
    except FileNotFoundError:
        return _nearest_existing(path.parent)
    return path
