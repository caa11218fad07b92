"""Clients of single workers, and ways to wait for and to kill workers."""

import os
import signal
import time
from collections.abc import AsyncIterator, Iterator
from contextlib import asynccontextmanager, contextmanager
from pathlib import Path

import httpx
import trio

from host.api import PoolLimits, TrioTransport
from host.testing import ADMIN_HEADERS, HostProcess
from tests.host.services.embedded_kit import until_ended

PATIENCE_S = 120
UP = {"ready", "degraded"}


def new_client(host: HostProcess) -> httpx.AsyncClient:
    """A client that keeps one connection, and so one worker."""
    transport = TrioTransport(limits=PoolLimits(connections_max=1, connections_per_origin_max=1))
    return httpx.AsyncClient(base_url=host.url, transport=transport, timeout=PATIENCE_S, headers=ADMIN_HEADERS)


async def whole(host: HostProcess, count: int = 2) -> dict[int, int]:
    """The process ids of the workers by number, once there are `count` and all plugins are up."""
    with trio.fail_after(PATIENCE_S):
        while True:
            async with new_client(host) as http:
                found = (await http.get("/-/plugins.json")).json()["host"]
            if len(found["workers"]) == count and all(
                plugin["state"] in UP for plugin in found["plugins"] if plugin["enabled"]
            ):
                return {worker["worker"]: worker["pid"] for worker in found["workers"]}
            await trio.sleep(0.1)


@contextmanager
def only(pid: int, pids: dict[int, int]) -> Iterator[None]:
    """Hold the other workers, so that each new connection is taken by this one."""
    others = [other for other in pids.values() if other != pid]
    for other in others:
        os.kill(other, signal.SIGSTOP)
    try:
        while any("T (stopped)" not in Path(f"/proc/{other}/status").read_text() for other in others):
            time.sleep(0.001)
        yield
    finally:
        for other in others:
            os.kill(other, signal.SIGCONT)


@asynccontextmanager
async def client_of(host: HostProcess, pid: int, pids: dict[int, int]) -> AsyncIterator[httpx.AsyncClient]:
    """A client of one worker."""
    async with new_client(host) as http:
        with only(pid, pids):
            assert (await http.get("/livez")).status_code == 200
        yield http


async def kill(pid: int) -> None:
    """Kill a process, and wait for its end."""
    os.kill(pid, signal.SIGKILL)
    await until_ended(pid)


async def logged(host: HostProcess, text: str, since: int) -> None:
    """Wait for a line of the log after line number `since`."""
    with trio.fail_after(2 * PATIENCE_S):
        while not any(text in line for line in host.output[since:]):  # noqa: ASYNC110  Another process has no event.
            await trio.sleep(0.05)
