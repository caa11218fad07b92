"""Reads a mail server's refusal: whether to try again, and whether other e-mails would meet it, too.

RFC 5321 calls every reply from 500 on permanent. But providers also answer so at a daily limit (Gmail's 550 5.4.5,
Microsoft's 554 5.2.0) and for a wrong set-up. So only a refusal of the address or of the message itself is final.
"""

import re
import smtplib
from typing import Final, NamedTuple

ANSWER_CHARS_MAX: Final = 300
_PERMANENT: Final = 500
_ADDRESS: Final = re.compile(r"[^\s<>'\"]+@[^\s<>'\"]+")
# The dotted numbers are the status codes of RFC 3463.
_BAD_MAIL: Final = re.compile(r"5\.(1\.([1-36]|10)|3\.4|6\.\d)\b")
_FULL_MAILBOX: Final = re.compile(r"[45]\.2\.2\b")
_LIMIT: Final = re.compile(r"^5\.4\.5|limit|quota|exceed|throttl|too many|per (day|hour)|daily", re.IGNORECASE)
_MAY_PASS: Final = re.compile(r"^5\.7\.|relay|auth|sender|later|tempor|block|blacklist", re.IGNORECASE)
# Many servers wait for the recipient before they refuse the client or the sender.
_OF_SET_UP: Final = re.compile(
    r"^(421|50[234]|521|53\d) |^... 5\.1\.[78]\b|sender (address|verify)|\b(helo|ehlo|starttls|client host)\b",
    re.IGNORECASE,
)
_NO_ROOM: Final = 552
"""For a recipient, it counts as temporary (RFC 5321 §4.5.3.1.10)."""


class BadSender(ValueError):
    """The configured sender is no address. It is no fault of the e-mail or its recipient."""


class Refusal(NamedTuple):
    """`answer` names no address, because health checks show it."""

    answer: str
    is_final: bool = False
    stops_all: bool = False


def refusal_of(error: Exception) -> Refusal:
    """What an error of composing or sending an e-mail means."""
    if isinstance(error, smtplib.SMTPRecipientsRefused):
        code, reply = next(iter(error.recipients.values()))
    elif isinstance(error, smtplib.SMTPResponseException):
        code, said = error.smtp_code, error.smtp_error
        reply = said.encode() if isinstance(said, str) else said
    else:
        is_final = not isinstance(error, OSError | BadSender) or "SMTPUTF8" in str(error)
        return Refusal(_shown(f"{type(error).__name__}: {error}"), is_final, not is_final)
    text = _shown(reply.decode(errors="replace"))
    answer, is_of_address = f"{code} {text}", isinstance(error, smtplib.SMTPRecipientsRefused)
    # The message's size is announced with its sender (RFC 1870).
    is_of_message = isinstance(error, smtplib.SMTPDataError) or (code == _NO_ROOM and "size" in text.lower())
    if not (is_of_address or is_of_message) or _OF_SET_UP.search(answer):
        return Refusal(answer, stops_all=True)
    if _BAD_MAIL.match(text) or "message size" in text.lower():
        return Refusal(answer, is_final=code >= _PERMANENT)
    if _FULL_MAILBOX.match(text) or (is_of_address and code == _NO_ROOM):
        return Refusal(answer)
    if _LIMIT.search(text):
        return Refusal(answer, stops_all=True)
    return Refusal(answer, is_final=is_of_address and code >= _PERMANENT and not _MAY_PASS.search(text))


def _shown(text: str) -> str:
    return _ADDRESS.sub("…", " ".join(text.replace("\x00", " ").split()))[:ANSWER_CHARS_MAX]
