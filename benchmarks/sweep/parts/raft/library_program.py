"""Takes the steps of `library.py`, each when a byte arrives: `library_program PORT PEER_PORT PEER_PORT ITEMS`"""

import random
import sys
from collections.abc import AsyncIterator, Iterator
from contextlib import AsyncExitStack, asynccontextmanager
from typing import Final

import trio

from quartet_raft import Replica, open_replica

ITEM_BYTES: Final = 200
WRITERS: Final = 100
TIMEOUT_S: Final = 60.0


class Journal:
    """A list of items of one size."""

    def __init__(self) -> None:
        self._items: list[bytes] = []

    def apply(self, command: bytes) -> bytes:
        self._items.append(command)
        return b""

    def read(self, query: bytes) -> bytes:
        return b"%d" % len(self._items)

    def snapshot(self) -> bytes:
        return b"".join(self._items)

    def freeze(self) -> Iterator[bytes]:
        items = self._items.copy()
        return (b"".join(items[at : at + 1000]) for at in range(0, len(items), 1000))

    def restore(self, data: bytes) -> None:
        self._items = [data[at : at + ITEM_BYTES] for at in range(0, len(data), ITEM_BYTES)]


async def _write(replica: Replica, seed: int, count: int) -> None:
    chance = random.Random(seed)
    for _ in range(count):
        await replica.propose(chance.randbytes(ITEM_BYTES), TIMEOUT_S)


async def main(port: int, first_port: int, second_port: int, items: int) -> None:
    peers = {1: f"127.0.0.1:{first_port}", 2: f"127.0.0.1:{second_port}"}
    link = await trio.open_tcp_stream("127.0.0.1", port)

    @asynccontextmanager
    async def step() -> AsyncIterator[None]:
        await link.receive_some(1)
        yield
        await link.send_all(b"!")

    async with AsyncExitStack() as stack:

        async def open_first() -> Replica:
            opening = open_replica(1, {1: peers[1]}, "library-1", Journal(), snapshot_every=1000)
            replica = await stack.enter_async_context(opening)
            await replica.read(b"", TIMEOUT_S)
            return replica

        async with step():
            first = await open_first()
        async with step(), trio.open_nursery() as writers:
            for seed in range(WRITERS):
                writers.start_soon(_write, first, seed, items // WRITERS)
        async with step():
            await _write(first, WRITERS, 1)
        async with step():
            await first.read(b"")
        async with step():
            await stack.aclose()
            first = await open_first()
        async with step():
            second = await stack.enter_async_context(open_replica(2, peers, "library-2", Journal(), joins=True))
            await first.add_member(2, peers[2])
            await second.read(b"", TIMEOUT_S)
        await trio.sleep_forever()


if __name__ == "__main__":
    trio.run(main, *map(int, sys.argv[1:]))
