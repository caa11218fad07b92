"""Liveboard's former names."""

from collections.abc import Awaitable, Callable, Set
from contextlib import suppress
from dataclasses import replace
from typing import Final, cast

from host.api import ClientLimiter, GuessLimiter, OutcomeUnknown, Postgres, Scope, ServiceError, ServiceUnavailable
from plugins.liveboard.access.passwords import BoardPasswords
from plugins.liveboard.access.permissions import key_of
from plugins.liveboard.access.visitor_limits import Visitors
from plugins.liveboard.core.frames import EDIT
from plugins.liveboard.rooms.room import Room
from plugins.liveboard.storage.board_log import BoardLog
from plugins.liveboard.storage.history import History
from plugins.liveboard.storage.store import RoomRow, Store

COMMIT_AT: Final = 0.8
DOWN: Final = (ServiceUnavailable, OutcomeUnknown)


class Passwords(BoardPasswords):
    """Without `postgres`, the host's `ClientLimiter` counts wrong guesses in this process."""

    def __init__(self, postgres: Postgres | None = None, visitors: Visitors | None = None) -> None:
        super().__init__(cast(Postgres, postgres), visitors or Visitors(lambda scope: True))
        if postgres is None:
            self._guesses = cast(GuessLimiter, _LocalGuesses())


class _LocalGuesses(ClientLimiter):
    async def attempt(self, scope: Scope, thing: str, is_right: Callable[[], Awaitable[bool]]) -> bool:
        self.take(scope, thing=thing)
        if was_right := await is_right():
            self.charge(scope, -1, thing)
        return was_right


def link_key(row: RoomRow, role: int) -> str:
    """The key that a link for that role carries."""
    return key_of(row, "edit" if role == EDIT else "view")


async def refresh_title(room: Room, store: Store) -> None:
    """Read the title again, because another host or worker may have changed it."""
    with suppress(ServiceError):
        title = await store.title(room.id)
        room.row = replace(room.row, title=title or room.row.title)


def frame_for_version_1(self: BoardLog, rev: int, last: int) -> bytes | None:
    return self.frame_for_version(rev, last, 1)


async def claim_site(self: Store, room: str, site: bytes, token: bytes) -> bool:
    return await self.site_standing(room, site, token) == "active"


async def aged_sites(self: History, room: str, sites: Set[bytes], age_s: float, idle_s: float) -> set[bytes]:
    """Those of the sites that began to write more than `age_s` ago, and have written nothing for `idle_s`."""
    rows = await self._postgres.fetch_all(
        """SELECT site FROM liveboard.operations WHERE room = %s AND site = ANY(%s) GROUP BY site
           HAVING min(committed_at) < now() - make_interval(secs => %s)
              AND max(committed_at) < now() - make_interval(secs => %s)""",
        (room, list(sites), age_s, idle_s),
    )
    return {row[0] for row in rows}
