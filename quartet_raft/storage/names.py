"""Finds the files that any release has written into a node's folder. Other files there are never read or deleted."""

import re
from pathlib import Path
from typing import Final

_NUMBER: Final = "[0-9a-f]{16}"
_SEGMENT: Final = re.compile(rf"{_NUMBER}\.wal")
_SNAPSHOT: Final = re.compile(rf"{_NUMBER}-{_NUMBER}\.snapshot")
_UNFINISHED: Final = re.compile(rf"{_NUMBER}-{_NUMBER}\.(new|part|{_NUMBER}\.part)")
"""Earlier releases wrote the first two endings."""


def segments_in(folder: Path) -> list[Path]:
    """The files of the log, the oldest first."""
    return _matching(folder, _SEGMENT)


def snapshots_in(folder: Path) -> list[Path]:
    """The whole snapshots, the oldest first."""
    return _matching(folder, _SNAPSHOT)


def unfinished_in(folder: Path) -> list[Path]:
    """The snapshots that are not written to their end."""
    return _matching(folder, _UNFINISHED)


def _matching(folder: Path, name: re.Pattern[str]) -> list[Path]:
    return sorted(path for path in folder.glob("*") if name.fullmatch(path.name))
