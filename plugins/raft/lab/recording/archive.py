"""Stores exported recordings as files, and deletes the least recently used ones when they exceed the limit."""

import re
import time
from pathlib import Path
from typing import Any, Final

from host.api import HttpProblem
from plugins.raft.lab.recording.recording import Recording, decode_recording, encode_recording
from plugins.raft.lab.recording.replay import Replay
from plugins.raft.lab.recording.serialization import NotFrozen

FILE_BYTES_MAX: Final = 8 * 1024 * 1024
BYTES_MAX: Final = 1024 * 1024 * 1024
_ID: Final = re.compile(r"[0-9a-f]{16}")


class Archive:
    """A folder of recordings. All methods block: call them in a thread."""

    def __init__(self, folder: Path, kept: int) -> None:
        self._folder = folder
        self._kept = kept

    def keep(self, recording: Recording) -> dict[str, Any]:
        """Save a recording, replay it and return the result."""
        data = encode_recording(recording)
        summary = summary_of(data, recording.hash.hex()[:16])
        self.store(summary["id"], data)
        return summary

    def store(self, name: str, data: bytes) -> None:
        """Save the file of a recording."""
        self._folder.mkdir(parents=True, exist_ok=True)
        temporary = self._folder / f"{name}.new"
        temporary.write_bytes(data)
        temporary.rename(self._folder / f"{name}.raft")
        self._tidy()

    def read(self, name: str) -> bytes:
        """The file of a recording. Raises HttpProblem 404."""
        try:
            if _ID.fullmatch(name):
                path = self._folder / f"{name}.raft"
                data = path.read_bytes()
                path.touch()
                return data
        except FileNotFoundError:
            pass
        raise HttpProblem(404, f"there is no recording {name[:40]!r}, or it is older than those that are kept")

    def load(self, name: str) -> Recording:
        """A recording. Raises HttpProblem 404, or 422 when its file is of another version."""
        return parsed(self.read(name))

    def latest(self) -> list[dict[str, Any]]:
        """List the recordings, newest first."""
        return [listed(path.stem, path.stat().st_size, path.stat().st_mtime) for path in self._paths()]

    def _paths(self) -> list[Path]:
        return sorted(self._folder.glob("*.raft"), key=lambda path: path.stat().st_mtime, reverse=True)

    def _tidy(self) -> None:
        """When over the size limit, delete the least recently used recordings, so links in use keep working."""
        size = 0
        for place, path in enumerate(self._paths()):
            size += path.stat().st_size
            if place >= self._kept and size > BYTES_MAX:
                path.unlink(missing_ok=True)


def summary_of(data: bytes, name: str) -> dict[str, Any]:
    """Replay the file of a recording, and describe it. Computes, and blocks. Raises NotFrozen."""
    recording = decode_recording(data)
    replay = Replay(recording)
    is_same = replay.run()
    return {
        "id": name,
        "url": f"/raft-lab?recording={name}",
        "file_url": f"/api/raft/recordings/{name}/file",
        "steps": len(recording.steps),
        "seconds": round((recording.end_us - recording.segment.start_us) / 1e6, 1),
        "bytes": len(data),
        "hash": recording.hash.hex(),
        "replayed_hash": replay.hash.hex(),
        "verified": is_same,
    }


def listed(name: str, size: int, used_at: float) -> dict[str, Any]:
    """A recording's line in the list; `used_at` is in Unix seconds."""
    return {"id": name, "url": f"/raft-lab?recording={name}", "bytes": size, "age_s": round(time.time() - used_at)}


def parsed(data: bytes) -> Recording:
    """A recording from a file's bytes. Raises HttpProblem 422."""
    try:
        return decode_recording(data)
    except NotFrozen as error:
        raise HttpProblem(422, str(error)) from None
