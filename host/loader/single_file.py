"""Lets Python import the plugins that are one file, which the configuration names."""

import sys
from importlib.machinery import ModuleSpec, SourceFileLoader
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
        if not path.is_file():
            raise FileNotFoundError(f"there is no file {path}")
        return self.source_to_code(path.read_bytes(), self.path)


class _Finder:
    def __init__(self) -> None:
        self.files: dict[str, Path] = {}

    def find_spec(self, fullname: str, *_: object) -> ModuleSpec | None:
        file = self.files.get(fullname)
        return None if file is None else spec_from_file_location(fullname, file, loader=_Loader(fullname, str(file)))


_FINDER: Final = _Finder()


def name_files(files: dict[str, Path]) -> None:
    """Let these module names lead to these files, in place of those named before. Nothing is imported yet."""
    for module, file in _FINDER.files.items():
        if files.get(module) != file:
            for name in [name for name in list(sys.modules) if name.partition(".")[0] == module]:
                del sys.modules[name]
    _FINDER.files = files
    if files and _FINDER not in sys.meta_path:
        sys.meta_path.insert(0, _FINDER)
