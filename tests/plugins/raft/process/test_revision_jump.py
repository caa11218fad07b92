"""No restore, recovery or import repeats a revision, however often the operator does it."""

import shutil
import time
from datetime import UTC, datetime
from pathlib import Path

import pytest

from plugins.raft.process import revision_jump
from plugins.raft.process.backup import bumped, load_store
from plugins.raft.process.backup_commands import BACKUP, IMPORT, RESTORE
from plugins.raft.process.member_commands import RECOVER
from quartet_raft.network.directory import load_directory
from quartet_raft.storage import StorageError
from tests.plugins.raft.etcd.served import served
from tests.plugins.raft.process.kit import run

ALONE = "--peers=1=127.0.0.1:0"
WITHOUT_REVISIONS = Path(__file__).parents[3] / "released" / "format_2" / "raft-store.backup"


async def write_and_back_up(folder):
    async with served(folder) as group:
        revision = await group.put("lock")
        assert await run(BACKUP, folder / "backup", "--url", group.nodes[1].http_url) == 0
    return revision


async def test_each_restore_is_above_all_before_it(tmp_path):
    revisions = [await write_and_back_up(tmp_path / "0")]
    # The third restore takes the backup of a restored store, and the fourth goes back to the first backup.
    for nth, source in enumerate("0020", start=1):
        folder = tmp_path / str(nth)
        assert await run(RESTORE, tmp_path / source / "backup", "--id=1", ALONE, "--data-dir", folder / "n1") == 0
        revisions.append(await write_and_back_up(folder))
    assert revisions == sorted(set(revisions))
    assert revisions[-1] < 2**53


@pytest.mark.parametrize("way", ["recover", "import"])
async def test_second_attempt_is_above_the_first(tmp_path, way):
    revisions = [await write_and_back_up(tmp_path / "old")]
    for folder in (tmp_path / "first", tmp_path / "second"):
        if way == "recover":
            shutil.copytree(tmp_path / "old", folder)
            assert await run(RECOVER, "--id=1", "--data-dir", folder / "n1", "--yes") == 0
        else:
            async with served(tmp_path / "old") as group:
                assert await run(IMPORT, group.nodes[1].http_url, "--data-dir", folder, ALONE) == 0
        revisions.append(await write_and_back_up(folder))
    assert revisions == sorted(set(revisions))


async def test_several_members_get_a_proposal_and_need_it(tmp_path, capsys):
    await write_and_back_up(tmp_path / "old")
    command = (RESTORE, tmp_path / "old" / "backup", "--peers=1=127.0.0.1:7101,2=127.0.0.1:7102")
    proposals = []
    for _ in range(2):
        assert await run(*command, "--id=1", "--data-dir", tmp_path / "n1") == 2
        proposals.append(capsys.readouterr().err.splitlines()[-1].split())
    assert not (tmp_path / "n1").exists()
    assert int(proposals[0][1]) < int(proposals[1][1])
    for number in (1, 2):
        assert await run(*command, f"--id={number}", "--data-dir", tmp_path / f"n{number}", *proposals[1]) == 0
    assert load_directory(tmp_path / "n1").group == load_directory(tmp_path / "n2").group


def test_store_that_is_ahead_of_the_clock_jumps_further_each_time():
    first = revision_jump.jump_to_clock(10**17)
    assert 0 < first <= revision_jump.jump_to_clock(10**17)


def test_clock_that_was_never_set_is_refused(monkeypatch):
    monkeypatch.setattr(revision_jump, "_EPOCH", datetime(2200, 1, 1, tzinfo=UTC))
    with pytest.raises(StorageError, match="set it, or give --bump-revision"):
        revision_jump.jump_to_clock(5)


async def test_backup_from_before_revisions_jumps_too(tmp_path):
    revisions = []
    for folder in (tmp_path / "first", tmp_path / "second"):
        assert await run(RESTORE, WITHOUT_REVISIONS, "--id=1", ALONE, "--data-dir", folder / "n1") == 0
        revisions.append(await write_and_back_up(folder))
    assert revisions[0] < revisions[1]


def test_lifetime_from_before_revisions_still_ends_by_the_wall_clock():
    sessions, store = load_store(None)
    bumped(sessions, store, revision_jump.jump_to_clock(0), 1, b"")
    assert abs(store.timers.clock_ms / 1000 - time.time()) < 60
