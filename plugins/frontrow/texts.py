"""Translates the buyers' and the door's texts from `translations/`, and formats amounts and dates."""

import re
import tomllib
from collections.abc import Mapping
from datetime import datetime
from decimal import Decimal
from functools import cache, lru_cache
from pathlib import Path
from typing import Any, Final, Literal, cast

from babel.core import get_global, negotiate_locale
from babel.dates import format_date, format_time
from babel.languages import get_official_languages
from babel.localedata import exists
from babel.numbers import format_currency

from host.api import Request, read_cookie
from plugins.frontrow.core.money import decimals_of

Language = Literal["en", "de", "fr", "es"]
LANGUAGES: Final[tuple[Language, ...]] = ("en", "de", "fr", "es")
LANGUAGE_NAMES: Final = {"en": "English", "de": "Deutsch", "fr": "Français", "es": "Español"}
COOKIE: Final = "frontrow_language"
"""The cookie for the buyer's language. Precedence: `?lang=`, this cookie, the browser's languages."""
LANGUAGE_PARAMETER: Final = {
    "name": "lang",
    "in": "query",
    "schema": {
        "description": f"one of {', '.join(LANGUAGES)}, also with a region such as de-AT",
        "type": "string",
        "pattern": f"^({'|'.join(LANGUAGES)}|{'|'.join(LANGUAGES).upper()})([_-][A-Za-z0-9]+)?$",
    },
}

_ACCEPTED_MAX: Final = 20
_LANGUAGE: Final = re.compile(r"\s*([a-zA-Z]{2,3})(?:-[\w-]*)?\s*(?:;\s*q=([01](?:\.\d{0,3})?))?\s*")


@cache
def read_catalogue(folder: Path) -> Mapping[str, Any]:
    """The entries of all TOML files in a folder. Each file has one topic."""
    files = sorted(folder.glob("*.toml"))
    return {name: entry for file in files for name, entry in tomllib.loads(file.read_text("utf-8")).items()}


@cache
def texts_in(language: Language) -> Mapping[str, str]:
    """All sentences of a language by their names."""
    catalogue = read_catalogue(Path(__file__).with_name("translations"))
    return {name: sentence[language] for name, sentence in catalogue.items()}


@cache
def words_in(language: Language) -> Mapping[str, str]:
    """Translations keyed by English text, for templates and scripts written in English. Empty for English."""
    english = texts_in("en")
    return {} if language == "en" else {english[name]: text for name, text in texts_in(language).items()}


def language_of(request: Request) -> Language:
    """The language in which a request is to be answered."""
    asked = request.query.get("lang", "") if request.scope["query_string"] else ""
    kept = read_cookie(request.scope["headers"], COOKIE) if "cookie" in request.headers else ""
    return _negotiate(asked, kept, request.headers.get("accept-language", ""))


def page_texts(language: Language) -> dict[str, object]:
    """The part of a template's context that translates it."""
    return {"language": language, "languages": LANGUAGE_NAMES, "texts": texts_in(language), "words": words_in(language)}


@lru_cache(maxsize=1024)
def money(amount: int, currency: str | None, language: Language) -> str:
    """A sum in the currency's smallest unit, as it is written: "€72.00", "72,00 €", "¥8,800"."""
    if not currency:
        return texts_in(language)["free_of_charge"]
    # CLDR shows some currencies with fewer decimals than they are counted in, and would round the sum.
    value = Decimal(amount).scaleb(-decimals_of(currency))
    return format_currency(value, currency, locale=language, decimal_quantization=False)


def date_and_time(time: datetime, language: Language) -> str:
    """A date with its weekday, and the time that clocks show there: "Friday, January 15, 2027, 8:00 PM"."""
    return f"{format_date(time, 'full', _locale_at(time, language))}, {time_of_day(time, language)}"


def time_of_day(time: datetime, language: Language) -> str:
    """The time that clocks show there."""
    return format_time(time, "short", locale=_locale_at(time, language))


def _locale_at(time: datetime, language: Language) -> str:
    """The language as the venue's country writes it, if it is spoken there: "en_GB" in the time zone of London."""
    zone = str(time.tzinfo)
    country = get_global("zone_territories").get(get_global("zone_aliases").get(zone, zone), "")
    local = f"{language}_{country}"
    return local if language in get_official_languages(country, de_facto=True) and exists(local) else language


@lru_cache(maxsize=128)
def _negotiate(asked: str, kept: str, accept_language: str) -> Language:
    wanted = [asked.lower().partition("-")[0], kept, *_accepted(accept_language)]
    return cast("Language", negotiate_locale([each for each in wanted if each], LANGUAGES) or "en")


def _accepted(accept_language: str) -> list[str]:
    """The languages that a browser asks for, the most wanted first."""
    parts = map(_LANGUAGE.fullmatch, accept_language.split(",")[:_ACCEPTED_MAX])
    found = [(float(part[2] or 1), part[1].lower()) for part in parts if part]
    return [language for weight, language in sorted(found, key=lambda each: -each[0]) if weight]
