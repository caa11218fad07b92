"""Backups: the file of a snapshot, taken from a running group, from which a new group can begin."""

from pathlib import Path
from typing import Final
from zlib import crc32

import trio

from host.api import Request
from quartet_raft.core.configuration import Configuration, encode_configuration
from quartet_raft.core.messages import Entry, Snapshot
from quartet_raft.core.node import Durable
from quartet_raft.core.sessions import Sessions
from quartet_raft.core.store import Store
from quartet_raft.core.store.history import BUMP
from quartet_raft.network.directory import Address, Directory, Peer, forget_founder, group_of, holds_a_log
from quartet_raft.snapshot_task import Frozen
from quartet_raft.storage import Storage, StorageError
from quartet_raft.storage.snapshot_files import encode_crc, encode_head, read_file

PART_BYTES: Final = 256 * 1024


async def send_backup(request: Request, frozen: Frozen) -> None:
    """Send the backup file as the response while the store keeps running."""
    headers = [(b"content-type", b"application/octet-stream")]
    await request.send({"type": "http.response.start", "status": 200, "headers": headers})
    part = encode_head(frozen.index, frozen.term, frozen.configuration)
    crc = crc32(part)
    for more in frozen.parts:
        if len(part) >= PART_BYTES:
            await request.send({"type": "http.response.body", "body": part, "more_body": True})
            part = b""
        else:
            await trio.lowlevel.checkpoint()
        crc = crc32(more, crc)
        part += more
    await request.send({"type": "http.response.body", "body": part + encode_crc(crc)})


def load_store(snapshot: Snapshot | None, entries: tuple[Entry, ...] = ()) -> tuple[Sessions, Store]:
    """The store after a snapshot and further entries. Raises ValueError if the snapshot is no store's."""
    store = Store()
    sessions = Sessions(store)
    store.index = lambda: sessions.applied_index
    sessions.restore(snapshot.data[:] if snapshot else b"")
    for entry in entries:
        sessions.apply(entry)
    return sessions, store


def bumped(sessions: Sessions, store: Store, bump: int, term: int, configuration: bytes) -> Snapshot:
    """The snapshot with which a store goes on after it lost writes that clients may remember.

    No revision, log index or session number comes twice, and every watch must list the keys again. etcd's
    `--bump-revision` and `--mark-compacted` do the same. Leases begin anew, because their renewals may be lost.
    """
    sessions.applied_index += bump
    if store.is_upgraded:
        store.revision += bump
        store.history.clear(store.revision, sessions.applied_index)
        for owner in list(store.timers.owners(b"")):
            if (timer := store.timers.get(owner)) and (ttl_ms := timer[0]):
                store.timers.renew(owner, ttl_ms)
    return Snapshot(sessions.applied_index, term, configuration, sessions.snapshot())


def restore(file: Path, folder: Path, number: int, peers: dict[int, Address], name: str = "", bump: int = BUMP) -> int:
    """Make the folder of a first member of a new group that begins with a backup. Blocks.

    All first members are made with the same file, peers and `bump`. Returns the index up to which the data goes.
    Raises StorageError when the file is not whole, or the folder holds a log.
    """
    if holds_a_log(folder):
        raise StorageError(f"{folder} holds the log of a node already: delete it, or choose another folder")
    backup, crc = read_file(file)
    numbers = tuple(sorted(peers))
    configuration = encode_configuration(Configuration(numbers))
    snapshot = Snapshot(backup.index, backup.term, configuration, backup.data)
    if bump:
        try:
            snapshot = bumped(*load_store(backup), bump, backup.term, configuration)
        except ValueError as error:
            raise StorageError(f"{file} holds no store ({error}): restore it with --bump-revision 0") from None
    group = group_of(numbers, f"{name}:{crc}:{snapshot.index}")
    others = {other: Peer(str(address)) for other, address in peers.items() if other != number}
    # The members choose the group's identity at their first start, because the same file can begin many groups.
    Directory(number, group, others, name=name or None, is_restored=True).save(folder)
    forget_founder(folder)
    storage, _ = Storage.open(folder, number, first=Durable(backup.term, 0, snapshot))
    storage.close()
    return backup.index
