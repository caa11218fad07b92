"""The tick on which busy sockets are read. The clock stands still unless a test moves it."""

import select
import socket
from contextlib import ExitStack

import pytest
import trio
from trio.testing import wait_all_tasks_blocked

from host.http.watched_socket import BUSY_S, PACE_S, PACE_SOCKETS_MIN, SocketWatch, WatchedSocket

pytestmark = pytest.mark.skipif(not hasattr(select, "epoll"), reason="only Linux watches sockets")


class Relay:
    """A socket that is read by `on_news` until a message says `stop`, and then by its own task."""

    def __init__(self, watch, stack):
        ours, self.peer = map(stack.enter_context, socket.socketpair())
        ours.setblocking(False)
        self.sock, self.got = WatchedSocket(ours), []
        watch.add(self.sock)

    async def run(self):
        news = self.sock.wait_for_news()
        self.sock.on_news = lambda _: self.read() != b"stop"
        await news
        while self.read() != b"":
            await self.sock.wait_for_news()

    def read(self):
        if (data := self.sock.receive_now()) is not None:
            self.got.append(data)
        return data

    async def gets_at_once(self, data):
        self.peer.send(data)
        await wait_all_tasks_blocked()
        return self.got[-1:] == [data]


class Load:
    """The loop works for `share` of the time."""

    share, worked_s, at_s = 1.0, 1.0, 0.0

    def __call__(self):
        self.worked_s += self.share * (trio.current_time() - self.at_s)
        self.at_s = trio.current_time()
        return self.worked_s


@pytest.fixture
def load(monkeypatch):
    monkeypatch.setattr("host.http.watched_socket._worked_s", made := Load())
    return made


@pytest.fixture
async def relays(nursery, mock_clock, load):
    watch = SocketWatch()
    await nursery.start(watch.run)
    with ExitStack() as stack:
        made = [Relay(watch, stack) for _ in range(PACE_SOCKETS_MIN + 1)]
        for relay in made:
            nursery.start_soon(relay.run)
        await wait_all_tasks_blocked()
        yield made


async def keep_busy(relays, clock, windows=7):
    for _ in range(round(windows * BUSY_S / PACE_S)):
        clock.jump(PACE_S)
        for relay in relays:
            relay.peer.send(b"x")
        await wait_all_tasks_blocked()


async def test_only_many_busy_sockets_wait_for_a_tick(relays, mock_clock, load):
    first = relays[0]
    await keep_busy(relays[: PACE_SOCKETS_MIN - 1], mock_clock)
    assert await first.gets_at_once(b"a")
    await keep_busy(relays, mock_clock)
    assert not await first.gets_at_once(b"b")
    assert not await first.gets_at_once(b"c")
    mock_clock.jump(PACE_S)
    await wait_all_tasks_blocked()
    assert first.got[-1] == b"bc"
    load.share = 0
    mock_clock.jump(2 * BUSY_S)
    assert await first.gets_at_once(b"d")
    assert await first.gets_at_once(b"e")


async def test_the_tick_runs_only_while_the_loop_is_short_of_time(relays, mock_clock, load):
    for load.share, is_at_once in ((0.3, True), (0.93, True), (1.0, False), (0.5, True)):
        await keep_busy(relays, mock_clock)
        assert await relays[0].gets_at_once(b"a") == is_at_once


async def test_the_tick_stops_growing_when_the_loop_has_time_left(relays, mock_clock, load):
    await keep_busy(relays, mock_clock, windows=2.5)
    load.share = 0.93
    await keep_busy(relays, mock_clock)
    assert not await relays[0].gets_at_once(b"a")
    mock_clock.jump(PACE_S / 3)
    await wait_all_tasks_blocked()
    assert relays[0].got[-1] == b"a"


async def test_a_first_message_an_end_and_a_reading_task_wait_for_no_tick(relays, mock_clock):
    new, ending, stopping = relays[:3]
    await keep_busy(relays[1:], mock_clock)
    assert await new.gets_at_once(b"first")
    assert not await ending.gets_at_once(b"last")
    ending.peer.close()
    assert not await stopping.gets_at_once(b"stop")
    assert b"last" in ending.got
    mock_clock.jump(PACE_S)
    await wait_all_tasks_blocked()
    assert await stopping.gets_at_once(b"next answer")


async def test_a_tick_shares_the_loop_with_a_task_that_computes(relays, mock_clock):
    await keep_busy(relays, mock_clock)
    read = []
    for relay in relays:
        relay.sock.on_news = lambda _, relay=relay: mock_clock.jump(0.0001) or not read.append(relay.read())
        relay.peer.send(b"x")
    seen = set()
    while len(read) < len(relays):
        seen.add(len(read))
        mock_clock.jump(0.01)
        await trio.lowlevel.checkpoint()
    # The task ran within the tick, but its long turns did not cut the tick into many slices.
    assert len(seen - {0}) == 1


async def test_each_socket_is_read_once_per_tick_in_whatever_order_its_bytes_arrive(relays, mock_clock):
    await keep_busy(relays, mock_clock)
    read_at = {relay: [] for relay in relays}

    def read_slowly(relay):
        read_at[relay].append(trio.current_time())
        mock_clock.jump(0.9 * PACE_S / len(relays))
        return bool(relay.read())

    began_s = trio.current_time()
    for tick, order in enumerate((relays, relays[::-1]), 1):
        for relay in order:
            relay.sock.on_news = lambda _, relay=relay: read_slowly(relay)
            relay.peer.send(b"x")
        mock_clock.jump(began_s + tick * 1.001 * PACE_S - trio.current_time())
        await wait_all_tasks_blocked()
    assert [times[-1] - times[0] for times in read_at.values()] == [pytest.approx(PACE_S, rel=0.01)] * len(relays)
