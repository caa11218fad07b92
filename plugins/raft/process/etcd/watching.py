"""Serves watches. A watch keeps only its place in the store's history, so a slow client holds no events."""

import math
from bisect import bisect_right
from collections import OrderedDict
from collections.abc import Callable, Generator, Sequence
from contextlib import suppress
from dataclasses import dataclass
from functools import lru_cache, partial
from typing import Any, Final, NamedTuple

import trio

from plugins.raft.process.etcd.calls import Channel
from plugins.raft.process.etcd.idle import IdleWatches, Wake
from plugins.raft.process.etcd.member import LeaderGuard, Member
from plugins.raft.process.etcd.messages import NODELETE, NOPUT, WatchCancel, WatchCreate, WatchRequest, read_watches
from plugins.raft.process.etcd.searches import Search
from plugins.raft.process.watch import STEPS_MAX, Feed
from quartet_raft.core.store import Store, Watcher
from quartet_raft.core.store.gaps import Interest
from quartet_raft.core.store.history import STAMP, Change, event_of
from quartet_raft.core.store.keyspace import is_in_range
from quartet_raft.core.store.records import FROM_KEY, Event, StoreError

PROGRESS_S: Final = 10.0
"""The time between progress notifications of an idle watch. etcd's ten minutes outlast the patience of proxies."""
MESSAGE_BYTES: Final = 1024 * 1024
"""A longer message ends with its revision, or at once if the client accepts fragments."""
FRAGMENT_BYTES_MAX: Final = 2 * 1024 * 1024 - 1024
"""The events of a fragment, unless one alone is larger. With its header it fits 2 MiB, as in etcd."""
WATCHES_BYTES_MAX: Final = 64 * 1024 * 1024
"""The watches of one stream. Each counts its range and `WATCH_OVERHEAD_BYTES`."""
WATCH_OVERHEAD_BYTES: Final = 1024
NO_WATCH: Final = -1
_KEPT_EVENTS_MAX: Final = 2048
_KEPT_BYTES_MAX: Final = 8192
"""So many written events of up to this size are kept for the other watchers."""


class _Taken(NamedTuple):
    """A watch gets `changes` and goes on at `next_revision`, unless it has ended with a `compact_revision`."""

    changes: list[Change]
    next_revision: int
    compact_revision: int | None = None


@dataclass(slots=True)
class _Watch:
    id: int
    request: WatchCreate
    next_revision: int
    is_too_late: bool = False
    """Whether it began behind a compaction. The changes that linger are only for watches that were running."""
    wake: Wake | None = None
    """Set while the watch sleeps."""
    search: Search[_Taken] | None = None
    """Set while the watch waits for the search among the revisions that the store has dropped."""


def _size_of(request: WatchCreate) -> int:
    return WATCH_OVERHEAD_BYTES + len(request.key) + len(request.range_end)


def _write_change(write_event: Callable[[Event], bytes], *change: Any) -> bytes:
    return write_event(event_of(change))


_write_kept: Final = lru_cache(_KEPT_EVENTS_MAX)(_write_change)


class WatchStream:
    """The watches of one call. One task sends for all, and looks only at those whose keys have changed."""

    def __init__(
        self, stream: Channel, store: Store, feed: Feed, member: Member, idle: IdleWatches, *, needs_leader: bool
    ) -> None:
        self._stream = stream
        self._store = store
        self._feed = feed
        self._member = member
        self._idle = idle
        self._guard = LeaderGuard(member, needs_leader=needs_leader)
        self._watches: dict[int, _Watch] = {}
        self._awake: dict[int, _Watch] = {}
        self._progress_at: OrderedDict[int, float] = OrderedDict()
        """When each watch with `progress_notify` is due, the earliest first."""
        self._requests: list[WatchRequest] = []
        self._sender, self._reader = trio.lowlevel.ParkingLot(), trio.lowlevel.ParkingLot()
        self._is_reading = False
        self._next_id = self._size_bytes = 0

    async def serve_duplex(self, requests: list[WatchRequest]) -> None:
        """Like `serve`, while further requests arrive. It reads none while the client does not read the answers."""
        self._is_reading = True
        self._requests = requests
        async with trio.open_nursery() as nursery:
            nursery.start_soon(self.serve, [])
            while documents := await self._stream.receive():
                self._requests += read_watches(documents)
                self._sender.unpark()
                await self._reader.park()
            self._is_reading = False
            self._sender.unpark()

    async def serve(self, requests: list[WatchRequest]) -> None:
        """Carry out the requests, then send events until no watch is left. Raises EtcdError when the leader is lost."""
        self._requests += requests
        try:
            while self._watches or self._requests or self._is_reading:
                self._reader.unpark()
                if self._requests:
                    await self._carry_out()
                elif not self._awake:
                    due_at = next(iter(self._progress_at.values()), math.inf)
                    with trio.move_on_at(min(due_at, self._guard.next_check_at())):
                        await self._sender.park()
                for watch_id, due_at in self._progress_at.items():
                    if due_at > trio.current_time():
                        break
                    self._wake(self._watches[watch_id])
                await self._advance_each(list(self._awake.values()))
                self._guard.check()
        finally:
            for watch in list(self._watches.values()):
                self._remove(watch)

    async def _carry_out(self) -> None:
        requests, self._requests, progress_requests = self._requests, [], 0
        for request in requests:
            if isinstance(request, WatchCreate):
                await self._create(request)
            elif not isinstance(request, WatchCancel):
                progress_requests += 1
            elif watch := self._watches.get(request.watch_id):
                self._remove(watch)
                await self._send(self._store.revision, watch.id, canceled=True)
        if progress_requests:
            await self._send_progress(progress_requests)

    async def _send_progress(self, times: int) -> None:
        """Name a revision after all events up to it, and before any later one. Clients resume from there."""
        promised, watches = self._store.revision, self._watches.values()
        while behind := [watch for watch in watches if watch.next_revision <= promised]:
            if ready := [watch for watch in behind if watch.wake or watch.id in self._awake]:
                await self._advance_each(ready, promised)
            else:
                await self._sender.park()  # They all wait for their searches.
        # As in etcd, a client whose watch begins in the future gets no answer. It would go back, and get events twice.
        if watches and all(watch.request.start_revision <= promised for watch in watches):
            for _ in range(times):
                await self._send(promised, NO_WATCH)

    async def _create(self, request: WatchCreate) -> None:
        request = request._replace(key=request.key or FROM_KEY)
        if not request.start_revision:
            await self._feed.catch_up()
        revision, watch_id = self._store.revision, request.watch_id
        refusal = ""
        if request.start_revision < 0:
            refusal = "etcdserver: mvcc: required revision has been compacted"
        elif request.range_end not in (b"", FROM_KEY) and request.key >= request.range_end:
            refusal = "mvcc: watcher range is empty"
        elif watch_id and watch_id in self._watches:
            refusal = "mvcc: duplicate watch ID provided on the WatchStream"
        elif self._size_bytes + _size_of(request) > WATCHES_BYTES_MAX:
            refusal = "this stream has too many watches: cancel some, or open another stream"
        if refusal:
            await self._send(revision, NO_WATCH, created=True, canceled=True, cancel_reason=refusal)
            return
        if not watch_id:
            while self._next_id in self._watches:
                self._next_id += 1
            watch_id = self._next_id
            self._next_id += 1
        first = request.start_revision or revision + 1
        watch = _Watch(watch_id, request, first)
        watch.is_too_late = first < self._store.history.traces.since
        self._watches[watch_id] = self._awake[watch_id] = watch
        self._size_bytes += _size_of(request)
        self._note_message(watch)
        await self._send(revision, watch_id, created=True)

    def _remove(self, watch: _Watch) -> None:
        self._wake(watch)
        del self._watches[watch.id]
        self._awake.pop(watch.id, None)
        if watch.search is not None:
            self._idle.searches.cancel(watch.search)
        self._progress_at.pop(watch.id, None)
        self._size_bytes -= _size_of(watch.request)

    def _wake(self, watch: _Watch) -> None:
        if watch.wake is not None:
            unchanged = self._idle.remove((watch.request.key, watch.request.range_end), watch.wake)
            watch.next_revision, watch.wake = max(watch.next_revision, unchanged + 1), None
            self._awake[watch.id] = watch
            self._sender.unpark()

    def _note_message(self, watch: _Watch) -> None:
        if watch.request.progress_notify:
            self._progress_at[watch.id] = trio.current_time() + PROGRESS_S
            self._progress_at.move_to_end(watch.id)

    async def _advance_each(self, watches: list[_Watch], last_revision: int = 0) -> None:
        for step, watch in enumerate(watches):
            if step % STEPS_MAX == 0:
                await self._feed.take_turn()
            await self._advance(watch, last_revision or self._store.revision)

    async def _advance(self, watch: _Watch, last_revision: int) -> None:
        """Send a watch its next events up to a revision, its progress or its end. It sleeps once it has caught up."""
        request, store = watch.request, self._store
        self._wake(watch)
        taken = self._take(watch)
        if taken is None:
            return
        if taken.compact_revision is not None:
            self._remove(watch)
            await self._send(0, watch.id, canceled=True, compact_revision=taken.compact_revision)
            return
        changes = taken.changes
        served = min(last_revision, taken.next_revision - 1)
        del changes[bisect_right(changes, served, key=lambda change: change[0]) :]
        watch.next_revision = max(watch.next_revision, served + 1)
        has_caught_up = watch.next_revision > store.revision
        if has_caught_up:
            watch.wake = partial(self._wake, self._awake.pop(watch.id))
            self._idle.add((request.key, request.range_end), watch.wake)
        if await self._send_events(watch, changes, served):
            self._note_message(watch)
        if self._progress_at.get(watch.id, math.inf) <= trio.current_time():
            if has_caught_up and request.start_revision <= served + 1:
                await self._send(served, watch.id)
            self._note_message(watch)

    def _take(self, watch: _Watch) -> _Taken | None:
        """The next changes of a watch that is awake. None means that it now waits for a search, which wakes it."""
        if watch.search is not None:
            taken = watch.search.found
            watch.search = None
            return taken
        if not watch.is_too_late and watch.next_revision >= self._store.history.held_from:
            watcher = self._watcher_of(watch, watch.next_revision)
            return _Taken(watcher.take_changes(), watcher.next_revision)
        del self._awake[watch.id]
        self._progress_at.pop(watch.id, None)
        watch.search = Search(self._search(watch), partial(self._end_search, watch))
        self._idle.searches.add(watch.search)
        return None

    def _end_search(self, watch: _Watch) -> None:
        self._awake[watch.id] = watch
        self._note_message(watch)
        self._sender.unpark()

    def _search(self, watch: _Watch) -> Generator[None, None, _Taken]:
        """Take a watch across dropped revisions, or find out where it can begin again."""
        if not watch.is_too_late:
            with suppress(StoreError):
                return (yield from self._cross(watch, watch.next_revision))
        # As in etcd, it begins again at the client's compaction, if that will do.
        compaction = self._store.history.traces.since
        if watch.next_revision < compaction:
            with suppress(StoreError):
                yield from self._cross(watch, compaction)
                return _Taken([], watch.next_revision, compaction)
        return _Taken([], watch.next_revision, self._store.compacted)

    def _cross(self, watch: _Watch, revision: int) -> Generator[None, None, _Taken]:
        """Raises StoreError if the watch would miss something from this revision on."""
        watcher = self._watcher_of(watch, revision)
        changes = watcher.take_changes()
        while watcher.is_crossing:
            yield
            changes = watcher.take_changes()
        return _Taken(changes, watcher.next_revision)

    def _watcher_of(self, watch: _Watch, revision: int) -> Watcher:
        request = watch.request
        interest = Interest(NOPUT not in request.filters, NODELETE not in request.filters, request.prev_kv)
        return Watcher(self._store, request.key, request.range_end, revision, interest)

    async def _send_events(self, watch: _Watch, changes: list[Change], served: int) -> bool:
        """Send whole revisions, and say whether there were any events.

        No header names a revision whose events are still to come, except in a fragment.
        """
        request, compacted = watch.request, self._store.history.requested_compaction
        # As in etcd, a watch that starts at a compaction learns nothing about the revision before.
        compacted = compacted if compacted == request.start_revision else 0
        written: list[bytes] = []
        size = last_revision = 0
        earlier: dict[tuple[int, bytes], bytes] = {}
        for step, (revision, index, key, after, before) in enumerate(changes, start=1):
            if step % STEPS_MAX == 0:
                await self._feed.take_turn()
            if not is_in_range(key, request.key, request.range_end):
                continue
            # As in etcd, the previous key is that of the revision before, even if a transaction writes it twice.
            previous = earlier.setdefault((revision, key), before) if request.prev_kv and revision > compacted else b""
            if previous and after and STAMP.unpack_from(after)[0] == revision:
                previous = b""  # The transaction has deleted the key, and creates it anew.
            if (NOPUT if after else NODELETE) in request.filters:
                continue
            write = _write_kept if len(key) + len(after) + len(previous) <= _KEPT_BYTES_MAX else _write_change
            event = write(self._stream.write_event, revision, index, key, after, previous)
            is_full = size >= MESSAGE_BYTES or (written and size + len(event) > FRAGMENT_BYTES_MAX)
            if is_full and (revision != last_revision or request.fragment):
                await self._send_written(watch, last_revision, written, is_fragment=revision == last_revision)
                written, size = [], 0
            written.append(event)
            size, last_revision = size + len(event), revision
        if written:
            await self._send_written(watch, served, written, is_fragment=False)
        return bool(written)

    async def _send_written(self, watch: _Watch, revision: int, events: list[bytes], *, is_fragment: bool) -> None:
        await self._send(revision, watch.id, events, fragment=is_fragment)
        await self._feed.take_turn()

    async def _send(self, revision: int, watch_id: int, events: Sequence[bytes] = (), **fields: Any) -> None:
        await self._stream.answer(self._member.answer(revision, watch_id=watch_id, **fields), events)
