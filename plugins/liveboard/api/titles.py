"""Renames a board. Anybody who may edit it may rename it, unless the owner has frozen it."""

from collections.abc import Awaitable, Callable
from dataclasses import replace
from typing import Final

from pydantic import Field, field_validator

from host.api import Operation, Request, Response, json_response
from plugins.liveboard.api.models import RequestBody
from plugins.liveboard.rooms.room import Room
from plugins.liveboard.storage.store import Store

UNTITLED: Final = "Untitled"


class _ShownTitle(RequestBody):
    title: str


class TitleRequest(RequestBody):
    """A board's new name: text without NUL, which Postgres cannot keep."""

    title: str = Field(min_length=1, max_length=96, pattern=r"^[^\x00]*$", description="The new title.")
    shown: _ShownTitle | None = Field(default=None, description="The title that the sender has seen.")

    @field_validator("title")
    @classmethod
    def _refuse_blank(cls, title: str) -> str:
        if title.isspace():
            raise ValueError("a title needs more than spaces")
        return title


RENAME: Final = Operation(
    "PATCH",
    "/api/liveboard/rooms/{room}",
    "Change a room's name. Clients see it when they next connect.",
    request=TitleRequest,
    responses={
        200: "The name.",
        403: "Key or password do not allow it.",
        404: "No such room.",
        409: "Type “edit-conflict”: the title is no longer as `shown`.",
        423: "It is frozen.",
    },
)


def renamer(enter: Callable[[Request], Awaitable[Room]], store: Store) -> Callable[[Request], Awaitable[Response]]:
    """The handler. `enter` finds the room of a request that may draw there, or raises `HttpProblem`."""

    @RENAME
    async def rename(request: Request) -> Response:
        room = await enter(request)
        wish: TitleRequest = await request.json(TitleRequest)
        title = await store.rename(room.id, wish.title, wish.shown.title if wish.shown else None)
        room.row = replace(room.row, title=title)
        return json_response({"room": room.id, "title": title})

    return rename
