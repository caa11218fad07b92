"""Sends queued e-mails and retries them until the mail server accepts them.

Any number of hosts may send. One that dies between the server's answer and the note of it sends that e-mail twice.
"""

import random
import smtplib
import ssl
from collections.abc import Awaitable, Callable
from email.message import EmailMessage
from typing import TYPE_CHECKING, Final

import structlog
import trio

from host.api import OutcomeUnknown, ServiceUnavailable
from plugins.frontrow.core.webhook_retries import pause_s, verdict
from plugins.frontrow.outage_log import OutageLog
from plugins.frontrow.settings import Settings
from plugins.frontrow.tickets.messages import Kind

if TYPE_CHECKING:
    from host.api import Postgres

AT_ONCE_MAX: Final = 4
INTERVAL_S: Final = 1.0
_FINAL_REPLY: Final = 500

_LEASE: Final = """
UPDATE frontrow.mails SET tries = tries + 1, try_at = clock_timestamp() + make_interval(secs => %s)
 WHERE id IN (SELECT id FROM frontrow.mails WHERE state = 'due' AND try_at <= clock_timestamp()
               ORDER BY try_at LIMIT %s FOR UPDATE SKIP LOCKED)
RETURNING id, booking_id::text, kind, tries
"""
_DONE: Final = """
UPDATE frontrow.mails
   SET state = %(state)s, last_answer = %(answer)s, try_at = clock_timestamp() + make_interval(secs => %(pause_s)s),
       sent_at = CASE WHEN %(state)s = 'sent' THEN clock_timestamp() END
 WHERE id = %(id)s
"""
_LAST: Final = "SELECT state, last_answer FROM frontrow.mails WHERE booking_id = %s ORDER BY id DESC LIMIT 1"
_ADD: Final = """
INSERT INTO frontrow.mails (booking_id, kind)
SELECT id, %(kind)s FROM frontrow.orders AS paid
 WHERE buyer_email <> '' AND (id = %(booking)s::uuid OR %(booking)s::uuid IS NULL AND event_id = %(event)s
                              AND state = 'confirmed')
"""

Compose = Callable[[str, Kind], Awaitable[EmailMessage | None]]
"""Composes a booking's e-mail of the given kind. None if there is no recipient or nothing to send."""


class MailQueue:
    """Sends due e-mails. `run` keeps sending until cancelled."""

    def __init__(
        self, postgres: "Postgres", settings: Settings, compose: Compose, log: "structlog.stdlib.BoundLogger"
    ) -> None:
        self._postgres = postgres
        self._settings = settings
        self._compose = compose
        self._log = log
        self._outage = OutageLog(log, "e-mails wait")
        self._threads = trio.CapacityLimiter(AT_ONCE_MAX)

    async def add(self, kind: Kind, *, booking_id: str | None = None, event_id: int | None = None) -> int:
        """Let the buyer of an order, or all buyers of an event, have an e-mail; how many get one."""
        if not self._settings.mail_server:
            return 0
        return await self._postgres.execute(_ADD, {"kind": kind, "booking": booking_id, "event": event_id})

    async def last_state(self, booking_id: str) -> tuple[str, str] | None:
        """The state of an order's newest e-mail ("due", "sent" or "given_up"), and the last error."""
        return await self._postgres.fetch_one(_LAST, [booking_id])

    async def run(self) -> None:
        """Send until cancelled."""
        while True:
            try:
                while await self.send_some():
                    pass
                self._outage.recovered()
            except (ServiceUnavailable, OutcomeUnknown) as error:
                self._outage.failed(error)
            await trio.sleep(INTERVAL_S)

    async def send_some(self) -> int:
        """Send due e-mails, several at a time. Returns the number attempted."""
        lease_s = 3 * self._settings.mail_timeout
        rows = await self._postgres.fetch_all(_LEASE, [lease_s, AT_ONCE_MAX])
        async with trio.open_nursery() as nursery:
            for mail_id, booking_id, kind, tries in rows:
                nursery.start_soon(self._send, mail_id, booking_id, kind, tries)
        return len(rows)

    async def _send(self, mail_id: int, booking_id: str, kind: Kind, tries: int) -> None:
        state, answer = "sent", ""
        try:
            written = await self._compose(booking_id, kind)
            if written is None:
                state, answer = "given_up", "there is nobody to write to"
            else:
                await trio.to_thread.run_sync(deliver, written, self._settings, limiter=self._threads)
        except (ServiceUnavailable, OutcomeUnknown):
            # It is sent when its lease is over.
            return
        except (OSError, smtplib.SMTPException) as error:
            answer = repr(error)[:300]
            state = "given_up" if _is_final(error) or verdict(None, tries) == "give_up" else "due"
            self._log.warning("an e-mail is not sent", order=booking_id, error=answer, is_tried_again=state == "due")
        except Exception as error:
            # One buyer's address or name must not stop the sale.
            state, answer = "given_up", repr(error)[:300]
            self._log.exception("an e-mail cannot be written", order=booking_id)
        pause = pause_s(tries, random.random()) if state == "due" else 0.0
        try:
            await self._postgres.execute(_DONE, {"state": state, "answer": answer, "pause_s": pause, "id": mail_id})
        except (ServiceUnavailable, OutcomeUnknown) as error:
            self._log.warning("an e-mail is not noted as sent", order=booking_id, error=str(error))


def _is_final(error: Exception) -> bool:
    """Whether the server will never take this e-mail: a reply from 500 on (RFC 5321, section 4.2.1)."""
    if isinstance(error, smtplib.SMTPRecipientsRefused):
        return all(code >= _FINAL_REPLY for code, _ in error.recipients.values())
    return isinstance(error, (smtplib.SMTPDataError, smtplib.SMTPNotSupportedError)) and (
        getattr(error, "smtp_code", _FINAL_REPLY) >= _FINAL_REPLY
    )


def deliver(written: EmailMessage, settings: Settings) -> None:
    """Hand an e-mail to the mail server. Raises `OSError` or `SMTPException`."""
    host, _, port = settings.mail_server.rpartition(":")
    context, timeout_s = ssl.create_default_context(), settings.mail_timeout
    if settings.mail_security == "tls":
        server: smtplib.SMTP = smtplib.SMTP_SSL(host, int(port), timeout=timeout_s, context=context)
    else:
        server = smtplib.SMTP(host, int(port), timeout=timeout_s)
    with server:
        if settings.mail_security == "starttls":
            server.starttls(context=context)
        if settings.mail_username and settings.mail_password is not None:
            server.login(settings.mail_username, settings.mail_password.reveal())
        server.send_message(written)
