"""Finds what needs a person, for the office's start page and the health checks.

Entries are read from the queues and books themselves, so an entry goes away when its cause does.
"""

from collections.abc import Container
from dataclasses import dataclass
from datetime import datetime
from typing import Final, Literal

import trio

from host.api import Postgres, SideJob
from plugins.frontrow.office.service import Office
from plugins.frontrow.orders.checks import LACKS_RATE
from plugins.frontrow.settings import Settings
from plugins.frontrow.shared_service import UNSUBSCRIBE
from plugins.frontrow.tickets.mail_queue import IS_LOST
from plugins.frontrow.trail import log_action

Area = Literal["payments", "mail", "refunds", "events", "books", "jobs"]
ROWS_MAX: Final = 10
"""Entries of one kind that the list shows. The last one says how many more there are."""
WEBHOOK_PATIENCE_S: Final = 60
ORDER_PATIENCE_S: Final = 60
_READER_PATIENCE_S: Final = 300
REFUND_PATIENCE_DAYS: Final = 14

_BUYER: Final = "concat_ws(' · ', nullif(buyer_name, ''), nullif(buyer_email, ''))"
_REFUNDS: Final = """
SELECT count(*), problem FROM frontrow.refunds WHERE state NOT IN ('done', 'replaced') AND ({})
   AND NOT frontrow.is_demo(order_id) AND order_id NOT IN (SELECT order_id FROM frontrow.disputes WHERE state = 'open')
 GROUP BY problem ORDER BY 1 DESC, 2"""
# A subscriber's address may hold a secret, so only its host is shown.
_DELIVERIES: Final = """
SELECT count(*), max(last_answer), substring(url FROM '//(?:[^/?#]*@)?([^/?#]*)'), id::text
  FROM frontrow.deliveries AS owed JOIN frontrow.subscriptions AS known ON id = subscription_id
 WHERE owed.state <> 'delivered' AND NOT is_dismissed AND {} GROUP BY id HAVING max(last_answer) <> '' ORDER BY id"""
_UNREAD: Final = "SELECT count(*), max(problem), reader, reader FROM frontrow.unread"
# Each statement gives the fields of `Entry` from `count` on.
_KINDS: Final[dict[Area, dict[str, str]]] = {
    "payments": {
        # Invoices have the index by time that orders lack.
        "webhooks_missing": f"""
            SELECT count(DISTINCT order_id) FROM frontrow.invoices JOIN frontrow.stripe_sessions USING (order_id)
              JOIN frontrow.orders ON id = order_id,
                   coalesce((SELECT webhook_at FROM frontrow.payment_status), '-infinity') AS since
             WHERE %(has_stripe)s AND issued_at BETWEEN since AND now() - interval '{WEBHOOK_PATIENCE_S} s'
               AND created_at > since
               AND NOT EXISTS (SELECT FROM frontrow.payment_events WHERE order_id = orders.id)""",
        "order_stuck": f"""
            SELECT 1, '', {_BUYER}, id::text FROM frontrow.orders
             WHERE try_at IS NOT NULL AND state IN ('authorised', 'claimed', 'voiding') AND NOT frontrow.is_demo(id)
               AND changed_at < now() - interval '{ORDER_PATIENCE_S} s' ORDER BY changed_at""",
    },
    "mail": {
        "mail_waiting": """
            SELECT count(*), mode() WITHIN GROUP (ORDER BY nullif(last_answer, '')), '',
                   (array_agg(booking_id::text ORDER BY last_answer = '', id))[1]
              FROM frontrow.mails WHERE state = 'due' HAVING max(last_answer) <> '' AND %(has_mail)s""",
        "mail_no_server": "SELECT count(*) FROM frontrow.mails WHERE state = 'due' AND NOT %(has_mail)s",
        "mail_lost": f"""
            SELECT count(*), max(last_answer), {_BUYER}, orders.id::text
              FROM frontrow.mails AS mail JOIN frontrow.orders ON orders.id = booking_id
             WHERE {IS_LOST} GROUP BY orders.id ORDER BY max(mail.id) DESC""",
    },
    "refunds": {
        "dispute": f"""
            SELECT 1, dispute.reason, {_BUYER}, order_id::text, due_by
              FROM frontrow.disputes AS dispute JOIN frontrow.orders ON orders.id = order_id
             WHERE dispute.state = 'open' AND NOT is_dismissed ORDER BY due_by""",
        "refund_failed": _REFUNDS.format("state = 'failed'"),
        "refund_waiting": _REFUNDS.format("state = 'requested' AND problem <> ''"),
        "refund_slow": _REFUNDS.format(
            f"state = 'pending' AND created_at < now() - interval '{REFUND_PATIENCE_DAYS} d'"
        ),
        "refund_at_desk": _REFUNDS.format("state = 'to_hand_back'"),
    },
    "events": {
        "stream": """
            SELECT (SELECT count(*) FROM frontrow.outbox WHERE sent_at IS NULL), problem
              FROM frontrow.relay_turn WHERE problem <> ''""",
        "stream_refused": """SELECT count(*), refusal, min(kind), min(booking_id::text) FROM frontrow.outbox
             WHERE refusal IS NOT NULL GROUP BY refusal""",
        "reader_waiting": f"""{_UNREAD} WHERE try_at < 'infinity' GROUP BY reader HAVING max(problem) <> '' OR (
            SELECT created_at < now() - interval '{_READER_PATIENCE_S} s' FROM frontrow.outbox
             WHERE position = min(unread.position))""",
        "reader_lost": f"{_UNREAD} WHERE try_at = 'infinity' GROUP BY reader",
        "subscriber_waiting": _DELIVERIES.format("owed.state = 'due' AND known.state = 'active'"),
        "subscriber_lost": _DELIVERIES.format("owed.state = 'given_up' AND known.state = 'active'"),
        "subscriber_gone": _DELIVERIES.format("known.state = 'disabled'"),
    },
    "books": {
        "no_tax_rate": f"""
            SELECT 1, '', event.name, event.id::text
              FROM frontrow.events AS event JOIN frontrow.sales AS sale ON sale.event_id = event.id
             WHERE sale.state IN ('open', 'paused') AND NOT event.is_sample AND event.id IN (
                   SELECT event_id FROM frontrow.tiers AS tier WHERE price > 0 AND {LACKS_RATE}) ORDER BY event.id""",
        "audit": """
            SELECT count(*), string_agg(finding->>'name', ', ')
              FROM jsonb_array_elements((SELECT findings FROM frontrow.audits ORDER BY id DESC LIMIT 1)) AS finding
             WHERE finding->>'holds' = 'false'""",
    },
    "jobs": {},
}
AREAS: Final = tuple(_KINDS)
_ANY_ROWS: Final = " UNION ALL ".join(
    f"(SELECT '{kind}' FROM ({sql}) AS found (size) WHERE size > 0 LIMIT 1)"
    for kinds in _KINDS.values()
    for kind, sql in kinds.items()
)

_MENDS: Final = {
    "dismiss e-mails": "UPDATE frontrow.mails SET is_dismissed = true WHERE booking_id = %s AND state = 'given_up'",
    "dismiss dispute": "UPDATE frontrow.disputes SET is_dismissed = true WHERE order_id = %s",
    "retry stream": """UPDATE frontrow.outbox SET refusal = NULL, sent_at = NULL
         WHERE refusal IS NOT NULL AND sent_at IS NOT NULL""",
    "dismiss stream": "UPDATE frontrow.outbox SET refusal = NULL WHERE refusal IS NOT NULL",
    "retry reader": "UPDATE frontrow.unread SET tries = 0, try_at = now() WHERE reader = %s AND tries > 0",
    "dismiss reader": "DELETE FROM frontrow.unread WHERE reader = %s AND try_at = 'infinity'",
    "forget reader": UNSUBSCRIBE,
    "dismiss webhooks": """
        UPDATE frontrow.deliveries AS owed SET is_dismissed = true FROM frontrow.subscriptions AS known
         WHERE id = %s AND subscription_id = id
           AND (owed.state = 'given_up' OR owed.state = 'due' AND known.state = 'disabled')""",
    "retry webhooks": """
        WITH known AS (UPDATE frontrow.subscriptions SET state = 'active', reason = '' WHERE id = %s RETURNING id)
        UPDATE frontrow.deliveries SET state = 'due', tries = 0, try_at = clock_timestamp()
         WHERE subscription_id = (TABLE known) AND state <> 'delivered' AND NOT is_dismissed AND last_answer <> ''""",
}


@dataclass(slots=True)
class Entry:
    """`cause` has the other side's words. `subject` names the buyer or subscriber, and `key` is its id."""

    kind: str
    count: int = 1
    cause: str = ""
    subject: str = ""
    key: str = ""
    due_by: datetime | None = None
    more: int = 0


class Survey:
    """Asks in one statement which kinds may have entries. The health checks run together, and share that statement."""

    def __init__(self) -> None:
        self._turn = trio.Lock()
        self._begun = self._answered = 0
        self._kinds: set[str] = set()

    async def kinds(self, postgres: Postgres, settings: Settings, office: Office) -> set[str]:
        """The answer of a statement that began after this call."""
        before = self._begun
        async with self._turn:
            if self._answered <= before:
                self._begun += 1
                has_stripe = office.orders.payment_status.provider == "stripe"
                # With parameters, Postgres may plan the prepared statement anew each time.
                sql = _ANY_ROWS % {"has_stripe": has_stripe, "has_mail": bool(settings.mail_server)}
                self._kinds = {kind for (kind,) in await postgres.fetch_all(sql)}
                self._answered = self._begun
            return self._kinds


async def read_attention(
    postgres: Postgres, settings: Settings, office: Office, area: Area, kinds: Container[str] | None = None
) -> list[Entry]:
    """The entries of an area. Asks the database only. `kinds`, from a `Survey`, spares the other kinds' statements."""
    payments, problems = office.orders.payment_status, {}
    if area == "payments" and payments.provider != "simulated":
        problems = {
            "key": await payments.problem(),
            "provider": await payments.pages.problem() or await payments.connection.problem(),
            "webhooks_refused": await payments.webhooks.problem(),
        }
    entries = [Entry(kind, cause=cause) for kind, cause in problems.items() if cause]
    mode = office.orders.checkout.mode
    if area == "payments" and await mode.lacks_real_provider():
        entries.append(Entry("test_key" if mode.kind == "test" else "no_provider"))
    has_stripe = payments.provider == "stripe" and not problems.get("webhooks_refused")
    for kind, sql in _KINDS[area].items():
        if kinds is not None and kind not in kinds:
            continue
        rows = await postgres.fetch_all(sql, {"has_stripe": has_stripe, "has_mail": bool(settings.mail_server)})
        entries += [Entry(kind, *row) for row in rows[:ROWS_MAX] if row[0]]
        if len(rows) > ROWS_MAX:
            entries[-1].more = len(rows) - ROWS_MAX
    if area == "mail" and not entries and (problem := await office.mails.last_problem()):
        entries.append(Entry("mail_server", cause=problem))
    if area == "jobs":
        entries += [Entry("job", 1, cause, text) for text, cause in SideJob.failing(office.auditor.log).items()]
    return entries


async def read_rehearsals(office: Office) -> list[Entry]:
    """The entries about money that is not real. They are no fault of the host, so no health check reads them."""
    counts = await office.rehearsals.count()
    entries = [Entry("test_payments", counts.booked)]
    if not await office.orders.checkout.mode.is_rehearsing():
        entries.append(Entry("rehearsals", counts.removable))
    return [each for each in entries if each.count]


async def mend(postgres: Postgres, action: str, key: str | int, actor: str) -> None:
    """Carry out a button of the list for the order, subscription or reader `key`, and log who pressed it."""
    async with postgres.transaction() as connection:
        await connection.execute(_MENDS[action], [key] * _MENDS[action].count("%s"))
        await log_action(connection, actor, action, None, {"of": key})
