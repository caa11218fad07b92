"""Encodes and verifies the signed text in a ticket's QR code.

48 characters of URL-safe Base64. Whether the ticket is still good is not in it: that is asked at the door.
"""

import hashlib
import hmac
import struct
from base64 import urlsafe_b64decode, urlsafe_b64encode
from dataclasses import dataclass
from typing import Final

CHARS: Final = 48
_PLACE: Final = struct.Struct(">16sqH")
_MAC_BYTES: Final = 10


class BadCode(Exception):
    """This is no ticket of this box office."""


@dataclass(frozen=True, slots=True)
class TicketPlace:
    """A seat of a booking (`nth` is 0), or the `nth` place of an area from 1 on."""

    booking: bytes
    """The booking's UUID."""
    place_id: int
    nth: int = 0


def encode(place: TicketPlace, secret: bytes) -> str:
    """The code of a ticket."""
    body = _PLACE.pack(place.booking, place.place_id, place.nth)
    return urlsafe_b64encode(body + _mac(body, secret)).decode()


def decode(code: str, secret: bytes) -> TicketPlace:
    """The place that a code is for. Raises `BadCode`."""
    try:
        content = urlsafe_b64decode(code.encode("ascii")) if len(code) == CHARS else b""
    except ValueError:
        content = b""
    body, mac = content[: _PLACE.size], content[_PLACE.size :]
    if len(content) != _PLACE.size + _MAC_BYTES or not hmac.compare_digest(mac, _mac(body, secret)):
        raise BadCode("this is no ticket of this box office")
    return TicketPlace(*_PLACE.unpack(body))


def _mac(body: bytes, secret: bytes) -> bytes:
    return hmac.digest(secret, b"frontrow ticket" + body, hashlib.sha256)[:_MAC_BYTES]
