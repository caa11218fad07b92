"""Deleting a large snapshot takes nothing from those who still use it."""

import os
import threading

import pytest

from quartet_raft.storage import Files
from quartet_raft.storage.snapshot_files import PART_BYTES, SnapshotWriter, path_of, read_file, remove_others

DATA = b"abc" * PART_BYTES


def write(folder):
    writer = SnapshotWriter(folder, 1, 1, b"", Files())
    writer.write(DATA)
    return writer.finish()


@pytest.fixture
def wait_until_freed():
    before = set(threading.enumerate())

    def wait(timeout_s=60):
        for thread in set(threading.enumerate()) - before:
            thread.join(timeout_s)

    return wait


def test_a_deleted_snapshot_shrinks_only_after_its_last_reader(tmp_path, wait_until_freed):
    snapshot = write(tmp_path)
    with path_of(tmp_path, 1, 1).open("rb") as file:
        remove_others(tmp_path, None)
        wait_until_freed(0.3)
        assert list(tmp_path.iterdir()) == []
        assert snapshot.data[:] == DATA
        del snapshot
        wait_until_freed()
        assert os.fstat(file.fileno()).st_size <= PART_BYTES


def test_a_hard_link_to_a_deleted_snapshot_stays_whole(tmp_path, wait_until_freed):
    write(tmp_path)
    (tmp_path / "kept").hardlink_to(path_of(tmp_path, 1, 1))
    remove_others(tmp_path, None)
    wait_until_freed()
    assert read_file(tmp_path / "kept")[0].data[:] == DATA
