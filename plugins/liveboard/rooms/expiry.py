"""Decides which boards expire, and deletes them.

A demo board expires after `demo_ttl`. Any other board expires after `room_ttl`, if the operator has set it. Otherwise
it expires only if nobody ever drew on it. `storage.uptime` says which time counts.
"""

from typing import Any, Final

import trio

from host.api import Postgres, SideJob, run_polling
from plugins.liveboard.access.demo_boards import LIFE_TTLS
from plugins.liveboard.rooms.registry import Rooms
from plugins.liveboard.settings import Settings
from plugins.liveboard.storage.store import RoomRow
from plugins.liveboard.storage.uptime import note_uptime

EXPIRE_INTERVAL_S: Final = 3600.0
"""How often a host marks its open rooms as used and deletes expired ones; at least four times per time to live."""
UPTIME_INTERVAL_S: Final = 60.0
"""How often a host notes that it serves; at least twenty times per time to live."""
UNUSED_SITE_S: Final = 3600.0
"""How long the site of a page that never drew stays in the database."""


def expires_at(row: RoomRow, settings: Settings) -> float | None:
    """When the room expires unless somebody opens it, in Unix seconds; None for a room that stays."""
    is_disposable = row.rev == 0 or row.demo
    if row.kept or (settings.room_ttl is None and not is_disposable):
        return None
    ttl_s = _shortest_ttl_s(settings) if row.demo and settings.demo else settings.disposable_ttl_s
    return max(row.used_at, row.idle_since) + ttl_s


def _shortest_ttl_s(settings: Settings) -> float:
    return min(settings.disposable_ttl_s, settings.demo_ttl)


class Expiry:
    """One worker's share of the work. Any number of workers and hosts may run it at once."""

    def __init__(self, rooms: Rooms, postgres: Postgres, logger: Any) -> None:
        self._rooms = rooms
        self._postgres = postgres
        self._logger = logger
        ttl_s = _shortest_ttl_s(rooms.settings)
        self._expire_interval_s = min(EXPIRE_INTERVAL_S, ttl_s / 4)
        self._uptime_interval_s = min(UPTIME_INTERVAL_S, ttl_s / 20)

    async def run(self, *, task_status: trio.TaskStatus[None] = trio.TASK_STATUS_IGNORED) -> None:
        """Run until cancelled. Once it is ready, the boards' dates allow for the stop before this start."""
        unnoted = SideJob(self._logger, "the time in which boards are served is not counted now")
        undeleted = SideJob(self._logger, "expired rooms could not be deleted")
        with unnoted:
            await self._note_uptime()
        task_status.started()
        async with trio.open_nursery() as nursery:
            nursery.start_soon(run_polling, self._note_uptime, self._uptime_interval_s, unnoted)
            # People get the chance to open a board first.
            await trio.sleep(self._expire_interval_s)
            await run_polling(self.expire, self._expire_interval_s, undeleted)

    async def expire(self) -> None:
        """Delete the boards whose time is over. Raises `ServiceError`."""
        settings = self._rooms.settings
        store = self._rooms.store
        only_disposable = settings.room_ttl is None
        expired = await store.expire(settings.disposable_ttl_s, list(self._rooms.open), only_disposable=only_disposable)
        if expired:
            self._logger.info("rooms that nobody used were deleted", rooms=len(expired))
        if settings.demo:
            await store.expire_demos(settings.demo_ttl, LIFE_TTLS * settings.demo_ttl)
        # Connected sites are marked as seen once per `compact_interval`.
        await store.usage.forget_unused_sites(max(UNUSED_SITE_S, 2 * settings.compact_interval))

    async def _note_uptime(self) -> None:
        await note_uptime(self._postgres, self._uptime_interval_s)
