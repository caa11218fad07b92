"""Compares an extension with the class that its hook declares. A misnamed method would never be called."""

import difflib
import inspect
from typing import Any, Final

_SIMILARITY_MIN: Final = 0.8


def mistake_in(extension: object, kind: Any) -> str:
    """What is wrong with the extension, or an empty text. `kind` is the annotation of the hook's result."""
    try:
        fits = isinstance(extension, kind)
    except TypeError:
        # Only a type checker can judge by this annotation.
        fits = True
    if extension is None or not fits:
        hint = f": return {extension.__name__}()" if isinstance(extension, type) else ""
        return f"expected {getattr(kind, '__name__', 'an object')}, found {type(extension).__name__}{hint}"
    return _mistake_in_methods(type(extension), kind) if isinstance(kind, type) else ""


def _mistake_in_methods(own: type, kind: type) -> str:
    declared, written = _methods(kind), _methods(own)
    inherited = [name for name, method in declared.items() if written.get(name) is method]
    for name, method in written.items():
        if name in declared and _is_async(method) != _is_async(declared[name]):
            return f"{own.__name__}.{name} must be written with `{'def' if _is_async(method) else 'async def'}`"
        if name not in declared and (near := difflib.get_close_matches(name, inherited, 1, _SIMILARITY_MIN)):
            return f"{kind.__name__} has no method {name!r}: call it {near[0]!r}, or begin its name with an underscore"
    # One class may serve several hooks, so the methods of its other bases are no sign of a mistake.
    strays = [name for name in written if not any(hasattr(base, name) for base in own.__bases__)]
    if strays and len(inherited) == len(declared) > 0:
        return f"{own.__name__} overrides no method of {kind.__name__}: {', '.join(declared)}"
    return ""


def _methods(kind: type) -> dict[str, Any]:
    return {name: each for name, each in inspect.getmembers(kind, inspect.isfunction) if not name.startswith("_")}


def _is_async(method: Any) -> bool:
    return inspect.iscoroutinefunction(method) or inspect.iscoroutinefunction(inspect.unwrap(method))
