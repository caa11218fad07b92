"""Accepts a WebSocket, checks its hello, key, password and shares, and starts its session."""

from typing import Any, Final

import trio

from host.api import (
    ClientDisconnected,
    HttpProblem,
    Request,
    WebSocket,
    WebSocketClosed,
)
from plugins.liveboard import access
from plugins.liveboard.core import frames as f
from plugins.liveboard.demo import wants_demo
from plugins.liveboard.fanout import Goodbye
from plugins.liveboard.passwords import Passwords
from plugins.liveboard.room import CLOSE_BASE, Room
from plugins.liveboard.rooms import DOWN, NoRoom, RoomEnded, Rooms, RoomsFull
from plugins.liveboard.session import Session, check_space, claim, next_message, read

SUBPROTOCOL: Final = "liveboard.v1"
BYE_S: Final = 5.0
"""How long the goodbye may take to be sent."""
VISITOR_SOCKETS_MIN: Final = 2000
"""A visitor may have this many sockets per worker, or two full rooms if that is more."""


class WebSocketHandler:
    """Where clients come in: the handler of the WebSocket."""

    def __init__(self, rooms: Rooms, passwords: Passwords, logger: Any) -> None:
        self.rooms = rooms
        self.passwords = passwords
        self.logger = logger
        self.settings = rooms.settings

    async def serve(self, request: Request) -> None:
        """Serve one client until either side leaves. A cancellation closes the socket without a goodbye."""
        offered = request.scope.get("subprotocols") or ()
        chosen = SUBPROTOCOL if SUBPROTOCOL in offered else None
        with trio.CancelScope() as scope:
            try:
                async with WebSocket(request.scope, request.receive, request.send, subprotocol=chosen) as socket:
                    try:
                        await self._serve(request, socket)
                    except Goodbye as goodbye:
                        scope.deadline = trio.current_time() + BYE_S
                        await socket.send(goodbye.frame)
                        await socket.close(CLOSE_BASE + goodbye.reason)
                    # Not every engine closes by itself what takes nothing.
                    scope.deadline = trio.current_time() + BYE_S
            except (OSError, ClientDisconnected, WebSocketClosed):
                # The client left while something was being sent to it, or before it said who it is.
                pass

    async def _serve(self, request: Request, socket: WebSocket) -> None:
        visitors, clients_max = self.rooms.visitors, self.settings.clients_per_room_max
        visitor = visitors.name(request.scope)
        try:
            with visitors.place(visitor, None, max(VISITOR_SOCKETS_MIN, 2 * clients_max)):
                hello = await self._hello(socket)
                room, role = await self._enter(request, hello)
                # A tenth of a room's places stays free for other addresses.
                with (
                    visitors.place(visitor, room.id, clients_max - clients_max // 10),
                    self.rooms.memory.hold(room, visitor),
                ):
                    await Session(self, room, hello, role, socket).run()
        except HttpProblem as problem:
            raise Goodbye(f.ByeReason.FULL, problem.detail, _wait_ms(problem)) from None

    async def _hello(self, socket: WebSocket) -> f.Hello:
        with trio.move_on_after(self.settings.hello_timeout):
            hello = read(await next_message(socket, self.settings.frame_bytes_max))
            if not isinstance(hello, f.Hello):
                raise Goodbye(f.ByeReason.PROTOCOL, "the first frame is not a hello")
            if hello.version not in f.VERSIONS:
                raise Goodbye(f.ByeReason.PROTOCOL, f"this server speaks version {f.PROTOCOL_VERSION}")
            return hello
        raise Goodbye(f.ByeReason.SILENT, "nothing was said")

    async def _enter(self, request: Request, hello: f.Hello) -> tuple[Room, int]:
        """Return the room and the client's role in it."""
        if self.rooms.is_leaving:
            raise Goodbye(f.ByeReason.RESTART, "the server restarts", 1000)
        try:
            room = await self._open(request, hello)
            role = access.role_of(room.row, hello.key)
            if role is None:
                raise Goodbye(f.ByeReason.NO_ACCESS, access.why_refused(room.row, hello.key))
            await self._check_password(room, request, hello)
            check_space(room)
            self.rooms.visitors.claims.take(request.scope)
            if room.row.demo and not wants_demo(room.id, request.scope, self.settings):
                # Somebody takes it for a real board, so it must not expire early or be crashed.
                await self.rooms.store.end_demo(room.id)
                await self.rooms.changed(room.id)
            if role == f.EDIT and not await claim(self.rooms, room, hello.site, hello.token):
                raise Goodbye(f.ByeReason.SITE_TAKEN, "another client owns this site; choose a new one", 100)
        except DOWN as error:
            raise Goodbye(f.ByeReason.UNAVAILABLE, "the database does not answer", 1000) from error
        except RoomEnded as ended:
            raise Goodbye(f.ByeReason.NO_ROOM, str(ended)) from None
        except NoRoom:
            raise Goodbye(f.ByeReason.NO_ROOM, "A board's name has only a-z, digits and hyphens.") from None
        except RoomsFull:
            raise Goodbye(f.ByeReason.FULL, "the host has reached its limit of rooms") from None
        return room, role

    async def _open(self, request: Request, hello: f.Hello) -> Room:
        name = request.params["room"]
        if name in self.rooms.open:
            await self.rooms.current_row(name)
        # A key belongs to a board that existed. A new, open one would give its holder more rights.
        return await self.rooms.get(name, request.scope, may_create=not hello.key)

    async def _check_password(self, room: Room, request: Request, hello: f.Hello) -> None:
        try:
            if await self.passwords.opens(room.row, hello.password, hello.key, request):
                return
            text = "Wrong password." if hello.password else "This needs a password."
        except HttpProblem as problem:
            if problem.status == 503:
                raise Goodbye(f.ByeReason.UNAVAILABLE, problem.detail, _wait_ms(problem)) from None
            text = f"Too many wrong passwords. Try again in {_wait_ms(problem) // 1000} s."
        # Never to come back by itself: it would be with the same password.
        raise Goodbye(f.ByeReason.PASSWORD, text)


def _wait_ms(problem: HttpProblem) -> int:
    return int(problem.headers["Retry-After"]) * 1000
