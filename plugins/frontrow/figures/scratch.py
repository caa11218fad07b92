"""One seat for one run of a figure, in the real Postgres and Redis.

The steps of a figure never overlap, so they can share one transaction. It is always rolled back: no other connection
ever sees the seat, and even a killed host leaves no row. The Redis key is deleted, or else it expires.
"""

import secrets
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, suppress
from dataclasses import dataclass
from typing import Any, Final, cast

import trio
from psycopg import Rollback
from redis.exceptions import RedisError

from host.api import Postgres, Redis, ServiceError
from plugins.frontrow.seats.holds import SeatHolds
from plugins.frontrow.settings import Settings

SETTINGS: Final = Settings.model_construct(hold_ttl=60.0, sold_mark_ttl=60.0, claim_patience=0.0)
"""The same on every host. Keys outlast any run, and the reader decides when a claim is repeated."""
STRATEGY: Final = "figure"
_CLEAN_UP_S: Final = 1.0

# The ids are negative and our own, so that the numbers of real events and seats get no gaps.
_CREATE: Final = """
WITH trial AS (
    INSERT INTO frontrow.trials (id) VALUES (%(trial)s)
), unguarded AS (
    INSERT INTO frontrow.trial_seats (trial_id, strategy, position) VALUES (%(trial)s, %(strategy)s, 0)
), event AS (
    INSERT INTO frontrow.events (id, name, trial_id) OVERRIDING SYSTEM VALUE VALUES (%(id)s, 'Figure', %(trial)s)
)
INSERT INTO frontrow.seats (id, event_id, position, label) OVERRIDING SYSTEM VALUE VALUES (%(id)s, %(id)s, 0, 'A1')
"""
_SOLD_TO: Final = """
SELECT 'buyer-' || buyer FROM frontrow.trial_sales WHERE trial_id = %(trial)s
 UNION ALL
SELECT booking.buyer FROM frontrow.bookings AS booking JOIN frontrow.booking_seats ON booking_id = booking.id
 WHERE booking.event_id = %(id)s
 ORDER BY 1
"""
_NAMES: Final = {"buyer-0": "Ada", "buyer-1": "Ben"}


@dataclass(frozen=True, slots=True)
class Scratch:
    """`id` is that of both the event and its seat. The unguarded strategies sell position 0 of the trial instead."""

    postgres: Postgres
    redis: Redis
    holds: SeatHolds
    trial_id: str
    id: int

    async def sold_to(self) -> list[str]:
        """The buyer of each sale that Postgres has recorded."""
        rows = await self.postgres.fetch_all(_SOLD_TO, {"trial": self.trial_id, "id": self.id})
        return [_NAMES[buyer] for (buyer,) in rows]

    @property
    def keys(self) -> list[str]:
        """The seat's key in Redis: by its id for FrontRow, by its position for Redis alone. A run uses one of them."""
        return [self.holds.key(self.id, seat) for seat in (self.id, 0)]

    async def redis_value(self) -> bytes | str | None:
        """What Redis has under the seat's key."""
        by_id, by_position = await self.redis.mget(self.keys)
        return by_id or by_position

    async def forget(self) -> None:
        """Do to this seat what FLUSHALL would."""
        await self.redis.delete(*self.keys)


async def create_scratch(postgres: Postgres, redis: Redis, namespace: str) -> Scratch:
    """Insert a free seat."""
    trial_id, number = f"figure-{secrets.token_hex(8)}", -1 - secrets.randbits(62)
    await postgres.execute(_CREATE, {"trial": trial_id, "strategy": STRATEGY, "id": number})
    return Scratch(postgres, redis, SeatHolds(redis, f"{namespace}:{trial_id}", SETTINGS), trial_id, number)


@asynccontextmanager
async def open_scratch(postgres: Postgres, redis: Redis, namespace: str) -> AsyncIterator[Scratch]:
    """A free seat that exists until the end of the block."""
    async with postgres.transaction() as connection:
        scratch = await create_scratch(cast(Postgres, _InTransaction(connection)), redis, namespace)
        try:
            yield scratch
        finally:
            with trio.move_on_after(_CLEAN_UP_S, shield=True), suppress(ServiceError, RedisError):
                await scratch.forget()
        raise Rollback


class _InTransaction:
    """The methods of the pool that a sale uses, on one connection."""

    def __init__(self, connection: Any) -> None:
        self._connection = connection

    async def execute(self, sql: str, values: Any) -> int:
        return int((await self._connection.execute(sql, values)).rowcount)

    async def fetch_all(self, sql: str, values: Any) -> list[Any]:
        return list(await (await self._connection.execute(sql, values)).fetchall())

    async def fetch_value(self, sql: str, values: Any) -> Any:
        rows = await self.fetch_all(sql, values)
        return rows[0][0] if rows else None
