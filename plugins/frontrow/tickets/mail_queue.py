"""Sends queued e-mails and retries them until the mail server accepts them.

Any number of hosts may send. One that dies between the server's answer and the note of it sends that e-mail twice.
"""

import random
import smtplib
import ssl
from collections.abc import Awaitable, Callable, Mapping
from email.message import EmailMessage
from typing import Any, Final

import structlog
import trio
from psycopg.types.json import Jsonb

from host.api import OutageLog, Postgres, ServiceError, run_polling
from plugins.frontrow.core.webhook_retries import pause_s, verdict
from plugins.frontrow.queue_watch import WaitForWork
from plugins.frontrow.settings import Settings
from plugins.frontrow.texts import Language, texts_in
from plugins.frontrow.tickets.messages import Kind, plain_message

AT_ONCE_MAX: Final = 4
INTERVAL_S: Final = 1.0
MESSAGES_SHOWN_MAX: Final = 50
_FINAL_REPLY: Final = 500

# The e-mails of one order go out in order, so that the newest one is true.
_LEASE: Final = """
UPDATE frontrow.mails SET tries = tries + 1, try_at = clock_timestamp() + make_interval(secs => %s)
 WHERE id IN (SELECT id FROM frontrow.mails AS mail WHERE state = 'due' AND try_at <= clock_timestamp()
                 AND NOT EXISTS (SELECT FROM frontrow.mails WHERE booking_id = mail.booking_id AND id < mail.id
                                    AND state = 'due')
               ORDER BY try_at LIMIT %s FOR UPDATE SKIP LOCKED)
RETURNING id, booking_id::text, kind, tries,
          coalesce(details, (SELECT payload FROM frontrow.outbox WHERE position = mails.position), '{}')
"""
_DONE: Final = """
UPDATE frontrow.mails
   SET state = %(state)s, last_answer = %(answer)s, try_at = clock_timestamp() + make_interval(secs => %(pause_s)s),
       sent_at = CASE WHEN %(state)s = 'sent' THEN clock_timestamp() END
 WHERE id = %(id)s AND state <> 'sent' AND (tries = %(tries)s OR %(state)s = 'sent')
"""
# A host that was frozen may have lost its lease to another one, which has sent the e-mail and perhaps newer ones.
_IS_STILL_OURS: Final = "SELECT tries = %s FROM frontrow.mails WHERE id = %s"
_LAST: Final = """
SELECT state, last_answer FROM frontrow.mails WHERE booking_id = %s
 ORDER BY state = 'due' AND last_answer <> '' DESC, id DESC LIMIT 1
"""
_ADD: Final = """
INSERT INTO frontrow.mails (booking_id, kind)
SELECT id, %(kind)s FROM frontrow.orders AS paid
 WHERE buyer_email <> '' AND (id = %(booking)s::uuid OR %(booking)s::uuid IS NULL AND event_id = %(event)s
                              AND state = 'confirmed')
"""
# The order's address may have been corrected, and the new e-mail waits for the earlier ones.
_HURRY: Final = """
UPDATE frontrow.mails SET try_at = clock_timestamp() WHERE booking_id = %s AND state = 'due' AND last_answer <> ''
"""
_LAST_PROBLEM: Final = """
SELECT last_answer FROM frontrow.mails WHERE state = 'sent' OR state = 'due' AND last_answer <> ''
 ORDER BY id DESC LIMIT 1
"""
_BUYERS: Final = """
SELECT count(DISTINCT lower(nullif(buyer_email, ''))), count(*) FILTER (WHERE buyer_email = '')
  FROM frontrow.orders WHERE event_id = %(event)s AND {0}
"""
# After a cancellation, the buyers are those who had tickets then.
_IS_BUYER: Final = """(state = 'confirmed' OR EXISTS (
    SELECT FROM frontrow.outbox WHERE booking_id = orders.id AND kind = 'performance.cancelled'))"""
_WRITE: Final = f"""
WITH logged AS (
    INSERT INTO frontrow.operations (actor, action, event_id, detail)
    VALUES (%(actor)s, 'write to buyers', %(event)s, %(details)s::jsonb - 'text') RETURNING id
)
INSERT INTO frontrow.mails (booking_id, kind, details)
SELECT DISTINCT ON (lower(buyer_email)) id, 'message', %(details)s::jsonb || jsonb_build_object('id', (TABLE logged))
  FROM frontrow.orders WHERE event_id = %(event)s AND buyer_email <> '' AND {_IS_BUYER}
 ORDER BY lower(buyer_email), created_at DESC
"""
_MESSAGES: Final = """
SELECT details->>'subject', count(*) FILTER (WHERE mail.state = 'sent'), count(*) FILTER (WHERE mail.state = 'due'),
       count(*) FILTER (WHERE mail.state = 'given_up')
  FROM frontrow.mails AS mail JOIN frontrow.orders ON orders.id = booking_id
 WHERE event_id = %s AND kind = 'message' GROUP BY details->'id', 1 ORDER BY details->'id' DESC LIMIT %s
"""

Compose = Callable[[str, Kind, Mapping[str, Any]], Awaitable[EmailMessage | None]]
"""Composes a booking's e-mail from its kind and details. None if there is no recipient or nothing to send."""


class MailQueue:
    """Sends due e-mails. `run` keeps sending until cancelled."""

    def __init__(
        self, postgres: Postgres, settings: Settings, compose: Compose, log: "structlog.stdlib.BoundLogger"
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
        await self._postgres.execute(_HURRY, [booking_id])
        return await self._postgres.execute(_ADD, {"kind": kind, "booking": booking_id, "event": event_id})

    async def last_state(self, booking_id: str) -> tuple[str, str] | None:
        """The state of an order's stuck or else newest e-mail ("due", "sent" or "given_up"), and its error."""
        return await self._postgres.fetch_one(_LAST, [booking_id])

    async def last_problem(self) -> str:
        """The mail server's error if the newest e-mail that was tried still waits, or ""."""
        return str(await self._postgres.fetch_value(_LAST_PROBLEM) or "")

    async def count_buyers(self, event_id: int) -> tuple[int, int]:
        """How many addresses `write_to_buyers` reaches, and how many orders have no address."""
        return await self._postgres.fetch_one(_BUYERS.format(_IS_BUYER), {"event": event_id}) or (0, 0)

    async def write_to_buyers(self, event_id: int, subject: str, text: str, actor: str) -> int:
        """Queue the organiser's message, once for each address. Returns the number of e-mails."""
        details = Jsonb({"subject": subject, "text": text})
        return await self._postgres.execute(_WRITE, {"event": event_id, "details": details, "actor": actor})

    async def messages(self, event_id: int) -> list[tuple[str, int, int, int]]:
        """The organiser's newest messages: the subject, and how many e-mails are sent, waiting and given up."""
        return await self._postgres.fetch_all(_MESSAGES, [event_id, MESSAGES_SHOWN_MAX])

    async def send_test(self, address: str, language: Language) -> str:
        """Send a test e-mail now. Returns the error, or "" if the mail server took it."""
        if not self._settings.mail_server:
            return "mail_server is not configured"
        texts, sender = texts_in(language), ("", self._settings.mail_from)
        try:
            written = plain_message(sender, ("", address), texts["mail_test_subject"], texts["mail_test"], language)
            await trio.to_thread.run_sync(deliver, written, self._settings, limiter=self._threads)
        except (OSError, ValueError) as error:
            return f"{type(error).__name__}: {error}"[:300]
        return ""

    async def run(self, wait_for_work: WaitForWork = trio.lowlevel.checkpoint) -> None:
        """Send until cancelled."""
        await run_polling(self.send_some, INTERVAL_S, self._outage, 1, wait_for_work)

    async def send_some(self) -> int:
        """Send due e-mails, several at a time. Returns the number attempted."""
        lease_s = 3 * self._settings.mail_timeout
        rows = await self._postgres.fetch_all(_LEASE, [lease_s, AT_ONCE_MAX])
        async with trio.open_nursery() as nursery:
            for row in rows:
                nursery.start_soon(self._send, *row)
        return len(rows)

    async def _send(self, mail_id: int, booking_id: str, kind: Kind, tries: int, details: Mapping[str, Any]) -> None:
        state, answer = "sent", ""
        try:
            written = await self._compose(booking_id, kind, details)
            if written is None:
                state, answer = "given_up", "there is nobody to write to"
            elif await self._postgres.fetch_value(_IS_STILL_OURS, [tries, mail_id]):
                await trio.to_thread.run_sync(deliver, written, self._settings, limiter=self._threads)
            else:
                return
        except ServiceError:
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
        values = {"state": state, "answer": answer, "pause_s": pause, "id": mail_id, "tries": tries}
        try:
            await self._postgres.execute(_DONE, values)
        except ServiceError as error:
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
