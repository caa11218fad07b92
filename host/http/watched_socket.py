"""Waiting for bytes on many sockets with one epoll, for the engine's connections and the client's.

Waiting by Trio's own means costs a system call for each wait. Here each socket is entered into one epoll, once
(`EPOLLET`), and one task wakes who waits for it: many sockets that have news are one piece of news. The kernel tells of
peers that closed their side (`EPOLLRDHUP`) even while unread bytes are in front. Where no `SocketWatch` runs, sockets
wait by Trio's means.

Waking the loop costs more than relaying a small message. So while many sockets are busy with `on_news` and the loop is
short of processor time, their bytes are reported to a second epoll, which is read on a tick. The tick grows until the
loop has time left, and shrinks again. A task that reads for itself never waits for that tick.
"""

import math
import select
import socket
import sys
import time
from collections.abc import Awaitable, Callable
from contextlib import suppress
from typing import Any, Final, NoReturn

import outcome
import trio
from trio.lowlevel import current_task, reschedule, wait_task_rescheduled

RECEIVE_BYTES_MAX: Final = 65536
TICK_S: Final = 0.05
"""How late the deadline of a watched socket may be noticed."""
# Sockets looked at before others have their turn.
_LOOKS_PER_TURN: Final = 256
PACE_SOCKETS_MIN: Final = 40
BUSY_S: Final = 0.2
"""The tick may run while `on_news` of at least `PACE_SOCKETS_MIN` sockets is called within this time."""
PACE_S: Final = 0.016
"""The longest tick, unless its reading takes longer. New requests run between the slices of that reading."""
_PACE_MIN_S: Final = 0.002
_LOAD_HIGH: Final = 0.97
_LOAD_LOW: Final = 0.9
"""The tick grows while the loop works for more than the first share of its time, and shrinks below the second."""
_PACED_AT_ONCE: Final = 8
_SLICE_S: Final = 0.0003
_TURNS_GIVEN_MAX: Final = 8
if sys.platform == "linux":
    _WATCHED_EVENTS = select.EPOLLIN | select.EPOLLRDHUP | select.EPOLLET
    _END_EVENTS = select.EPOLLRDHUP | select.EPOLLHUP | select.EPOLLERR
else:
    _WATCHED_EVENTS = _END_EVENTS = 0


class WatchedSocket:
    """The receiving side of a socket that does not block. One task may receive at a time."""

    def __init__(self, sock: socket.socket) -> None:
        self.sock = sock
        self.number = sock.fileno()
        # Set by the watch: bytes or the end may have come; and the end has.
        self.may_have_bytes = self.has_ended = self.is_watched = False
        self.on_ended: Callable[[], None] | None = None
        self._reader: trio.lowlevel.Task | None = None
        # The end of the reader's current wait. `on_news` may move it.
        self.deadline = math.inf
        # While it is set, the watch calls this with the time, and wakes the reader only if it returns False.
        self.on_news: Callable[[float], bool] | None = None
        self.may_be_paced = True
        # The watch that reads this socket on its tick.
        self.paced_by: SocketWatch | None = None

    def receive_now(self) -> bytes | None:
        """Bytes that are there already; None when there are none; b"" at the end. Raises OSError."""
        try:
            data = self.sock.recv(RECEIVE_BYTES_MAX)
        except BlockingIOError:
            self.may_have_bytes = False
            return None
        # A short read has emptied the socket (epoll(7)): what comes later is news again, but for the end.
        self.may_have_bytes = self.has_ended or len(data) == RECEIVE_BYTES_MAX
        return data

    def wait_for_news(self, deadline: float = math.inf) -> Awaitable[None]:
        """Wait until bytes or the end may have come, or `wake` is called. Raises `trio.TooSlowError` at the deadline,
        to which a watched socket is held by `SocketWatch.run_clock`. Await the result at once.
        """
        if not self.is_watched:
            return self._wait_by_trio(deadline)
        if self._reader is not None:
            raise trio.BusyResourceError("another task receives from this connection")
        self.deadline = deadline
        self._reader = current_task()
        return wait_task_rescheduled(self._forget_reader)  # noqa: ASYNC105  Saves each request a coroutine.

    def wake(self, result: "outcome.Outcome[None] | None" = None) -> None:
        """Wake the task waiting on the watch; `result` may be an error."""
        reader = self._reader
        self._reader = self.on_news = None
        if self.paced_by is not None:
            self.paced_by.unpace(self)
        if reader is not None:
            if result is None:
                reschedule(reader)
            else:
                reschedule(reader, result)

    def note_end(self) -> None:
        """The peer has closed its side."""
        self.has_ended = True
        if self.on_ended is not None:
            self.on_ended()

    def expire(self, now_s: float) -> None:
        """End the wait whose deadline has passed."""
        if now_s >= self.deadline:
            self.wake(outcome.Error(trio.TooSlowError()))

    def unwatch(self) -> None:
        """The watch has ended: wait by Trio's own means from now on."""
        self.is_watched = False
        self.wake()

    async def _wait_by_trio(self, deadline: float) -> None:
        if deadline == math.inf:
            await trio.lowlevel.wait_readable(self.number)
        else:
            with trio.fail_at(deadline):
                await trio.lowlevel.wait_readable(self.number)
        self.may_have_bytes = True

    def _forget_reader(self, _: object) -> trio.lowlevel.Abort:
        self._reader = self.on_news = None
        if self.paced_by is not None:
            self.paced_by.unpace(self)
        return trio.lowlevel.Abort.SUCCEEDED


class SocketWatch:
    """Tells sockets of their news, while `run` runs. Where there is no epoll it never watches."""

    def __init__(self, pace_s: float = PACE_S) -> None:
        self._pace_max_s = pace_s
        self._pace_s = self._worked_s = 0.0
        self._epoll: Any = None
        self._paced: Any = None
        self.sockets: dict[int, WatchedSocket] = {}
        self.is_pacing = False
        self._busy: set[int] = set()
        self._counted_s = -math.inf
        self._unused_clock = trio.lowlevel.ParkingLot()

    def add(self, sock: WatchedSocket) -> None:
        """Watch a socket until `discard`. One that cannot be watched waits by Trio's own means."""
        if self._epoll is not None:
            try:
                self._epoll.register(sock.number, _WATCHED_EVENTS)
            except OSError:
                # The kernel limits how many a user may have watched.
                return
            sock.is_watched = True
            self.sockets[sock.number] = sock
            if self._unused_clock:
                self._unused_clock.unpark()

    def discard(self, sock: WatchedSocket) -> None:
        """The socket is being closed, with which it leaves the epoll."""
        if sock.is_watched:
            del self.sockets[sock.number]
            sock.paced_by = None

    def unpace(self, sock: WatchedSocket) -> None:
        """Report the socket's bytes at once again, also those that wait for the tick."""
        sock.paced_by = None
        if self._epoll is not None and sock.sock.fileno() >= 0:
            self._paced.unregister(sock.number)
            self._epoll.modify(sock.number, _WATCHED_EVENTS)

    @property
    def is_running(self) -> bool:
        """Whether sockets are watched."""
        return self._epoll is not None

    async def run(self, *, task_status: trio.TaskStatus[None] = trio.TASK_STATUS_IGNORED) -> None:
        """Watch until cancelled; waiters then fall back to Trio's own waiting. Only one may run at a time."""
        assert self._epoll is None, "this watch runs already"
        if not hasattr(select, "epoll"):
            task_status.started()
            await trio.sleep_forever()
        with select.epoll() as self._epoll, select.epoll() as self._paced:
            try:
                task_status.started()
                async with trio.open_nursery() as nursery:
                    nursery.start_soon(self._tell_on_ticks)
                    await self._tell()
            finally:
                self._epoll = None
                sockets, self.sockets = list(self.sockets.values()), {}
                for sock in sockets:
                    sock.unwatch()

    async def run_clock(self) -> NoReturn:
        """Hold the waits of sockets to their deadlines, for ever."""
        while True:
            if not self.sockets:
                await self._unused_clock.park()
            await trio.sleep(TICK_S)
            now_s = trio.current_time()
            for count, sock in enumerate([sock for sock in self.sockets.values() if sock.deadline <= now_s], 1):
                if not count % _LOOKS_PER_TURN:
                    await trio.lowlevel.checkpoint()
                sock.expire(now_s)

    async def _tell(self) -> NoReturn:
        epoll = self._epoll
        while True:
            await trio.lowlevel.wait_readable(epoll.fileno())
            self._hand_out(epoll.poll(0))

    async def _tell_on_ticks(self) -> NoReturn:
        while True:
            await trio.lowlevel.wait_readable(self._paced.fileno())
            began_s = trio.current_time()
            # In a changing order, a socket that was read first might be last, and wait longer than one tick.
            events = sorted(self._paced.poll(0, len(self.sockets) + 1))
            until_s = began_s + _SLICE_S
            for at in range(0, len(events), _PACED_AT_ONCE):
                if trio.current_time() >= until_s:
                    until_s = await _give_way()
                # A number may belong to a new socket by now. That one can bear a needless look, but no false end.
                self._hand_out([(number, 0) for number, _ in events[at : at + _PACED_AT_ONCE]])
            if self.is_pacing:
                await trio.sleep_until(began_s + self._pace_s)

    def _hand_out(self, events: list[tuple[int, int]]) -> None:
        now_s, busy = trio.current_time(), self._busy
        if now_s - self._counted_s >= BUSY_S:
            self._follow_load(now_s)
        for number, event in events:
            # Of one that was closed a moment ago, news may still be on its way.
            if (sock := self.sockets.get(number)) is not None:
                sock.may_have_bytes = True
                if event & _END_EVENTS:
                    sock.note_end()
                elif sock.on_news is not None:
                    try:
                        if sock.on_news(now_s):
                            busy.add(number)
                            if sock.paced_by is None and self.is_pacing and sock.may_be_paced:
                                self._pace(sock)
                            continue
                    except Exception as error:
                        # The error belongs to the reader, and must end no other socket's wait.
                        sock.wake(outcome.Error(error))
                sock.wake()

    def _follow_load(self, now_s: float) -> None:
        passed_s, self._counted_s = now_s - self._counted_s, now_s
        is_crowded = len(self._busy) >= PACE_SOCKETS_MIN
        self._busy.clear()
        earlier_s, self._worked_s = self._worked_s, _worked_s() if is_crowded else 0.0
        load = (self._worked_s - earlier_s) / passed_s if earlier_s and is_crowded else 0.0
        if load > _LOAD_HIGH:
            self._pace_s = min(self._pace_max_s, 2 * max(_PACE_MIN_S, self._pace_s))
        elif load < _LOAD_LOW:
            shorter_s = self._pace_s * load**2
            self._pace_s = shorter_s if shorter_s >= _PACE_MIN_S else 0.0
        self.is_pacing = self._pace_s > 0

    def _pace(self, sock: WatchedSocket) -> None:
        """Leave the socket's bytes to the tick. Its end is still reported at once."""
        if sock.on_news is not None:
            # The kernel limits how many a user may have watched.
            with suppress(OSError):
                self._paced.register(sock.number, _WATCHED_EVENTS)
                sock.paced_by = self
                self._epoll.modify(sock.number, _WATCHED_EVENTS & ~select.POLLIN)


def _worked_s() -> float:
    """How long this thread has run or waited for a processor. A container's quota makes it wait, too."""
    with suppress(OSError), open("/proc/thread-self/schedstat", "rb", buffering=0) as times_ns:
        return time.thread_time() + int(times_ns.read().split()[1]) / 1e9
    return time.thread_time()


async def _give_way() -> float:
    """Let other tasks run for several turns while they wake each other, as those of a new request do.

    Returns the end of the next slice of reading. After long turns it is longer, so that reading keeps its share.
    """
    began_s = trio.current_time()
    for _ in range(_TURNS_GIVEN_MAX):
        await trio.lowlevel.checkpoint()
        now_s = trio.current_time()
        if now_s - began_s > _TURNS_GIVEN_MAX * _SLICE_S or not trio.lowlevel.current_statistics().tasks_runnable:
            break
    return now_s + max(_SLICE_S, (now_s - began_s) / 2)
