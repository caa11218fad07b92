"""Finds the source files of plugins, and notices their changes with watchfiles."""

from collections.abc import AsyncIterator, Iterable, Iterator
from contextlib import asynccontextmanager
from functools import partial
from importlib.util import find_spec
from pathlib import Path
from typing import Final

import trio
from watchfiles import Change, awatch

from host.config.settings import Settings
from host.loader import BUILT_IN_FOLDER
from host.loader.discovery import find_candidates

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
    """Files and folders under watch. `changed` has the files that were written, added or removed."""

    def __init__(self, nursery: trio.Nursery, stop: trio.Event) -> None:
        self._nursery = nursery
        self._stop = stop
        self._paths: set[Path] = set()
        self.changed: set[str] = set()
        self.has_changed = trio.Event()

    async def add(self, paths: Iterable[str]) -> None:
        """Count changes of these paths from now on. A file need not exist yet, but its folder must."""
        for path in _resolved(paths) - self._paths:
            self._paths.add(path)
            await self._nursery.start(self._watch, path)

    async def _watch(self, path: Path, *, task_status: trio.TaskStatus[None]) -> None:
        is_folder = await trio.Path(path).is_dir()
        # Editors replace a file, so its folder is watched. The watch begins before the next checkpoint.
        task_status.started()
        async for changes in awatch(
            path if is_folder else path.parent,
            recursive=is_folder,
            watch_filter=partial(_is_source, path),
            stop_event=self._stop,
        ):
            self.changed.update(file for _, file in changes)
            self.has_changed.set()


@asynccontextmanager
async def watching() -> AsyncIterator[WatchedFiles]:
    """Watch the files that the block adds, until it ends."""
    # A cancellation does not reach the threads of watchfiles.
    stop = trio.Event()
    async with trio.open_nursery() as nursery:
        try:
            yield WatchedFiles(nursery, stop)
        finally:
            stop.set()


def _resolved(paths: Iterable[str]) -> set[Path]:
    targets = (Path(path).resolve() for path in paths)
    return {target for target in targets if target.parent.is_dir()}


def _is_source(watched: Path, change: Change, name: str) -> bool:
    file = Path(name)
    if file == watched:
        return not file.is_dir()
    if not file.is_relative_to(watched) or file.suffix not in SUFFIXES:
        return False
    if any(part.startswith((".", "node_modules")) for part in file.relative_to(watched).parts):
        return False
    # Editors create a file empty. A migration that is applied then could not be filled in any more.
    try:
        return file.stat().st_size > 0
    except OSError:
        return change == Change.deleted
