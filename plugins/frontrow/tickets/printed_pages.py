"""Divides a list of guests into pages. The list of a theatre is one page, so that staff print it at once."""

from collections.abc import Sequence
from typing import Any, Final, NamedTuple

LINES_MAX: Final = 2000


class PrintedPage(NamedTuple):
    """`ranges` has the numbers of the first and the last line of every page."""

    number: int
    lines: Sequence[Any]
    ranges: list[tuple[int, int]]


def printed_page(lines: Sequence[Any], number: int) -> PrintedPage:
    """The page with this number, from 0, or else the last one."""
    starts = range(0, len(lines) or 1, LINES_MAX)
    ranges = [(start + 1, min(start + LINES_MAX, len(lines))) for start in starts]
    number = min(number, len(starts) - 1)
    return PrintedPage(number, lines[starts[number] : starts[number] + LINES_MAX], ranges)
