"""A host with the Raft lab, and actions in it."""

from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from pathlib import Path
from typing import Any

import httpx
import trio

from host.testing import RunningHost, running_host
from tests.closed_port import CLOSED

API = "/api/raft"
AWAY = {"postgres_url": f"postgresql://x@{CLOSED}/x", "redis_url": f"redis://{CLOSED}/0"}
"""The plugin needs neither."""
PATIENT = {"actions_per_s": 1000.0, "actions_burst": 1000, "election_timeout": 0.4}
"""A busy machine must not unseat the leaders that a test counts on."""


@asynccontextmanager
async def lab(tmp_path: Path, **keys: Any) -> AsyncIterator[RunningHost]:
    async with running_host({"raft": {**PATIENT, **keys}}, data_dir=tmp_path, **AWAY) as host:
        yield host


async def act(host: RunningHost, **action: Any) -> httpx.Response:
    return await host.http.post(f"{API}/actions", json=action)


async def state(host: RunningHost) -> Any:
    return (await host.http.get(f"{API}/state")).json()


async def until(host: RunningHost, holds: Callable[[Any], bool]) -> Any:
    """Wait until the state document is as it should be; it is what a page would see as well."""
    with trio.fail_after(30):
        while not holds(found := await state(host)):  # noqa: ASYNC110 - the lab is another process's, as it were
            await trio.sleep(0.02)
    return found


async def done(host: RunningHost, **action: Any) -> httpx.Response:
    """Do something that must work; a leader that changes meanwhile refuses, and it is done again."""
    with trio.fail_after(60):
        while (answer := await act(host, **action)).status_code != 200:  # noqa: ASYNC110 - only asking again tells
            await trio.sleep(0.02)
    return answer


async def led(host: RunningHost) -> int:
    return int((await until(host, lambda found: found["cluster"]["leader"]))["cluster"]["leader"])
