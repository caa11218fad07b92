"""Stores the recordings of visitors, apart from the administrator's and within a share for each visitor."""

import time
from pathlib import Path
from typing import Any, Final, NamedTuple

from host.api import HttpProblem
from plugins.raft.lab.recording.archive import listed

OWN_BYTES_MAX: Final = 4 * 1024 * 1024
OWN_FILES_MAX: Final = 50
"""Beyond these two limits, the visitor's own oldest recordings go. Half a minute of a quiet lab takes 80 kB."""
BYTES_MAX: Final = 256 * 1024 * 1024
FILES_MAX: Final = 5000
"""Beyond these two limits for all visitors together, a new recording is refused."""
KEPT_S: Final = 7 * 24 * 3600


class _File(NamedTuple):
    name: str
    owner: str
    size: int
    made_at: float


class VisitorArchive:
    """A folder of files `ID.OWNER.raft`. All methods block: call them in a thread, one at a time."""

    def __init__(self, folder: Path) -> None:
        self._folder = folder
        self._files: list[_File] | None = None

    def store(self, name: str, data: bytes, owner: str) -> None:
        """Keep a file of at most `OWN_BYTES_MAX`. Raises HttpProblem 507 when the archive is full."""
        files = self._current()
        new = _File(name, owner, len(data), time.time())
        own = [file for file in files if file.owner == owner]
        staying = [*(file for file in own if file.name != name), new]
        while len(staying) > 1 and _exceed(staying, OWN_FILES_MAX, OWN_BYTES_MAX):
            del staying[0]
        others = [file for file in files if file.owner != owner]
        if _exceed(others + staying, FILES_MAX, BYTES_MAX):
            raise HttpProblem(507, "the space for visitors' recordings is full; it frees up as old ones expire")
        self._folder.mkdir(parents=True, exist_ok=True)
        temporary = self._folder / "new"
        temporary.write_bytes(data)
        self._delete([file for file in own if file not in staying])
        temporary.rename(self._path(new))
        files.append(new)

    def read(self, name: str) -> bytes | None:
        """The file of a recording, whoever made it; None if there is none."""
        paths = (self._path(file) for file in self._current() if file.name == name)
        return next((path.read_bytes() for path in paths if path.exists()), None)

    def latest(self, owner: str | None) -> list[dict[str, Any]]:
        """List the recordings of one visitor, or of all, newest first."""
        files = reversed(self._current())
        return [listed(file.name, file.size, file.made_at) for file in files if owner in (None, file.owner)]

    def _current(self) -> list[_File]:
        """The files that have not expired, oldest first."""
        if self._files is None:
            found = ((path.name.split("."), path.stat()) for path in self._folder.glob("*.*.raft"))
            files = (_File(parts[0], parts[1], stat.st_size, stat.st_mtime) for parts, stat in found)
            self._files = sorted(files, key=lambda file: file.made_at)
        oldest = time.time() - KEPT_S
        self._delete([file for file in self._files if file.made_at < oldest])
        return self._files

    def _delete(self, files: list[_File]) -> None:
        assert self._files is not None
        for file in files:
            self._path(file).unlink(missing_ok=True)
            self._files.remove(file)

    def _path(self, file: _File) -> Path:
        return self._folder / f"{file.name}.{file.owner}.raft"


def _exceed(files: list[_File], count_max: int, bytes_max: int) -> bool:
    return len(files) > count_max or sum(file.size for file in files) > bytes_max
