"""The HTTP API of a board's owner: links, rules, expiry and deletion. Also the look-up behind "My boards"."""

import re
from collections.abc import Awaitable, Callable
from typing import Any, Final

from host.api import HttpProblem, Operation, Request, Response, json_response
from plugins.liveboard.access import permissions
from plugins.liveboard.access.passwords import BoardPasswords
from plugins.liveboard.api.models import LookupRequest, PasswordRequest, RulesRequest
from plugins.liveboard.rooms.expiry import expires_at
from plugins.liveboard.rooms.purge import purge
from plugins.liveboard.rooms.registry import NoRoom, Rooms
from plugins.liveboard.rooms.room import Room
from plugins.liveboard.settings import Settings
from plugins.liveboard.storage.store import LINKS, LOAD_ROWS, RoomRow, links_shown_by

_CHOSEN_KEY: Final = re.compile(r"[0-9a-f]{32}")
KEPT_SHARES: Final = 4
"""One visitor may keep a quarter of `kept_rooms_max`."""
_OWNER: Final = {403: "This needs the owner key, and the room's password.", 404: "The room does not exist."}
_RACE: Final = "Somebody changed the password or renewed the owner link at the same time."


class OwnerRoutes:
    """The handlers. `admit` returns the row of a request that may view its room, or raises `HttpProblem`."""

    def __init__(self, rooms: Rooms, passwords: BoardPasswords, admit: Callable[[Request], Awaitable[RoomRow]]) -> None:
        self._rooms = rooms
        self._passwords = passwords
        self._admit = admit

    @Operation(
        "DELETE",
        "/api/liveboard/rooms/{room}",
        "Delete a room with its history and images, and disconnect its clients. An administrator needs no key.",
        responses={204: "Deleted.", **_OWNER},
    )
    async def delete(self, request: Request) -> Response:
        await self._check_may_delete(request)
        return await delete_room(self._rooms, request.params["room"])

    @Operation(
        "DELETE",
        "/api/liveboard/rooms/{room}/history",
        "Make space: drop a room's deleted objects and their images for good. An administrator needs no key.",
        responses={204: "Deleted.", **_OWNER, 409: "The board kept changing."},
    )
    async def delete_history(self, request: Request) -> Response:
        await self._check_may_delete(request)
        room = await open_room(self._rooms, request)
        self._rooms.visitors.reads.take(request.scope, max(room.log.rev, LOAD_ROWS))
        await self._rooms.storage.save()
        if not await purge(room):
            raise HttpProblem(409, "the board keeps changing; try again when nobody draws")
        await self._rooms.changed(room.id)
        return Response(204, b"", [])

    @Operation(
        "POST",
        "/api/liveboard/rooms/{room}/links/{link}",
        "Revoke the edit, view or owner link, disconnect its clients, and get a new link. To stay the owner when the "
        "answer is lost, choose the next owner key: 32 random hex digits in the header x-liveboard-next-key. "
        "An owner can see all links, and an editor the view link, so those are renewed in the same step.",
        responses={
            200: "The room's links, and which are `renewed`. `ignored` names the header if the owner key stays.",
            400: "The next key is not a new key of 32 hex digits.",
            **_OWNER,
            409: "Somebody renewed a link at the same time.",
        },
    )
    async def renew(self, request: Request) -> Response:
        row = await self._owned(request)
        link = request.params["link"]
        if link not in LINKS:
            raise HttpProblem(404, f"a room has these links: {', '.join(LINKS)}")
        chosen = request.headers.get("x-liveboard-next-key")
        if chosen is not None and (not _CHOSEN_KEY.fullmatch(chosen) or chosen == row.chosen_owner_key):
            raise HttpProblem(400, "the header x-liveboard-next-key must be a new key of 32 hex digits in lower case")
        renewed = await self._rooms.store.renew_link(row, link, chosen)
        if renewed is None:
            raise HttpProblem(409, "somebody has just renewed a link of this board; look at its links again")
        await self._rooms.changed(row.id)
        await self._rooms.store.add_owner(renewed, request.person)
        answer: dict[str, Any] = {**permissions.links_for(renewed, "owner"), "renewed": links_shown_by(link)}
        if chosen is not None and link not in ("owner", row.owned_by):
            answer["ignored"] = ["x-liveboard-next-key"]
        return json_response(answer)

    @Operation(
        "PUT",
        "/api/liveboard/rooms/{room}/password",
        "Set or change a room's password, take the room off the public list, and disconnect its clients.",
        request=PasswordRequest,
        responses={204: "Set.", **_OWNER, 409: _RACE, 429: "The address has had too many passwords hashed."},
    )
    async def set_password(self, request: Request) -> Response:
        row = await self._owned(request)
        wish: PasswordRequest = await request.json(PasswordRequest)
        return await self._replace_password(row, await self._passwords.hash(wish.password, request.scope))

    @Operation(
        "DELETE",
        "/api/liveboard/rooms/{room}/password",
        "Remove a room's password.",
        responses={204: "Removed.", **_OWNER, 409: _RACE},
    )
    async def remove_password(self, request: Request) -> Response:
        return await self._replace_password(await self._owned(request), None)

    async def _replace_password(self, row: RoomRow, password: bytes | None) -> Response:
        if not await self._rooms.store.set_password(row, password):
            raise HttpProblem(409, "somebody has just changed this board's password or its owner link")
        await self._rooms.changed(row.id)
        return Response(204, b"", [])

    @Operation(
        "PATCH",
        "/api/liveboard/rooms/{room}/rules",
        "Freeze a room, limit people to their own drawings, or bring everybody to a view.",
        request=RulesRequest,
        responses={204: "Changed.", **_OWNER, 409: "Everybody with the edit link owns the room."},
    )
    async def set_rules(self, request: Request) -> Response:
        row = await self._owned(request)
        if row.owned_by == "edit":
            raise HttpProblem(409, "everybody with the edit link owns this board; renew that link first")
        wish: RulesRequest = await request.json(RulesRequest)
        await self._rooms.store.set_rules(row.id, wish.frozen, wish.others, list(wish.view) if wish.view else None)
        await self._rooms.changed(row.id)
        return Response(204, b"", [])

    @Operation(
        "POST",
        "/api/liveboard/rooms/{room}/owners",
        "Claim a room with its owner key. It is then one of the signed-in person's rooms, until that link is renewed.",
        responses={
            204: "Claimed.",
            **_OWNER,
            403: "This needs a signed-in person, the owner key, and the room's password.",
            409: "Everybody with the edit link owns the room.",
        },
    )
    async def claim(self, request: Request) -> Response:
        row = await self._owned(request)
        if request.person is None:
            raise HttpProblem(403, "only a signed-in person can claim a board; sign in first")
        if row.owned_by == "edit":
            raise HttpProblem(409, "everybody with the edit link owns this board; renew that link first")
        await self._rooms.store.add_owner(row, request.person)
        return Response(204, b"", [])

    @Operation("GET", "/api/liveboard/my-boards", "The signed-in person's rooms.", responses={200: "With their links."})
    async def list_own(self, request: Request) -> Response:
        rows = await self._rooms.store.owned_by(request.person) if request.person else []
        rooms = [{"room": row.id, "title": row.title, **permissions.links_for(row, "owner")} for row in rows]
        return json_response({"rooms": rooms}, headers={"Cache-Control": "no-store"})

    @Operation(
        "PUT",
        "/api/liveboard/rooms/{room}/kept",
        "Keep a room from expiring.",
        responses={200: "Kept.", **_OWNER, 409: "The host has reached kept_rooms_max, or the address its share."},
    )
    @Operation(
        "DELETE",
        "/api/liveboard/rooms/{room}/kept",
        "Let a kept room expire again.",
        responses={200: "When it expires.", **_OWNER},
    )
    async def keep(self, request: Request) -> Response:
        row = await self._owned(request)
        settings = self._rooms.settings
        limit = min(settings.kept_rooms_max, settings.rooms_max // 2)
        visitor, share = self._rooms.visitors.name(request.scope), max(1, limit // KEPT_SHARES)
        changed = await self._rooms.store.keep_room(row.id, request.method == "PUT", limit, visitor, share)
        if changed is None:
            most = f"{limit} boards" + (f", and {share} for one address" if visitor else "")
            raise HttpProblem(409, f"this host keeps at most {most}; open the board regularly instead")
        await self._rooms.changed(row.id)
        return json_response(expiry_of(changed, settings))

    @Operation(
        "POST",
        "/api/liveboard/lookups",
        "For each room and key: the role and expiry, or why the key does not work. This does not count as a use.",
        request=LookupRequest,
        example={"rooms": [{"room": "my-board", "key": ""}]},
        responses={200: "One answer per room, in the same order."},
    )
    async def look_up(self, request: Request) -> Response:
        wish: LookupRequest = await request.json(LookupRequest)
        names = [each.room for each in wish.rooms]
        rows, endings = await self._rooms.store.rows(names), await self._rooms.store.endings(names)
        answers = [
            self._standing(rows[each.room], each.key)
            if each.room in rows
            else {"room": each.room, "state": endings.get(each.room, "missing")}
            for each in wish.rooms
        ]
        return json_response({"rooms": answers})

    def _standing(self, row: RoomRow, key: str) -> dict[str, Any]:
        role = permissions.role_name(row, key)
        if role is None:
            return {"room": row.id, "state": "refused"}
        # The title is behind the password.
        title = {"title": row.title} if row.password is None else {}
        settings = self._rooms.settings
        expiry = {"demo": row.demo and settings.demo, **expiry_of(row, settings)}
        return {"room": row.id, "state": "ok", "role": role, **title, **expiry}

    async def _check_may_delete(self, request: Request) -> None:
        if not self._rooms.visitors.is_admin(request.scope):
            await self._owned(request)

    async def _owned(self, request: Request) -> RoomRow:
        row = await self._admit(request)
        if row.owned_by is None:
            raise HttpProblem(403, "this board has no owner")
        if permissions.role_name(row, request.headers.get("x-liveboard-key", "")) != "owner":
            raise HttpProblem(403, "this needs the owner key in the header x-liveboard-key")
        return row


async def open_room(rooms: Rooms, request: Request) -> Room:
    """Open the room of an admitted request. Raises `HttpProblem` 404."""
    try:
        return await rooms.get(request.params["room"], request.scope, may_create=False)
    except NoRoom:
        raise HttpProblem(404, "there is no such room") from None


async def delete_room(rooms: Rooms, name: str) -> Response:
    """Delete a room for a caller who may. Raises `HttpProblem` 404."""
    if not permissions.ROOM_NAME.fullmatch(name) or not await rooms.store.rows([name]):
        raise HttpProblem(404, "there is no such room")
    await rooms.store.delete_room(name)
    await rooms.changed(name)
    return Response(204, b"", [])


def expiry_of(row: RoomRow, settings: Settings) -> dict[str, Any]:
    """What the API says of a room's expiry. `boards_expire` tells a page whether keeping a board is of any use."""
    return {"kept": row.kept, "expires_at": expires_at(row, settings), "boards_expire": settings.room_ttl is not None}
