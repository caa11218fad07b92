"""Gives the wheel's modules their short names: `host.api` is the same module as `quartet.host.api`.

The wheel installs `host` and `plugins` inside this package (see `hatch_build.py`). Python would load
`host.services.redis` a second time from the folder of `quartet.host.services`, with classes and state of its own.
So a finder takes over every import below a package that was imported under its short name.
"""

import sys
from collections.abc import Sequence
from importlib import import_module
from importlib.machinery import ModuleSpec, PathFinder
from importlib.util import find_spec, module_from_spec
from pathlib import Path
from types import CodeType, ModuleType
from typing import Final

_HERE: Final = Path(__file__).parent
_SHORT: Final = ("host.", "plugins.")


class _Finder:
    def find_spec(
        self, fullname: str, path: Sequence[str] | None, target: ModuleType | None = None
    ) -> ModuleSpec | None:
        parent, _, child = fullname.rpartition(".")
        if not fullname.startswith(_SHORT) or parent not in sys.modules:
            return None
        name = f"{sys.modules[parent].__name__}.{child}"
        if name == fullname or (real := find_spec(name)) is None:
            return None
        is_package = real.submodule_search_locations is not None
        return ModuleSpec(fullname, _Loader(real), origin=real.origin, is_package=is_package)  # type: ignore[arg-type]


class _Loader:
    def __init__(self, real: ModuleSpec) -> None:
        self._real = real

    def create_module(self, spec: ModuleSpec) -> None:
        return None

    def exec_module(self, module: ModuleType) -> None:
        _import_as(self._real.name, module.__name__)

    def get_code(self, fullname: str) -> CodeType:
        """Return what `python -m` runs."""
        program = f"import runpy; runpy.run_module({self._real.name!r}, run_name='__main__', alter_sys=True)"
        return compile(program, fullname, "exec")


def for_short_name(name: str) -> ModuleType:
    """Return the module for a short name with one dot, such as `host.api`.

    A project's own folder of that name comes first. Python sees to that only if the folder has an `__init__.py`.
    """
    folders = sys.modules[name.partition(".")[0]].__path__
    own = PathFinder.find_spec(name, [folder for folder in folders if not Path(folder).is_relative_to(_HERE)])
    if own is not None and own.origin is None:
        return module_from_spec(own)
    return _import_as(f"{__package__}.{name}", name)


def _import_as(real_name: str, short_name: str) -> ModuleType:
    module = sys.modules[short_name] = import_module(real_name)
    # A later import of a submodule would set it on the package again, over a function of the same name.
    below = f"{module.__name__}."
    for name in [name for name in list(sys.modules) if name.startswith(below)]:
        sys.modules.setdefault(f"{short_name}.{name.removeprefix(below)}", sys.modules[name])
    return module


sys.meta_path.insert(0, _Finder())
