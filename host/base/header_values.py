"""Reads the values of HTTP's headers with Werkzeug.

Werkzeug needs more time for a browser's Accept header than the host needs for a whole request. Clients send few
different values, so the results are cached.
"""

from functools import lru_cache
from typing import Final

from werkzeug.datastructures import MIMEAccept
from werkzeug.http import parse_accept_header, parse_options_header

# Only so much of a value is read, which bounds the parser's time and the caches' memory.
_CHARACTERS_MAX: Final = 1024
_VALUES_MAX: Final = 256


def media_type(content_type: str) -> str:
    """The media type of a Content-Type header, in lower case and without parameters."""
    return _media_type(content_type[:_CHARACTERS_MAX])


def preferred_type(accept: str, offered: tuple[str, ...]) -> str:
    """The offered media type that an Accept header ranks highest. The first one wins a tie, and is the default."""
    return _preferred_type(accept[:_CHARACTERS_MAX], offered)


def accepts_coding(accept_encoding: str, coding: str) -> bool:
    """Whether an Accept-Encoding header allows a content coding. An empty header allows none."""
    return _accepts_coding(accept_encoding[:_CHARACTERS_MAX], coding)


@lru_cache(_VALUES_MAX)
def _media_type(content_type: str) -> str:
    kind, _ = parse_options_header(content_type)
    return kind.lower()


@lru_cache(_VALUES_MAX)
def _preferred_type(accept: str, offered: tuple[str, ...]) -> str:
    # A range with a parameter matches only a type with that parameter, and our texts are UTF-8.
    spellings = {spelling: kind for kind in offered for spelling in (kind, f"{kind}; charset=utf-8")}
    best = parse_accept_header(accept, MIMEAccept).best_match(spellings, default=offered[0])
    return spellings[best]


@lru_cache(_VALUES_MAX)
def _accepts_coding(accept_encoding: str, coding: str) -> bool:
    return parse_accept_header(accept_encoding).quality(coding) > 0
