"""Two engines on one listening socket, as two workers have it."""

import socket
from contextlib import ExitStack
from functools import partial
from pathlib import Path

import trio

from host.api import Router
from host.http.server.accept_balance import AcceptBalance
from host.http.server.engine import bind, engine_named
from host.http.server.limits import Limits

CONNECTIONS = 40


async def accepted_by(engines: int, file: Path) -> list[int]:
    """How many connections each engine takes, when all of them arrive at once."""
    running = [engine_named("native") for _ in range(engines)]
    with bind("127.0.0.1", 0)[0] as listener, ExitStack() as clients:
        async with trio.open_nursery() as nursery:
            for number, engine in enumerate(running, 1):
                serve = partial(engine.serve, drain=trio.Event(), balance=AcceptBalance(file, number, 2))
                await nursery.start(serve, Router(), [listener.dup()], Limits())
            for _ in range(CONNECTIONS):
                clients.enter_context(socket.create_connection(listener.getsockname()))
            counts = [0]
            while sum(counts) < CONNECTIONS:
                await trio.sleep(0.01)
                counts = [engine.statistics().open_connections for engine in running]
            nursery.cancel_scope.cancel()
    return counts


async def test_a_burst_of_connections_is_shared(tmp_path: Path) -> None:
    assert min(await accepted_by(2, tmp_path / "counts")) >= 16


async def test_a_stuck_process_is_not_waited_for(tmp_path: Path) -> None:
    AcceptBalance(tmp_path / "counts", 2, 2).join()
    assert await accepted_by(1, tmp_path / "counts") == [CONNECTIONS]
