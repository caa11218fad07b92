"""Lets a module offer names that it imports only when somebody asks for them, so that a command starts quickly."""

from collections.abc import Callable, Mapping
from importlib import import_module
from typing import Any, Final

HOOK_PREFIX: Final = "quartet_"

Lookups = tuple[Callable[[str], Any], Callable[[], list[str]]]
"""A module's `__getattr__` and `__dir__`."""


def lazy_names(namespace: dict[str, Any], modules: Mapping[str, str]) -> Lookups:
    """`namespace` is the module's `globals()`. `modules` has, for each module, its names between spaces."""
    homes = {name: module for module, names in modules.items() for name in names.split()}

    def get(name: str) -> Any:
        if name not in homes:
            raise _missing(namespace, name)
        home = import_module(homes[name], namespace["__package__"])
        namespace[name] = getattr(home, name)
        return namespace[name]

    return get, lambda: sorted({*namespace, *homes})


def lazy_hooks(namespace: dict[str, Any]) -> Lookups:
    """Let a plugin's package offer the hooks of its module `hooks`. The loader's `dir()` imports that module."""

    def names() -> list[str]:
        hooks = import_module(".hooks", namespace["__package__"])
        for name, value in vars(hooks).items():
            if name.startswith(HOOK_PREFIX):
                namespace.setdefault(name, value)
        return sorted(namespace)

    def get(name: str) -> Any:
        if not name.startswith(HOOK_PREFIX) or name not in names():
            raise _missing(namespace, name)
        return namespace[name]

    return get, names


def _missing(namespace: dict[str, Any], name: str) -> AttributeError:
    return AttributeError(f"{namespace['__name__']} has no {name!r}")
