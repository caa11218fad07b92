"""Serves `/v3/watch`. A watch keeps only its place in the store's history, so a slow client holds no events."""

import math
from dataclasses import dataclass
from typing import Final

import trio

from plugins.raft.process.etcd.answers import Stream, number, write_event
from plugins.raft.process.etcd.errors import NO_LEADER, EtcdError
from plugins.raft.process.etcd.idle import IdleWatches
from plugins.raft.process.etcd.member import Member
from plugins.raft.process.etcd.messages import NODELETE, NOPUT, WatchCancel, WatchCreate, WatchRequest
from plugins.raft.process.watch import STEPS_MAX, Feed
from quartet_raft.core.store import Store, Watcher
from quartet_raft.core.store.history import Change, event_of
from quartet_raft.core.store.keyspace import is_in_range
from quartet_raft.core.store.records import FROM_KEY, StoreError

PROGRESS_S: Final = 10.0
"""The time between progress notifications of an idle watch. etcd's ten minutes outlast the patience of proxies."""
LEADERLESS_TIMEOUTS_MAX: Final = 3
"""A watch that requires a leader ends after this many election timeouts without one, as in etcd."""
MESSAGE_BYTES: Final = 1024 * 1024
"""A longer message ends with its revision, or at once if the client accepts fragments."""
NO_WATCH: Final = -1


@dataclass(slots=True)
class _Watch:
    id: int
    request: WatchCreate
    next_revision: int
    progress_at: float = math.inf

    def note_message(self) -> None:
        if self.request.progress_notify:
            self.progress_at = trio.current_time() + PROGRESS_S


class WatchStream:
    """The watches of one HTTP request."""

    def __init__(
        self, stream: Stream, store: Store, feed: Feed, member: Member, idle: IdleWatches, *, needs_leader: bool
    ) -> None:
        self._stream = stream
        self._store = store
        self._feed = feed
        self._member = member
        self._idle = idle
        self._needs_leader = needs_leader
        self._leader_seen_at = trio.current_time()
        self._watches: dict[int, _Watch] = {}
        self._next_id = 0

    async def serve(self, requests: list[WatchRequest]) -> None:
        """Carry out the requests, then send events until no watch is left. Raises EtcdError when the leader is lost."""
        progress_requests = 0
        for request in requests:
            if isinstance(request, WatchCreate):
                await self._create(request)
            elif isinstance(request, WatchCancel):
                if self._watches.pop(request.watch_id, None):
                    await self._send(self._store.revision, request.watch_id, b',"canceled":true')
            else:
                progress_requests += 1
        # A progress answer promises that all events up to its revision have been sent.
        promised = self._store.revision
        while self._watches or progress_requests:
            await self._feed.take_turn()
            for step, watch in enumerate(list(self._watches.values()), start=1):
                await self._advance(watch)
                if step % STEPS_MAX == 0:
                    await self._feed.take_turn()
            served = min((watch.next_revision - 1 for watch in self._watches.values()), default=promised)
            while progress_requests and served >= promised:
                progress_requests -= 1
                await self._send(min(served, self._store.revision), NO_WATCH)
            if self._watches and served >= self._store.revision:
                await self._sleep()
            self._check_leader()

    async def _create(self, request: WatchCreate) -> None:
        request = request._replace(key=request.key or FROM_KEY)
        revision, watch_id = self._store.revision, request.watch_id
        refusal = b""
        if request.range_end not in (b"", FROM_KEY) and request.key >= request.range_end:
            refusal = b"mvcc: watcher range is empty"
        elif watch_id and watch_id in self._watches:
            refusal = b"mvcc: duplicate watch ID provided on the WatchStream"
        if refusal:
            await self._send(revision, NO_WATCH, b',"created":true,"canceled":true,"cancel_reason":"%b"' % refusal)
            return
        if not watch_id:
            while self._next_id in self._watches:
                self._next_id += 1
            watch_id = self._next_id
            self._next_id += 1
        first = max(1, request.start_revision) if request.start_revision else revision + 1
        self._watches[watch_id] = _Watch(watch_id, request, first)
        self._watches[watch_id].note_message()
        await self._send(revision, watch_id, b',"created":true')

    async def _advance(self, watch: _Watch) -> None:
        """Send a watch its next events, its progress or its end."""
        request, store = watch.request, self._store
        try:
            watcher = Watcher(store, request.key, request.range_end, watch.next_revision)
            changes = watcher.take_changes()
        except StoreError:
            del self._watches[watch.id]
            await self._send(0, watch.id, b',"canceled":true' + number(b"compact_revision", store.compacted))
            return
        watch.next_revision = watcher.next_revision
        served = min(store.revision, watch.next_revision - 1)
        if await self._send_events(watch, changes, served):
            watch.note_message()
        elif watch.progress_at <= trio.current_time():
            await self._send(served, watch.id)
            watch.note_message()

    async def _send_events(self, watch: _Watch, changes: list[Change], served: int) -> bool:
        """Send whole revisions, and say whether there were any events.

        No header names a revision whose events are still to come, except in a fragment.
        """
        request, compacted = watch.request, self._store.compacted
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
            if (NOPUT if after else NODELETE) in request.filters:
                continue
            if size >= MESSAGE_BYTES and (revision != last_revision or request.fragment):
                await self._send_written(watch, last_revision, written, is_fragment=revision == last_revision)
                written, size = [], 0
            event = event_of((revision, index, key, after, previous))
            written.append(write_event(event, with_previous=request.prev_kv))
            size, last_revision = size + len(written[-1]), revision
        if written:
            await self._send_written(watch, served, written, is_fragment=False)
        return bool(written)

    async def _send_written(self, watch: _Watch, revision: int, events: list[bytes], *, is_fragment: bool) -> None:
        opening = b',"fragment":true,"events":[' if is_fragment else b',"events":['
        await self._send(revision, watch.id, opening, b",".join(events), b"]")
        await self._feed.take_turn()

    async def _sleep(self) -> None:
        watches = self._watches.values()
        deadline = min(watch.progress_at for watch in watches)
        if self._needs_leader:
            deadline = min(deadline, trio.current_time() + self._member.election_timeout_s)
        unchanged = await self._idle.sleep([(one.request.key, one.request.range_end) for one in watches], deadline)
        for watch in watches:
            watch.next_revision = max(watch.next_revision, unchanged + 1)

    def _check_leader(self) -> None:
        now = trio.current_time()
        if not self._needs_leader or self._member.has_leader:
            self._leader_seen_at = now
        elif now - self._leader_seen_at > LEADERLESS_TIMEOUTS_MAX * self._member.election_timeout_s:
            raise EtcdError(*NO_LEADER)

    async def _send(self, revision: int, watch_id: int, *fields: bytes) -> None:
        await self._stream.send(self._member.header(revision), number(b"watch_id", watch_id), *fields)
