"""Batches of a broadcast, with sockets in memory. `test_websockets.py` has them on the wire."""

import trio
import trio.testing

from host.api import Broadcast, WebSocketFrame
from host.asgi.broadcast import BATCH_BYTES


async def test_burst_is_one_queue_entry_per_run_of_a_kind(nursery: trio.Nursery, mock_clock) -> None:
    broadcast, (socket, peer) = Broadcast(), trio.open_memory_channel(10)
    broadcast.sockets.add(socket)
    nursery.start_soon(broadcast.run)
    for kind in ["cursor"] * 9 + ["", "", "cursor"]:
        await broadcast.send(WebSocketFrame.text("a", kind))
        await trio.lowlevel.checkpoint()
    entries = [await peer.receive() for _ in range(3)]
    assert [(entry.kind, len(entry.parts)) for entry in entries] == [("cursor", 9), ("", 2), ("cursor", 1)]


async def test_full_socket_makes_senders_wait_and_loses_nothing(nursery: trio.Nursery) -> None:
    broadcast, (socket, peer) = Broadcast(), trio.open_memory_channel(0)
    broadcast.sockets.add(socket)
    frames = [WebSocketFrame.binary(bytes(BATCH_BYTES // 2), str(number)) for number in range(10)]
    taken = []

    async def send_all() -> None:
        for frame in frames:
            await broadcast.send(frame)
            taken.append(frame)

    nursery.start_soon(broadcast.run)
    nursery.start_soon(send_all)
    await trio.testing.wait_all_tasks_blocked()
    assert len(taken) == 4
    assert [(await peer.receive()).kind for _ in frames] == [frame.kind for frame in frames]
