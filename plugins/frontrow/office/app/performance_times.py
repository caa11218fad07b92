"""Reads the times of a performance from its form. Times that the organiser leaves alone move with the start."""

from dataclasses import replace
from datetime import UTC, datetime
from typing import Any, Final
from zoneinfo import ZoneInfo

from plugins.frontrow.office.app.forms import Form
from plugins.frontrow.office.app.texts import say, when
from plugins.frontrow.office.programme import DEPENDENT_TIMES
from plugins.frontrow.office.schedule import follow
from plugins.frontrow.sale.performances import Performance

TIMES: Final = ("starts_at", "sale_starts_at", *DEPENDENT_TIMES)

Clocks = dict[str, datetime | None]
"""Times by their field, as clocks show them: to the minute, without a time zone."""


def read_times(form: Form, saved: Performance) -> Performance:
    """The performance with the form's times and time zone. Mistakes are noted in the form."""
    zone = form.time_zone("time_zone")
    stored: Clocks = {name: _clock(getattr(saved, name)) for name in TIMES}
    typed: Clocks = {name: form.clock_time(name) for name in TIMES}
    times: dict[str, Any] = {}
    for name in TIMES:
        start = times.get("starts_at")
        unmoved = _unmoved(name, typed, stored, zone) if name in DEPENDENT_TIMES else None
        if unmoved:
            times[name] = start and follow(*unmoved, start)
        elif typed[name] == stored[name] and zone.key == saved.time_zone:
            times[name] = getattr(saved, name)
        else:
            times[name] = form.local_time(name, zone)
    details = replace(saved, time_zone=zone.key, **times)
    _check_order(form, details)
    return details


def moves_into_past(saved: Performance, details: Performance) -> bool:
    """Whether a performance that is still to come would get a start that has passed."""
    now = datetime.now(UTC)
    is_to_come = saved.starts_at is None or saved.starts_at > now
    return is_to_come and details.starts_at is not None and details.starts_at < now


def _clock(time: datetime | None) -> datetime | None:
    return time and time.replace(tzinfo=None, second=0, microsecond=0)


def _unmoved(name: str, typed: Clocks, stored: Clocks, zone: ZoneInfo) -> tuple[datetime, datetime] | None:
    """A time that was left as it was while the start changed, and the start that it belonged to."""
    time = stored[name]
    start = stored["starts_at"]
    if time and start and time == typed[name] and start != typed["starts_at"]:
        return time.replace(tzinfo=zone), start.replace(tzinfo=zone)
    return None


def _check_order(form: Form, details: Performance) -> None:
    # Python compares times of one zone by their clocks, which is wrong in the hour that occurs twice.
    at = {name: time.timestamp() for name in TIMES if (time := getattr(details, name))}
    sale_end = at.get("sale_ends_at", at.get("starts_at"))
    if "sale_starts_at" in at and sale_end is not None and sale_end <= at["sale_starts_at"]:
        form.refuse(
            "sale_ends_at" if "sale_ends_at" in at else "sale_starts_at", say("The sale must end after it starts.")
        )
    if "starts_at" not in at:
        if "doors_at" in at or "ends_at" in at:
            form.refuse("starts_at", say("Fill this in."))
        return
    if "doors_at" in at and at["doors_at"] > at["starts_at"]:
        form.refuse("doors_at", say("The doors must open before the start, {start}.", start=when(details.starts_at)))
    if "ends_at" in at and at["ends_at"] <= at["starts_at"]:
        form.refuse("ends_at", say("The end must be after the start, {start}.", start=when(details.starts_at)))
