"""Encodes and verifies the text in a ticket's QR code: 48 characters of URL-safe Base64.

A booking's id is the secret link to all its tickets, so the code is encrypted. The scheme is SIV (Rogaway and
Shrimpton, 2006) over HMAC-SHA-256: the signature of the content also selects the key stream. AES-SIV's signature of 16
bytes would not fit. Releases up to 0.1.1 issued *plain* codes, which are only signed. They stay valid.

Whether the ticket is still good is not in the code: that is asked at the door. A booking that gets a place again gets
a ticket with the next *issue*, and so another code.
"""

import hashlib
import hmac
import struct
from base64 import urlsafe_b64decode, urlsafe_b64encode
from dataclasses import dataclass
from typing import Final

CHARS: Final = 48
IMPORTED_CHARS_MIN: Final = 4
IMPORTED_CHARS_MAX: Final = 1000
NUMBER_DIGITS: Final = 8
ISSUE_SHIFT: Final = 48
"""The issue takes the highest bits of the place's id. Issue 0 so has the code and the number of earlier releases."""
_PLACE: Final = struct.Struct(">16sqH")
_MAC_BYTES: Final = 10
_DIGEST_DIGITS: Final = 24
_PLAIN: Final = b"frontrow ticket"
_SEALED: Final = b"frontrow sealed ticket"
_KEY_STREAM: Final = b"frontrow key stream"


class BadCode(Exception):
    """This is no ticket of this box office."""


@dataclass(frozen=True, slots=True)
class TicketPlace:
    """One issued ticket: for a seat of a booking (`nth` is 0), or for the `nth` place of an area from 1 on."""

    booking: bytes
    """The booking's UUID."""
    place_id: int
    nth: int = 0
    issue: int = 0
    """How many earlier tickets the booking had for this place."""


def encode(place: TicketPlace, secret: bytes) -> str:
    """The code of a ticket."""
    body = _packed(place)
    mac = _mac(_SEALED, body, secret)
    return urlsafe_b64encode(_masked(body, mac, secret) + mac).decode()


def encode_plain(place: TicketPlace, secret: bytes) -> str:
    """The code that releases up to 0.1.1 issued. It shows the booking's id."""
    body = _packed(place)
    return urlsafe_b64encode(body + _mac(_PLAIN, body, secret)).decode()


def decode(code: str, secret: bytes) -> TicketPlace:
    """The place that a code of either kind is for. Raises `BadCode`."""
    try:
        content = urlsafe_b64decode(code.encode("ascii")) if len(code) == CHARS else b""
    except ValueError:
        content = b""
    if len(content) == _PLACE.size + _MAC_BYTES:
        shown, mac = content[: _PLACE.size], content[_PLACE.size :]
        for kind, body in ((_SEALED, _masked(shown, mac, secret)), (_PLAIN, shown)):
            if hmac.compare_digest(mac, _mac(kind, body, secret)):
                return _unpacked(body)
    raise BadCode("this is no ticket of this box office")


def digest_of(code: str) -> str:
    """Lets an offline phone recognise a plain code without knowing it. web/frontrow/door/ticket-list.js has a copy."""
    return hashlib.sha256(code.encode()).hexdigest()[:_DIGEST_DIGITS]


def number_of(place: TicketPlace) -> str:
    """The short number that staff can search for, such as "3FA9-C21B". It is no proof of a ticket.

    orders/search_index.py computes the same digits in SQL.
    """
    digits = hashlib.sha256(_packed(place)).hexdigest()[:NUMBER_DIGITS].upper()
    return f"{digits[:4]}-{digits[4:]}"


def _packed(place: TicketPlace) -> bytes:
    return _PLACE.pack(place.booking, (place.issue << ISSUE_SHIFT) + place.place_id, place.nth)


def _unpacked(body: bytes) -> TicketPlace:
    booking, issue_and_place, nth = _PLACE.unpack(body)
    issue, place_id = divmod(issue_and_place, 1 << ISSUE_SHIFT)
    return TicketPlace(booking, place_id, nth, issue)


def _mac(kind: bytes, body: bytes, secret: bytes) -> bytes:
    return hmac.digest(secret, kind + body, "sha256")[:_MAC_BYTES]


def _masked(body: bytes, mac: bytes, secret: bytes) -> bytes:
    stream = hmac.digest(secret, _KEY_STREAM + mac, "sha256")[: len(body)]
    return (int.from_bytes(body) ^ int.from_bytes(stream)).to_bytes(len(body))
