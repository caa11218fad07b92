"""Mail headers that carry people's own text.

The standard library decodes RFC 2047 encoded words in a header that is assigned to it. So a name that looks like one
could add headers. These headers are encoded here and then sent unchanged.
"""

import re
from email.charset import BASE64, Charset
from email.header import Header
from email.headerregistry import Address
from email.policy import Policy
from email.utils import quote
from typing import Final, Self

import httpx

_DOMAIN: Final = re.compile(r"[\w-]+(\.[\w-]+)*", re.ASCII)


class EncodedHeader(str):
    """A header object for `EmailMessage`. As a string it is the subject, or the address without its name."""

    __slots__ = ("_encoded", "name")
    name: str
    _encoded: str

    def __new__(cls, name: str, value: str, encoded: str) -> Self:
        header = super().__new__(cls, value)
        header.name, header._encoded = name, encoded
        return header

    def __getnewargs__(self) -> tuple[str, str, str]:  # type: ignore[override]
        return self.name, str(self), self._encoded

    def fold(self, *, policy: Policy) -> str:
        """The header's lines as they are sent."""
        return f"{self.name}: {self._encoded}\n".replace("\n", policy.linesep)


def text_header(name: str, text: str) -> EncodedHeader:
    """An unstructured header, such as the subject."""
    text = _one_line(text)
    return EncodedHeader(name, text, Header(text, header_name=name).encode() if _is_plain(text) else _words(name, text))


def address_header(name: str, person: str, address: str) -> EncodedHeader:
    """A header with one mailbox. Raises `ValueError` if `address` is not one address.

    The domain is sent in its ASCII form. Other letters before the @ need a server with SMTPUTF8 (RFC 6531).
    """
    mailbox, person = Address("", *_split_address(address)).addr_spec, _one_line(person)
    if not person:
        return EncodedHeader(name, mailbox, mailbox)
    phrase = f'"{quote(person)}"' if _is_plain(person) else _words(name, person)
    return EncodedHeader(name, mailbox, f"{phrase}\n <{mailbox}>")


def _split_address(address: str) -> tuple[str, str]:
    """The user and the domain in its ASCII form. It also takes what no buyer may enter, such as tickets@localhost."""
    user, _, domain = address.rpartition("@")
    try:
        domain = domain if domain.isascii() else httpx.URL(host=domain).raw_host.decode()
    except httpx.InvalidURL:
        domain = ""
    if not user or not user.isprintable() or not _DOMAIN.fullmatch(domain):
        raise ValueError(f"{address!r} is not an e-mail address")
    return user, domain


def _is_plain(text: str) -> bool:
    return text.isascii() and "=?" not in text


def _words(name: str, text: str) -> str:
    charset = Charset("utf-8")
    charset.header_encoding = BASE64
    return Header(text, charset, header_name=name).encode()


def _one_line(text: str) -> str:
    return re.sub(r"[\x00-\x1f\x7f]", " ", " ".join(text.splitlines())).strip()
