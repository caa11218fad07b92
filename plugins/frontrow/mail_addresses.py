"""The one rule for the e-mail addresses that people enter. It accepts only addresses that FrontRow can write to."""

import re
from typing import Annotated, Final

import httpx
from pydantic import AfterValidator, StringConstraints

_WORD: Final = r"[^\x00-\x1f\x7f\s@<>()\[\]\\,;:\".]+"
_DOMAIN: Final = re.compile(r"[\w-]+(\.[\w-]+)*", re.ASCII)


def split_address(address: str) -> tuple[str, str]:
    """The user and the domain in its ASCII form. Raises `ValueError` if no e-mail can carry the address."""
    user, _, domain = address.rpartition("@")
    try:
        domain = domain if domain.isascii() else httpx.URL(host=domain).raw_host.decode()
    except httpx.InvalidURL:
        domain = ""
    if not user or not user.isprintable() or not _DOMAIN.fullmatch(domain):
        raise ValueError(f"{address!r} is not an e-mail address")
    return user, domain


EmailAddress = Annotated[
    str,
    StringConstraints(max_length=254, pattern=rf"^({_WORD}(\.{_WORD})*@{_WORD}(\.{_WORD})+)?$", strip_whitespace=True),
    AfterValidator(lambda address: address if address and split_address(address) else ""),
]
"""An address, or an empty text."""
