"""Headers whose value is a comma-separated list (RFC 9110 §5.6.1)."""

from collections.abc import Iterable
from typing import Final

BETA_LISTS: Final = (b"anthropic-beta", b"openai-beta")
"""The lists that both a client and the configuration can send to a provider."""


def items_of(value: bytes) -> list[bytes]:
    """The items of a comma-separated list, without optional whitespace and empty items."""
    return [item for part in value.split(b",") if (item := part.strip())]


def merged(lines: Iterable[tuple[bytes, bytes]]) -> dict[bytes, bytes]:
    """One value for each name. A list gets the items of all its lines, each once. Otherwise the first line counts."""
    values: dict[bytes, bytes] = {}
    for name, value in lines:
        if name in BETA_LISTS:
            items = items_of(values.get(name, b"") + b"," + value)
            values[name] = b",".join(dict.fromkeys(items))
        else:
            values.setdefault(name, value)
    return values
