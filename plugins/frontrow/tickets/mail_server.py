"""Hands one e-mail to the mail server. It blocks, so call it in a thread."""

import smtplib
from base64 import b64encode
from contextlib import closing, suppress
from email.message import EmailMessage
from typing import Any, Final

from host.api import backoff_s, tls_context
from plugins.frontrow.settings import Settings

STEP_S_MAX: Final = 300.0
"""How long a server may take for its greeting or a command (RFC 5321 §4.5.3.2)."""
RECEIPT_S: Final = 600.0
"""How long it may take after the message. It has usually delivered it, so giving up makes a duplicate (§4.5.3.2.6)."""
_QUIT_S: Final = 2.0
_SIGNED_IN, _GO_ON, _SEND_MESSAGE = 235, 334, 354


class _Client(smtplib.SMTP):
    receipt_s = RECEIPT_S

    def getreply(self) -> tuple[int, bytes]:
        code, text = super().getreply()
        if code == _SEND_MESSAGE and self.sock:
            self.sock.settimeout(self.receipt_s)
        return code, text

    def sign_in(self, name: str, password: str) -> None:
        """Like `login`, which knows only ASCII. RFC 4616 has UTF-8."""
        self.ehlo_or_helo_if_needed()
        if (name + password).isascii() or not self.has_extn("auth"):
            self.login(name, password)
            return
        is_plain = "PLAIN" in self.esmtp_features["auth"].upper().split()
        code, text = self.docmd("AUTH", "PLAIN" if is_plain else "LOGIN")
        for answer in (f"\0{name}\0{password}",) if is_plain else (name, password):
            if code == _GO_ON:
                code, text = self.docmd(b64encode(answer.encode()).decode())
        if code != _SIGNED_IN:
            raise smtplib.SMTPAuthenticationError(code, text)


class _TlsClient(_Client, smtplib.SMTP_SSL):
    pass


def deliver(written: EmailMessage, settings: Settings, tries: int = 1, receipt_s: float = RECEIPT_S) -> None:
    """Hand an e-mail to the mail server. Raises `OSError` or `SMTPException`.

    Each try waits twice as long for a step. So a wrong port shows soon, and a slow server gets its time.
    """
    host, _, port = settings.mail_server.rpartition(":")
    timeout_s = backoff_s(tries, first_s=settings.mail_timeout, max_s=STEP_S_MAX)
    tls: dict[str, Any] = {"context": tls_context()} if settings.mail_security == "tls" else {}
    try:
        server = (_TlsClient if tls else _Client)(host.strip("[]"), int(port), timeout=timeout_s, **tls)
    except (ValueError, OverflowError) as error:
        raise smtplib.SMTPException(f"mail_server is not a valid address: {error}") from error
    server.receipt_s = receipt_s
    with closing(server):
        if settings.mail_security == "starttls":
            server.starttls(context=tls_context())
        if settings.mail_username and settings.mail_password is not None:
            server.sign_in(settings.mail_username, settings.mail_password.reveal())
        server.ehlo_or_helo_if_needed()
        if not settings.mail_from.partition("@")[0].isascii() and not server.has_extn("smtputf8"):
            raise smtplib.SMTPException("mail_from has letters that this server cannot send")
        server.send_message(written)
        # The server has the e-mail, however it says goodbye.
        with suppress(OSError):
            if server.sock:
                server.sock.settimeout(_QUIT_S)
            server.quit()
