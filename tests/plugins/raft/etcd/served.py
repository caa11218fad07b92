"""Nodes with etcd's API in the loop of the test, and a client for them."""

import base64
import json
import ssl
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from pathlib import Path
from typing import Any

import httpx
import trio
import trustme

from plugins.raft.process.client_port import ClientPort
from plugins.raft.process.local import free_addresses
from plugins.raft.process.node import NodeProcess
from quartet_raft.core.store import Limits
from quartet_raft.network.directory import Address
from quartet_raft.network.options import PROCESS_SETTINGS, NodeOptions

QUICK = PROCESS_SETTINGS._replace(election_timeout_us=400_000)
ALONE = PROCESS_SETTINGS._replace(election_timeout_us=120_000)
"""A single node cannot lose its office, so its timeout only delays its start."""


def b64(text: str) -> str:
    return base64.b64encode(text.encode()).decode()


def certificate_in(folder: Path) -> ssl.SSLContext:
    """Write ca.pem, cert.pem and key.pem, and return a context that trusts them."""
    authority = trustme.CA()
    issued = authority.issue_cert("127.0.0.1")
    authority.cert_pem.write_to_path(folder / "ca.pem")
    issued.cert_chain_pems[0].write_to_path(folder / "cert.pem")
    issued.private_key_pem.write_to_path(folder / "key.pem")
    return ssl.create_default_context(cafile=folder / "ca.pem")


class Served:
    """A group whose nodes all have the same client port and limits."""

    def __init__(self, nursery: trio.Nursery, client: httpx.AsyncClient, folder: Path, size: int, more: Any) -> None:
        self.client = client
        self.nodes: dict[int, NodeProcess] = {}
        self._nursery = nursery
        self._folder = folder
        self._peers = dict(enumerate(free_addresses(size), start=1))
        self._more = more
        self._running: dict[int, tuple[trio.CancelScope, trio.Event]] = {}

    async def start(self, number: int) -> None:
        port, limits, secret = self._more
        http, timing = Address("127.0.0.1", 0), QUICK if len(self._peers) > 1 else ALONE
        options = NodeOptions(number, self._peers, self._folder / f"n{number}", http, settings=timing, secret=secret)
        self.nodes[number] = NodeProcess(options, lambda line: None, port, limits)
        await self._nursery.start(self._run, number)

    async def _run(self, number: int, *, task_status: trio.TaskStatus[Any]) -> None:
        scope, ended = self._running[number] = trio.CancelScope(), trio.Event()
        with scope:
            await self.nodes[number].run(task_status=task_status)
        ended.set()

    async def stop(self, number: int) -> None:
        scope, ended = self._running.pop(number)
        scope.cancel(reason="the test stops the node")
        await ended.wait()

    async def ready(self, number: int) -> None:
        while (await self.client.get(self.url("/health", number))).status_code != 200:  # noqa: ASYNC110
            await trio.sleep(0.02)

    async def forgets(self) -> None:
        """Wait until running watches, too, have lost what is compacted."""
        history = self.nodes[1].machine.machine.history
        while history.held_from < history.compacted:  # noqa: ASYNC110
            await trio.sleep(0.02)

    def url(self, path: str, number: int = 1) -> str:
        return self.nodes[number].http_url + (path if path.startswith("/") else f"/v3/{path}")

    async def ask(self, path: str, body: Any, number: int = 1, **more: Any) -> tuple[int, Any]:
        content = body if isinstance(body, bytes) else json.dumps(body)
        answer = await self.client.post(self.url(path, number), content=content, **more)
        return answer.status_code, answer.json()

    async def put(self, key: str, value: str = "", number: int = 1) -> int:
        """The revision of the write."""
        status, answer = await self.ask("kv/put", {"key": b64(key), "value": b64(value)}, number)
        assert status == 200, answer
        return int(answer["header"]["revision"])

    @asynccontextmanager
    async def watch(self, *creations: Any, number: int = 1, header: str = "Accept: */*") -> AsyncIterator["Messages"]:
        """Watch over a plain socket, which shows the HTTP chunks."""
        body = "".join(json.dumps({"create_request": creation}) for creation in creations)
        head = f"POST /v3/watch HTTP/1.1\r\nHost: localhost\r\n{header}\r\nContent-Length: {len(body)}\r\n\r\n"
        async with await trio.open_tcp_stream("127.0.0.1", httpx.URL(self.url("/", number)).port or 0) as stream:
            await stream.send_all((head + body).encode())
            messages = Messages(stream)
            while await messages.line():
                pass
            yield messages


class Messages:
    """The messages of a stream. Like etcd3gw, it takes each HTTP chunk for one message."""

    def __init__(self, stream: trio.SocketStream) -> None:
        self._stream = stream
        self._buffer = bytearray()

    async def line(self, at_least: int = 0) -> bytes:
        while (end := self._buffer.find(b"\r\n", at_least)) < 0:
            received = await self._stream.receive_some()
            assert received, "the connection ended"
            self._buffer += received
        line = bytes(self._buffer[:end])
        del self._buffer[: end + 2]
        return line

    async def next(self) -> Any:
        """The next result or error; None at the end."""
        size = int(await self.line(), 16)
        message = json.loads(await self.line(size) or b"null")
        return message and message.get("result", message)


async def first_of(url: str, request: str, body: Any, *words: str) -> str:
    """The first line of a stream that has one of these words."""
    text = json.dumps(body) if body else ""
    async with await trio.open_tcp_stream("127.0.0.1", httpx.URL(url).port or 0) as stream:
        await stream.send_all(
            f"{request} HTTP/1.1\r\nHost: localhost\r\nContent-Length: {len(text)}\r\n\r\n{text}".encode()
        )
        messages, line = Messages(stream), ""
        while not any(word in line for word in words):
            line = (await messages.line()).decode()
        return line


@asynccontextmanager
async def served(
    folder: Path,
    size: int = 1,
    port: ClientPort | None = None,
    *,
    started: int = 0,
    limits: Limits | None = None,
    secret: bytes = b"",
    verify: ssl.SSLContext | bool = False,
) -> AsyncIterator[Served]:
    """A group that is ready, unless only some of its nodes are `started`."""
    with trio.fail_after(60):
        async with (
            httpx.AsyncClient(timeout=30, trust_env=False, verify=verify) as client,
            trio.open_nursery() as nursery,
        ):
            group = Served(nursery, client, folder, size, (port, limits, secret))
            for number in range(1, (started or size) + 1):
                await group.start(number)
            for number in () if started else group.nodes:
                await group.ready(number)
            yield group
            nursery.cancel_scope.cancel(reason="the test is over")
