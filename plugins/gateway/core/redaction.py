"""Removes secrets from text that an upstream sent."""

import re
from collections.abc import Iterable
from typing import Final
from urllib.parse import unquote, urlsplit

SECRET_LENGTH_MIN: Final = 8
"""Shorter words, such as "Bearer", also occur in ordinary text."""
_PART_LENGTH: Final = 12
_TOKEN: Final = re.compile(r"[\w+/.*•-]{8,}", re.ASCII)
_MASKED: Final = re.compile(r"\w(\*{2,}|•{2,}|\.{3}\w)|\*{2,}\w")


def redacted(text: str, secrets: Iterable[str]) -> str:
    """The text without any word of these secrets."""
    words = {word for secret in secrets for word in secret.split() if len(word) >= SECRET_LENGTH_MIN}
    # The longest first, because one secret may contain another.
    for word in sorted(words, key=len, reverse=True):
        text = text.replace(word, "<redacted>")
    return text


def without_parts_of(text: str, secrets: Iterable[str]) -> str:
    """The text without the keys that it shows in part, such as "sk-ab***cd", or a secret that was cut off."""
    known = " ".join(secrets)

    def shown(found: re.Match[str]) -> str:
        token = found[0].rstrip(".")
        is_part = len(token) >= _PART_LENGTH and (token[:_PART_LENGTH] in known or token[-_PART_LENGTH:] in known)
        return "<redacted>" if is_part or _MASKED.search(token) else found[0]

    return _TOKEN.sub(shown, text)


def secrets_in_url(url: str) -> list[str]:
    """The password and the query values of a URL, both quoted and unquoted."""
    parts = urlsplit(url)
    quoted = [parts.password or "", *(pair.partition("=")[2] for pair in parts.query.split("&"))]
    return [*quoted, *map(unquote, quoted)]
