"""Limits what all boards, and one visitor, may store on disk.

Postgres has the true amounts. A worker keeps an estimate of each, so that a stroke needs no extra query, and measures
again after the estimate has grown by one step. So each other worker can exceed a limit by one step or one image.
"""

from collections import Counter
from collections.abc import Awaitable, Callable
from contextlib import suppress
from dataclasses import dataclass
from enum import IntEnum
from functools import partial
from math import inf
from typing import Final

import trio
from cachetools import LRUCache

from host.api import ServiceError, ServiceUnavailable
from plugins.liveboard.settings import Settings
from plugins.liveboard.storage.store import RoomRow
from plugins.liveboard.storage.usage import Usage

DEMO_SHARE_BYTES: Final = 8 * 2**20
"""What one visitor may store on demo boards: about 15,000 strokes."""
STEP_BYTES_MAX: Final = 2**20
STEPS_MIN: Final = 100
"""A step is at most a hundredth of its limit."""
FULL_AGAIN_S: Final = 1.0
"""How often a full account is measured, to notice that a board was deleted."""
MEASURE_S_MAX: Final = 2.0
ACCOUNTS_MAX: Final = 10_000
"""Estimates in memory. The least recently used one is dropped, and measured again when it is needed."""


class Full(IntEnum):
    """Why a write must wait. The numbers are the `detail` of the refusal "rate"."""

    MEMORY = 0
    STORE = 1
    SHARE = 2
    DEMO_SHARE = 3
    FROZEN = 4


WHY_FULL: Final = {
    Full.STORE: "the host's storage for boards is full (storage_bytes_max); ask its administrator to make space",
    Full.SHARE: "your address has used its share of the storage (visitor_bytes_max); delete a board or its history",
    Full.DEMO_SHARE: "your address has used its share of the demo boards; make a board of your own",
    Full.FROZEN: "the owner has frozen this board; try again when it is unfrozen",
}


@dataclass(slots=True)
class _Account:
    full: Full
    limit: int
    measure: Callable[[], Awaitable[int]]
    bytes: int = 0
    # The part of `bytes` that was counted since the last measurement began.
    grown: int = 0
    measured_at: float = -inf

    def is_in_doubt(self, size: int) -> bool:
        if self.bytes + size > self.limit:
            return trio.current_time() - self.measured_at > FULL_AGAIN_S
        return self.measured_at == -inf or self.grown + size > min(STEP_BYTES_MAX, self.limit // STEPS_MIN)


class Storage:
    """One worker's view of the limits. `uncommitted` returns the bytes that it has accepted and not saved yet.

    A visitor is an address. The empty name is an administrator, who has no share.
    """

    def __init__(self, usage: Usage, settings: Settings, uncommitted: Callable[[], int]) -> None:
        self.usage = usage
        self.share_bytes = min(settings.visitor_bytes_max, settings.storage_bytes_max // 2)
        self._uncommitted = uncommitted
        self._total = _Account(Full.STORE, settings.storage_bytes_max, self._measure_total)
        self._shares: LRUCache[tuple[str, Full], _Account] = LRUCache(ACCOUNTS_MAX)
        self._unsaved: Counter[tuple[str, str]] = Counter()
        self._measuring = trio.Lock()

    async def take(self, row: RoomRow, visitor: str, size: int) -> Full | None:
        """Count bytes that are about to be stored, or return the limit that they would exceed.

        While the database is away the estimates decide.
        """
        accounts = self._accounts(row, visitor)
        for account in accounts:
            if account.is_in_doubt(size):
                async with self._measuring:
                    if account.is_in_doubt(size):
                        await self._measure(account)
        for account in accounts:
            if account.bytes + size > account.limit:
                return account.full
        self._count(accounts, row, visitor, size)
        return None

    def refund(self, row: RoomRow, visitor: str, size: int) -> None:
        """Bytes that `take` counted were not stored."""
        self._count(self._accounts(row, visitor), row, visitor, -size)

    async def save(self) -> None:
        """Write the visitors' new amounts to the database, if it answers."""
        async with self._measuring:
            with trio.move_on_after(MEASURE_S_MAX, shield=True), suppress(ServiceError):
                await self._save()

    def _count(self, accounts: list[_Account], row: RoomRow, visitor: str, size: int) -> None:
        for account in accounts:
            account.bytes += size
            account.grown += size
        if visitor:
            self._unsaved[row.id, visitor] += size

    def _accounts(self, row: RoomRow, visitor: str) -> list[_Account]:
        accounts = [self._total]
        if visitor:
            accounts.append(self._share(visitor, Full.SHARE, self.share_bytes))
        if visitor and row.demo:
            accounts.append(self._share(visitor, Full.DEMO_SHARE, DEMO_SHARE_BYTES))
        return accounts

    def _share(self, visitor: str, full: Full, limit: int) -> _Account:
        key = (visitor, full)
        if key not in self._shares:
            self._shares[key] = _Account(full, limit, partial(self._measure_share, visitor, full))
        return self._shares[key]

    async def _measure(self, account: _Account) -> None:
        account.grown = 0
        # The shield keeps a client that leaves from losing the unsaved amounts.
        with trio.move_on_after(MEASURE_S_MAX, shield=True), suppress(ServiceError):
            account.bytes = await account.measure() + account.grown
        account.measured_at = trio.current_time()

    async def _measure_total(self) -> int:
        return self._uncommitted() + await self.usage.total()

    async def _measure_share(self, visitor: str, full: Full) -> int:
        await self._save()
        return await self.usage.of_visitor(visitor, demo_only=full is Full.DEMO_SHARE)

    async def _save(self) -> None:
        """Amounts whose outcome is unknown are not sent again."""
        amounts, self._unsaved = self._unsaved, Counter()
        try:
            if amounts:
                await self.usage.add(amounts)
        except ServiceUnavailable:
            self._unsaved.update(amounts)
            raise
