"""A room on this host: its board, its clients, and the tasks that save, broadcast and compact."""

import secrets
from collections import Counter
from collections.abc import Callable, Sequence
from dataclasses import asdict
from typing import Any, Final

import trio

from host.api import SideJob
from plugins.liveboard.core.admission import Rules
from plugins.liveboard.core.frames import (
    ByeReason,
    Moves,
    People,
    Person,
    PrunedFrame,
    Reports,
    decode_frame,
    encode_frame,
)
from plugins.liveboard.core.move_frames import move_bytes, moves_bytes
from plugins.liveboard.core.opset import Entry
from plugins.liveboard.core.protections import Protections
from plugins.liveboard.core.revival import may_revive_pruned
from plugins.liveboard.rooms.fanout import Fanout, Goodbye, Subscriber
from plugins.liveboard.rooms.presence import PresenceBoard, Present, RemotePresence
from plugins.liveboard.rooms.redactor import Redactor
from plugins.liveboard.settings import Settings
from plugins.liveboard.storage import compactor
from plugins.liveboard.storage.board_log import BoardLog, memory_bytes
from plugins.liveboard.storage.committer import Committer, RevisionRegressed
from plugins.liveboard.storage.reviver import revive_loaded
from plugins.liveboard.storage.store import RoomRow, Store
from plugins.liveboard.time_slices import TimeSlices

PERSON_NUMBERS: Final = 1 << 28
"""Person numbers are random, so hosts need not coordinate. At four bytes, collisions are negligible."""
CLOSE_BASE: Final = 4000
LEAVES_HASHED: Final = 512
"""Operations whose hashes are taken into the tree at a time: half a millisecond."""
COPY_FACTOR: Final = 3
"""A plugin's copy of a board is decoded, and takes about so many times the memory of the log."""
BUSY_MOVERS: Final = 20
"""A room is busy while so many move within one tick. An overloaded host then reads its sockets in batches."""
BUSY_TICK_S_MAX: Final = 0.1
"""A room with a longer tick is never busy, because its movers are spread over more time."""
REV, MOVES, WHO = b"r", b"p", b"w"
"""The kinds of message that hosts exchange about a room."""

Publish = Callable[[str, bytes, bytes], None]


class Room:
    """One room. `run` is its task; everything else is called from the tasks of its clients and never waits."""

    def __init__(
        self,
        row: RoomRow,
        store: Store,
        settings: Settings,
        publish: Publish,
        host: bytes,
        logger: Any,
        slices: TimeSlices,
    ) -> None:
        self.row = row
        self.settings = settings
        self.host = host
        self.log = BoardLog(row.id, row.secret)
        self.fanout = Fanout(self.log, slices, chunk_bytes=settings.chunk_bytes, frames_kept=settings.frames_kept)
        self.presence = PresenceBoard()
        self.redactor = Redactor()
        # Only `update_protections` fills it, so a board without the limit to own marks pays nothing.
        self.protections = Protections()
        self.fanout.latest["moves"].whole = self.presence.whole
        self.fanout.latest["people"].whole = self.presence.whole_people
        self.idle_since: float | None = None
        self.is_closed = False
        # A client with an earlier revision may lack marks that have come back from the archive.
        self.revived_at = 0
        # The highest revision that any host has announced.
        self.hinted_rev = row.rev
        self.sessions: set[Any] = set()
        # How many copies plugins have open, and their tasks that wait for a commit or the end.
        self.copies = 0
        self.followers = trio.lowlevel.ParkingLot()
        self.counts = Counter(checks_passed=0, checks_failed=0, joined=0, resumed=0, resynced=0, presence_dropped=0)
        self.scope = trio.CancelScope()
        self._publish = publish
        self._logger = logger
        self._slices = slices
        self._moved = trio.Event()
        self._purged = trio.Event()
        self._compacting = trio.Lock()
        self.committer = Committer(
            row.id, self.log, store, settings, self._on_saved, self._rules(), logger, self._interval_factor, slices
        )

    @property
    def id(self) -> str:
        return self.row.id

    @property
    def memory_bytes(self) -> int:
        """The board's approximate memory use."""
        return memory_bytes(self.log.rev, self.log.board.bytes) * (1 + COPY_FACTOR * self.copies)

    @property
    def is_idle(self) -> bool:
        """Whether the room is empty and has nothing left to save."""
        return self.idle_since is not None and not self.committer.is_busy and not self.copies

    async def load(self) -> None:
        """Read the board from the database. Raises `ServiceUnavailable`."""
        try:
            await self.committer.catch_up()
            self.revived_at = self.log.rev if await revive_loaded(self.committer) else 0
            await compactor.count_spent(self.committer)
            self.log.pruned_at, self.committer.on_arriving = self.committer.rules.spent.rev, self._on_arriving
        except BaseException:
            self._forget_the_board()
            raise

    async def run(self) -> None:
        """Serve the room until it closes. An error ends only this room and asks its clients to reconnect."""
        try:
            with self.scope:
                async with trio.open_nursery() as nursery:
                    nursery.start_soon(self.committer.run)
                    nursery.start_soon(self._tell_moves)
                    nursery.start_soon(self._tell_people)
                    nursery.start_soon(self._watch_sessions)
                    nursery.start_soon(self._compact_regularly)
        except* RevisionRegressed as group:
            self._logger.error("a board lost revisions in the database", room=self.id, error=str(group.exceptions[0]))
            self.close(ByeReason.RESYNC, "the board has fewer revisions than before", retry_ms=100)
        except* Exception:
            self._logger.exception("a room failed", room=self.id)
            self.close(ByeReason.UNAVAILABLE, "internal error in the room", retry_ms=2000)
        finally:
            self._forget_the_board()

    def close(self, reason: int, text: str, *, retry_ms: int) -> None:
        """Say goodbye to everybody here."""
        self.is_closed = True
        goodbye = Goodbye(reason, text, retry_ms)
        for subscriber in self.fanout.subscribers:
            subscriber.bye(goodbye)
        self.scope.cancel(reason=text)

    def crash(self) -> None:
        """Drop the sockets without a goodbye, and forget the board and what waits to be saved."""
        self.is_closed = True
        for subscriber in self.fanout.subscribers:
            subscriber.end()
        self.scope.cancel(reason="the demo board was crashed")

    def adopt(self, row: RoomRow) -> None:
        """Take a newer copy of the room's row, and disconnect clients whose link was revoked."""
        if row.version <= self.row.version:
            return
        if row.crashes > self.row.crashes:
            self.crash()
        if row.purges > self.row.purges:
            self._purged.set()
        self.row = row
        for session in list(self.sessions):
            session.check_access()

    def _forget_the_board(self) -> None:
        """Free its memory now. The room, its committer and tracebacks refer to one another in circles, and the garbage
        collector would come to them much later."""
        self.is_closed = True
        self.log = self.committer.log = self.fanout.log = BoardLog(self.id, self.row.secret)
        self.fanout.forget_frames()
        self.redactor = Redactor()
        self.protections = Protections()
        self.committer.waiting.clear()
        self.committer.rules = self._rules()
        self.followers.unpark_all()

    async def settle(self) -> None:
        """Hash the board's new operations so that its root is available immediately."""
        while not self.log.board.tree.settle(LEAVES_HASHED):
            await self._slices.take()

    async def update_protections(self) -> None:
        """Give `protections` the operations that it lacks."""
        while self.protections.rev < self.log.rev:
            self.protections.add(self.log.data(self.protections.rev + 1))
            await self._slices.take()

    def enter(
        self, subscriber: Subscriber, site: bytes, role: int, color: int, name: str, now: float, is_owner: bool = False
    ) -> Present:
        """Let a client in. A number above `PERSON_NUMBERS` marks the owner."""
        number = 0
        while not number or number in self.presence.here:
            number = secrets.randbelow(PERSON_NUMBERS) + 1 + is_owner * PERSON_NUMBERS
        self.fanout.subscribers.add(subscriber)
        self.idle_since = None
        return self.presence.enter(Person(number, site, role, color, name), now)

    def leave(self, subscriber: Subscriber, present: Present, now: float) -> None:
        """Let a client out."""
        self.fanout.subscribers.discard(subscriber)
        self.presence.leave(present.person.number)
        if not self.fanout.subscribers:
            self.idle_since = now

    def moved(self) -> None:
        """Somebody here or elsewhere has moved: tell it at the next tick."""
        self._moved.set()

    def check(self, rev: int, digest: bytes) -> None:
        """Compare a client's digest with the board's at that revision."""
        if rev <= self.log.rev:
            if self.log.digest_at(rev) == digest:
                self.counts["checks_passed"] += 1
            else:
                self.counts["checks_failed"] += 1
                self._logger.error("a client's board differs", room=self.id, rev=rev)

    def hear(self, sender: bytes, kind: bytes, payload: bytes, now: float) -> None:
        """Handle another host's message about this room. Raises `CodecError` if it is invalid."""
        if kind == MOVES:
            frame = decode_frame(payload)
            assert isinstance(frame, Moves)
            for number, state, inks in frame.moves:
                self.presence.arrived(sender, number, move_bytes(number, state, inks), state)
            self.moved()
        elif kind == WHO:
            people, reports = (decode_frame(part) for part in _halves(payload))
            before = self.presence.elsewhere.get(sender)
            states = before.states if before else {}
            numbers = {person.number for person in people.people}
            kept = {number: state for number, state in states.items() if number in numbers}
            self.presence.elsewhere[sender] = RemotePresence(now, people.people, reports.reports, kept)
            if before is None or before.people != people.people:
                self.presence.people_changed = True
            if before is None or before.reports != reports.reports:
                self.presence.reports_changed = True

    async def compact(self, *, keep_history: bool = True) -> int:
        """Compact the board now, and return the number of pruned operations."""
        async with self._compacting:
            connected = {site for session in self.sessions for site in session.sites}
            return await compactor.compact(self.committer, connected, self._on_pruned, keep_history=keep_history)

    def tally(self) -> Counter[str]:
        """This room's counters on this host."""
        return Counter(asdict(self.committer.counts) | asdict(self.fanout.deliveries) | self.counts)

    def _rules(self) -> Rules:
        settings = self.settings
        return Rules(settings.operations_max, settings.board_bytes_max, settings.sites_max, settings.lamport_jump_max)

    def _on_arriving(self, datas: Sequence[bytes]) -> None:
        # Only `load` revives marks in the log, so nothing that was computed from it can be out of date.
        log = self.log
        if log.pruned_at and may_revive_pruned(log.board, datas, log.pruned_at, log.final_site):
            self.close(ByeReason.RESYNC, "an undo brings objects back from the history", retry_ms=1)

    def _on_saved(self, first: int, is_ours: bool) -> None:
        self.fanout.committed(first, is_ours)
        if self.copies:
            self.followers.unpark_all()
        if is_ours:
            self._publish(self.id, REV, self.log.rev.to_bytes(8, "big"))

    def _on_pruned(self, entries: Sequence[Entry]) -> None:
        self.fanout.forget_frames()
        if entries:
            frame = encode_frame(PrunedFrame(0, tuple(entry.data for entry in entries[:4096])))
            for subscriber in self.fanout.subscribers:
                subscriber.control(frame)

    async def _tell_moves(self) -> None:
        settings = self.settings
        while True:
            if not self.fanout.is_busy:
                await self._moved.wait()
            began = trio.current_time()
            self._moved = trio.Event()
            here = self.presence.moved_here()
            elsewhere = self.presence.take_arrived()
            parts = [part for _, part in here]
            if parts:
                self._publish(self.id, MOVES, moves_bytes(parts))
            if parts or elsewhere:
                self.fanout.latest["moves"].tell(moves_bytes(parts + elsewhere))
            self.fanout.wake_all()
            tick_s = settings.presence_interval * self._interval_factor()
            self.fanout.is_busy = len(parts) + len(elsewhere) >= BUSY_MOVERS and tick_s <= BUSY_TICK_S_MAX
            await trio.sleep_until(began + tick_s)

    async def _tell_people(self) -> None:
        """Broadcast participants and their reports on change; also send them to other hosts periodically."""
        settings, presence, latest = self.settings, self.presence, self.fanout.latest
        told_at = -1.0
        while True:
            now = trio.current_time()
            presence.forget_silent(now, settings.presence_ttl)
            has_changed = presence.people_changed or presence.reports_changed
            if presence.people_changed:
                presence.separate_colours()
                latest["people"].tell(presence.people_news())
            if presence.reports_changed:
                latest["reports"].tell(encode_frame(Reports(tuple(presence.reports()))))
            presence.people_changed = presence.reports_changed = False
            if has_changed and not self.fanout.is_busy:
                self.fanout.wake_all()
            if has_changed or now - told_at > settings.presence_ttl / 3:
                told_at = now
                self._publish(self.id, WHO, self._who())
            await trio.sleep(settings.people_interval * self._interval_factor())

    def _interval_factor(self) -> float:
        """The broadcast interval relative to a small room's, which bounds each client's traffic per second."""
        return max(1.0, len(self.fanout.subscribers) / self.settings.presence_people)

    async def _watch_sessions(self) -> None:
        settings = self.settings
        interval_s = min(1.0, settings.silence_max / 4, settings.send_stall / 4, settings.presence_ttl / 2)
        while True:
            await trio.sleep(interval_s)
            for session in self.sessions:
                session.watch(trio.current_time())

    def _who(self) -> bytes:
        people = tuple(each.person for each in self.presence.here.values())
        first = encode_frame(People(True, people, ()))
        return len(first).to_bytes(4, "big") + first + encode_frame(Reports(tuple(self.presence.reports_here())))

    async def _compact_regularly(self) -> None:
        # A board that is only ever opened for a minute needs compaction too.
        wait_s = min(self.settings.compact_interval, self.settings.room_idle / 2)
        while True:
            with trio.move_on_after(wait_s):
                await self._purged.wait()
            self._purged, wait_s = trio.Event(), self.settings.compact_interval
            with SideJob(self._logger.bind(room=self.id), "a board was not pruned"):
                await self.compact()


def _halves(payload: bytes) -> tuple[bytes, bytes]:
    length = int.from_bytes(payload[:4], "big")
    return payload[4 : 4 + length], payload[4 + length :]
