"""One thread writes the node's own snapshot while another writes batches, which install and delete snapshots."""

from pathlib import Path

from quartet_raft.core.effects import Persist
from quartet_raft.core.messages import Snapshot
from quartet_raft.core.node import Durable
from quartet_raft.storage import Storage
from quartet_raft.storage.files import Files

EMPTY = Durable(0, 0, None, ())


def install(storage: Storage, snapshot: Snapshot) -> None:
    storage.write(storage.prepare([Persist(snapshot.index, 1, 0, snapshot.index, True, snapshot, ())]))


def take(storage: Storage, index: int) -> Snapshot:
    writer = storage.begin_snapshot(index, 1, b"")
    storage.write_snapshot_part(writer, [b"state"])
    return storage.finish_snapshot(writer)


def reopened(storage: Storage) -> tuple[int, bytes]:
    storage.close()
    again, durable = Storage.open(storage.folder, 1, first=EMPTY)
    again.close()
    return durable.snapshot.index, durable.snapshot.data[:]


def test_snapshot_survives_a_batch_that_installs_the_previous_one(tmp_path: Path) -> None:
    storage, _ = Storage.open(tmp_path, 1, first=EMPTY)
    previous, newest = take(storage, 5), take(storage, 10)
    install(storage, previous)
    install(storage, newest)
    assert reopened(storage) == (10, b"state")


def test_snapshot_is_finished_although_a_batch_deletes_it_at_once(tmp_path: Path) -> None:
    pending: list[Snapshot] = []

    class Interleaving(Files):
        def sync_folder(self, folder: Path) -> None:
            super().sync_folder(folder)
            if pending:
                install(storage, pending.pop())

    storage, _ = Storage.open(tmp_path, 1, first=EMPTY, files=Interleaving())
    pending.append(Snapshot(20, 1, b"", b"the leader's"))
    assert take(storage, 10).data[:] == b"state"
    assert reopened(storage) == (20, b"the leader's")


def test_own_and_received_snapshot_of_one_index_share_no_file(tmp_path: Path) -> None:
    storage, _ = Storage.open(tmp_path, 1, first=EMPTY)
    writer = storage.begin_snapshot(10, 1, b"")
    install(storage, Snapshot(10, 1, b"", b"state"))
    storage.write_snapshot_part(writer, [b"state"])
    assert storage.finish_snapshot(writer).data[:] == b"state"
    assert reopened(storage) == (10, b"state")
