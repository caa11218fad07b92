"""Backups: the file of a snapshot, taken from a running group, from which a new group can begin."""

from pathlib import Path
from typing import Final
from zlib import crc32

import trio

from host.api import Request
from quartet_raft.core.configuration import Configuration, encode_configuration
from quartet_raft.core.messages import Snapshot
from quartet_raft.core.node import Durable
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


def restore(file: Path, folder: Path, number: int, peers: dict[int, Address], name: str = "") -> int:
    """Make the folder of a first member of a new group that begins with a backup. Blocks.

    All first members are made from the same file with the same peers. Returns the index up to which the data goes.
    Raises StorageError when the file is not whole, or the folder holds a log.
    """
    if holds_a_log(folder):
        raise StorageError(f"{folder} holds the log of a node already: delete it, or choose another folder")
    backup, crc = read_file(file)
    numbers = tuple(sorted(peers))
    configuration = encode_configuration(Configuration(numbers))
    snapshot = Snapshot(backup.index, backup.term, configuration, backup.data)
    group = group_of(numbers, f"{name}:{crc}:{backup.index}")
    others = {other: Peer(str(address)) for other, address in peers.items() if other != number}
    # The members choose the group's identity at their first start, because the same file can begin many groups.
    Directory(number, group, others, name=name or None, is_restored=True).save(folder)
    forget_founder(folder)
    storage, _ = Storage.open(folder, number, first=Durable(backup.term, 0, snapshot))
    storage.close()
    return backup.index
