"""Reads LiteLLM's durations, such as 30d."""

import re
from typing import Final, NamedTuple

_UNITS_S: Final = {"s": 1, "m": 60, "h": 3600, "d": 86_400, "w": 7 * 86_400, "mo": 30 * 86_400}
_PERIODS_S: Final = {"day": _UNITS_S["d"], "week": _UNITS_S["w"], "month": _UNITS_S["mo"]}
_WORDS: Final = {"hourly": "1h", "daily": "1d", "weekly": "1w", "monthly": "1mo"}


class Period(NamedTuple):
    """One of our budget periods. It has a `remark` if it is longer than LiteLLM's duration."""

    name: str
    remark: str = ""


def seconds_of(duration: str) -> int | None:
    """None for a text that is no duration."""
    found = re.fullmatch(r"(\d{1,9})(mo|[smhdw])", _WORDS.get(duration, duration))
    return int(found[1]) * _UNITS_S[found[2]] if found else None


def budget_period(duration: str | None) -> Period:
    """The shortest period that is at least as long as LiteLLM's duration."""
    if not duration:
        return Period("total")
    seconds = seconds_of(duration)
    long_enough = [name for name, period_s in _PERIODS_S.items() if seconds is not None and seconds <= period_s]
    name = long_enough[0] if long_enough else "total"
    if seconds in _PERIODS_S.values():
        return Period(name)
    return Period(name, f"its budget has to last longer, for the period {name}")
