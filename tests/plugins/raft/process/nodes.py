"""Nodes as `quartet raft node` runs them, on loopback, in the loop of the test."""

import shutil
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from pathlib import Path
from typing import Any

import httpx
import trio

from host.api import HostError
from plugins.raft.process.local import free_addresses
from plugins.raft.process.node import NodeProcess
from quartet_raft.core.settings import Settings
from quartet_raft.network.directory import Address
from quartet_raft.network.options import PROCESS_SETTINGS, NodeOptions

PATIENT = PROCESS_SETTINGS._replace(election_timeout_us=500_000, heartbeat_us=100_000)
"""Makes elections on a busy machine rare. Tests must still pass when one happens."""


class Nodes:
    """A group, and whoever else has an address in `peers`. Nodes start, stop and lose their disks."""

    def __init__(self, nursery: trio.Nursery, client: httpx.AsyncClient, folder: Path, size: int) -> None:
        self.folder = folder
        self.peers = dict(enumerate(free_addresses(size), start=1))
        self.processes: dict[int, NodeProcess] = {}
        self.ended: dict[int, HostError] = {}
        self.log: list[str] = []
        self.client = client
        self._nursery = nursery
        self._scopes: dict[int, tuple[trio.CancelScope, trio.Event]] = {}

    def data_dir(self, number: int) -> Path:
        return self.folder / f"n{number}"

    async def start(
        self, *numbers: int, among: tuple[int, ...] = (), settings: Settings = PATIENT, **more: Any
    ) -> None:
        """Start nodes that know each other, or `among`, as their peers."""
        peers = {number: self.peers[number] for number in among or numbers}
        for number in numbers:
            options = NodeOptions(
                number, peers, self.data_dir(number), Address("127.0.0.1", 0), settings=settings, **more
            )
            self.processes[number] = NodeProcess(options, self.log.append)
            await self._nursery.start(self._run, number)

    async def _run(self, number: int, *, task_status: trio.TaskStatus[Any]) -> None:
        ended = trio.Event()
        try:
            with trio.CancelScope() as scope:
                self._scopes[number] = scope, ended
                await self.processes[number].run(task_status=task_status)
        except HostError as error:
            self.ended[number] = error
        finally:
            ended.set()

    async def stop(self, *numbers: int) -> None:
        """End nodes at once, as a kill does."""
        for number in numbers:
            scope, ended = self._scopes.pop(number)
            scope.cancel(reason="the test stops the node")
            await ended.wait()
            del self.processes[number]

    async def end_of(self, number: int) -> HostError:
        """Wait until a node ends by itself; why it does."""
        await self._scopes[number][1].wait()
        return self.ended[number]

    async def lose_disk(self, number: int) -> None:
        """End a node and delete its folder."""
        await self.stop(number)
        shutil.rmtree(self.data_dir(number))

    async def ask(self, number: int, method: str, path: str, body: Any = None, **more: Any) -> tuple[int, Any]:
        """Send one request and follow redirects with its headers. A redirect to a dead leader counts as a 503."""
        answer = await self.client.request(method, self.processes[number].http_url + path, json=body, **more)
        while answer.status_code == 307:
            try:
                answer = await self.client.request(method, answer.headers["location"], json=body, **more)
            except httpx.TransportError:
                return 503, {}
        return answer.status_code, answer.json()

    async def put(self, number: int, key: str, value: str) -> None:
        """Write until it is acknowledged."""
        while True:
            status, _ = await self.ask(number, "PUT", f"/kv/{key}", {"value": value})
            if status == 200:
                return
            await trio.sleep(0.02)

    async def insist(self, number: int, method: str, path: str, body: Any = None, **more: Any) -> tuple[int, Any]:
        """The same, again for as long as the answer is 503: a busy machine has elections in between."""
        while True:
            status, answer = await self.ask(number, method, path, body, **more)
            if status != 503:
                return status, answer
            await trio.sleep(0.02)

    async def settled(self, *numbers: int) -> None:
        """Wait until each of these nodes sees all of them as connected voters."""
        for number in numbers:
            await self.until(number, are_voters(*numbers))

    async def remove(self, number: int, member: int) -> None:
        """Take a member out; a 503 left open whether it was, and then it may be gone."""
        status = 409
        while status == 409:  # until the leader is connected to enough of the others
            status, _ = await self.insist(number, "DELETE", f"/members/{member}")
        assert status in (200, 404)

    async def get(self, number: int, key: str) -> str | None:
        """Read, for as long as the node knows no leader; None when the key is not there."""
        while True:
            status, answer = await self.ask(number, "GET", f"/kv/{key}")
            if status in (200, 404):
                return answer.get("value") if status == 200 else None
            await trio.sleep(0.02)

    async def until(self, number: int, holds: Callable[[dict[int, dict[str, Any]]], bool]) -> dict[int, dict[str, Any]]:
        """Wait until something holds of the members, by number, as a node describes them."""
        while True:
            status, document = await self.ask(number, "GET", "/members")
            members = {member["id"]: member for member in document["members"]} if status == 200 else {}
            if members and holds(members):
                return members
            await trio.sleep(0.02)

    async def leader(self, number: int) -> int:
        """Who leads, as a node sees it."""
        members = await self.until(number, lambda members: any(member["is_leader"] for member in members.values()))
        return next(id for id, member in members.items() if member["is_leader"])


@asynccontextmanager
async def nodes_in(folder: Path, size: int) -> AsyncIterator[Nodes]:
    """Room for `size` nodes; those that run are ended with the block."""
    client = httpx.AsyncClient(timeout=30, trust_env=False)
    with trio.fail_after(110):
        async with client, trio.open_nursery() as nursery:
            yield Nodes(nursery, client, folder, size)
            nursery.cancel_scope.cancel(reason="the test is over")


def are_voters(*numbers: int) -> Callable[[dict[int, dict[str, Any]]], bool]:
    """Whether these, and nobody else, are members, with a vote, and can be reached."""
    wanted = dict.fromkeys(numbers, ("voter", True))
    return lambda members: {id: (member["role"], member["is_connected"]) for id, member in members.items()} == wanted
