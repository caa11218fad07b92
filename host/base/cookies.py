"""Reads one cookie of a request, whatever other programs on the domain have put beside it.

A browser joins cookies with semicolons, and no value contains one (RFC 6265, sections 5.2 and 5.4). The libraries
expect more: `http.cookies` gives up at a space, and Werkzeug joins all cookies between two stray quotation marks.
"""

from collections.abc import Iterable, Iterator


def split_cookies(header: bytes) -> Iterator[tuple[str, str]]:
    """The names and values in a Cookie header. A cookie without an equals sign has an empty name."""
    for pair in header.decode("latin-1").split(";"):
        name, equals, value = pair.partition("=")
        yield (name.strip(), value.strip()) if equals else ("", name.strip())


def read_cookie(headers: Iterable[tuple[bytes, bytes]], name: str) -> str:
    """The value of the first cookie with this name, or an empty text. `headers` are those of an ASGI scope."""
    joined = b";".join(value for header, value in headers if header == b"cookie")
    for found, value in split_cookies(joined):
        if found == name:
            return value.strip('"')
    return ""
