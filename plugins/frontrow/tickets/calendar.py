"""A performance as a calendar file (RFC 5545)."""

from datetime import UTC, datetime, timedelta
from typing import Final

from plugins.frontrow.sale.performances import Performance

LENGTH: Final = timedelta(hours=2)
"""The default duration of a performance."""


def calendar_file(performance: Performance, url: str = "") -> bytes | None:
    """The file, None while the performance has no date. A later one with the same event replaces it."""
    if performance.starts_at is None:
        return None
    # Imported here to keep the start of the host short.
    from icalendar import Calendar, Event

    event = Event()
    event.add("uid", f"frontrow-event-{performance.event_id}")
    now = datetime.now(UTC)
    event.add("dtstamp", now)
    event.add("sequence", int(now.timestamp()) % 2**31)
    event.add("summary", performance.name)
    event.add("dtstart", performance.starts_at)
    event.add("dtend", performance.ends_at or performance.starts_at + LENGTH)
    event.add("location", ", ".join(filter(None, (performance.place, *performance.address.splitlines()))))
    event.add("status", "CANCELLED" if performance.cancelled_at else "CONFIRMED")
    if url:
        event.add("url", url)
    calendar = Calendar()
    calendar.add("prodid", "-//Quartet//FrontRow//EN")
    calendar.add("version", "2.0")
    calendar.add_component(event)
    calendar.add_missing_timezones()
    return bytes(calendar.to_ical())
