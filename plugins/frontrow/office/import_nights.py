"""Separates the rows of an imported file by their performance, which the columns "event" and "date" name."""

import re
from collections import defaultdict
from collections.abc import Mapping
from dataclasses import dataclass
from datetime import datetime, time

from plugins.frontrow.office.ticket_table import Rows
from plugins.frontrow.sale.plan_table import word_key
from plugins.frontrow.sale.workbook_file import ERROR_VALUE


@dataclass(frozen=True, slots=True)
class _Night:
    """`title` is the name of a pretix event, whose `event` is its slug."""

    event: str = ""
    title: str = ""
    date: str = ""


class Nights:
    """`rows` has the rows of each night by its name. A file without such columns has one night, with the name ""."""

    def __init__(self, rows: Rows, own_name: str, starts_at: datetime | None) -> None:
        """`own_name` and the local time `starts_at` belong to the performance that takes the import."""
        self._own_name = word_key(own_name)
        self._starts_at = starts_at
        self._strays = Rows()
        self._nights = {"": _Night()}
        has_events = any(row["event"] for row in rows.values())
        dated_events = {row["event"] for row in rows.values() if row["date"]}
        by_name: dict[str, Rows] = defaultdict(dict)
        for number, row in rows.items():
            lacks_event = has_events and not row["event"]
            lacks_date = row["event"] in dated_events and not any(map(str.isdecimal, row["date"]))
            if "fault" in row or lacks_event or lacks_date or _has_error(row):
                self._strays[number] = {"fault": "night"} | row
                continue
            name = f"{row['event']} {row['date']}".strip()
            by_name[name][number] = row
            self._nights[name] = _Night(row["event"], row.get("title", ""), row["date"])
        self.rows = dict(by_name) or {"": Rows()}

    def obvious(self) -> str | None:
        """The night that needs no question: it fits the performance, and the dates of all others rule them out."""
        if len(self.rows) == 1:
            fitting = [name for name in self.rows if self.is_certain(name) or self._may_fit(self._nights[name].date)]
        else:
            fitting = [name for name in self.rows if self._fits(self._nights[name].date)]
        if len(fitting) != 1:
            return None
        name = fitting[0]
        # pretix's exports need no question, so the preview only warns of their names.
        if self.other_name(name) and not self._nights[name].title:
            return None
        return None if self._not_ruled_out(name) else name

    def is_certain(self, name: str) -> bool:
        """Whether a night has no date, or has that of the performance in the order year, month, day."""
        date = self._nights[name].date
        return not date or self._fits(date)

    def other_name(self, name: str) -> str:
        """What the file calls a night's performance, or "" if the file agrees with the name here."""
        night = self._nights[name]
        if self._own_name in (word_key(night.event), word_key(night.title)):
            return ""
        return night.title or night.event

    def rivals(self, name: str) -> list[str]:
        """The nights that may be the same performance as this night, in another spelling."""
        event = word_key(self._nights[name].event)
        rivals = []
        for other in self._not_ruled_out(name):
            night = self._nights[other]
            has_name = word_key(night.event) == event or not self.other_name(other)
            is_other_day = _is_numeric(night.date) and self._starts_at and not self._may_fit(night.date.split()[0])
            if has_name and not is_other_day:
                rivals.append(other)
        return sorted(rivals)

    def rows_of(self, name: str) -> Rows:
        """The rows of a night. They include the faulty rows whose night nobody can tell."""
        return dict(sorted((self.rows[name] | self._strays).items()))

    def _not_ruled_out(self, name: str) -> list[str]:
        """The other nights, except those whose date is certainly not the performance's."""
        chosen = self._moment_of(self._nights[name].date)
        has_time = chosen is not None and chosen.time() != time.min
        return [each for each in self.rows if each != name and not self._is_other(self._nights[each].date, has_time)]

    def _is_other(self, date: str, counts_time: bool) -> bool:
        written = self._moment_of(date)
        if written is None or self._starts_at is None:
            return False
        if written.date() != self._starts_at.date():
            return True
        # A workbook gives midnight to a date without a time.
        return counts_time and written.time() not in (time.min, self._starts_at.time())

    def _moment_of(self, date: str) -> datetime | None:
        """The local time of a date in the order year, month, day."""
        if self._starts_at is None:
            return None
        try:
            written = datetime.fromisoformat(date)
            return written.astimezone(self._starts_at.tzinfo).replace(tzinfo=None) if written.tzinfo else written
        except ValueError, OverflowError:
            return None

    def _fits(self, date: str) -> bool:
        if self._starts_at is None:
            return False
        return date == f"{self._starts_at:%Y-%m-%d}" or self._moment_of(date) == self._starts_at.replace(tzinfo=None)

    def _may_fit(self, date: str) -> bool:
        """Whether a date in a spreadsheet's form can be the performance's. With slashes, the month may come first."""
        if self._starts_at is None:
            return False
        start = self._starts_at
        day, _, clock = date.partition(" ")
        numbers = [part.lstrip("0") for part in day.replace(".", "/").split("/")]
        day_first = [str(start.day), str(start.month)]
        is_day = numbers[:2] == day_first or ("/" in day and numbers[:2] == day_first[::-1])
        is_year = numbers[2:] in ([f"{start:%Y}"], [f"{start:%y}"])
        return is_day and is_year and clock in ("", f"{start:%H:%M}", f"{start:%H:%M:%S}")


def _is_numeric(date: str) -> bool:
    """Whether a date starts in a form that `_may_fit` reads."""
    return re.match(r"\d\d?[./]\d\d?[./]\d{2,4}( |$)", date) is not None


def _has_error(row: Mapping[str, str]) -> bool:
    return bool(ERROR_VALUE.search(row["event"]) or ERROR_VALUE.search(row["date"]))
