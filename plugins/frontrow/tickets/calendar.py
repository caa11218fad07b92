"""A performance as a calendar file (RFC 5545)."""

from dataclasses import replace
from datetime import UTC, datetime, timedelta
from typing import Final

from plugins.frontrow.sale.performances import Performance
from plugins.frontrow.texts import Language, texts_in

LENGTH: Final = timedelta(hours=2)
"""The default duration of a performance."""


def calendar_file(performance: Performance, url: str = "") -> bytes | None:
    """The file, None while the performance has no date. A later one with the same event replaces it.

    For a thread, because the first call imports the library.
    """
    if performance.starts_at is None:
        return None
    # Imported here to keep the start of the host short.
    from icalendar import Calendar, Event

    # A local time needs a VTIMEZONE. The parser ical.js reads only the first date of each RDATE in it,
    # and is then an hour off in summer. Times in UTC need no rules.
    starts_at = performance.starts_at.astimezone(UTC)
    ends_at = performance.ends_at or starts_at + LENGTH
    event = Event()
    event.add("uid", performance.calendar_uid or f"frontrow-event-{performance.event_id}")
    event.add("dtstamp", datetime.now(UTC))
    event.add("sequence", performance.calendar_sequence % 2**31)
    event.add("summary", performance.name)
    event.add("dtstart", starts_at)
    event.add("dtend", ends_at.astimezone(UTC))
    event.add("location", ", ".join(filter(None, (performance.place, *performance.address.splitlines()))))
    event.add("status", "CANCELLED" if performance.cancelled_at else "CONFIRMED")
    if url:
        event.add("url", url)
    calendar = Calendar()
    calendar.add("prodid", "-//Quartet//FrontRow//EN")
    calendar.add("version", "2.0")
    calendar.add_component(event)
    return bytes(calendar.to_ical())


def as_rehearsal(performance: Performance, language: Language) -> Performance:
    """The performance under a name that tells the buyer's calendar of the rehearsal."""
    return replace(performance, name=texts_in(language)["rehearsal_subject"].format(subject=performance.name))
