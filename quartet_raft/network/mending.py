"""Lets the group refill a node that finds its folder damaged at its start."""

import tempfile
from contextlib import suppress
from pathlib import Path

import trio

from host.api import sync_folder
from quartet_raft.network.directory import FILE, Directory, load_directory
from quartet_raft.network.joining import probe_known
from quartet_raft.network.options import NodeOptions
from quartet_raft.storage import StorageDamaged, StorageFailed
from quartet_raft.storage.names import segments_in, snapshots_in


async def can_be_refilled(options: NodeOptions) -> bool:
    """Whether a majority of the folder's group runs without this node. Otherwise the folder may be the best copy."""
    saved = None
    with suppress(StorageDamaged):
        saved = await trio.to_thread.run_sync(load_directory, options.data_dir)
    directory = saved or Directory(options.id, "")
    if directory.number != options.id or directory.is_restored:
        return False
    for number, address in options.peers.items():
        directory.learn(number, str(address))
    answers = await probe_known(options, directory, list(directory.peers))
    for number, answer in answers.items():
        is_ours = answer.identity and (saved is None or answer.identity == directory.identity)
        # An empty node joins only through its `peers`, and only a group of its own name.
        can_join = number in options.peers and answer.name == options.group and options.id in answer.members
        running = [n for n in answer.members if n in answers and answers[n].identity == answer.identity]
        if is_ours and can_join and sum(n in answers[n].members for n in running) > len(answer.members) // 2:
            return True
    return False


def set_aside(folder: Path) -> Path:
    """Move the node's files into a new folder inside its own, and return that. Blocks. Raises StorageFailed."""
    try:
        aside = Path(tempfile.mkdtemp(prefix="damaged-", dir=folder))
        # The snapshot goes first, so that no crash can leave a shortened log that looks whole.
        marks = [folder / "synced", folder / "applied"]
        for paths in (snapshots_in(folder), marks, segments_in(folder), [folder / FILE]):
            for path in filter(Path.exists, paths):
                path.rename(aside / path.name)
            sync_folder(aside)
            sync_folder(folder)
    except OSError as error:
        raise StorageFailed(f"cannot move the damaged files in {folder}: {error.strerror or error}") from error
    return aside
