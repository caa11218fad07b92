"""Headers and URLs in the configuration. Each is text or a reference, and is shown without its secret parts."""

from typing import Annotated, Any

import httpx
from pydantic import AfterValidator, BeforeValidator
from pydantic_core import PydanticCustomError

from host.api import Secret


class UrlSecret(Secret):
    """An address of http or https. It is shown without its password and without the values of its query."""

    __slots__ = ()

    def shown(self) -> Any:
        shown = super().shown()
        if isinstance(shown, dict):
            return shown
        address, question, _ = self.reveal().partition("?")
        scheme, separator, rest = address.partition("://")
        # A password that was not escaped may hold a "/" or an "@".
        credentials, at, place = rest.rpartition("@")
        user, colon, _ = credentials.partition(":")
        return f"{scheme}{separator}{user}{colon and ':***'}{at}{place}{question and '?***'}"


def _as_secret(given: object) -> object:
    return Secret(given) if isinstance(given, str) else given


def _as_url(given: object) -> object:
    return UrlSecret(given) if isinstance(given, str) else given


def _checked(url: UrlSecret) -> UrlSecret:
    text = url.reveal()
    try:
        parsed = httpx.URL(text)
    except httpx.InvalidURL:
        raise _unusable("a URL") from None
    if text and (parsed.scheme not in ("http", "https") or not parsed.host or len(text.split()) != 1):
        raise _unusable("a URL of http or https")
    return url


def _checked_secret(secret: Secret) -> Secret:
    _checked(UrlSecret(secret.reveal()))
    return secret


def _without_query(url: UrlSecret) -> UrlSecret:
    if "?" in url.reveal() or "#" in url.reveal():
        raise _unusable("a URL without a query")
    return url


def _unusable(expected: str) -> PydanticCustomError:
    return PydanticCustomError("url", expected, {"found": "text, not shown"})


Header = Annotated[Secret, BeforeValidator(_as_secret, json_schema_input_type=str | Secret)]
"""The value of a header: text, shown as redacted, or a reference."""
Url = Annotated[UrlSecret, BeforeValidator(_as_url, json_schema_input_type=str | Secret), AfterValidator(_checked)]
"""An address: text, shown without its password, or a reference."""
SecretUrl = Annotated[Secret, AfterValidator(_checked_secret)]
"""An address that is a secret as a whole, so only a reference."""
BaseUrl = Annotated[Url, AfterValidator(_without_query)]
"""An address that paths are put behind."""
