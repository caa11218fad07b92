"""What a peer receives: whole messages in their order, and every commit index in the end."""

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from unittest.mock import AsyncMock

import pytest
import trio
import trio.testing

from quartet_raft.core.codec import decode_message
from quartet_raft.core.messages import COMMAND, AppendEntries, Entry, Message, TimeoutNow
from quartet_raft.network import transport as module
from quartet_raft.network.handshake import Greeting, Welcome, new_nonce
from quartet_raft.network.transport import TcpTransport, receive_some
from quartet_raft.network.wire import Frames


class Link:
    def __init__(self, transport: TcpTransport, stream: trio.SocketStream) -> None:
        self.transport = transport
        self._stream = stream
        self._frames = Frames()

    async def send(self, *messages: Message) -> None:
        for message in messages:
            self.transport.send(message)
            self.transport.flush()
            await trio.testing.wait_all_tasks_blocked()

    async def receive(self, count: int) -> list[Message]:
        found: list[Message] = []
        while len(found) < count:
            found += map(decode_message, self._frames.feed(await receive_some(self._stream, 65536)))
        return found


@asynccontextmanager
async def linked(monkeypatch: pytest.MonkeyPatch) -> AsyncIterator[Link]:
    """A transport with a connection to node 2, without the handshake."""

    async def welcome(*arguments: object) -> Welcome:
        return Welcome(member=2)

    monkeypatch.setattr(module, "call", welcome)
    transport = TcpTransport(lambda to: Greeting(kind="peer", to=to, nonce=new_nonce()), lambda peer: None, print)
    (listener,) = await trio.open_tcp_listeners(0, host="127.0.0.1")
    with trio.fail_after(30):
        async with listener, trio.open_nursery() as nursery:
            await nursery.start(transport.run)
            transport.keep(2, f"127.0.0.1:{listener.socket.getsockname()[1]}")
            async with await listener.accept() as stream:
                while not transport.member_at(2):
                    await trio.testing.wait_all_tasks_blocked()
                yield Link(transport, stream)
            nursery.cancel_scope.cancel(reason="the test is over")


def append(commit: int, size: int = 0) -> AppendEntries:
    return AppendEntries(1, 1, 2, 9, 1, commit, 1, (Entry(10, 1, COMMAND, bytes([commit]) * size),) if size else ())


async def test_messages_stay_whole_when_the_socket_takes_only_a_part(monkeypatch: pytest.MonkeyPatch) -> None:
    messages = [append(commit, 1_000_003) for commit in range(12)]
    async with linked(monkeypatch) as link:
        await link.send(*messages)
        assert await link.receive(12) == messages


async def test_notices_wait_for_other_messages(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(module, "NOTICE_PAUSE_S", 1000)
    async with linked(monkeypatch) as link:
        await link.send(append(1, 1), append(2), append(3), append(3, 1), append(4), TimeoutNow(1, 1, 2), append(5))
        assert await link.receive(5) == [append(1, 1), append(2), append(3, 1), append(4), TimeoutNow(1, 1, 2)]
        link.transport.send_notices()
        assert await link.receive(1) == [append(5)]


async def test_last_notice_leaves_after_the_pause(monkeypatch: pytest.MonkeyPatch) -> None:
    async with linked(monkeypatch) as link:
        await link.send(append(1, 1), append(2), append(3))
        assert await link.receive(3) == [append(1, 1), append(2), append(3)]


async def test_peer_that_reads_slowly_keeps_its_connection(monkeypatch: pytest.MonkeyPatch, autojump_clock) -> None:
    near, far = trio.testing.lockstep_stream_pair()
    monkeypatch.setattr(module, "connect", AsyncMock(return_value=near))
    monkeypatch.setattr(module, "call", AsyncMock(return_value=Welcome(member=2)))
    transport = TcpTransport(lambda to: Greeting(kind="peer", to=to, nonce=new_nonce()), lambda peer: None, print)
    async with trio.open_nursery() as nursery:
        await nursery.start(transport.run)
        transport.keep(2, "127.0.0.1:1")
        await trio.sleep(1)
        transport.send(AppendEntries(1, 1, 2, 0, 0, 0, 1, (Entry(1, 1, COMMAND, bytes(1_000_000)),)))
        transport.flush()
        frames = Frames()
        while not frames.feed(bytes(await far.receive_some(100_000))):
            assert module.connect.call_count == 1
            await trio.sleep(1)
        nursery.cancel_scope.cancel(reason="the test is over")
