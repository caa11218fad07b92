"""Changes nested JSON objects without touching the originals, which the attempts of a call share."""

from collections.abc import Container, Mapping
from typing import Any

Path = tuple[str, ...]


def with_member(body: Mapping[str, Any], path: Path, value: Any) -> dict[str, Any]:
    """A copy in which the value replaces the member at `path`."""
    if len(path) > 1:
        inner = body.get(path[0])
        value = with_member(inner if isinstance(inner, dict) else {}, path[1:], value)
    return {**body, path[0]: value}


def without_member(body: Mapping[str, Any], path: Path) -> dict[str, Any]:
    """A copy without the member at `path`, and without the objects that are then empty."""
    if len(path) > 1:
        inner = body.get(path[0])
        if not isinstance(inner, dict) or path[1] not in inner:
            return dict(body)
        if rest := without_member(inner, path[1:]):
            return {**body, path[0]: rest}
    return without_names(body, path[:1])


def without_names(given: Mapping[str, Any], names: Container[str]) -> dict[str, Any]:
    return {name: value for name, value in given.items() if name not in names}


def merged(lower: Mapping[str, Any], upper: Mapping[str, Any]) -> dict[str, Any]:
    """Both objects, merged at every depth. `upper` wins unless its value is null."""
    made = dict(lower)
    for name, value in upper.items():
        if _can_merge(made.get(name), value):
            made[name] = merged(made[name], value)
        elif value is not None or name not in made:
            made[name] = value
    return made


def _can_merge(lower: Any, upper: Any) -> bool:
    """Objects of different types have different members: Claude refuses a budget in a disabled `thinking`."""
    if not isinstance(lower, dict) or not isinstance(upper, dict):
        return False
    types = [each["type"] for each in (lower, upper) if isinstance(each.get("type"), str)]
    return len(set(types)) < 2
