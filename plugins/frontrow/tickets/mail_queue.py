"""Sends queued e-mails and retries them until the mail server accepts them.

Any number of hosts may send. One that dies between the server's answer and the note of it sends that e-mail twice.
Both copies have the same Message-ID.
"""

import hashlib
from collections.abc import Awaitable, Callable, Mapping
from contextlib import suppress
from email.errors import MessageError
from email.message import EmailMessage
from typing import Any, Final

import structlog
import trio
from psycopg.types.json import Jsonb

from host.api import Postgres, ServiceError, SideJob, run_polling
from plugins.frontrow.last_answer import LastAnswer
from plugins.frontrow.queue_watch import WaitForWork
from plugins.frontrow.settings import Settings
from plugins.frontrow.texts import Language, texts_in
from plugins.frontrow.tickets.mail_news import Kind
from plugins.frontrow.tickets.mail_refusals import Refusal, refusal_of
from plugins.frontrow.tickets.mail_server import deliver
from plugins.frontrow.tickets.messages import plain_message

AT_ONCE_MAX: Final = 4
INTERVAL_S: Final = 1.0
MESSAGES_SHOWN_MAX: Final = 50
PAUSE_S_MAX: Final = 900
TRIES_MAX: Final = 700
"""The pause doubles from a second to `PAUSE_S_MAX`, so the last try is a week after the first."""
_UNEXPECTED_TRIES_MAX: Final = 10
_NEEDLESS: Final = "there is nobody to write to"

IS_LOST: Final = f"""(mail.state = 'given_up' AND NOT mail.is_dismissed AND mail.last_answer <> '{_NEEDLESS}'
    AND NOT EXISTS (SELECT FROM frontrow.mails WHERE booking_id = mail.booking_id AND id > mail.id
                       AND kind = mail.kind AND kind IN ('tickets', 'moved')))"""
"""Whether `mail` was given up, and its buyer still lacks the news."""
SKIP_MAILS: Final = f"""
INSERT INTO frontrow.mails (position, booking_id, kind, state, last_answer, is_dismissed)
SELECT position, booking_id, 'tickets', 'given_up', '{_NEEDLESS}', true FROM frontrow.outbox
 WHERE booking_id = ANY(%s::uuid[])
"""
"""Keeps the relay of any release from queueing the e-mails of new orders. For the orders' transaction."""

# The e-mails of one order go out in order, so that the newest one is true.
_LEASE: Final = """
UPDATE frontrow.mails SET tries = tries + 1, try_at = clock_timestamp() + make_interval(secs => %(lease_s)s),
       leased_until = clock_timestamp() + make_interval(secs => %(lease_s)s)
 WHERE id IN (SELECT id FROM frontrow.mails AS mail WHERE state = 'due' AND try_at <= clock_timestamp()
                 AND NOT EXISTS (SELECT FROM frontrow.mails WHERE booking_id = mail.booking_id AND id < mail.id
                                    AND state = 'due')
               ORDER BY try_at LIMIT %(limit)s FOR UPDATE SKIP LOCKED)
RETURNING id, booking_id::text, kind, tries,
          coalesce(details, (SELECT payload FROM frontrow.outbox WHERE position = mails.position), '{}')
"""
_RENEW: Final = """
UPDATE frontrow.mails SET try_at = until, leased_until = until
  FROM (SELECT now() + make_interval(secs => %s)) AS lease (until)
 WHERE id = %s AND tries = %s AND leased_until > '-infinity'
"""
_DONE: Final = f"""
UPDATE frontrow.mails
   SET state = %(state)s, last_answer = %(answer)s, leased_until = '-infinity',
       try_at = clock_timestamp() + make_interval(secs => least(2 ^ least(tries - 1, 20), {PAUSE_S_MAX})),
       sent_at = CASE WHEN %(state)s = 'sent' THEN clock_timestamp() END
 WHERE id = %(id)s AND state <> 'sent' AND (tries = %(tries)s OR %(state)s = 'sent')
"""
# Providers lock an account that keeps trying at its limit. So a refused batch counts for all due e-mails. They come
# half a second before that batch next time, and a few e-mails that alone cause the refusal cannot block the others.
_POSTPONE: Final = f"""
UPDATE frontrow.mails SET tries = tries + 1, last_answer = %s,
       try_at = now() + make_interval(secs => least(2 ^ least(tries, 20), {PAUSE_S_MAX}) - 0.5)
 WHERE id IN (SELECT id FROM frontrow.mails WHERE state = 'due' AND try_at <= now() FOR UPDATE SKIP LOCKED)
"""
# A host that was frozen may have lost its lease to another one, which has sent the e-mail and perhaps newer ones.
_IS_STILL_OURS: Final = "SELECT tries = %s AND state = 'due' FROM frontrow.mails WHERE id = %s"
_LAST: Final = f"""
SELECT state, last_answer FROM frontrow.mails AS mail WHERE booking_id = %s AND last_answer <> '{_NEEDLESS}'
 ORDER BY state = 'due' AND last_answer <> '' DESC, {IS_LOST} DESC, id DESC LIMIT 1
"""
_ADD: Final = """
INSERT INTO frontrow.mails (booking_id, kind)
SELECT id, %(kind)s FROM frontrow.orders AS paid
 WHERE buyer_email <> '' AND (id = %(booking)s::uuid OR %(booking)s::uuid IS NULL AND event_id = %(event)s
                              AND state = 'confirmed')
"""
# Under a daily limit, news of refunds must not take the place of tickets and cancellations.
# A change that a later one has overtaken no longer says which places are new. It lists the current tickets.
_RETRY: Final = f"""
UPDATE frontrow.mails AS mail SET state = 'due', tries = 0,
       try_at = CASE WHEN kind IN ('refunded', 'part_refunded') THEN now() ELSE now() - interval '1 hour' END,
       details = CASE WHEN kind = 'changed' AND EXISTS (
           SELECT FROM frontrow.mails WHERE booking_id = mail.booking_id AND id > mail.id AND state = 'sent'
              AND kind <> 'message') THEN '{{}}' ELSE details END,
       last_answer = CASE WHEN state = 'due' THEN last_answer ELSE '' END
 WHERE (%(order)s::uuid IS NULL OR booking_id = %(order)s)
   AND (state = 'due' AND last_answer <> '' AND leased_until < clock_timestamp() OR %(with_lost)s AND {IS_LOST})
"""
# The newest notice of each booking. Its e-mail is queued when the relay reads the event.
_NOTICES: Final = """
SELECT CASE WHEN mail.state IN ('sent', 'due') THEN mail.state
            WHEN mail.id IS NULL AND told.sent_at IS NULL AND buyer_email <> '' AND %s THEN 'due' ELSE 'untold' END,
       count(*)
  FROM frontrow.bookings AS booking LEFT JOIN frontrow.orders USING (id)
 CROSS JOIN LATERAL (SELECT position, sent_at, kind FROM frontrow.outbox WHERE booking_id = booking.id
                        AND starts_with(kind, 'performance.') ORDER BY position DESC LIMIT 1) AS told
  LEFT JOIN frontrow.mails AS mail USING (position)
 WHERE booking.event_id = %s AND erased_at IS NULL
   AND (booking.state IN ('confirmed', 'claimed') OR told.kind = 'performance.cancelled') GROUP BY 1
"""
_BUYERS: Final = """
SELECT count(DISTINCT lower(nullif(buyer_email, ''))), count(*) FILTER (WHERE buyer_email = '')
  FROM frontrow.orders WHERE event_id = %(event)s AND {0}
"""
# After a cancellation, the buyers are those who had tickets then.
_IS_BUYER: Final = """(state = 'confirmed' OR state = 'unpaid' AND method = 'reserved' OR EXISTS (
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
        self._outage = SideJob(log, "e-mails wait")
        account = settings.mail_server, settings.mail_security, settings.mail_username, settings.mail_from
        self.last_answer = LastAnswer(postgres, "mail", *account)
        self._lease_s = 3 * settings.mail_timeout
        self._threads = trio.CapacityLimiter(AT_ONCE_MAX)

    async def add(self, kind: Kind, *, booking_id: str | None = None, event_id: int | None = None) -> int:
        """Let the buyer of an order, or all buyers of an event, have an e-mail; how many get one."""
        if not self._settings.mail_server:
            return 0
        if booking_id:
            # The new e-mail waits for the earlier ones.
            await self.retry(booking_id, with_lost=False)
        return await self._postgres.execute(_ADD, {"kind": kind, "booking": booking_id, "event": event_id})

    async def retry(self, booking_id: str | None = None, *, with_lost: bool = True) -> None:
        """Try the refused e-mails of an order, or all, at once. `with_lost` includes those that were given up."""
        await self._postgres.execute(_RETRY, {"order": booking_id, "with_lost": with_lost})

    async def count_notices(self, event_id: int) -> dict[str, int]:
        """For how many bookings the news of a new date or a cancellation is "sent", "due" or "untold"."""
        return dict(await self._postgres.fetch_all(_NOTICES, [bool(self._settings.mail_server), event_id]))

    async def last_state(self, booking_id: str) -> tuple[str, str] | None:
        """The state of an order's stuck or else newest e-mail ("due", "sent" or "given_up"), and its error."""
        return await self._postgres.fetch_one(_LAST, [booking_id])

    async def last_problem(self) -> str:
        """The mail server's error if it has taken no e-mail since, or ""."""
        return await self.last_answer.problem() or ""

    async def count_buyers(self, event_id: int) -> tuple[int, int]:
        """How many addresses `write_to_buyers` reaches, and how many orders have no address."""
        return await self._postgres.fetch_one(_BUYERS.format(_IS_BUYER), {"event": event_id}) or (0, 0)

    async def write_to_buyers(self, event_id: int, subject: str, text: str, actor: str) -> int:
        """Queue the organiser's message, once for each address. Returns the number of e-mails."""
        details = Jsonb({"subject": subject, "text": text})
        return await self._postgres.execute(_WRITE, {"event": event_id, "details": details, "actor": actor})

    async def messages(self, event_id: int, limit: int = MESSAGES_SHOWN_MAX) -> list[tuple[str, int, int, int]]:
        """The organiser's newest messages: the subject, and how many e-mails are sent, waiting and given up."""
        return await self._postgres.fetch_all(_MESSAGES, [event_id, limit])

    async def send_test(self, address: str, language: Language) -> str:
        """Send a test e-mail now. Returns the error, or "" if the mail server took it."""
        if not self._settings.mail_server:
            return "mail_server is not configured"
        texts, sender = texts_in(language), ("", self._settings.mail_from)
        try:
            written = plain_message(sender, ("", address), texts["mail_test_subject"], texts["mail_test"], language)
            # A person waits for this answer.
            await trio.to_thread.run_sync(deliver, written, self._settings, 1, self._lease_s, abandon_on_cancel=True)
        except (OSError, ValueError) as error:
            if not (refusal := refusal_of(error)).is_final:
                await self.last_answer.note(refusal.answer)
            return refusal.answer
        await self._note_success()
        return ""

    async def _note_success(self) -> None:
        if await self.last_answer.note():
            await self.retry(with_lost=False)

    async def run(self, wait_for_work: WaitForWork = trio.lowlevel.checkpoint) -> None:
        """Send until cancelled."""
        await run_polling(self.send_some, INTERVAL_S, self._outage, 1, wait_for_work)

    async def send_some(self) -> int:
        """Send due e-mails, several at a time. Returns the number attempted."""
        rows = await self._postgres.fetch_all(_LEASE, {"lease_s": self._lease_s, "limit": AT_ONCE_MAX})
        stops: list[str] = []

        async def send(mail_id: int, booking_id: str, kind: Kind, tries: int, details: Mapping[str, Any]) -> None:
            async with trio.open_nursery() as lease:
                lease.start_soon(self._keep_lease, mail_id, tries)
                if (refusal := await self._send(mail_id, booking_id, kind, tries, details)) and refusal.stops_all:
                    stops.append(refusal.answer)
                lease.cancel_scope.cancel("the try is over")

        async with trio.open_nursery() as nursery:
            for row in rows:
                nursery.start_soon(send, *row)
        if len(stops) == AT_ONCE_MAX:
            await self._postgres.execute(_POSTPONE, [stops[0]])
        return len(rows)

    async def _keep_lease(self, mail_id: int, tries: int) -> None:
        while True:
            await trio.sleep(self._lease_s / 3)
            with suppress(ServiceError):
                await self._postgres.execute(_RENEW, [self._lease_s, mail_id, tries])

    async def _send(
        self, mail_id: int, booking_id: str, kind: Kind, tries: int, details: Mapping[str, Any]
    ) -> Refusal | None:
        refusal = None
        try:
            written = await self._compose(booking_id, kind, details)
            if written is None:
                refusal = Refusal(_NEEDLESS, is_final=True)
            elif await self._postgres.fetch_value(_IS_STILL_OURS, [tries, mail_id]):
                name = hashlib.sha256(f"{booking_id} {mail_id} {written['To']}".encode()).hexdigest()[:24]
                written.replace_header("Message-ID", f"<{name}@{written['Message-ID'].rpartition('@')[2]}")
                await trio.to_thread.run_sync(
                    deliver, written, self._settings, tries, limiter=self._threads, abandon_on_cancel=True
                )
            else:
                return None
        except ServiceError:
            # It is sent when its lease is over.
            return None
        except OSError as error:
            refusal = refusal_of(error)
            self._log.warning("an e-mail is not sent", order=booking_id, error=refusal.answer)
        except Exception as error:
            # One buyer's address or name must not stop the sale.
            refusal = refusal_of(error)
            if not isinstance(error, ValueError | MessageError):
                refusal = refusal._replace(is_final=tries >= _UNEXPECTED_TRIES_MAX)
            self._log.exception("an e-mail cannot be written", order=booking_id)
        state = "sent" if refusal is None else "given_up" if refusal.is_final or tries >= TRIES_MAX else "due"
        answer = refusal.answer if refusal else ""
        try:
            await self._postgres.execute(_DONE, {"state": state, "answer": answer, "id": mail_id, "tries": tries})
            if refusal is None:
                await self._note_success()
            elif refusal.stops_all:
                await self.last_answer.note(answer)
        except ServiceError as error:
            self._log.warning("an e-mail is not noted as sent", order=booking_id, error=str(error))
        return refusal
