"""What buyers read: every sentence in every language, and sums with the decimals of their currency."""

import json
import re
from datetime import datetime
from pathlib import Path
from zoneinfo import ZoneInfo

import httpx
import pytest

from host.api import Router, json_response
from plugins.frontrow import texts


def test_every_sentence_is_there_in_every_language_with_the_same_values():
    catalogue = texts.read_catalogue(Path(texts.__file__).with_name("translations"))
    for name, sentence in catalogue.items():
        assert set(sentence) == set(texts.LANGUAGES), name
        assert all(sentence.values()), name
        assert len({frozenset(re.findall(r"\{\w+\}", text)) for text in sentence.values()}) == 1, name


def test_every_sentence_of_the_sale_is_in_the_catalogue():
    web = Path(texts.__file__).parents[2] / "web" / "frontrow"
    said = [
        json.loads(sentence)
        for file in (web / "event.html", *(web / "sale").glob("*.js"), *(web / "door").glob("*.js"))
        for sentence in re.findall(r'\bsay\(("(?:[^"\\]|\\.)*")', file.read_text("utf-8"))
    ]
    assert len(said) > 100
    assert set(said) - set(texts.words_in("de")) == set()


@pytest.mark.parametrize(
    ("amount", "currency", "language", "written"),
    [
        (7200, "EUR", "en", "€72.00"),
        (7200, "EUR", "de", "72,00\N{NO-BREAK SPACE}€"),
        (8800, "JPY", "en", "¥8,800"),
        (12345, "KWD", "en", "KWD12.345"),
        (0, None, "es", "gratis"),
    ],
)
def test_sum_has_the_decimals_of_its_currency(amount, currency, language, written):
    assert texts.money(amount, currency, language) == written


@pytest.mark.parametrize(
    ("path", "headers", "language"),
    [
        ("/", {}, "en"),
        ("/", {"accept-language": "fi, fr-CH;q=0.8, de;q=0.9"}, "de"),
        ("/", {"accept-language": "de;q=0, es"}, "es"),
        ("/", {"accept-language": "de", "cookie": "frontrow_language=fr"}, "fr"),
        ("/?lang=es", {"cookie": "frontrow_language=fr"}, "es"),
        ("/?lang=../x", {"accept-language": ";;q=,de"}, "de"),
    ],
)
async def test_language_is_the_chosen_one_or_the_browsers(path, headers, language):
    router = Router()

    async def tell(request):
        return json_response({"language": texts.language_of(request)})

    router.add("GET", "/", tell)
    async with httpx.AsyncClient(transport=httpx.ASGITransport(app=router), base_url="http://test") as client:
        assert (await client.get(path, headers=headers)).json() == {"language": language}


@pytest.mark.parametrize(
    ("zone", "language", "written"),
    [
        ("Europe/London", "en", "15 January 2031, 20:00"),
        ("GB", "en", "15 January 2031, 20:00"),
        ("Australia/Sydney", "en", "15 January 2031, 8:00"),
        ("America/New_York", "en", "January 15, 2031, 8:00"),
        ("UTC", "en", "January 15, 2031, 8:00"),
        ("Europe/London", "de", "15. Januar 2031, 20:00"),
    ],
)
def test_dates_are_written_as_in_the_country_of_the_venue(zone, language, written):
    assert written in texts.date_and_time(datetime(2031, 1, 15, 20, tzinfo=ZoneInfo(zone)), language)
