"""The ways in which the gateway's Redis can fail."""

import signal
import socket
from collections.abc import Callable
from typing import Any

import trio

from tests.host.services.redis_kit import OwnRedis
from tests.plugins.gateway.kit import House

PATIENCE_S = 30
Outage = tuple[Callable[[OwnRedis], Any], Callable[[OwnRedis], Any]]


def demote(server: OwnRedis) -> None:
    with socket.create_server(("127.0.0.1", 0)) as primary:
        server.order("REPLICAOF", *primary.getsockname())


OUTAGES: dict[str, Outage] = {
    "full": (
        lambda server: server.order("CONFIG", "SET", "maxmemory", "1"),
        lambda server: server.order("CONFIG", "SET", "maxmemory", "0"),
    ),
    "read-only": (demote, lambda server: server.order("REPLICAOF", "NO", "ONE")),
    "paused": (lambda server: server.signal(signal.SIGSTOP), lambda server: server.signal(signal.SIGCONT)),
    "gone": (OwnRedis.kill, OwnRedis.start),
}


async def says(house: House, path: str, words: str) -> None:
    """Wait until the host says so there."""
    with trio.fail_after(PATIENCE_S):
        while words not in (await house.http.get(path)).text:  # noqa: ASYNC110
            await trio.sleep(0.05)
