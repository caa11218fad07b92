"""Budget periods: days, weeks from Monday and months in UTC, and all time."""

import time
from datetime import UTC, datetime
from functools import lru_cache
from typing import Final

KINDS: Final = ("day", "month", "total", "week")
SECONDS_A_DAY: Final = 86_400
_FIRST_MONDAY: Final = -3


def period_of(kind: str) -> int:
    """The number of the present day, week or month (UTC); always 0 for "total"."""
    if kind == "total":
        return 0
    day = int(time.time() // SECONDS_A_DAY)
    if kind == "week":
        return (day - _FIRST_MONDAY) // 7
    return day if kind == "day" else _month_of(day)


def start_of(kind: str, period: int) -> float:
    """When a period began, in Unix seconds."""
    if kind == "month":
        year, month = divmod(period - 1, 12)
        return datetime(year, month + 1, 1, tzinfo=UTC).timestamp()
    return (period * 7 + _FIRST_MONDAY if kind == "week" else period) * SECONDS_A_DAY


def reset_day(kind: str, period: int) -> str:
    """The day (UTC) on which the next period begins, as 2027-02-01. Empty for "total"."""
    return "" if kind == "total" else datetime.fromtimestamp(start_of(kind, period + 1), UTC).date().isoformat()


@lru_cache(maxsize=2)
def _month_of(day: int) -> int:
    at = datetime.fromtimestamp(day * SECONDS_A_DAY, UTC)
    return at.year * 12 + at.month
