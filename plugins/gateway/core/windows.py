"""Searches a long text in parts. One search of megabytes would keep the interpreter's lock for all that time."""

import re
from collections.abc import Iterable
from typing import Final

WINDOW_BYTES: Final = 128 * 1024
MATCH_BYTES_MAX: Final = 256


def windows(text: bytes) -> Iterable[bytes]:
    """Parts of the text. They overlap, so that each match of up to `MATCH_BYTES_MAX` is whole in one of them."""
    if len(text) <= WINDOW_BYTES:
        return (text,)
    return (text[start : start + WINDOW_BYTES + MATCH_BYTES_MAX] for start in range(0, len(text), WINDOW_BYTES))


def contains(text: bytes, part: bytes) -> bool:
    # CPython searches a long text three times as fast backwards.
    if len(text) <= WINDOW_BYTES:
        return text.rfind(part) >= 0
    starts = range(0, len(text), WINDOW_BYTES)
    return any(text.rfind(part, start, start + WINDOW_BYTES + len(part)) >= 0 for start in starts)


def has_match(text: bytes, pattern: re.Pattern[bytes]) -> bool:
    if len(text) <= WINDOW_BYTES:
        return pattern.search(text) is not None
    return any(pattern.search(window) for window in windows(text))
