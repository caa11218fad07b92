"""Backups: the file of a snapshot, taken from a running group, from which a new group can begin."""

import hashlib
import os
import struct
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Final
from zlib import crc32

import trio

from host.api import Request
from plugins.raft.process.revision_jump import jump_to_clock, time_of_jump_ms
from plugins.raft.receipts import ReceiptSessions
from quartet_raft.core.configuration import Configuration, encode_configuration
from quartet_raft.core.messages import Entry, Snapshot
from quartet_raft.core.node import Durable
from quartet_raft.core.sessions import Sessions
from quartet_raft.core.store import Store
from quartet_raft.machine import MachineError
from quartet_raft.network.directory import Address, Directory, Peer, forget_founder, group_of, holds_a_log
from quartet_raft.snapshot_task import Frozen, restore_machine
from quartet_raft.storage import Storage, StorageDamaged, StorageError
from quartet_raft.storage.parts import Parts
from quartet_raft.storage.snapshot_files import encode_crc, encode_head, read_file

PART_BYTES: Final = 256 * 1024
_SEAL: Final = struct.Struct("<8sQ")
"""`_SEAL_MAGIC` and the length of the backup, after its padding and before the SHA-256 of all that."""
_SEAL_MAGIC: Final = b"QRAFTEND"
_SECTOR_BYTES: Final = 512
_DIGEST_BYTES: Final = 32
_BOLT_MAGIC: Final = b"\xed\xda\x0c\xed"
"""Bytes 16 to 19 of etcd's database, and so of its snapshots."""


async def send_backup(request: Request, frozen: Frozen) -> None:
    """Send the backup file as the response while the store keeps running."""
    headers = [(b"content-type", b"application/octet-stream")]
    await request.send({"type": "http.response.start", "status": 200, "headers": headers})
    for part in backup_parts(frozen):
        await request.send({"type": "http.response.body", "body": part, "more_body": True})
        await trio.lowlevel.checkpoint()
    await request.send({"type": "http.response.body", "body": b""})


def backup_parts(frozen: Frozen) -> Iterator[bytes]:
    """The backup file, in parts of at most `PART_BYTES`."""
    yield (head := encode_head(frozen.index, frozen.term, frozen.configuration))
    crc = crc32(head)
    for part in frozen.parts:
        crc = crc32(part, crc)
        yield from (part[at : at + PART_BYTES] for at in range(0, len(part), PART_BYTES))
    yield encode_crc(crc)


def sealed(parts: Iterable[bytes]) -> Iterator[bytes]:
    """A backup as `etcdctl snapshot save` accepts it: whole sectors, then their SHA-256."""
    digest, size = hashlib.sha256(), 0
    for part in parts:
        digest.update(part)
        size += len(part)
        yield part
    digest.update(seal := bytes(-(size + _SEAL.size) % _SECTOR_BYTES) + _SEAL.pack(_SEAL_MAGIC, size))
    yield from (seal, digest.digest())


def _read_backup(file: Path) -> tuple[Snapshot, int]:
    """Like `read_file`, for a sealed backup too. Raises StorageError, OSError."""
    with file.open("rb") as opened:
        if opened.read(20)[16:] == _BOLT_MAGIC:
            raise StorageError(f"{file} is a snapshot of etcd: start an etcd on it, then use `quartet raft import`")
        opened.seek(end := max(0, opened.seek(0, os.SEEK_END) - _SEAL.size - _DIGEST_BYTES))
        magic, size = _SEAL.unpack(opened.read(_SEAL.size).ljust(_SEAL.size))
    return read_file(file, min(size, end) if magic == _SEAL_MAGIC else 0)


def load_store(snapshot: Snapshot | None, entries: tuple[Entry, ...] = ()) -> tuple[Sessions, Store]:
    """The store after a snapshot and further entries. Raises ValueError if the snapshot is no store's."""
    store = Store()
    sessions = ReceiptSessions(store)
    store.index = lambda: sessions.applied_index
    try:
        restore_machine(sessions, snapshot or Snapshot(0, 0, b"", b""))
        for entry in entries:
            sessions.apply(entry)
    except MachineError as error:
        raise ValueError(str(error.__cause__ or error)) from error
    return sessions, store


def bumped(sessions: Sessions, store: Store, bump: int, term: int, configuration: bytes) -> Snapshot:
    """The snapshot with which a store goes on after it lost writes that clients may remember.

    No revision, log index or session number comes twice, and every watch must list the keys again. etcd's
    `--bump-revision` and `--mark-compacted` do the same. Leases begin anew, because their renewals may be lost.
    """
    assert bump > 0, "the empty history would claim to hold the events of the last revision"
    sessions.applied_index += bump
    # A store from before revisions would count from 1 after each restore. All members must take the same time for now.
    if not store.revision and (now_ms := time_of_jump_ms(bump)):
        store.upgrade(now_ms)
    if store.revision:
        store.revision += bump
        store.history.clear(store.revision, sessions.applied_index)
        for owner in list(store.timers.owners(b"")):
            if (timer := store.timers.get(owner)) and (ttl_ms := timer[0]):
                store.timers.renew(owner, ttl_ms)
    return Snapshot(sessions.applied_index, term, configuration, Parts(sessions.freeze()))


class BumpNeeded(Exception):
    """The members of a group must agree on the jump, so none can choose it alone. `proposal` is a safe one."""

    def __init__(self, proposal: int) -> None:
        self.proposal = proposal


def restore(
    file: Path, folder: Path, number: int, peers: dict[int, Address], name: str = "", bump: int | None = None
) -> int:
    """Make the folder of a first member of a new group that begins with a backup. Blocks.

    All first members are made with the same file, peers and `bump`. Without a `bump`, an only member jumps to the
    clock. Returns the index up to which the data goes.

    Raises:
        StorageError: the file is not whole, or the folder holds a log.
        BumpNeeded: there are several members, and no `bump`.
    """
    require_no_log(folder)
    try:
        backup, crc = _read_backup(file)
    except OSError as error:
        raise StorageDamaged(f"{file} cannot be read: {error}") from None
    configuration = encode_configuration(Configuration(tuple(sorted(peers))))
    snapshot = Snapshot(backup.index, backup.term, configuration, backup.data)
    if bump != 0:
        try:
            sessions, store = load_store(backup)
        except ValueError as error:
            raise StorageError(f"{file} holds no store ({error}): restore it with --bump-revision 0") from None
        jump = bump or jump_to_clock(store.revision)
        if bump is None and len(peers) > 1:
            raise BumpNeeded(jump)
        snapshot = bumped(sessions, store, jump, backup.term, configuration)
    make_folder(folder, number, peers, name, snapshot, crc)
    return backup.index


def require_no_log(folder: Path) -> None:
    """Raise StorageError if a folder belongs to a node."""
    if holds_a_log(folder):
        raise StorageError(f"{folder} holds the log of a node already: rename it, or choose another folder")


def make_folder(folder: Path, number: int, peers: dict[int, Address], name: str, snapshot: Snapshot, crc: int) -> None:
    """Make a first member's folder. Only folders with the same `crc` form a group. Raises StorageError."""
    group = group_of(tuple(sorted(peers)), f"{name}:{crc}:{snapshot.index}")
    others = {other: Peer(str(address)) for other, address in peers.items() if other != number}
    # The members choose the group's identity at their first start, because the same file can begin many groups.
    Directory(number, group, others, name=name or None, is_restored=True).save(folder)
    forget_founder(folder)
    storage, _ = Storage.open(folder, number, first=Durable(snapshot.term, 0, snapshot))
    storage.close()
