"""The administrator's routes: see what takes the storage, delete any board, and give it a new owner link."""

from collections.abc import Callable
from contextlib import suppress
from ipaddress import ip_address

from host.api import HttpProblem, Operation, Request, Response, Scope, client_in, json_response
from plugins.liveboard.access import permissions
from plugins.liveboard.api.owner_routes import delete_room
from plugins.liveboard.rooms.registry import Rooms
from plugins.liveboard.storage.quotas import Storage


class Administration:
    """The handlers. None of them shows a board's content."""

    def __init__(self, rooms: Rooms, storage: Storage, require_admin: Callable[[Scope], None]) -> None:
        self._rooms = rooms
        self._storage = storage
        self._require_admin = require_admin

    @Operation(
        "GET",
        "/api/liveboard/storage",
        "The storage in use, its limits, and the 100 largest boards and visitors.",
        responses={200: "Bytes as they count towards the limits.", 400: "The visitor is no address."},
        parameters=(
            {
                "name": "visitor",
                "in": "query",
                "description": "An address or a pseudonym.",
                "schema": {"type": "string"},
            },
        ),
        admin=True,
    )
    async def show(self, request: Request) -> Response:
        self._require_admin(request.scope)
        visitor = request.query.get("visitor")
        if visitor is not None and not visitor.isprintable():
            raise HttpProblem(400, "visitor must be an address, or a pseudonym that this route lists")
        with suppress(ValueError):
            # An IPv6 address is counted with its network.
            visitor = client_in({"client": (str(ip_address(visitor or "")), 0)})
        await self._storage.save()
        usage = self._storage.usage
        return json_response(
            {
                "bytes": await usage.total(),
                "bytes_max": self._rooms.settings.storage_bytes_max,
                "visitor_bytes_max": self._storage.share_bytes,
                "rooms": await usage.largest_rooms(visitor),
                "visitors": await usage.largest_visitors(),
            }
        )

    @Operation(
        "DELETE",
        "/api/liveboard/storage/{room}",
        "Delete any board with its history and images, and disconnect its clients.",
        responses={204: "Deleted.", 404: "The room does not exist."},
        admin=True,
    )
    async def delete(self, request: Request) -> Response:
        self._require_admin(request.scope)
        return await delete_room(self._rooms, request.params["room"])

    @Operation(
        "POST",
        "/api/liveboard/storage/{room}/owner-link",
        "Give any board a new owner link. Its owners so far lose their rights, and its other links stay.",
        responses={200: "The new link.", 404: "No such room, or a demo board.", 409: "A link was renewed meanwhile."},
        admin=True,
    )
    async def renew_owner(self, request: Request) -> Response:
        self._require_admin(request.scope)
        name = request.params["room"]
        row = await self._rooms.current_row(name) if permissions.ROOM_NAME.fullmatch(name) else None
        if row is None or row.demo:
            raise HttpProblem(404, "there is no such room, or it is a demo board")
        if (renewed := await self._rooms.store.renew_link(row, "owner")) is None:
            raise HttpProblem(409, "somebody has just renewed a link of this board; try again")
        await self._rooms.changed(name)
        return json_response({"owner_url": permissions.links_for(renewed, "owner")["owner_url"]})
