"""Recovers from the loss of a majority: one node's data becomes a new group."""

import re
from contextlib import suppress
from pathlib import Path

from plugins.raft.process.backup import bumped, load_store
from plugins.raft.process.revision_jump import jump_to_clock
from quartet_raft.core.configuration import Configuration, encode_configuration
from quartet_raft.core.effects import Persist
from quartet_raft.core.messages import CONFIGURATION, Entry
from quartet_raft.core.node import Durable
from quartet_raft.network.directory import Directory, group_of, holds_a_log, load_directory, new_id
from quartet_raft.storage import Storage, StorageDamaged, StorageError


def recover_alone(folder: Path, number: int, group: str, bump: int | None = None) -> int:
    """Append a configuration in which the node is alone, and give it a new group's id. Blocks.

    All of its log then counts as committed: entries that the lost majority had not committed, too. The members that are
    left behind belong to the old group, and are refused until they lost their folders. Returns the last index.
    An id has 16 to 64 hex digits; any other `group` is hashed. The group's identity is random in either case.
    A store with revisions jumps ahead by `bump`, or else to the clock. The log of any other state machine stays.

    Raises StorageError when the folder holds no log, is in use or is damaged.
    """
    if not holds_a_log(folder):
        raise StorageError(f"{folder} holds no log of a node")
    storage, durable = Storage.open(folder, number, first=Durable.empty())
    try:
        try:
            known = load_directory(folder)
        except StorageDamaged:
            known = None  # The file is written anew, and the log has all the data.
        member = known.member if known is not None else number
        snapshot = durable.snapshot.index if durable.snapshot is not None else 0
        last = durable.entries[-1].index if durable.entries else snapshot
        term = durable.term + 1
        alone = Entry(last + 1, term, CONFIGURATION, encode_configuration(Configuration((member,))))
        persist, last = Persist(1, term, 0, 0, False, None, (alone,)), last + 1
        with suppress(ValueError):
            sessions, store = load_store(durable.snapshot, durable.entries)
            if bump != 0 and store.revision:
                ahead = bumped(sessions, store, bump or jump_to_clock(store.revision), term, alone.data)
                persist, last = Persist(1, term, 0, ahead.index, True, ahead, ()), ahead.index
        # The identity changes first. After a crash in between, the node must not lead the old group alone.
        name = known.name if known is not None else None
        group_id = group if re.fullmatch("[0-9a-f]{16,64}", group) else group_of((number,), group)
        Directory(member, group_id, identity=new_id(), name=name).save(folder)
        storage.write(storage.prepare([persist]))
    finally:
        storage.close()
    return last
