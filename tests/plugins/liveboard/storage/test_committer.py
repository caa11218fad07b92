"""Which offers share a commit."""

from unittest.mock import AsyncMock, Mock

import pytest
import trio

from plugins.liveboard.core.admission import Rules
from plugins.liveboard.settings import Settings
from plugins.liveboard.simulation.authors import random_board
from plugins.liveboard.storage.board_log import BoardLog
from plugins.liveboard.storage.committer import Committer, Offered
from plugins.liveboard.time_slices import TimeSlices


@pytest.mark.parametrize(("size", "turn_s", "is_one"), [(10, 0, True), (10, 0.002, False), (1, 0, False)])
async def test_burst_shares_a_commit_for_one_interval(autojump_clock, size: int, turn_s: float, is_one: bool) -> None:
    log, entries = BoardLog("room", bytes(32)), random_board(1, 200)
    committer = Committer("room", log, AsyncMock(), Settings(), Mock(), Rules(), Mock(), lambda: 1, TimeSlices())
    with trio.move_on_after(1):
        async with trio.open_nursery() as nursery:
            nursery.start_soon(committer.run)
            for at in range(0, len(entries), size):
                await committer.offer([Offered(entry, Mock(), Mock(), None) for entry in entries[at : at + size]])
                autojump_clock.jump(turn_s)
                await trio.lowlevel.checkpoint()
    assert log.board.datas() == [entry.data for entry in entries]
    assert (committer.counts.commits == 1) == is_one
