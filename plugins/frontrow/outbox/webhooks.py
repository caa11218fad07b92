"""Delivers signed webhooks in order per booking, and retries them with back-off.

The relay writes what each subscriber is owed; here it is delivered. Of one booking a subscriber gets the next event
only when the one before was taken or given up. A subscriber that answers 410 is disabled, one that fails for a day
keeps its subscription and loses that event, which its count of deliveries says.
"""

import random
import secrets
import time
from typing import Any, Final

import httpx
import structlog
import trio
from pydantic_core import to_json

from host.api import Postgres, ServiceError, SideJob, first_line, run_polling
from plugins.frontrow.core.signature import HEADER, sign
from plugins.frontrow.core.webhook_retries import pause_s, verdict
from plugins.frontrow.outbox.relay import OutboxEvent
from plugins.frontrow.queue_watch import WaitForWork

AT_ONCE_MAX: Final = 8
TIMEOUT_S: Final = 10.0
INTERVAL_S: Final = 0.2
LEASE_S: Final = 30.0
"""How long a delivery under way is left alone by other hosts: longer than one can take."""

_NEW: Final = "INSERT INTO frontrow.subscriptions (url, secret, kinds) VALUES (%s, %s, %s) RETURNING id"
_ALL: Final = """
SELECT id, url, kinds, state, reason, created_at,
       (SELECT count(*) FROM frontrow.deliveries WHERE subscription_id = known.id AND state = 'due'),
       (SELECT count(*) FROM frontrow.deliveries WHERE subscription_id = known.id AND state = 'delivered'),
       (SELECT count(*) FROM frontrow.deliveries WHERE subscription_id = known.id AND state = 'given_up')
  FROM frontrow.subscriptions AS known ORDER BY id
"""
_FIELDS: Final = ("id", "url", "kinds", "state", "reason", "created_at", "due", "delivered", "given_up")
_DROP: Final = "DELETE FROM frontrow.subscriptions WHERE id = %s"
_LEASE: Final = """
WITH next AS (
    SELECT due.subscription_id, due.position FROM frontrow.deliveries AS due
      JOIN frontrow.subscriptions AS subscription ON subscription.id = due.subscription_id
     WHERE due.state = 'due' AND due.try_at <= clock_timestamp() AND subscription.state = 'active'
       AND NOT EXISTS (SELECT FROM frontrow.deliveries AS earlier
                        WHERE earlier.subscription_id = due.subscription_id AND earlier.booking_id = due.booking_id
                          AND earlier.state = 'due' AND earlier.position < due.position)
     ORDER BY due.try_at LIMIT %s FOR UPDATE OF due SKIP LOCKED
), leased AS (
    UPDATE frontrow.deliveries AS due
       SET tries = tries + 1, try_at = clock_timestamp() + make_interval(secs => %s)
      FROM next WHERE (due.subscription_id, due.position) = (next.subscription_id, next.position)
    RETURNING due.subscription_id, due.position, due.tries
)
SELECT leased.subscription_id, leased.tries, subscription.url, subscription.secret,
       told.position, told.id::text, told.booking_id::text, told.event_id, told.kind, told.payload,
       extract(epoch FROM told.created_at)::float8
  FROM leased JOIN frontrow.subscriptions AS subscription ON subscription.id = leased.subscription_id
  JOIN frontrow.outbox AS told ON told.position = leased.position
"""
_DONE: Final = """
UPDATE frontrow.deliveries
   SET state = %(state)s, last_answer = %(answer)s,
       try_at = clock_timestamp() + make_interval(secs => %(pause_s)s),
       delivered_at = CASE WHEN %(state)s = 'delivered' THEN clock_timestamp() END
 WHERE subscription_id = %(subscription)s AND position = %(position)s AND state = 'due'
"""
_DISABLE: Final = "UPDATE frontrow.subscriptions SET state = 'disabled', reason = %s WHERE id = %s"


class Webhooks:
    """Keeps subscriptions and delivers what they are owed. Any number of hosts may."""

    def __init__(self, postgres: Postgres, http: httpx.AsyncClient, log: "structlog.stdlib.BoundLogger") -> None:
        self._postgres = postgres
        self._http = http
        self._log = log
        self._outage = SideJob(log, "subscribers wait")
        self.delivered_total = 0
        self.failed_total = 0

    async def subscribe(self, url: str, kinds: list[str]) -> tuple[int, str]:
        """Create a subscription. Returns its id and the secret that signs its deliveries."""
        secret = secrets.token_urlsafe(24)
        return await self._postgres.fetch_value(_NEW, [url, secret, kinds]), secret

    async def unsubscribe(self, subscription_id: int) -> bool:
        """End a subscription and drop its pending deliveries. Returns whether it existed."""
        return await self._postgres.execute(_DROP, [subscription_id]) > 0

    async def all(self) -> list[dict[str, Any]]:
        """The subscriptions, with how much each was sent and is owed."""
        return [dict(zip(_FIELDS, row, strict=True)) for row in await self._postgres.fetch_all(_ALL)]

    async def run(self, wait_for_work: WaitForWork = trio.lowlevel.checkpoint) -> None:
        """Deliver until cancelled. A delivery under way then is made again: at least once."""
        await run_polling(self.deliver_some, INTERVAL_S, self._outage, 1, wait_for_work)

    async def deliver_some(self) -> int:
        """Deliver due webhooks, several at a time. Returns the number attempted."""
        rows = await self._postgres.fetch_all(_LEASE, [AT_ONCE_MAX, LEASE_S])
        async with trio.open_nursery() as nursery:
            for subscription_id, tries, url, secret, *event in rows:
                nursery.start_soon(self._deliver, subscription_id, tries, url, secret, OutboxEvent(*event))
        return len(rows)

    async def _deliver(self, subscription_id: int, tries: int, url: str, secret: str, event: OutboxEvent) -> None:
        body = to_json(event.document())
        headers = {"content-type": "application/json", HEADER: sign(body, secret.encode(), round(time.time()))}
        status: int | None = None
        try:
            # The limit covers the whole answer, because the next deliveries wait for this one.
            with trio.move_on_after(TIMEOUT_S):
                async with self._http.stream("POST", url, content=body, headers=headers, timeout=None) as answer:
                    status = answer.status_code
                    async for _ in answer.aiter_raw():
                        pass
            said = str(status or f"no answer within {TIMEOUT_S:g} s")
        except Exception as error:
            said = first_line(error)[:200]
        decision = verdict(status, tries)
        state = {"delivered": "delivered", "again": "due"}.get(decision, "given_up")
        self.delivered_total += decision == "delivered"
        self.failed_total += decision != "delivered"
        try:
            await self._postgres.execute(
                _DONE,
                {
                    "state": state,
                    "answer": said,
                    "pause_s": pause_s(tries, random.random()) if decision == "again" else 0.0,
                    "subscription": subscription_id,
                    "position": event.position,
                },
            )
            if decision == "disable":
                await self._postgres.execute(_DISABLE, ["the subscriber answered 410", subscription_id])
        except ServiceError as error:
            # It is delivered again when its lease is over: at least once.
            self._log.warning("a delivery is not noted", subscription=subscription_id, error=str(error))
