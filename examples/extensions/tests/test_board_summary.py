"""The simulated model repeats its prompt, so a summary shows which notes the bot has sent."""

from pathlib import Path

import pytest
import trio

from host.testing import running_host
from plugins.liveboard.extension import Board, Boards

PLUGINS = {
    "liveboard": {},
    "gateway": {"use_postgres": False, "providers_from_environment": False},
    "board_summary": {"file": str(Path(__file__).parents[1] / "board_summary.py"), "pause": 0.01, "calls_per_day": 2},
}


async def wait_for_summary(board: Board, text: str) -> str:
    """The id of the bot's only note, once it has this text."""
    with trio.fail_after(60):
        while True:
            theirs = [each for each in await board.read() if not each.is_own]
            if [each.text for each in theirs] == [text]:
                return theirs[0].id
            await board.changes()


@pytest.mark.trio
async def test_bot_pays_only_for_changed_notes(postgres_url: str, redis_url: str, tmp_path: Path) -> None:
    async with running_host(PLUGINS, postgres_url=postgres_url, redis_url=redis_url, data_dir=tmp_path) as host:
        with host.borrow("liveboard", Boards) as boards:
            async with boards.open("retro", author="Ann", create=True) as board:
                note = await board.add("note", text="More tea")
                summary = await wait_for_summary(board, "More tea")
                await board.change(note, x=300)
                await board.remove(summary)
                await wait_for_summary(board, "More tea")
                # Any other call by now would have used up `calls_per_day`.
                await board.change(note, text="Less tea")
                await wait_for_summary(board, "Less tea")
