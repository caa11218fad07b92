"""Translates the office's pages.

The English sentence is the key; the files in `translations/` have the others.
"""

from datetime import datetime
from decimal import Decimal
from pathlib import Path
from typing import Any, Final

from babel.dates import format_datetime
from babel.numbers import format_decimal
from quart import g, has_request_context

from plugins.frontrow.core.money import plain_amount
from plugins.frontrow.texts import LANGUAGES, read_catalogue

_WHEN: Final = "EEE d MMM y, HH:mm"
_TRANSLATIONS: Final = Path(__file__).with_name("translations")
"""The German, French and Spanish sentences by the English ones."""


def say(message: str, **values: Any) -> str:
    """A message in the language of the request, with its values put in."""
    message = say_in(language_now(), message)
    return message.format(**values) if values else message


def say_in(language: str, message: str) -> str:
    """A message in a language, with its names in braces."""
    if language == "en" or message not in read_catalogue(_TRANSLATIONS):
        return message
    return str(read_catalogue(_TRANSLATIONS)[message][LANGUAGES.index(language) - 1])


def language_now() -> str:
    """The language that the page is in."""
    return str(g.get("language", "en")) if has_request_context() else "en"


def when(time: datetime | None) -> str:
    """A date and time, as clocks show it where it is."""
    return when_in(language_now(), time)


def when_in(language: str, time: datetime | None) -> str:
    """Format a date and time in the given language instead of the page's."""
    return format_datetime(time, _WHEN, locale=language) if time else ""


def method_of(method: str) -> str:
    """How an order was paid, in words."""
    words = {
        "cash": say("Cash"),
        "terminal": say("Card terminal"),
        "imported": say("Imported"),
        "free": say("Free ticket"),
        "card": say("Online, card"),
        "instant": say("Online, bank"),
        "transfer": say("Bank transfer"),
        "reserved": say("Reservation"),
        "exchange": say("Moved by an exchange"),
        "by_hand": say("Paid back in another way"),
    }
    return words.get(method, method)


def kind_of(kind: str) -> str:
    """The kind of a seat in words, or "" for an ordinary chair."""
    return {"accessible": say("Wheelchair place"), "companion": say("Companion’s seat")}.get(kind, "")


def reason_of(reason: str) -> str:
    """Why an order ended or was refunded. FrontRow's own reasons are translated, and a clerk's words are kept."""
    words = {
        "the performance was cancelled": say("The performance was cancelled."),
        "the sale has ended": say("The money came after the end of the sale."),
        "exchanged for cheaper seats": say("Exchanged for cheaper seats."),
        "exchanged for other tickets": say("Exchanged for other tickets."),
        "the voucher now pays more": say("The voucher now pays more for these tickets."),
        "refunded at Stripe": say("Refunded in Stripe’s dashboard."),
        "by the box office": say("by the box office"),
        "the rehearsal is over": say("The rehearsal is over."),
        "dispute lost": say("The dispute was lost."),
    }
    return words.get(reason, reason)


def number(value: int | Decimal) -> str:
    """A count or a rate in the page's language."""
    return format_decimal(value, locale=language_now())


def plain(amount: int, currency: str) -> str:
    """A sum as a number that forms take back, too."""
    found = plain_amount(amount, currency)
    return found if language_now() == "en" else found.replace(".", ",")


def money(amount: int, currency: str | None) -> str:
    """A sum with its currency."""
    return f"{plain(amount, currency)} {currency}" if currency else ""
