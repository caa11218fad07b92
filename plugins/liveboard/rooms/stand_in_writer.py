"""Saves stand-ins while a version 1 client is connected."""

from collections.abc import Callable

from plugins.liveboard.core.ids import STAND_IN_SITE, OpId
from plugins.liveboard.core.stand_ins import StandIns
from plugins.liveboard.rooms.old_client_writer import INTERVAL_S as INTERVAL_S
from plugins.liveboard.rooms.old_client_writer import OldClientWriter
from plugins.liveboard.storage.committer import Committer
from plugins.liveboard.time_slices import TimeSlices


class StandInWriter(OldClientWriter[StandIns]):
    """One room's."""

    def __init__(self, committer: Committer, slices: TimeSlices, is_needed: Callable[[], bool]) -> None:
        super().__init__(committer, slices, is_needed, STAND_IN_SITE, StandIns)

    def original_of(self, id: OpId) -> OpId:
        """The original mark of a stand-in, or `id` itself for any other mark."""
        if self._translation is None:
            return id
        while self._rev < self._committer.log.rev:
            self._take_next(self._translation)
        return self._translation.original_of(id)
