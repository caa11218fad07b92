"""Crashes one demo board for a visitor, or the whole plugin for an administrator. No saved operation is lost."""

from collections.abc import Awaitable, Callable
from typing import Final

import trio

from host.api import (
    HostError,
    HttpProblem,
    Operation,
    PluginContext,
    RateLimit,
    Request,
    Response,
    Router,
    json_response,
)
from plugins.liveboard.demo import is_demo, require_demo
from plugins.liveboard.rooms import Rooms
from plugins.liveboard.settings import Settings
from plugins.liveboard.store import RoomRow
from plugins.liveboard.visitors import Share

CRASH_PATH: Final = "/api/liveboard/faults/crash"
BOARD_CRASH_PATH: Final = "/api/liveboard/rooms/{room}/crash"
FAULTS_PATH: Final = "/api/liveboard/faults"
BOARD_CRASHES_AT_ONCE: Final = 3
"""After these a visitor may crash a demo board once per `crash_interval`."""
OPERATIONS: Final = (
    Operation(
        "GET",
        FAULTS_PATH,
        "Whether the caller may crash the service, and a demo board.",
        responses={200: "may_crash_service and may_crash_board."},
    ),
    Operation(
        "POST",
        CRASH_PATH,
        "Kill the service, to see that nothing saved is lost; the host starts it again.",
        responses={202: "It dies now.", 403: "This host does not allow it.", 429: "The plugin started too recently."},
        admin=True,
    ),
    Operation(
        "POST",
        BOARD_CRASH_PATH,
        "Drop a demo board's memory, unsaved operations and sockets in every worker. This needs the edit role.",
        responses={
            202: "It dies now.",
            403: "It is no demo board, the caller may not draw on it, or this host does not allow crashes.",
            404: "The room does not exist.",
            429: "Too many crashes from this address.",
        },
    ),
)


class KilledOnPurpose(HostError):
    """An administrator killed the service. It is no defect, and is dealt with as if it were one."""


class Faults:
    """One run of the service, until somebody kills it: its boards are forgotten and its sockets drop.

    `admit` returns the row of a request that may draw in its room, or raises `HttpProblem`.
    """

    def __init__(self, ctx: PluginContext, rooms: Rooms, admit: Callable[[Request], Awaitable[RoomRow]]) -> None:
        self.settings: Settings = ctx.config
        self._ctx = ctx
        self._rooms = rooms
        self._admit = admit
        limit = RateLimit(1 / (self.settings.crash_interval or 1), BOARD_CRASHES_AT_ONCE)
        self._crashes = Share(limit, "crashes", ctx.is_admin)
        self._up_since_s: float | None = None
        self._killed = trio.Event()

    def kill(self) -> None:
        """End the service in this worker."""
        self._killed.set()

    def add_to(self, router: Router) -> None:
        router.get(FAULTS_PATH)(self.show)
        router.post(CRASH_PATH)(self.crash)
        router.post(BOARD_CRASH_PATH)(self.crash_board)

    async def run(self) -> None:
        """Wait to be killed.

        Raises:
            KilledOnPurpose: somebody did.
        """
        self._up_since_s = trio.current_time()
        await self._killed.wait()
        raise KilledOnPurpose("killed by an administrator")

    async def show(self, request: Request) -> Response:
        is_allowed = self.settings.demo and self.settings.crash_interval > 0
        may_crash_service = is_allowed and self._ctx.is_admin(request.scope)
        return json_response({"may_crash_service": may_crash_service, "may_crash_board": is_allowed})

    async def crash(self, request: Request) -> Response:
        require_demo(self.settings)
        self._ctx.require_admin(request.scope)
        self._check_allowed()
        # The host gives a plugin up that dies too often: one that was killed is left alone for a while.
        wait_s = self.settings.crash_interval - (trio.current_time() - (self._up_since_s or trio.current_time()))
        if wait_s > 0:
            headers = {"Retry-After": str(round(wait_s + 0.5))}
            raise HttpProblem(429, f"Liveboard has just started; try again in {wait_s:.0f} s", headers=headers)
        await self._ctx.siblings.ask({"kill": True})
        self.kill()
        return json_response({}, status=202)

    async def crash_board(self, request: Request) -> Response:
        require_demo(self.settings)
        row = await self._admit(request)
        self._check_allowed()
        if not is_demo(row, self.settings):
            raise HttpProblem(403, "only a demo board can be crashed; try it on /liveboard")
        self._crashes.take(request.scope)
        await self._rooms.store.count_crash(row.id)
        await self._rooms.changed(row.id)
        return json_response({}, status=202)

    def _check_allowed(self) -> None:
        if self.settings.crash_interval == 0:
            raise HttpProblem(403, "this host does not let anybody crash Liveboard (crash_interval = 0)")
