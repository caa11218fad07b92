"""Imports a module under a second name, as the same object, and gives modules and classes their former names.

There are two kinds of second names. `moved.py` lists the names of earlier releases. And the wheel, which installs
`host` and `plugins` inside this package, also offers them under these short names (see `hatch_build.py`).

Python would load `host.services.redis` a second time from the folder of `quartet.host.services`, with classes and state
of its own. So a finder takes over every import below a package that was imported under a second name.

The finder also prepares each module that `MOVED_NAMES` lists. What a former name leads to is imported at its first use.
So today's modules say nothing of former names, and mypy refuses them in today's code.
"""

import sys
import warnings
from collections.abc import Callable, Sequence
from importlib import import_module
from importlib.machinery import ModuleSpec, PathFinder
from importlib.util import find_spec, module_from_spec
from pathlib import Path
from pkgutil import resolve_name
from types import CodeType, ModuleType
from typing import Any, Final

from quartet.moved import MOVED, MOVED_NAMES

_HERE: Final = Path(__file__).parent
# What stands before the short names in this installation.
_PREFIX: Final = f"{__package__}." if (_HERE / "host").is_dir() else ""
_SHORT: Final = ("host.", "plugins.")
_WATCHED: Final = (*_SHORT, *(_PREFIX + name for name in _SHORT), "quartet_raft.")


def _installed(name: str) -> str:
    return _PREFIX + name if name.startswith(_SHORT) else name


_MOVED: Final = {_installed(old): _installed(new) for old, new in MOVED.items()}


def _targets_by_module() -> dict[str, dict[str, str]]:
    found: dict[str, dict[str, str]] = {}
    for key, target in MOVED_NAMES.items():
        module, _, names = key.partition(":")
        for name in names.split():
            whole = target if ":" in target else f"{target}:{name.rpartition('.')[2]}"
            found.setdefault(_installed(module), {})[name] = _installed(whole)
    return found


_TARGETS: Final = _targets_by_module()


class Finder:
    """Answers for second names, and for the modules that have former names."""

    def find_spec(
        self, fullname: str, path: Sequence[str] | None, target: ModuleType | None = None
    ) -> ModuleSpec | None:
        if fullname not in _TARGETS and not _is_package(fullname):
            return find_second_name(fullname)
        for finder in sys.meta_path:
            if not isinstance(finder, Finder) and (spec := finder.find_spec(fullname, path, target)) is not None:
                spec.loader = _FormerNamesLoader(spec.loader)  # type: ignore[assignment]
                return spec
        return None


class _FormerNamesLoader:
    """Lets the module's own loader run it, and then adds its former names."""

    def __init__(self, loader: Any) -> None:
        self._loader = loader

    def __getattr__(self, name: str) -> Any:
        return getattr(self._loader, name)

    def exec_module(self, module: Any) -> None:
        module.__loader__ = module.__spec__.loader = self._loader
        self._loader.exec_module(module)
        if module.__name__ in _MOVED:
            module.__getattr__ = former_names(module.__name__)
        module.__class__ = _ModuleWithFormerNames
        for name, target in _TARGETS.get(module.__name__, {}).items():
            owner, _, member = name.partition(".")
            if member:
                setattr(getattr(module, owner), member, _FormerMember(target))


class _ModuleWithFormerNames(ModuleType):
    def __getattr__(self, name: str) -> Any:
        targets = _TARGETS.get(self.__name__, {})
        if name in targets:
            return resolve_name(targets[name])
        if name == "__all__":
            return [each for each in (*vars(self), *targets) if not each.startswith("_") and "." not in each]
        raise AttributeError(f"module {self.__name__!r} has no attribute {name!r}")

    def __setattr__(self, name: str, value: Any) -> None:
        if target := _TARGETS.get(self.__name__, {}).get(name):
            warnings.warn(f"setting {self.__name__}.{name} has no effect on Quartet; see {target}", stacklevel=2)
        super().__setattr__(name, value)


class _FormerMember:
    """A method or property that has left its class."""

    def __init__(self, target: str) -> None:
        self._target = target

    def __get__(self, instance: object, owner: type) -> Any:
        return resolve_name(self._target).__get__(instance, owner)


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


def install() -> None:
    """Make the second names work. Further calls do nothing."""
    if not any(isinstance(finder, Finder) for finder in sys.meta_path):
        sys.meta_path.insert(0, Finder())


def find_second_name(fullname: str) -> ModuleSpec | None:
    """Return the spec that imports `fullname` as another module, or None if it is no second name."""
    parent, _, child = fullname.rpartition(".")
    if not fullname.startswith(_WATCHED) or parent not in sys.modules:
        return None
    name = f"{sys.modules[parent].__name__}.{child}"
    if name != fullname:
        # The module may have left its package before or while the package moved.
        name = _MOVED.get(_PREFIX + fullname.removeprefix(_PREFIX), name)
    if not _is_package(name):
        name = _MOVED.get(name, name)
    if name == fullname or (real := find_spec(name)) is None:
        return None
    is_package = real.submodule_search_locations is not None
    return ModuleSpec(fullname, _Loader(real), origin=real.origin, is_package=is_package)  # type: ignore[arg-type]


def former_names(package: str) -> Callable[[str], Any]:
    """Return the `__getattr__` for a package that was one module in a release. It finds the names of that module."""

    def look_up(name: str) -> Any:
        if name.startswith("__") or PathFinder.find_spec(f"{package}.{name}", sys.modules[package].__path__):
            raise AttributeError(f"module {package!r} has no attribute {name!r}")
        return getattr(import_module(_MOVED[package]), name)

    return look_up


def for_short_name(name: str) -> ModuleType:
    """Return the module for a short name of the wheel with one dot, such as `host.api`.

    A project's own folder of that name comes first. Python sees to that only if the folder has an `__init__.py`.
    """
    folders = sys.modules[name.partition(".")[0]].__path__
    own = PathFinder.find_spec(name, [folder for folder in folders if not Path(folder).is_relative_to(_HERE)])
    if own is not None and own.origin is None:
        return module_from_spec(own)
    return _import_as(_PREFIX + name, name)


def _is_package(name: str) -> bool:
    """Whether a module of an earlier release has become a package of the same name."""
    root = _HERE if _PREFIX else _HERE.parent
    return name in _MOVED and root.joinpath(*name.removeprefix(_PREFIX).split("."), "__init__.py").is_file()


def _import_as(real_name: str, second_name: str) -> ModuleType:
    module = sys.modules[second_name] = import_module(real_name)
    # A later import of a submodule would set it on the package again, over a function of the same name.
    below = f"{module.__name__}."
    for name in [name for name in list(sys.modules) if name.startswith(below)]:
        sys.modules.setdefault(f"{second_name}.{name.removeprefix(below)}", sys.modules[name])
    return module


install()
