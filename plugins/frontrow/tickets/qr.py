"""A ticket's QR code, as a path of SVG and as squares for a PDF."""

from collections.abc import Iterator
from itertools import groupby

import segno

QUIET_ZONE = 4
"""Modules of white around a code that scanners need (ISO/IEC 18004)."""


def runs(code: str) -> tuple[int, list[tuple[int, int, int]]]:
    """The width of a code in modules with its quiet zone, and its dark runs: x, y and length."""
    # web/frontrow/door/qr-decode.js reads only this kind of code. The search for the best mask would take most of the
    # time, and an encrypted text has no patterns for a mask to break up.
    matrix = segno.make(code, version=4, error="m", mode="byte", mask=2, boost_error=False).matrix
    return len(matrix) + 2 * QUIET_ZONE, list(_runs(matrix))


def svg_path(code: str) -> dict[str, int | str]:
    """The `size` of the square view box and the `path` of the dark modules."""
    size, dark = runs(code)
    return {"size": size, "path": "".join(f"M{x} {y}h{length}v1h-{length}z" for x, y, length in dark)}


def _runs(matrix: tuple[bytearray, ...]) -> Iterator[tuple[int, int, int]]:
    for y, row in enumerate(matrix):
        x = 0
        for is_dark, modules in groupby(row):
            length = len(list(modules))
            if is_dark:
                yield x + QUIET_ZONE, y + QUIET_ZONE, length
            x += length
