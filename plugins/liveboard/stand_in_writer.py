"""The task that saves stand-ins while a version 1 client is connected.

Several hosts may offer the same stand-ins at once. The database accepts one host's, and the others compute theirs
again.
"""

from collections.abc import Callable
from typing import Final

import trio

from plugins.liveboard.commits import Committer, Offered
from plugins.liveboard.core.admission import Refused
from plugins.liveboard.core.errors import Refusal
from plugins.liveboard.core.ids import STAND_IN_SITE, OpId
from plugins.liveboard.core.opset import Entry
from plugins.liveboard.core.stand_ins import StandIns
from plugins.liveboard.time_slices import TimeSlices

INTERVAL_S: Final = 0.25
"""The least time between two looks: what somebody types comes to old clients in words, not in letters."""


class StandInWriter:
    """One room's. `look` says that the board has grown, or that somebody came."""

    def __init__(self, committer: Committer, slices: TimeSlices, is_needed: Callable[[], bool]) -> None:
        self._committer = committer
        self._slices = slices
        self._is_needed = is_needed
        self._doubt = trio.Event()
        # None while there is no client of version 1.
        self._stand_ins: StandIns | None = None
        self._rev = 0
        # The last number of the server's own site that was offered, until it is saved or refused.
        self._offered = 0

    def look(self) -> None:
        """See to it soon."""
        self._doubt.set()

    def original_of(self, id: OpId) -> OpId:
        """The original mark of a stand-in, or `id` itself for any other mark."""
        if self._stand_ins is None:
            return id
        while self._rev < self._committer.log.rev:
            self._take_next(self._stand_ins)
        return self._stand_ins.original_of(id)

    async def run(self) -> None:
        """Draw for clients of version 1, for ever. Nothing is kept in memory while there is none."""
        while True:
            await self._doubt.wait()
            self._doubt = trio.Event()
            if not self._is_needed():
                self._stand_ins, self._rev = None, 0
                continue
            log = self._committer.log
            stand_ins = self._stand_ins = self._stand_ins or StandIns(self._data_of)
            while self._rev < log.rev:
                self._take_next(stand_ins)
                await self._slices.take()
            last = log.board.versions.get(STAND_IN_SITE, 0)
            if last < self._offered:
                continue
            due = stand_ins.due(last, log.board.lamport_max, self._committer.rules.floor)
            if due:
                self._offered = due[-1].operation.seq
                await self._committer.offer([Offered(entry, self._known, self._refused, None) for entry in due])
            await trio.sleep(INTERVAL_S)

    def _take_next(self, stand_ins: StandIns) -> None:
        self._rev += 1
        stand_ins.add(self._committer.log.data(self._rev))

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
