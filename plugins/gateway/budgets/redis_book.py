"""The book of hosts that share a Redis and have no Postgres. `settle.lua` does the work, one account at a time.

A process sends the total that it has charged to an account today, and the script adds what it has not seen of that.
So a batch counts once, and charges that a failover has lost are added again. That holds for today only: Redis forgets
a process that was idle for a day, and would take an earlier day's total for lost.
"""

import json
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from secrets import token_hex
from typing import Final, cast

import trio

from host.api import OutcomeUnknown, ServiceUnavailable
from plugins.gateway.budgets.books import ALIVE_S, Batch, Claim, Grant, PartlySettled
from plugins.gateway.budgets.periods import KINDS, period_of
from plugins.gateway.shared_redis import CHECK_INTERVAL_S, FAILURES, SharedRedis

SCRIPT: Final = (Path(__file__).parent / "settle.lua").read_text()
DROP_SCRIPT: Final = (Path(__file__).parent / "drop.lua").read_text()
PREFIX: Final = "quartet:gateway:limit:1:"
CALLS_MAX: Final = 32
"""Accounts that are settled at the same time, so that those on a silent shard wait together."""


class RedisBook:
    """`timeout_s` returns how long Redis may take for one account."""

    def __init__(self, redis: SharedRedis, timeout_s: Callable[[], float]) -> None:
        self._redis = redis
        self._timeout_s = timeout_s
        self._script = redis.client.register_script(SCRIPT)
        self._holder = token_hex(16)
        self._batch_number = 0
        self._totals: dict[str, tuple[int, int]] = {}
        """The day of each account's last charge, and the nano-dollars that this process charged on that day."""
        self._confirmed: dict[str, tuple[int, int]] = {}
        """The same, as far as Redis has answered for them."""

    async def settle(self, batch: Batch, claims: Sequence[Claim]) -> Sequence[Grant]:
        charges, day = {charge.tenant: charge.nano_usd for charge in batch.charges}, period_of("day")
        for tenant, nano_usd in charges.items() if batch.number > self._batch_number else ():
            earlier_day, total = self._totals.get(tenant, (day, 0))
            self._totals[tenant] = max(day, earlier_day), nano_usd + (0 if day > earlier_day else total)
        self._batch_number = max(batch.number, self._batch_number)
        asked: dict[str, tuple[float | str, ...]] = dict.fromkeys(charges, ())
        asked |= {claim.tenant: (KINDS.index(claim.kind) + 2, *claim[3:]) for claim in claims}
        if asked and self._redis.is_unavailable:
            raise ServiceUnavailable("Redis does not serve")
        replies, reason = await self._call_all(asked)
        if len(replies) < len(asked):
            grants = [Grant(*replies[claim.tenant]) if claim.tenant in replies else None for claim in claims]
            raise PartlySettled(reason, grants)
        return [Grant(*replies[claim.tenant]) for claim in claims]

    async def forget(self, tenant: str) -> None:
        self._totals.pop(tenant, None)
        self._confirmed.pop(tenant, None)
        try:
            await self._redis.client.delete(*_keys_of(tenant))
        except FAILURES as error:
            self._redis.failed(error)
            raise OutcomeUnknown(str(error)) from error

    async def drop_unsettled(self, tenant: str, since: float, parts: Mapping[str, int] | None) -> dict[str, int]:
        script = self._redis.client.register_script(DROP_SCRIPT)
        try:
            taken = await script(_keys_of(tenant)[:1], (since, json.dumps(parts)))
        except FAILURES as error:
            self._redis.failed(error)
            raise OutcomeUnknown(str(error)) from error
        return {holder.decode(): part for holder, part in zip(taken[::2], taken[1::2], strict=True)}

    async def teams_of_holds(self, tenant: str) -> dict[str, str]:
        try:
            teams = cast("dict[bytes, bytes]", await self._redis.client.hgetall(_keys_of(tenant)[-1]))
        except FAILURES as error:
            self._redis.failed(error)
            raise ServiceUnavailable(str(error)) from error
        return {holder.decode(): team.decode() for holder, team in teams.items()}

    async def run(self) -> None:
        """Send today's totals again whenever a connection to Redis was lost, until cancelled."""
        losses = self._redis.client.statistics().connections_lost_total
        due: set[str] = set()
        while True:
            await trio.sleep(CHECK_INTERVAL_S)
            earlier, losses = losses, self._redis.client.statistics().connections_lost_total
            if losses != earlier:
                due = {tenant for tenant, (day, _) in self._totals.items() if day == period_of("day")}
            due &= self._totals.keys()
            if due and not self._redis.is_unavailable:
                replies, _ = await self._call_all(dict.fromkeys(due, ()))
                due -= replies.keys()

    async def _call_all(self, asked: dict[str, tuple[float | str, ...]]) -> tuple[dict[str, list[int]], str]:
        """The replies for the accounts that Redis answered for, and why others are missing."""
        replies: dict[str, list[int]] = {}
        reason = "Redis did not answer in time"
        remaining = iter(asked.items())

        async def call_some() -> None:
            nonlocal reason
            for tenant, claim in remaining:
                day, total = self._totals.get(tenant, (0, 0))
                confirmed_day, confirmed = self._confirmed.get(tenant, (0, 0))
                closed = confirmed if confirmed_day == day < period_of("day") else 0
                arguments = (self._holder, day, total, int(ALIVE_S), *claim, closed)
                try:
                    with trio.move_on_after(self._timeout_s()):
                        replies[tenant] = await self._script(_keys_of(tenant), arguments)
                        self._confirmed[tenant] = day, total
                except FAILURES as error:
                    self._redis.failed(error)
                    reason = str(error)

        async with trio.open_nursery() as nursery:
            for _ in range(min(len(asked), CALLS_MAX) - 1):
                nursery.start_soon(call_some)
            await call_some()
        return replies, reason


def _keys_of(tenant: str) -> list[str]:
    # The braces keep them on one node of a cluster.
    name = f"{PREFIX}{{{tenant}}}"
    # The week is read before the day, so that midnight cannot put a Sunday into the next week.
    spend = reversed([f"{name}:{kind}:{period_of(kind)}" for kind in reversed(KINDS)])
    return [f"{name}:holds", *spend, f"{name}:teams"]
