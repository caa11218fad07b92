"""Parses and validates the fields of a submitted form."""

import re
from collections.abc import Mapping, Sequence
from datetime import date, datetime
from decimal import Decimal
from typing import Final, TypeVar
from zoneinfo import ZoneInfo

from babel.numbers import list_currencies
from pydantic import ValidationError
from quart import request

from host.api import HttpProblem, read_flag
from plugins.frontrow.core.money import read_amount
from plugins.frontrow.office.app.texts import say
from plugins.frontrow.office.schedule import exists
from plugins.frontrow.orders.models import PERSON_CHARS_MAX, BuyerDetails
from plugins.frontrow.sale.booking_routes import id_in
from plugins.frontrow.sale.listing import PAGES_MAX

CHARS_MAX: Final = 200
YEARS: Final = range(1971, 3000)
"""Leaves room to move any time by the distance between two others."""
_DIGITS_MAX: Final = 12
_CURRENCY: Final = re.compile(r"[A-Z]{3}")
_PER_CENT: Final = re.compile(r"[0-9]{1,2}(\.[0-9]{1,3})?")

Choice = TypeVar("Choice", bound=str)


class Form:
    """`errors` has a sentence by the name of each field that is wrong; the page shows it there."""

    def __init__(self, values: Mapping[str, str]) -> None:
        self.values = values
        self.errors: dict[str, str] = {}
        self.refusal_status = 422

    def refuse(self, name: str, message: str) -> None:
        """Record an error for a field. The first error wins."""
        self.errors.setdefault(name, message)

    def refuse_conflict(self, name: str, message: str) -> None:
        """Record that somebody else has changed a field, or what it depends on."""
        self.refuse(name, message)
        self.refusal_status = 409

    def text(self, name: str, *, chars_max: int = CHARS_MAX, is_required: bool = False) -> str:
        """A text without space around it. Line breaks are those of Unix."""
        found = self.values.get(name, "").replace("\r\n", "\n").strip()
        if is_required and not found:
            self.refuse(name, say("Fill this in."))
        elif len(found) > chars_max:
            self.refuse(name, say("At most {most} characters.", most=chars_max))
        elif "\x00" in found:
            self.refuse(name, say("This text has a character that cannot be kept."))
        return found

    def email(self, name: str, stored: str = "") -> str:
        """An e-mail address, or an empty text. The `stored` address passes unchecked."""
        if self.values.get(name, "").strip() == stored:
            return stored
        return self._of_buyer(name, "email", say("An e-mail address, such as ada@theatre.example."))

    def person(self, name: str) -> str:
        """A buyer's name, or an empty text."""
        return self._of_buyer(name, "name", say("One line of at most {most} characters.", most=PERSON_CHARS_MAX))

    def _of_buyer(self, name: str, field: str, message: str) -> str:
        found = self.values.get(name, "").strip()
        try:
            BuyerDetails.model_validate({field: found})
        except ValidationError:
            self.refuse(name, message)
        return found

    def choice(self, name: str, choices: Sequence[Choice]) -> Choice:
        """One of the choices; the first when it is none of them."""
        found = self.values.get(name, "")
        if found not in choices:
            self.refuse(name, say("Choose one of these."))
            return choices[0]
        return choices[choices.index(found)]

    def is_checked(self, name: str) -> bool:
        """Whether a box is ticked. An empty value means no, and so do words such as "no" and "false"."""
        if not self.values.get(name):
            return False
        try:
            return read_flag(self.values, name)
        except HttpProblem:
            # A button may carry any value. `Takes` limits the values of a box.
            return True

    def suffixes(self, prefix: str) -> list[str]:
        """What follows the prefix in the names of the filled fields that begin with it."""
        return [name.removeprefix(prefix) for name, value in self.values.items() if name.startswith(prefix) and value]

    def integer(self, name: str, least: int, most: int) -> int | None:
        """A whole number, None when the field is empty."""
        found = self.values.get(name, "").strip()
        if not found:
            return None
        is_number = found.isascii() and found.isdecimal() and len(found) <= _DIGITS_MAX
        if not is_number or not least <= int(found) <= most:
            self.refuse(name, say("A whole number from {least} to {most}.", least=least, most=most))
            return None
        return int(found)

    def amount(self, name: str, currency: str) -> int:
        """A sum in the currency's smallest unit."""
        try:
            return read_amount(self.values.get(name, ""), currency)
        except ValueError:
            self.refuse(name, say("An amount in {currency}, such as 12.", currency=currency))
            return 0

    def per_cent(self, name: str) -> Decimal:
        """A share from 0 to less than 100, with up to three decimals."""
        found = self.values.get(name, "").strip().removesuffix("%").rstrip().replace(",", ".")
        if not _PER_CENT.fullmatch(found):
            self.refuse(name, say("A number such as 19 or 5.5."))
            return Decimal(0)
        return Decimal(found)

    def time_zone(self, name: str) -> ZoneInfo:
        """A time zone by its IANA name."""
        found = self.text(name, is_required=True)
        try:
            return ZoneInfo(found)
        except OSError, ValueError, KeyError:
            self.refuse(name, say("Choose a time zone, such as Europe/Paris."))
            return ZoneInfo("UTC")

    def currency(self, name: str) -> str:
        """A currency by its three letters."""
        found = self.values.get(name, "").strip().upper()
        if not _CURRENCY.fullmatch(found):
            self.refuse(name, say("Three letters, such as EUR."))
            return "EUR"
        return found

    def day(self, name: str) -> date | None:
        """A date, None when the field is empty."""
        found = self.values.get(name, "").strip()
        try:
            day = date.fromisoformat(found)
        except ValueError:
            day = None
        if day is not None and day.year in YEARS:
            return day
        if found:
            self.refuse(name, say("A date, such as 2027-01-15."))
        return None

    def local_time(self, name: str, zone: ZoneInfo) -> datetime | None:
        """A date and time as clocks show them in a time zone, None when the field is empty."""
        local = self.clock_time(name)
        if local is None:
            return None
        time = local.replace(tzinfo=zone)
        if not exists(time):
            text = say("This time does not exist in {zone}: the clocks go forward then. Choose another.", zone=zone.key)
            self.refuse(name, text)
            return None
        return time

    def clock_time(self, name: str) -> datetime | None:
        """A date and time without a time zone, None when the field is empty."""
        found = self.values.get(name, "").strip()
        if not found:
            return None
        try:
            local = datetime.fromisoformat(found)
            if local.tzinfo is not None or local.year not in YEARS:
                raise ValueError(found)
        except ValueError, OverflowError:
            self.refuse(name, say("A date and a time, such as 2027-01-15 20:00."))
            return None
        return local


def currencies() -> set[str]:
    """The codes of all currencies (ISO 4217)."""
    return list_currencies()


def id_of(text: str) -> int:
    """The id of a row from a query or a form. Text that cannot be an id gives 0, which no row has."""
    return id_in(text) or 0


def page_number() -> int:
    """The page of a list that the request asks for, from 0."""
    return min(max(request.args.get("page", 0, type=int), 0), PAGES_MAX)
