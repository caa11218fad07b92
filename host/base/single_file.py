"""Lets Python import the plugins that are one file, which the configuration names, and again after a change."""

import os
import re
import sys
from collections.abc import Callable, Sequence
from importlib.machinery import ModuleSpec, PathFinder, SourceFileLoader
from importlib.util import spec_from_file_location
from pathlib import Path
from types import CodeType
from typing import Final


class _Loader(SourceFileLoader):
    def get_code(self, fullname: str) -> CodeType:
        """Keeps no bytecode, because Python takes two saves of one size within a second for the same file."""
        path = Path(self.path)
        if path.is_dir():
            raise IsADirectoryError(f"{path} is a folder — name a Python file, such as its __init__.py")
        if (source := FINDER.pinned.get((fullname, path)) or _read(path)) is None:
            raise FileNotFoundError(f"there is no file {path}, or it cannot be read")
        FINDER.sources[fullname, path] = source
        return self.source_to_code(source, self.path)


class _Finder:
    def __init__(self) -> None:
        self.files: dict[str, Path] = {}
        self.sources: dict[tuple[str, Path], bytes] = {}
        """What was imported, by module and file."""
        self.pinned: dict[tuple[str, Path], bytes] = {}
        """In a child process, the host's `sources`. The files may have changed since."""

    def find_spec(self, fullname: str, path: Sequence[str] | None, *_: object) -> ModuleSpec | None:
        if (file := self.files.get(fullname)) is not None:
            return spec_from_file_location(fullname, file, loader=_Loader(fullname, str(file)))
        spec = PathFinder.find_spec(fullname, path) if is_of_file(fullname) else None
        if spec is not None and isinstance(spec.loader, SourceFileLoader):
            spec.loader = _Loader(fullname, spec.loader.path)
        return spec


FINDER: Final = _Finder()


def is_of_file(module: str) -> bool:
    """Whether the module is such a plugin, or a part of one."""
    return _top(module) in FINDER.files


def name_files(files: dict[str, Path]) -> None:
    """Let these module names lead to these files, in place of those named before. Nothing is imported yet."""
    _forget({module for module, file in FINDER.files.items() if files.get(module) != file})
    FINDER.files = files
    if files and FINDER not in sys.meta_path:
        sys.meta_path.insert(0, FINDER)


def forget_edited() -> Callable[[], None]:
    """Have the next import read the plugins whose files have changed. The result brings the present code back."""
    files, sources = FINDER.files, dict(FINDER.sources)
    modules = {name: module for name, module in list(sys.modules.items()) if is_of_file(name)}
    _forget({_top(name) for (name, path), source in sources.items() if _read(path) != source})

    def restore() -> None:
        _forget(set(FINDER.files))
        FINDER.files, FINDER.sources = files, dict(sources)
        sys.modules.update(modules)

    return restore


def _forget(plugins: set[str]) -> None:
    """Plugins that import one of these go too, because they would keep its old classes."""
    for plugin in plugins:
        for name in [name for name in list(sys.modules) if _top(name) == plugin]:
            del sys.modules[name]
        FINDER.sources = {key: source for key, source in FINDER.sources.items() if _top(key[0]) != plugin}
        imports = re.compile(rf"(from|import) {plugin}\b".encode())
        _forget({_top(name) for (name, _), source in FINDER.sources.items() if imports.search(source)})


def _top(module: str) -> str:
    return module.partition(".")[0]


def _read(path: Path) -> bytes | None:
    return path.read_bytes() if path.is_file() and os.access(path, os.R_OK) else None
