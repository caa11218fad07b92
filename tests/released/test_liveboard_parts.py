"""Liveboard's parts can be put together as in the release."""

from types import SimpleNamespace

import pytest
import trio

from host.api import HttpProblem
from plugins.liveboard.access.passwords import Passwords
from plugins.liveboard.api.fault_routes import Faults
from plugins.liveboard.api.room_routes import RoomRoutes
from plugins.liveboard.api.session import BYE_S, SUBPROTOCOL, WebSocketHandler
from plugins.liveboard.rooms.registry import Rooms
from plugins.liveboard.settings import Settings
from plugins.liveboard.storage.store import RoomRow, Store


async def test_released_constructors_and_names() -> None:
    settings, passwords, scope = Settings(), Passwords(), {"client": ("203.0.113.1", 1)}
    rooms = Rooms(Store(None), None, settings, None)
    assert WebSocketHandler(rooms, passwords, "logger").logger == "logger"
    assert RoomRoutes(rooms, passwords, trio.CapacityLimiter(1), dict).rooms is rooms
    assert Faults(settings, None).settings is settings
    assert (SUBPROTOCOL, BYE_S, rooms.admit_new(scope)) == ("liveboard.v1", 5.0, None)

    row = RoomRow("room", "", "open", True, bytes(32), await passwords.hash("right"), 0, 0, 0)
    request = SimpleNamespace(scope=scope)
    for shown in ["right"] * 12 + ["wrong"] * 10:
        assert await passwords.opens(row, shown, "", request) == (shown == "right")
    with pytest.raises(HttpProblem, match="too many"):
        await passwords.opens(row, "wrong", "", request)
