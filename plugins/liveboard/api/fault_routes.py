"""Crashes one demo board for a visitor, or the whole plugin for an administrator. No saved operation is lost."""

from collections.abc import Awaitable, Callable
from dataclasses import replace
from typing import Final

import trio

from host.api import (
    HostError,
    HttpProblem,
    Operation,
    RateLimit,
    Request,
    Response,
    Scope,
    Siblings,
    json_response,
    operations_of,
)
from plugins.liveboard.access.demo_boards import is_demo, require_demo
from plugins.liveboard.access.visitor_limits import Share
from plugins.liveboard.rooms.registry import Rooms
from plugins.liveboard.settings import Settings
from plugins.liveboard.storage.store import RoomRow

CRASH_PATH: Final = "/api/liveboard/faults/crash"
BOARD_CRASHES_AT_ONCE: Final = 3
"""After these a visitor may crash a demo board once per `crash_interval`."""


class KilledOnPurpose(HostError):
    """An administrator killed the service. It is no defect, and is dealt with as if it were one."""


class Faults:
    """One run of the service, until somebody kills it: its boards are forgotten and its sockets drop.

    `require_admin` raises `HttpProblem` for a caller who may not kill it.
    """

    def __init__(self, settings: Settings, siblings: Siblings, require_admin: Callable[[Scope], None]) -> None:
        self.settings = settings
        self._siblings = siblings
        self._require_admin = require_admin
        self._up_since_s: float | None = None
        self._killed = trio.Event()

    def kill(self) -> None:
        """End the service in this worker."""
        self._killed.set()

    async def run(self) -> None:
        """Wait to be killed.

        Raises:
            KilledOnPurpose: somebody did.
        """
        self._up_since_s = trio.current_time()
        await self._killed.wait()
        raise KilledOnPurpose("killed by an administrator")

    @Operation(
        "POST",
        CRASH_PATH,
        "Kill the service, to see that nothing saved is lost; the host starts it again.",
        responses={
            202: "The service crashes now.",
            403: "This host does not allow it.",
            429: "The plugin started too recently.",
        },
    )
    async def crash(self, request: Request) -> Response:
        require_demo(self.settings)
        self._require_admin(request.scope)
        _check_allowed(self.settings)
        # The host gives a plugin up that dies too often: one that was killed is left alone for a while.
        wait_s = self.settings.crash_interval - (trio.current_time() - (self._up_since_s or trio.current_time()))
        if wait_s > 0:
            headers = {"Retry-After": str(round(wait_s + 0.5))}
            raise HttpProblem(429, f"Liveboard has just started; try again in {wait_s:.0f} s", headers=headers)
        await self._siblings.ask({"kill": True})
        self.kill()
        return json_response({}, status=202)


class BoardFaults:
    """What a visitor may break. `admit` returns the row of a request that may draw there, or raises `HttpProblem`."""

    def __init__(self, rooms: Rooms, admit: Callable[[Request], Awaitable[RoomRow]]) -> None:
        self.settings = rooms.settings
        self._rooms = rooms
        self._admit = admit
        limit = RateLimit(1 / (self.settings.crash_interval or 1), BOARD_CRASHES_AT_ONCE)
        self._crashes = Share(limit, "crashes", rooms.visitors.is_admin)

    @Operation(
        "GET",
        "/api/liveboard/faults",
        "Whether the caller may crash the service, and a demo board.",
        responses={200: "may_crash_service and may_crash_board."},
    )
    async def show(self, request: Request) -> Response:
        is_allowed = self.settings.demo and self.settings.crash_interval > 0
        may_crash_service = is_allowed and self._rooms.visitors.is_admin(request.scope)
        return json_response({"may_crash_service": may_crash_service, "may_crash_board": is_allowed})

    @Operation(
        "POST",
        "/api/liveboard/rooms/{room}/crash",
        "Drop a demo board's memory, unsaved operations and sockets in every worker. This needs the edit role.",
        responses={
            202: "The service crashes now.",
            403: "It is no demo board, the caller may not draw on it, or this host does not allow crashes.",
            404: "The room does not exist.",
            429: "Too many crashes from this address.",
        },
    )
    async def crash_board(self, request: Request) -> Response:
        require_demo(self.settings)
        row = await self._admit(request)
        _check_allowed(self.settings)
        if not is_demo(row, self.settings):
            raise HttpProblem(403, "only a demo board can be crashed; try it on /liveboard")
        self._crashes.take(request.scope)
        await self._rooms.store.count_crash(row.id)
        await self._rooms.changed(row.id)
        return json_response({}, status=202)


# Without the demo, the mount leaves the crash out, and a visitor gets 404. `admin` on the handler would give 401.
OPERATIONS: Final = tuple(replace(each, admin=each.path == CRASH_PATH) for each in operations_of(Faults, BoardFaults))


def _check_allowed(settings: Settings) -> None:
    if settings.crash_interval == 0:
        raise HttpProblem(403, "this host does not let anybody crash Liveboard (crash_interval = 0)")
