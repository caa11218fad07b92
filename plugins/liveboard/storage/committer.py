"""The one task per room that saves offered operations and reports each result.

It checks all waiting operations and saves them in one statement, which succeeds only if this host has seen the latest
revision. If another host was faster, it fetches the new operations and checks the rest again. Clients receive an
operation only after the commit. If the database's answer is lost, the task looks up the outcome.
"""

import math
from collections import deque
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from functools import partial
from typing import Any, Final

import trio

from host.api import ServiceError
from plugins.liveboard.core import operations as o
from plugins.liveboard.core.admission import Draft, Refused, Rules, admit
from plugins.liveboard.core.opset import Entry, light_entry
from plugins.liveboard.settings import Settings
from plugins.liveboard.storage.board_log import BoardLog
from plugins.liveboard.storage.store import Store
from plugins.liveboard.storage.usage import OPERATION_ROW_BYTES
from plugins.liveboard.time_slices import TimeSlices

# A socket's reader and its session take turns, in random order. A busy client can be silent for two whole turns.
_SILENT_TURNS: Final = 3
# Fewer at a time come from people who draw, and waiting for more would only delay their strokes.
_BURST_OPERATIONS: Final = 8


@dataclass(slots=True)
class Offered:
    """An operation that a client wants saved. `may_change` is the client's right to change others' marks."""

    entry: Entry
    known: Callable[[Entry], None]
    refused: Callable[[Entry, Refused], None]
    may_change: Callable[[o.Operation], bool] | None


@dataclass(slots=True)
class CommitCounts:
    """A room's commit counters."""

    saved: int = 0
    commits: int = 0
    conflicts: int = 0
    failures: int = 0
    refused: int = 0
    known: int = 0


def disk_bytes(entry: Entry) -> int:
    """What an operation counts towards the storage limit."""
    return len(entry.data) + OPERATION_ROW_BYTES


class RevisionRegressed(Exception):
    """The database has fewer revisions than this host: it was restored from an older state."""


@dataclass
class Committer:
    """A room's pending offers and the task that saves them. `on_saved` gets each new first revision."""

    room: str
    log: BoardLog
    store: Store
    settings: Settings
    on_saved: Callable[[int, bool], None]
    rules: Rules
    logger: Any
    # How many times as large the room is as one in which every commit is told at once.
    interval_factor: Callable[[], float]
    slices: TimeSlices
    counts: CommitCounts = field(default_factory=CommitCounts)
    waiting: deque[Offered] = field(default_factory=deque)
    failing_since: float | None = None
    # Gets saved operations before the log does.
    on_arriving: Callable[[Sequence[bytes]], None] = field(default=lambda datas: None, kw_only=True)
    # Only a full batch is committed before this time.
    not_before: float = field(default=-math.inf, kw_only=True)
    _saving: Sequence[Offered] = ()
    _wanted: trio.Event = field(default_factory=trio.Event)
    _room_made: trio.Event = field(default_factory=trio.Event)
    # Held while revisions are written or fetched: the log grows in one place at a time.
    _lock: trio.Lock = field(default_factory=trio.Lock)

    @property
    def is_busy(self) -> bool:
        """Whether something waits to be saved."""
        return bool(self._saving or self.waiting)

    @property
    def uncommitted_bytes(self) -> int:
        """The disk space that the waiting operations will take."""
        return sum(disk_bytes(each.entry) for each in (*self._saving, *self.waiting))

    async def offer(self, offered: Sequence[Offered]) -> None:
        """Put operations in line, in order; waits while the line is full. What is in line when it is cancelled
        stays."""
        for each in offered:
            while len(self.waiting) >= self.settings.uncommitted_max:
                await self._room_made.wait()
            self.waiting.append(each)
        self._wanted.set()

    async def save_whole(self, make: Callable[[], Sequence[Entry]]) -> list[Entry] | Refused:
        """Save a few operations in the caller's task, all or none. `make` stamps them anew after each conflict.

        Raises what `catch_up` raises. After a cancellation or `OutcomeUnknown`, the next poll finds what was saved.
        """
        async with self._lock:
            log = self.log
            while True:
                draft, rev = Draft(log.board, log.board.bytes), log.rev
                for entry in make():
                    if (refused := admit(draft, entry, self.rules)) is not None:
                        self.counts.refused += 1
                        return refused
                    draft.add(entry)
                if await self.store.append(self.room, rev, draft.entries):
                    break
                self.counts.conflicts += 1
                await self._fetch()
            self.counts.commits += 1
            self.counts.saved += len(draft.entries)
            # A room that has closed meanwhile has another log.
            if log is self.log:
                self.on_arriving([entry.data for entry in draft.entries])
                for entry in draft.entries:
                    log.append(entry)
                self.on_saved(rev + 1, True)
            return draft.entries

    async def replace_pruned(self, entries: Sequence[Entry], rev: int) -> None:
        """Put entries into the log that were pruned at `rev`. An undo since then may need them again."""
        async with self._lock:
            self.log.replace(entries)
            self.on_arriving(self.log.board.datas()[rev:])

    async def run(self) -> None:
        """Save queued offers forever. Raises `RevisionRegressed`."""
        while True:
            await self._wanted.wait()
            self._wanted = trio.Event()
            while self.waiting:
                await self._gather()
                started = trio.current_time()
                batch = [self.waiting.popleft() for _ in range(min(len(self.waiting), self._batch_max))]
                self._room_made.set()
                self._room_made = trio.Event()
                self._saving = batch
                await self._save(batch)
                self._saving = ()
                await trio.sleep_until(started + self.settings.commit_interval * self.interval_factor())

    async def _gather(self) -> None:
        """Let the rest of a burst join the batch, for at most one interval. Each commit costs a write per client."""
        if len(self.waiting) < self._batch_max and trio.current_time() < self.not_before:
            await trio.sleep_until(self.not_before)
        until = trio.current_time() + self.settings.commit_interval * self.interval_factor()
        count = 0
        while count + _BURST_OPERATIONS <= len(self.waiting) < self._batch_max and trio.current_time() < until:
            count = len(self.waiting)
            for _ in range(_SILENT_TURNS):
                await trio.lowlevel.checkpoint()

    async def catch_up(self, rev: int | None = None) -> None:
        """Fetch what others have saved, when the database is said to be at `rev`; None is unknown.

        Raises:
            ServiceUnavailable, OutcomeUnknown: the database does not answer.
            RevisionRegressed: it has less than it had.
        """
        async with self._lock:
            if rev is None or rev > self.log.rev:
                await self._fetch()
            elif rev < self.log.rev:
                # The number may be older than the log; asked again, it is not.
                await self._check_not_back()

    @property
    def _batch_max(self) -> int:
        return self.settings.commit_operations_max

    async def _save(self, batch: list[Offered]) -> None:
        """Save a batch, however often it takes."""
        has_failed = False
        while batch:
            try:
                async with self._lock:
                    if has_failed:
                        await self._fetch()
                    batch = await self._try(batch)
                self.failing_since = None
            except ServiceError as error:
                has_failed = True
                self.counts.failures += 1
                if self.failing_since is None:
                    self.failing_since = trio.current_time()
                    self.logger.warning("a commit waits for the database", room=self.room, error=str(error))
                await trio.sleep(self.settings.commit_retry)

    async def _try(self, batch: list[Offered]) -> list[Offered]:
        """Validate and save a batch; return the offers to revalidate because another writer committed first."""
        draft = Draft(self.log.board, self.log.board.bytes)
        fresh: list[Offered] = []
        answers: list[Callable[[], None]] = []
        for offered in batch:
            await self.slices.take()
            entry = offered.entry
            operation = entry.operation
            known = draft.get(operation.id) if operation.seq <= draft.versions.get(operation.site, 0) else None
            if known is not None and known.leaf == entry.leaf:
                answers.append(partial(self._known, offered))
                continue
            refused = admit(draft, entry, self.rules, offered.may_change)
            if refused is not None:
                answers.append(partial(self._refuse, offered, refused))
                continue
            draft.add(entry)
            fresh.append(offered)
        if fresh:
            rev = self.log.rev
            if not await self.store.append(self.room, rev, draft.entries):
                self.counts.conflicts += 1
                await self._fetch()
                return batch
            self.counts.commits += 1
            self.counts.saved += len(fresh)
            self.on_arriving([entry.data for entry in draft.entries])
            for entry in draft.entries:
                await self.slices.take()
                self.log.append(entry)
            self.on_saved(rev + 1, True)
        for answer in answers:
            answer()
        return []

    def _known(self, offered: Offered) -> None:
        self.counts.known += 1
        offered.known(offered.entry)

    def _refuse(self, offered: Offered, refused: Refused) -> None:
        self.counts.refused += 1
        offered.refused(offered.entry, refused)

    async def _fetch(self) -> None:
        # The room may be closed meanwhile, and has an empty log then.
        fetched, log = 0, self.log
        while datas := await self.store.operations_after(self.room, log.rev):
            first = log.rev + 1
            self.on_arriving(datas)
            for data in datas:
                await self.slices.take()
                log.append(light_entry(data))
            fetched += len(datas)
            self.on_saved(first, False)
        if not fetched:
            await self._check_not_back()

    async def _check_not_back(self) -> None:
        rev = (await self.store.revs([self.room])).get(self.room, -1)
        if rev < self.log.rev:
            raise RevisionRegressed(f"room {self.room} is at revision {rev} in the database, and was at {self.log.rev}")
