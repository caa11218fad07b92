"""Joins a character that a provider has split over two events, as servers in Java and JavaScript do."""

import json
import re
from typing import Any, Final

_HALF: Final = re.compile(rb'\\u[dD](?:[89abAB].."|(?<="\\u[dD])[c-fC-F])')
"""The first half of a surrogate pair at the end of a string, or the second half at its start."""
_PLACES: Final = ("index", "output_index", "contentBlockIndex", "thought")


def with_whole_characters(data: bytes, halves: dict[str, str]) -> bytes:
    """An event's JSON. A first half waits in `halves` for the next piece of the same text."""
    try:
        return json.dumps(_joined(json.loads(data), "", halves)).encode() if _HALF.search(data) else data
    except ValueError, RecursionError:
        # The reader says what is wrong with it.
        return data


def _joined(value: Any, path: str, halves: dict[str, str]) -> Any:
    if isinstance(value, list):
        return [_joined(item, path, halves) for item in value]
    if isinstance(value, dict):
        path += str([value.get(name) for name in _PLACES])
        return {name: _joined(member, path + name, halves) for name, member in value.items()}
    if isinstance(value, str):
        value = halves.pop(path, "") + value
        if "\ud800" <= value[-1:] <= "\udbff":
            value, halves[path] = value[:-1], value[-1]
    return value
