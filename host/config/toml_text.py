"""Writing TOML: keys, values, and whole documents as dotted keys, a line each."""

from collections.abc import Iterator, Mapping, Sequence
from typing import Any

import tomlkit
from tomlkit.items import Item

from host.base.text_files import made_visible


def dotted(keys: Sequence[str | int]) -> str:
    """`keys` as one would write them: `plugins.tide."St Malo".gauges[2]`."""
    text = ""
    for key in keys:
        if isinstance(key, int):
            text += f"[{key}]"
        else:
            part = made_visible(tomlkit.key(key).as_string())
            text += f".{part}" if text else part
    return text


def toml_lines(document: Mapping[str, Any], keys: tuple[str, ...] = ()) -> Iterator[tuple[tuple[str, ...], str]]:
    """The keys of a JSON-ready document and their values in TOML; None is an empty text, for TOML has no such value."""
    for key, value in document.items():
        path = (*keys, key)
        if isinstance(value, Mapping) and value and not _is_reference(value):
            yield from toml_lines(value, path)
        else:
            yield path, "" if value is None else toml_value(value)


def toml_value(value: Any) -> str:
    """A JSON-ready value as an inline TOML value; members that are None are left out."""
    return made_visible(_inline(value).as_string())


def _inline(value: Any) -> Item:
    if isinstance(value, Mapping):
        table = tomlkit.inline_table()
        table.update({key: _inline(inner) for key, inner in value.items() if inner is not None})
        return table
    if isinstance(value, list):
        array = tomlkit.array()
        array.extend(_inline(inner) for inner in value if inner is not None)
        return array
    item: Item = tomlkit.item(value)
    return item


def _is_reference(value: Mapping[str, Any]) -> bool:
    return set(value) in ({"env"}, {"file"})
