"""Makes written data survive a power cut, on Linux and on macOS."""

import errno
import os
import sys
from collections.abc import Callable
from typing import Final

# The answers of a file system that lacks F_FULLFSYNC, such as a network share.
_UNSUPPORTED_ERRNOS: Final = frozenset({errno.ENOTSUP, errno.EOPNOTSUPP, errno.EINVAL, errno.ENOTTY})


def sync_file(descriptor: int) -> None:
    """Make the data and the size of an open file survive a power cut, on macOS too. Since plugin API 1.2.

    It blocks, and raises OSError.
    """
    _sync(descriptor, getattr(os, "fdatasync", os.fsync))


def sync_folder(path: str | os.PathLike[str]) -> None:
    """Make the names in a folder survive a power cut, after a file was created or renamed in it. Since plugin API 1.2.

    It blocks, and raises OSError.
    """
    descriptor = os.open(path, os.O_RDONLY | os.O_DIRECTORY)
    try:
        _sync(descriptor, os.fsync)
    finally:
        os.close(descriptor)


def _sync(descriptor: int, plain_sync: Callable[[int], None]) -> None:
    if sys.platform == "darwin":
        # Imported here, because `host.api` must load on Windows.
        import fcntl

        try:
            # On macOS, fsync leaves the data in the drive's cache (fsync(2)).
            fcntl.fcntl(descriptor, fcntl.F_FULLFSYNC)
        except OSError as error:
            # A second attempt after a failed write could report success for lost data.
            if error.errno not in _UNSUPPORTED_ERRNOS:
                raise
        else:
            return
    plain_sync(descriptor)
