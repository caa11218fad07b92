"""Brings deleted objects back as themselves, for History's Restore."""

import hashlib
from collections.abc import Set
from functools import partial
from typing import Annotated, Final

from pydantic import BaseModel, Field

from host.api import HttpProblem, Operation, Request, Response, json_response
from plugins.liveboard.access import permissions
from plugins.liveboard.api.models import RequestBody
from plugins.liveboard.api.owner_routes import open_room
from plugins.liveboard.api.room_routes import RoomRoutes
from plugins.liveboard.core.ids import INTEGER_MAX, OpId
from plugins.liveboard.rooms.revivals import revive

REVIVAL_BYTES_MAX: Final = 4 * 2**20
"""Enough for the names of 500,000 operations. A board holds 200,000 by default."""

_Site = Annotated[str, Field(pattern=r"^[0-9a-f]{16}$")]
_Seqs = dict[_Site, list[Annotated[int, Field(ge=1, le=INTEGER_MAX)]]]


class RevivalRequest(RequestBody):
    """Operations are named by their seqs, under their site in hex."""

    token: str = Field(pattern=r"^[0-9a-f]{32}$", description="The token of the asking client's sites, in hex.")
    marks: _Seqs = Field(description="The marks to bring back.")
    changes: _Seqs = Field({}, description="Changes that were undone together with the creation of those marks.")


class RevivalAnswer(BaseModel):
    """The lists name the marks that are not back, each as `site:seq`."""

    rev: int = Field(description="The revision from which the other marks are back.")
    purged: list[str] = Field(description="Erased for good, as by Delete history, or withheld.")
    dropped: list[str] = Field(description="Neither the board nor its archive has them.")
    unshared: list[str] = Field(description="Deleted by a client that does not share its site.")
    withheld: list[str] = Field([], description="Deleted by the owner, on a board where people edit only their own.")


class RevivalRoutes:
    """The handler."""

    def __init__(self, routes: RoomRoutes) -> None:
        self._routes = routes

    @Operation(
        "POST",
        "/api/liveboard/revivals/{room}",
        "Take back the deletion of marks, whoever has deleted them.",
        request=RevivalRequest,
        responses={
            200: RevivalAnswer,
            403: "This needs the room's edit key or its password, or the marks are somebody else's.",
            404: "There is no such room.",
            409: "The board kept changing.",
            413: "The board or the storage is full.",
            423: "The owner has frozen the room.",
        },
    )
    async def _revive(self, request: Request) -> Response:
        rooms = self._routes.rooms
        row = await self._routes.admit_editor(request)
        async with rooms.visitors.line(request.scope, "revive"):
            wish: RevivalRequest = await request.json(RevivalRequest)
            marks = _ids(wish.marks)
            changes = _ids(wish.changes)
            own_sites = None
            if not row.others and not permissions.is_sole_owner(row, request.headers.get("x-liveboard-key", "")):
                token = hashlib.sha256(bytes.fromhex(wish.token)).digest()
                own_sites = await rooms.store.history.sites_with_token(row.id, token)
                if any(id.site not in own_sites for id in marks):
                    raise HttpProblem(403, "on this board you can only restore your own drawings")
            visitor = rooms.visitors.name(request.scope)
            revival = await revive(rooms, partial(open_room, rooms, request), marks, changes, visitor, own_sites)
        answer = RevivalAnswer(
            rev=revival.rev,
            # `purged` names all marks of which a client must draw no copies.
            purged=_keys(revival.purged | revival.withheld),
            dropped=_keys(revival.dropped),
            unshared=_keys(revival.unshared),
            withheld=_keys(revival.withheld),
        )
        return json_response(answer.model_dump())


def _ids(seqs_by_site: dict[str, list[int]]) -> set[OpId]:
    return {OpId(bytes.fromhex(site), seq) for site, seqs in seqs_by_site.items() for seq in seqs}


def _keys(ids: Set[OpId]) -> list[str]:
    return [f"{id.site.hex()}:{id.seq}" for id in sorted(ids)]
