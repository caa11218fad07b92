"""Whether the host has refused its last reload, and so runs with an older configuration than its file has."""

import fcntl
import os
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path
from typing import Final

_LOCK_NAME: Final = "refused-reload.lock"


class ReloadOutcome:
    """After a refused reload, the process that got the signal locks a file in the data folder.

    `quartet doctor` needs that lock when the refused configuration names another address than the host listens at.
    The kernel drops the lock with the process.
    """

    def __init__(self, data_dir: Path) -> None:
        self._file = data_dir.absolute() / _LOCK_NAME
        self._descriptor: int | None = None

    def note(self, problems: Sequence[str]) -> None:
        """Note the end of a reload. One without problems was applied."""
        self.close()
        if not problems:
            return
        # Health and metrics show the refusal even if the folder cannot be written to.
        with suppress(OSError):
            self._descriptor = os.open(self._file, os.O_RDONLY | os.O_CREAT, 0o644)
            fcntl.flock(self._descriptor, fcntl.LOCK_SH | fcntl.LOCK_NB)

    def close(self) -> None:
        """Release the lock."""
        if self._descriptor is not None:
            os.close(self._descriptor)
            self._descriptor = None


def has_refused_reload(data_dir: Path) -> bool:
    """Whether a running host with this data folder has refused its last reload."""
    try:
        with (data_dir / _LOCK_NAME).open("rb") as file:
            fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except OSError as error:
        return isinstance(error, BlockingIOError)
    return False
