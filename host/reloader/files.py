"""Finds the source files of plugins, and notices their changes.

It compares what `stat` says of each path. Unlike the kernel's events, that also works on the shared folders of
containers and WSL, and however an editor replaces a file.
"""

import os
from collections.abc import Iterable, Iterator
from contextlib import suppress
from importlib.util import find_spec
from typing import Final

import trio

from host.config.settings import Settings
from host.loader.discovery import BUILT_IN_FOLDER, find_candidates

LOOK_INTERVAL_S: Final = 0.2
SUFFIXES: Final = (".py", ".sql", ".html", ".js", ".css")
"""Other files of a folder may be data that the plugin itself writes."""


def plugin_sources(settings: Settings) -> Iterator[str]:
    """The file or folder of each enabled plugin that is edited in place. Imports none of them."""
    for name, plugin in find_candidates(files=settings.plugin_files)[0].items():
        if not settings.is_enabled(name, built_in=plugin.distribution is None):
            continue
        places: Iterable[str] = ()
        if plugin.file is not None:
            places = [str(plugin.file.parent if plugin.file.name == "__init__.py" else plugin.file)]
        elif plugin.distribution is None:
            places = [str(BUILT_IN_FOLDER / name)]
        elif spec := find_spec(plugin.module.partition(".")[0]):
            places = spec.submodule_search_locations or [str(spec.origin)]
        yield from (place for place in places if "site-packages" not in place)


class WatchedFiles:
    """Files and folders, which need not exist yet."""

    def __init__(self) -> None:
        self._paths: set[str] = set()
        self._seen: dict[str, tuple[int, ...]] = {}

    def add(self, paths: Iterable[str]) -> None:
        """Count changes of these paths from now on."""
        new = set(paths) - self._paths
        self._paths |= new
        self._seen = _look(new) | self._seen

    def take_changes(self) -> set[str]:
        """The files that were written, added or removed since the last call."""
        before, self._seen = self._seen, _look(self._paths)
        return {file for file, _ in before.items() ^ self._seen.items()}

    async def wait(self) -> set[str]:
        """Return the next changes once they pause, because one save can take several steps."""
        changed: set[str] = set()
        while (more := self.take_changes()) or not changed:
            changed |= more
            await trio.sleep(LOOK_INTERVAL_S)
        return changed


def _look(paths: Iterable[str]) -> dict[str, tuple[int, ...]]:
    seen: dict[str, tuple[int, ...]] = {}
    for file in (file for path in paths for file in _files_at(path)):
        with suppress(OSError):
            # Editors create a file empty. A migration that is applied then could not be filled in any more.
            if (status := os.stat(file)).st_size:
                seen[file] = status.st_mtime_ns, status.st_ctime_ns, status.st_size, status.st_ino
    return seen


def _files_at(path: str) -> Iterator[str]:
    if not os.path.isdir(path):
        yield path
    for folder, inner, names in os.walk(path):
        inner[:] = [name for name in inner if not name.startswith((".", "__pycache__", "node_modules"))]
        yield from (f"{folder}/{name}" for name in names if name.endswith(SUFFIXES) and not name.startswith("."))
