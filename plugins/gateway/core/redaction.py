"""Removes secrets from text that an upstream sent."""

from collections.abc import Iterable
from typing import Final
from urllib.parse import unquote, urlsplit

SECRET_LENGTH_MIN: Final = 8
"""Shorter words, such as "Bearer", also occur in ordinary text."""


def redacted(text: str, secrets: Iterable[str]) -> str:
    """The text without any word of these secrets."""
    words = {word for secret in secrets for word in secret.split() if len(word) >= SECRET_LENGTH_MIN}
    # The longest first, because one secret may contain another.
    for word in sorted(words, key=len, reverse=True):
        text = text.replace(word, "<redacted>")
    return text


def secrets_in_url(url: str) -> list[str]:
    """The password and the query values of a URL, both quoted and unquoted."""
    parts = urlsplit(url)
    quoted = [parts.password or "", *(pair.partition("=")[2] for pair in parts.query.split("&"))]
    return [*quoted, *map(unquote, quoted)]
