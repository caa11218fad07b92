"""Signed messages between FrontRow and its partners: HMAC-SHA256 over the time and the body.

The header is `t=SECONDS,v1=HEX`. The time is part of what is signed, so that an old message cannot be sent again later.
"""

import hashlib
import hmac
from typing import Final

HEADER: Final = "frontrow-signature"
AGE_MAX_S: Final = 300
"""Maximum age of a message, past or future. Allows for clock skew; retries get a new signature."""


def sign(body: bytes, secret: bytes, now_s: int) -> str:
    """The value of the header."""
    return f"t={now_s},v1={_mac(body, secret, now_s)}"


def problem_of(value: str | None, body: bytes, secret: bytes, now_s: int, header: str = HEADER) -> str:
    """Why a message is not to be believed, or "" when it is. While secrets change, it may have several signatures."""
    if not value:
        return f"there is no {header}"
    parts = [part.strip().partition("=")[::2] for part in value.split(",")]
    time = next((text for name, text in parts if name == "t"), "")
    if not (time.isascii() and time.isdecimal() and len(time) < 13):
        return f"{header} has no time"
    expected = _mac(body, secret, int(time)).encode()
    if not any(name == "v1" and hmac.compare_digest(text.encode(), expected) for name, text in parts):
        return f"{header} is not by our partner"
    if abs(now_s - int(time)) > AGE_MAX_S:
        return f"{header} is from another time"
    return ""


def _mac(body: bytes, secret: bytes, now_s: int) -> str:
    return hmac.digest(secret, b"%d." % now_s + body, hashlib.sha256).hex()
