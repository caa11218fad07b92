"""The folder for data, and those of plugins in it."""

import errno
import stat
from contextlib import suppress
from pathlib import Path

from host.base.errors import HostError


def ensure_directory(folder: Path) -> Path:
    """The folder, made with those above it when it is not there.

    Raises:
        HostError: it cannot be made, or is a file.
    """
    try:
        folder.mkdir(parents=True, exist_ok=True)
    except OSError as error:
        hint = "set data.dir to a folder that you may write to"
        raise HostError(f"the folder {folder} cannot be made: {reason(error)} — {hint}") from error
    return folder


def ensure_private_directory(folder: Path) -> Path:
    """Like `ensure_directory`, and closed to other users. Plugins keep records of keys and of people in theirs."""
    mode = stat.S_IMODE(ensure_directory(folder).stat().st_mode)
    if mode & stat.S_IRWXO:
        # The folder may be a volume that belongs to another user.
        with suppress(PermissionError):
            folder.chmod(mode & stat.S_IRWXU)
    return folder


def reason(error: OSError) -> str:
    """Why a file or folder could not be written, in words."""
    if isinstance(error, FileExistsError):
        return "a file is in its place"
    if error.errno in (errno.ENOSPC, errno.EDQUOT):
        return "the disk is full"
    return error.strerror or str(error)
