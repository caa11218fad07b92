"""The task that saves the server's own operations while a client of an older version is connected.

Several hosts may offer the same operations at once. The database accepts one host's, and the others compute theirs
again.
"""

from collections.abc import Callable
from typing import Final, Generic, Protocol, TypeVar

import trio

from plugins.liveboard.core.admission import Refused
from plugins.liveboard.core.errors import Refusal
from plugins.liveboard.core.ids import STAND_IN_SITE, OpId
from plugins.liveboard.core.opset import Entry
from plugins.liveboard.core.stand_ins import StandIns
from plugins.liveboard.storage.committer import Committer, Offered
from plugins.liveboard.time_slices import TimeSlices

INTERVAL_S: Final = 0.25
"""The least time between two comparisons, so that old clients get typed text in words, not in letters."""


class Translation(Protocol):
    """Compares the board with an older client's view of it: `StandIns` or `OldMoves`."""

    def add(self, data: bytes) -> None: ...

    def due(self, seq: int, lamport_max: int, floor: int) -> list[Entry]: ...


T = TypeVar("T", bound=Translation)


class OldClientWriter(Generic[T]):
    """Writes for one server site of one room. `look` says that the board has grown, or that somebody came."""

    def __init__(
        self,
        committer: Committer,
        slices: TimeSlices,
        is_needed: Callable[[], bool],
        site: bytes,
        make: Callable[[Callable[[OpId], bytes | None]], T],
    ) -> None:
        self._committer = committer
        self._slices = slices
        self._is_needed = is_needed
        self._site = site
        self._make = make
        self._changed = trio.Event()
        # None while no client needs it.
        self._translation: T | None = None
        self._rev = 0
        # The last number of the site that was offered, until it is saved or refused.
        self._offered = 0

    def look(self) -> None:
        """Have the task compare the board with the old clients' view soon."""
        self._changed.set()

    async def run(self) -> None:
        """Write for older clients, for ever. Nothing is kept in memory while there is none."""
        while True:
            await self._changed.wait()
            self._changed = trio.Event()
            if not self._is_needed():
                self._translation, self._rev = None, 0
                continue
            log = self._committer.log
            translation = self._translation = self._translation or self._make(self._data_of)
            while self._rev < log.rev:
                self._take_next(translation)
                await self._slices.take()
            last = log.board.versions.get(self._site, 0)
            if last < self._offered:
                continue
            due = translation.due(last, log.board.lamport_max, self._committer.rules.floor)
            if due:
                self._offered = due[-1].operation.seq
                await self._committer.offer([Offered(entry, self._known, self._refused, None) for entry in due])
            await trio.sleep(INTERVAL_S)

    def _take_next(self, translation: T) -> None:
        self._rev += 1
        translation.add(self._committer.log.data(self._rev))

    def _data_of(self, id: OpId) -> bytes | None:
        entry = self._committer.log.board.get(id)
        return None if entry is None else entry.data

    def _known(self, entry: Entry) -> None:
        self.look()

    def _refused(self, entry: Entry, refused: Refused) -> None:
        self._offered = 0
        # On a full board it would be refused again.
        if refused.reason is not Refusal.BOARD_FULL:
            self.look()


class StandInWriter(OldClientWriter[StandIns]):
    """Saves a room's stand-ins while a version 1 client is connected."""

    def __init__(self, committer: Committer, slices: TimeSlices, is_needed: Callable[[], bool]) -> None:
        super().__init__(committer, slices, is_needed, STAND_IN_SITE, StandIns)

    def original_of(self, id: OpId) -> OpId:
        """The original mark of a stand-in, or `id` itself for any other mark."""
        if self._translation is None:
            return id
        while self._rev < self._committer.log.rev:
            self._take_next(self._translation)
        return self._translation.original_of(id)
