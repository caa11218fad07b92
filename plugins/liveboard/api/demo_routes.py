"""Tells the page at /liveboard which demo board the visitors share."""

from pydantic import Field

from host.api import HttpProblem, Operation, Request, Response, json_response
from plugins.liveboard.access.demo_boards import is_landing, require_demo
from plugins.liveboard.access.permissions import ROOM_NAME
from plugins.liveboard.api.models import RequestBody
from plugins.liveboard.rooms.registry import Rooms
from plugins.liveboard.storage.shared_demos import SharedDemos


class DemoRequest(RequestBody):
    """A page that wants to join the shared demo board."""

    previous: str = Field("", pattern=f"^({ROOM_NAME.pattern})?$", description="The page's room before a reload.")


class DemoRoutes:
    """The handler, and this worker's report of who is present."""

    def __init__(self, rooms: Rooms, demos: SharedDemos) -> None:
        self._rooms = rooms
        self._demos = demos

    @Operation(
        "POST",
        "/api/liveboard/demo",
        "Get the name of the demo board that visitors share now. Its first socket makes the board.",
        request=DemoRequest,
        responses={200: "The room.", 404: "The host has no shared demo board."},
    )
    async def join(self, request: Request) -> Response:
        require_demo(self._rooms.settings)
        if not self._rooms.settings.shares_demo:
            raise HttpProblem(404, 'each visitor has a private demo board (plugins.liveboard.demo_boards = "private")')
        wish: DemoRequest = await request.json(DemoRequest)
        # These requests wait for one lock. One address must not take the pool's connections for that.
        async with self._rooms.visitors.line(request.scope, "demo"):
            return json_response({"room": await self._demos.choose(wish.previous)})

    async def report_presence(self) -> None:
        """Keep the boards of this worker's clients in use. Raises `ServiceError`."""
        clients = {
            name: max(len(room.fanout.subscribers), len(room.presence.people()))
            for name, room in self._rooms.open.items()
            if room.fanout.subscribers and is_landing(name)
        }
        if clients:
            await self._demos.report(clients)
