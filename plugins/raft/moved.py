"""Modules that moved to `quartet_raft` can still be imported under their earlier names: they are the same objects."""

import sys
from collections.abc import Sequence
from importlib import import_module
from importlib.abc import Loader, MetaPathFinder
from importlib.machinery import ModuleSpec
from types import ModuleType
from typing import Final

MOVED: Final = {
    "plugins.raft.core": "quartet_raft.core",
    "plugins.raft.storage": "quartet_raft.storage",
    "plugins.raft.clock": "quartet_raft.clock",
    "plugins.raft.requests": "quartet_raft.requests",
    "plugins.raft.shell": "quartet_raft.runner",
    "plugins.raft.process.wire": "quartet_raft.network.wire",
    "plugins.raft.process.transport": "quartet_raft.network.transport",
    "plugins.raft.process.server": "quartet_raft.network.server",
    "plugins.raft.process.lane": "quartet_raft.network.lane",
}


class _Finder(MetaPathFinder, Loader):
    """Resolves imports of the old module names and their submodules."""

    def find_spec(
        self, fullname: str, path: Sequence[str] | None, target: ModuleType | None = None
    ) -> ModuleSpec | None:
        is_moved = any(fullname == name or fullname.startswith(f"{name}.") for name in MOVED)
        return ModuleSpec(fullname, self) if is_moved else None

    def create_module(self, spec: ModuleSpec) -> ModuleType:
        name = next(name for name in MOVED if spec.name == name or spec.name.startswith(f"{name}."))
        module = import_module(MOVED[name] + spec.name[len(name) :])
        self._spec = module.__spec__
        return module

    def exec_module(self, module: ModuleType) -> None:
        # The import system has just written the earlier name into the module's spec.
        module.__spec__ = self._spec


def install() -> None:
    """Make the earlier names work, once."""
    if not any(isinstance(finder, _Finder) for finder in sys.meta_path):
        sys.meta_path.insert(0, _Finder())
