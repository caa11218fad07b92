"""The administrator's routes: see what takes the storage, delete any board, and give it a new owner link."""

import re
from collections.abc import Callable
from ipaddress import ip_address
from typing import Final

from host.api import HttpProblem, Operation, Request, Response, Scope, client_in, json_response
from plugins.liveboard.access import permissions
from plugins.liveboard.api.owner_routes import delete_room
from plugins.liveboard.rooms.registry import Rooms
from plugins.liveboard.storage.quotas import Storage
from plugins.liveboard.storage.store import LINKS

_COUNTED_NAME: Final = re.compile(r"[0-9a-f]{20}|loopback|unix|")
"""A pseudonym, or a name that stands for no address. Administrators have the empty name."""
_ALL_RENEWED: Final = (
    "The old owner link, edit link and view link no longer work. "
    "Send the new links to everybody who should keep their access, and give embedding sites the new view link."
)
_STILL_PUBLIC: Final = "This board is public, so anybody who knows its address and any password can still edit it."


def _counted_name(visitor: str) -> str:
    """The name under which storage counts this address or pseudonym. Raises `HttpProblem` 400 for anything else."""
    if _COUNTED_NAME.fullmatch(visitor):
        return visitor
    try:
        address = ip_address(visitor.removesuffix("/64") if ":" in visitor else visitor)
    except ValueError:
        raise HttpProblem(400, "visitor must be an address, or a pseudonym that this route lists") from None
    # An IPv6 address is counted with its network.
    return client_in({"client": (str(address), 0)})


class Administration:
    """The handlers. None of them returns a board's content."""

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
        if visitor is not None:
            visitor = _counted_name(visitor)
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
        "Give any board a new owner link. Its owners so far know the edit and view links, so those are renewed too.",
        responses={
            200: "The new links, and a `note` that says who needs them.",
            404: "No such room, or a demo board.",
            409: "A link was renewed meanwhile.",
        },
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
        note = _ALL_RENEWED if renewed.access == "link" else f"{_ALL_RENEWED} {_STILL_PUBLIC}"
        return json_response({**permissions.links_for(renewed, "owner"), "renewed": LINKS, "note": note})
