"""The relay: carries the outbox to a Redis stream (to Kafka, when it is configured), at least once and in order.

An event is written in the transaction of what it tells of. One relay at a time, whichever host has the turn, reads what
is unsent by position, appends it to the stream, and marks it sent. Killed in between, it sends some of it
again under the same event id; nothing is lost, and nothing that was rolled back is ever told. Events of one booking
have rising positions, for its row was locked whenever one was written, and so they arrive in order.

A turn is a short lease, and every step is one statement. So a frozen relay holds no lock, and a slow sink holds no
connection. Two relays that overlap only cause duplicates.

Batches are numbered, and Redis keeps the number of its last one. If a failover or a restart sets that number back, the
relay sends the later batches again. Their entries keep their ids, so a reader goes on where it has stopped.

While Redis or Kafka takes no events they wait in the outbox. Webhooks need neither, and go on.
"""

from collections.abc import Awaitable, Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from typing import Any, Final, Protocol

import structlog
import trio
from psycopg.types.json import Jsonb
from pydantic_core import to_json
from redis.exceptions import RedisError

from host.api import OutcomeUnknown, Postgres, Redis, ServiceError, ServiceUnavailable, SideJob, first_line
from plugins.frontrow.queue_watch import RELAY_LOCK, QueueWatch

BATCH_MAX: Final = 500
STREAM_EVENTS_MAX: Final = 100_000
"""About how many events the stream keeps; the outbox keeps them all."""
INTERVAL_S: Final = 0.2
LOCK: Final = RELAY_LOCK
"""The advisory lock ("FROW") that a relay needs to take its turn. An erasure holds it to keep relays waiting."""
TURN_S: Final = 3.0
"""How long the other relays wait for one that was killed or frozen."""
CHECK_INTERVAL_S: Final = 2.0
"""How often an idle relay checks that the stream has the last batch."""
RESCAN_S: Final = 60.0
"""How often a relay whose sink fails reads all waiting events again, because one may have committed late."""

# A lease that ends more than one turn from now was given before the database's clock went back.
_TAKE_TURN: Final = f"""
UPDATE frontrow.relay_turn SET batch = batch + 1, ends_at = clock_timestamp() + make_interval(secs => %(turn_s)s)
 WHERE ends_at NOT BETWEEN clock_timestamp() AND clock_timestamp() + make_interval(secs => %(turn_s)s)
   AND CASE WHEN %(has_loss)s OR EXISTS (SELECT FROM frontrow.outbox WHERE sent_at IS NULL)
            THEN pg_try_advisory_xact_lock({LOCK}) END
RETURNING batch
"""
_SET_TURN: Final = (
    "UPDATE frontrow.relay_turn SET ends_at = clock_timestamp() + make_interval(secs => %s) WHERE batch = %s"
)
_END_TURN: Final = "UPDATE frontrow.relay_turn SET ends_at = clock_timestamp(), problem = %s WHERE batch = %s"
_LAST_BATCH: Final = "SELECT coalesce(max(batch), 0) FROM frontrow.outbox"
_LAST_TRIMMED_BATCH: Final = """
SELECT batch FROM frontrow.outbox WHERE batch IS NOT NULL ORDER BY batch DESC OFFSET %s LIMIT 1
"""
# Whole batches. An event whose entry id is unknown was appended just before it was marked as sent.
_BATCHES_AFTER: Final = f"""
SELECT position, id::text, booking_id::text, event_id, kind, payload, extract(epoch FROM created_at)::float8, batch,
       coalesce(stream_id, ceil(extract(epoch FROM sent_at) * 1000)::bigint || '-0', '0-0')
  FROM frontrow.outbox
 WHERE batch > %(after)s AND batch <= (
       SELECT max(batch) FROM (SELECT batch FROM frontrow.outbox WHERE batch > %(after)s
                                ORDER BY batch LIMIT {BATCH_MAX}) AS page)
 ORDER BY batch, position
"""
_UNSENT: Final = """
SELECT position, id::text, booking_id::text, event_id, kind, payload, extract(epoch FROM created_at)::float8, %s
  FROM frontrow.outbox WHERE sent_at IS NULL ORDER BY position LIMIT %s
"""
_SENT: Final = f"""
UPDATE frontrow.outbox SET sent_at = clock_timestamp(), batch = %s, stream_id = %s::jsonb ->> position::text
 WHERE position = ANY(%s) AND sent_at IS NULL AND (SELECT true FROM pg_advisory_xact_lock({LOCK}))
RETURNING position
"""
# The lock skips a subscription that is being deleted, whose deliveries would violate their foreign key.
_ACTIVE: Final = "SELECT id, kinds FROM frontrow.subscriptions WHERE state = 'active' FOR KEY SHARE"
_OWED: Final = f"""
INSERT INTO frontrow.deliveries (subscription_id, position, booking_id)
SELECT subscription.id, told.position, told.booking_id
  FROM frontrow.outbox AS told, ({_ACTIVE}) AS subscription
 WHERE told.position IN (SELECT position FROM sent)
   AND (subscription.kinds = '{{}}' OR told.kind = ANY(subscription.kinds))
    ON CONFLICT DO NOTHING
"""
# Buyers who gave an address hear of every change. A cancelled performance has one e-mail for its orders' end.
_MAILS: Final = """
INSERT INTO frontrow.mails (position, booking_id, kind)
SELECT told.position, told.booking_id, mail.kind
  FROM frontrow.outbox AS told JOIN frontrow.orders AS paid ON paid.id = told.booking_id
  JOIN (VALUES ('booking.confirmed', 'tickets'), ('booking.changed', 'changed'), ('performance.moved', 'moved'),
               ('performance.cancelled', 'cancelled'), ('order.refunded', 'refunded'), ('order.voided', 'voided'),
               ('refund.waiting', 'ended'), ('refund.done', 'part_refunded'), ('refund.failed', 'refund_failed'),
               ('order.refunding', 'ended'), ('performance.changed', 'moved'),
               ('reservation.made', 'reserved'), ('reservation.changed', 'reserved'),
               ('reservation.ended', 'unreserved')
       ) AS mail (event, kind) ON mail.event = told.kind
 WHERE told.position {0} AND paid.buyer_email <> ''
   AND (paid.method NOT IN ('cash', 'terminal') OR paid.steps LIKE '%%confirmed@%%')
   -- An order whose last places cost nothing ends without a refund of its own.
   AND (told.kind <> 'order.refunding' OR paid.price = 0 AND paid.state = 'refunding' AND paid.captured > paid.refunded)
   AND (mail.kind <> 'ended' OR coalesce((told.payload->>'is_whole')::boolean, true) AND NOT EXISTS (
        SELECT FROM frontrow.outbox AS earlier
         WHERE earlier.booking_id = told.booking_id AND earlier.position < told.position
           AND (earlier.kind = 'performance.cancelled' OR earlier.kind = told.kind AND told.kind = 'order.refunding'
                OR earlier.kind IN ('refund.waiting', 'refund.failed') AND (earlier.payload->>'is_whole')::boolean)))
 ORDER BY told.position
    ON CONFLICT DO NOTHING
"""
# The same for events that wait, from a position on; up to where.
_OWED_MEANWHILE: Final = f"""
WITH told AS MATERIALIZED (
    SELECT position, booking_id, kind FROM frontrow.outbox
     WHERE sent_at IS NULL AND position > %s ORDER BY position LIMIT %s
), owed AS (
    INSERT INTO frontrow.deliveries (subscription_id, position, booking_id)
    SELECT subscription.id, told.position, told.booking_id
      FROM told, ({_ACTIVE}) AS subscription
     WHERE subscription.kinds = '{{}}' OR told.kind = ANY(subscription.kinds)
        ON CONFLICT DO NOTHING
)
SELECT max(position) FROM told
"""
_MARK: Final = f"WITH sent AS ({_SENT}) {_OWED}"
_MARK_WITH_MAILS: Final = f"WITH sent AS ({_SENT}), owed AS ({_OWED}) {_MAILS.format('IN (SELECT position FROM sent)')}"
# KEYS: the stream, and the number of its last batch. ARGV: the batch that must be there, this batch, the stream's
# length, and five values per event. Returns the ids of the entries.
_APPEND: Final = """
if tonumber(redis.call('GET', KEYS[2]) or 0) < tonumber(ARGV[1]) then return false end
local ids = {}
for at = 4, #ARGV, 5 do
  ids[#ids + 1] = redis.call('XADD', KEYS[1], 'MAXLEN', '~', ARGV[3], ARGV[at],
                             'id', ARGV[at + 1], 'kind', ARGV[at + 2], 'booking', ARGV[at + 3], 'body', ARGV[at + 4])
end
redis.call('SET', KEYS[2], ARGV[2])
return ids
"""
_SET_ASIDE: Final = "UPDATE frontrow.outbox SET refusal = %s WHERE position = %s"
_AWAY: Final = (ServiceError, RedisError)
_BACKLOG: Final = "SELECT count(*) FROM frontrow.outbox WHERE sent_at IS NULL"


@dataclass(frozen=True, slots=True)
class OutboxEvent:
    """An event of the outbox. Consumers that must not count twice remember `id`."""

    position: int
    id: str
    booking_id: str
    event_id: int
    kind: str
    payload: dict[str, Any]
    at: float
    batch: int = 0
    """The number of the batch in which it is sent."""
    stream_id: str = "*"
    """The id of its entry in the Redis stream. With "*", Redis chooses one."""

    def document(self) -> dict[str, Any]:
        """The payload for subscribers."""
        return {
            "id": self.id,
            "kind": self.kind,
            "booking_id": self.booking_id,
            "event_id": self.event_id,
            "at": self.at,
            "data": self.payload,
        }


class Sink(Protocol):
    """Where events go. Returns only when they are there; raises `ServiceUnavailable` or `OutcomeUnknown` otherwise."""

    async def append(self, events: Sequence[OutboxEvent]) -> dict[int, str] | None:
        """Append them, in order. May return the reasons of those that it refuses for good, by position."""
        ...


class RedisStream:
    """A stream of Redis, for one task."""

    def __init__(self, redis: Redis, key: str) -> None:
        self._redis = redis
        self.key = key
        # The hash tag puts it into the stream's slot of a cluster.
        self._batch_key = f"frontrow:{{{key}}}:batch"
        self._append = redis.register_script(_APPEND)
        self._seen_batch = 0
        self.appended_ids: dict[int, str] = {}
        """The entry ids of the events that were appended last, by position."""

    async def append(self, events: Sequence[OutboxEvent]) -> None:
        """Append whole batches. Raises `ServiceUnavailable` if the stream has lost the batch that it had last."""
        batch = events[-1].batch
        values: list[int | str | bytes] = [self._seen_batch, batch, STREAM_EVENTS_MAX]
        for told in events:
            values += (told.stream_id, told.id, told.kind, told.booking_id, to_json(told.document()))
        ids = await self._append((self.key, self._batch_key), values)
        if not ids:
            raise ServiceUnavailable("Redis has lost events; they are sent again first")
        self._seen_batch = batch
        self.appended_ids = {told.position: each.decode() for told, each in zip(events, ids, strict=True)}

    async def append_again(self, events: Sequence[OutboxEvent]) -> None:
        """Append lost batches under their former entry ids. Ids must rise, so one that does not gets the next id."""
        newest: Any = await self._redis.xrevrange(self.key, count=1)
        milliseconds, sequence = _parse_id(newest[0][0].decode()) if newest else (0, 0)
        rising = []
        for told in events:
            milliseconds, sequence = max(_parse_id(told.stream_id), (milliseconds, sequence + 1))
            rising.append(replace(told, stream_id=f"{milliseconds}-{sequence}"))
        await self.append(rising)

    async def last_batch(self) -> int:
        """The number of the last batch in the stream, or 0."""
        self._seen_batch = int(await self._redis.get(self._batch_key) or 0)
        return self._seen_batch


def _parse_id(stream_id: str) -> tuple[int, int]:
    milliseconds, _, sequence = stream_id.partition("-")
    return int(milliseconds), int(sequence)


class Relay:
    """Carries the outbox to its sinks. Any number of hosts may run one: they take turns."""

    def __init__(
        self,
        postgres: Postgres,
        sinks: Sequence[Sink],
        log: "structlog.stdlib.BoundLogger",
        *,
        has_mail: bool = False,
        before_marking: Callable[[], Awaitable[None]] = trio.lowlevel.checkpoint,
    ) -> None:
        """`has_mail`: buyers get e-mails.

        `before_marking` runs between sending and marking, where a relay can be killed: for tests.
        """
        self._postgres = postgres
        self._sinks = sinks
        self._streams = [sink for sink in sinks if isinstance(sink, RedisStream)]
        self._log = log
        self._outage = SideJob(log, "events wait in the outbox")
        self._has_mail = has_mail
        self._before_marking = before_marking
        self.sent_total = 0
        self.failures_total = 0
        self.backlog = 0
        self._owed_to = 0
        """The last position queued for subscribers while the sinks are failing."""
        self._check_at = self._rescan_at = 0.0

    async def run(self, queues: QueueWatch | None = None) -> None:
        """Relay until cancelled. The next relay resends any messages that were in flight.

        With `queues`, the relay sends no statements while it has nothing to do.
        """
        meanwhile = SideJob(self._log, "e-mails and webhooks wait for the outbox")
        while True:
            has_failed = True
            with self._outage:
                while await self.relay_some() == BATCH_MAX:
                    pass
                has_failed = False
            await trio.sleep(INTERVAL_S)
            with meanwhile:
                if has_failed:
                    self.failures_total += 1
                    await self._owe_meanwhile()
                self.backlog = await self._postgres.fetch_value(_BACKLOG)
            if queues is not None and not has_failed:
                await self._wait_for_work(queues)

    async def _wait_for_work(self, queues: QueueWatch) -> None:
        """Wait until the outbox has unsent events, or a stream lacks a batch."""
        while True:
            with trio.move_on_after(max(CHECK_INTERVAL_S, INTERVAL_S)):
                await queues.waiter("outbox")()
                return
            if await self._lacks(queues.last_batch):
                return

    async def _owe_meanwhile(self) -> None:
        """Queue messages for subscribers even though the sinks have not accepted them."""
        if trio.current_time() >= self._rescan_at:
            self._owed_to, self._rescan_at = 0, trio.current_time() + RESCAN_S
        while reached := await self._postgres.fetch_value(_OWED_MEANWHILE, [self._owed_to, BATCH_MAX]):
            if self._has_mail:
                await self._postgres.execute(_MAILS.format("> %s AND told.position <= %s"), [self._owed_to, reached])
            self._owed_to = reached

    async def relay_some(self) -> int:
        """Send the next unsent batch and return its size. Also returns 0 if another relay is active.

        Raises:
            ServiceUnavailable, OutcomeUnknown: a service is away; some may have been sent, and will be again.
        """
        batch = await self._postgres.fetch_value(_TAKE_TURN, {"turn_s": TURN_S, "has_loss": await self._finds_loss()})
        if batch is None:
            return 0
        failure: Exception | None = None
        try:
            async with trio.open_nursery() as nursery:
                turn = trio.CancelScope(deadline=trio.current_time() + TURN_S)
                nursery.start_soon(self._keep_turn, batch, turn)
                try:
                    with turn:
                        events = await self._send(batch)
                    if not turn.cancelled_caught:
                        # Marking is safe without the turn, and spares the next relay from sending the batch again.
                        return await self._mark(batch, events)
                except Exception as error:
                    # Raised past the nursery, which would wrap it in a group.
                    failure = error
                finally:
                    nursery.cancel_scope.cancel("the batch is done")
        finally:
            with trio.move_on_after(TURN_S, shield=True), suppress(*_AWAY):
                await self._postgres.execute(_END_TURN, [first_line(failure) if failure else "", batch])
        raise failure or OutcomeUnknown("the relay's turn ended before its batch was done")

    async def _keep_turn(self, batch: int, turn: trio.CancelScope) -> None:
        """Renew the lease. A relay that was frozen for longer finds `turn` cancelled, and sends nothing more."""
        while True:
            await trio.sleep(TURN_S / 3)
            asked_at = trio.current_time()
            with suppress(*_AWAY):
                if await self._postgres.execute(_SET_TURN, [TURN_S, batch]):
                    turn.deadline = asked_at + TURN_S

    async def _send(self, batch: int) -> list[OutboxEvent]:
        events = [OutboxEvent(*row) for row in await self._postgres.fetch_all(_UNSENT, [batch, BATCH_MAX])]
        for sink in self._sinks:
            if isinstance(sink, RedisStream):
                await self._resend_lost(sink)
            if events and (refused := await sink.append(events)):
                for position, reason in refused.items():
                    await self._postgres.execute(_SET_ASIDE, [reason, position])
        return events

    async def _mark(self, batch: int, events: Sequence[OutboxEvent]) -> int:
        if events:
            await self._before_marking()
            positions = [told.position for told in events]
            stream_ids = Jsonb(self._streams[0].appended_ids if self._streams else {})
            await self._postgres.execute(_MARK_WITH_MAILS if self._has_mail else _MARK, [batch, stream_ids, positions])
            self.sent_total += len(events)
        return len(events)

    async def _finds_loss(self) -> bool:
        """Whether a stream lacks a batch. Looks only every `CHECK_INTERVAL_S`."""
        if not self._streams or trio.current_time() < self._check_at:
            return False
        self._check_at = trio.current_time() + CHECK_INTERVAL_S
        return await self._lacks(await self._postgres.fetch_value(_LAST_BATCH))

    async def _lacks(self, batch: int) -> bool:
        """Whether a stream answers, and ends before this batch."""
        # The next batch meets the same error, and reports it.
        with suppress(Exception):
            return bool(batch) and any([await stream.last_batch() < batch for stream in self._streams])
        return False

    async def _resend_lost(self, stream: RedisStream) -> None:
        """Send the batches that the stream has lost. An empty stream gets as many as it keeps."""
        last = await stream.last_batch()
        if not last:
            last = await self._postgres.fetch_value(_LAST_TRIMMED_BATCH, [STREAM_EVENTS_MAX]) or 0
        resent = 0
        while events := [OutboxEvent(*row) for row in await self._postgres.fetch_all(_BATCHES_AFTER, {"after": last})]:
            await stream.append_again(events)
            last = events[-1].batch
            resent += len(events)
        if resent:
            self._log.info("Redis lacked events, which were sent again", events=resent)
