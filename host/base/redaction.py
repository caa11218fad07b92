"""Removes passwords, keys and tokens from addresses and settings before they are shown or logged."""

import re
from collections.abc import Mapping
from typing import Any, Final

REDACTED: Final = "<redacted>"

_HIDDEN: Final = "***"
_URL: Final = re.compile(r"""[a-z][a-z0-9+.-]*://[^\s"'<>\x1b]+""", re.IGNORECASE)
# Of a URL's query: what addresses and tunes a server, and is never a secret.
_OPEN_PARAMETERS: Final = frozenset(
    {"host", "port", "dbname", "db", "sslmode", "application_name", "connect_timeout", "protocol", "api-version"}
)
_PASSWORD_IN_QUERY: Final = re.compile(r"[?&]\w*password=")
_KNOWN_PARAMETER: Final = re.compile(r"[\w-]+=")
# A colon that no port follows begins a password.
_PASSWORD_BEFORE_HOST: Final = re.compile(r"[^:/?\[]*:(?!\d+[,/?]).*@")
_SECRET_HEADER: Final = re.compile(r"authorization|cookie|key|token|secret|password", re.IGNORECASE)
# How the errors of `host.services.postgres` and `host.services.redis` name their server.
_SERVER_ERROR: Final = re.compile(
    r"postgres '[^']*': |(connection to|nodes of the) Redis"
    r"|Redis (at |refuses |closed |did not answer|\S+ is not there|\S+: )"
)
# Drawn at random to be known by: a UUID, 16 letters and digits in a row, or as many of base64url with all three kinds.
_RANDOM: Final = re.compile(
    r"[0-9a-fA-F]{8}(-[0-9a-fA-F]{4}){3}-[0-9a-fA-F]{12}"
    r"|.*[A-Za-z0-9]{16}.*"
    r"|(?=.*[a-z])(?=.*[A-Z])(?=.*[0-9])[A-Za-z0-9._-]{16,}"
)


def server_in(text: str) -> str:
    """The server whose error the text quotes: "Postgres", "Redis", or nothing."""
    found = _SERVER_ERROR.search(text)
    return "" if found is None else "Redis" if "Redis" in found[0] else "Postgres"


def for_visitors(text: str) -> str:
    """The text, unless it quotes a server's error, which may hold addresses, user names and paths."""
    return f"{server} cannot do this now; try again later" if (server := server_in(text)) else text


def redact_url(url: str) -> str:
    """The URL without what may be secret: the password, and the values of its query that are not known to be harmless.

    Everything up to the last "@" counts as credentials, because a password that was not escaped may hold "/" or "@".
    Of an http URL a user's name alone is hidden, too, for it is a token as often as not.
    """
    scheme, separator, rest = url.partition("://")
    if not separator:
        return url if url == "embedded" else REDACTED
    if in_query := _PASSWORD_IN_QUERY.search(rest):
        # An "@" or "&" after this point may be a part of that password.
        start, later = rest[: in_query.end()], rest[in_query.end() :].split("&")[1:]
        if "@" in start or not _PASSWORD_BEFORE_HOST.match(rest):
            kept = [one for one in later if _KNOWN_PARAMETER.match(one)]
            rest = "&".join([start + _HIDDEN, *map(_redact_parameter, kept)])
    credentials, at, address = rest.rpartition("@")
    user, colon, _ = credentials.partition(":")
    if at and (colon or scheme.lower() in ("http", "https")):
        user = f"{user}:{_HIDDEN}" if colon else _HIDDEN
    base, question, query = address.partition("?")
    if question:
        query = "&".join(_redact_parameter(parameter) for parameter in query.split("&"))
    return f"{scheme}://{user}{at}{base}{question}{query}"


def redact_text(text: str) -> str:
    """The text with every URL in it redacted."""
    return _URL.sub(lambda found: redact_url(found[0]), text) if "://" in text else text


def redact_path(path: str) -> str:
    """The path of a request without what looks drawn at random: tokens of holds, ids of orders, links."""
    return "/".join("…" if _RANDOM.fullmatch(segment) else segment for segment in path.split("/"))


def redact_document(document: Any) -> Any:
    """A JSON-ready configuration with every URL redacted, and the headers that carry credentials."""
    if isinstance(document, Mapping):
        return {
            key: _redact_headers(value) if key == "headers" and isinstance(value, Mapping) else redact_document(value)
            for key, value in document.items()
        }
    if isinstance(document, list):
        return [redact_document(item) for item in document]
    if isinstance(document, str):
        # A password that was not escaped may hold spaces.
        return redact_url(document) if _URL.match(document) else redact_text(document)
    return document


def _redact_headers(headers: Mapping[str, Any]) -> dict[str, Any]:
    return {
        name: REDACTED if isinstance(value, str) and _SECRET_HEADER.search(name) else redact_document(value)
        for name, value in headers.items()
    }


def _redact_parameter(parameter: str) -> str:
    name, equals, _ = parameter.partition("=")
    return parameter if name in _OPEN_PARAMETERS or not equals else f"{name}={_HIDDEN}"
