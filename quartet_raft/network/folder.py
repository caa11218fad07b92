"""Opens a node's folder: its log and its directory, whichever version or command made them."""

from contextlib import suppress

from host.api import HostError
from quartet_raft.core.configuration import Configuration, decode_configuration
from quartet_raft.core.messages import CONFIGURATION
from quartet_raft.core.node import Durable
from quartet_raft.network.directory import Directory, forget_founder, group_of, load_directory, numbers_in
from quartet_raft.network.options import NodeOptions
from quartet_raft.storage import Storage, StorageDamaged, StorageError


class NotThisGroup(HostError):
    """The node cannot take part in the group that it was started for."""


class NodeRemoved(NotThisGroup):
    """The group has removed this node, so another start on its folder cannot help."""


def configuration_of(durable: Durable) -> Configuration:
    """The newest configuration on a disk."""
    for entry in reversed(durable.entries):
        if entry.kind == CONFIGURATION:
            return decode_configuration(entry.data)
    return decode_configuration(durable.snapshot.configuration) if durable.snapshot is not None else Configuration(())


def refuse_unfinished(options: NodeOptions) -> None:
    """Raise StorageError if a folder without data was meant to hold a backup. Blocks."""
    with suppress(StorageDamaged):
        if (saved := load_directory(options.data_dir)) and saved.is_restored:
            raise StorageError(f"{options.data_dir} holds an unfinished restore or import: delete it, and repeat that")


def open_folder(options: NodeOptions, begun: Directory | None) -> tuple[Storage, Durable, Directory]:
    """Open the folder, which `joining.begin` has decided about when it holds no log. Blocks.

    Raises StorageError; NotThisGroup when the folder's group has another name.
    """
    first = Durable.empty()
    if begun is not None:
        begun.save(options.data_dir)
        if begun.member == options.id:
            first = Durable.first(Configuration(tuple(sorted(options.peers))))
    storage, durable = Storage.open(options.data_dir, options.id, first=first)
    try:
        if not configuration_of(durable).voters:
            refuse_unfinished(options)
        numbers = numbers_in(configuration_of(durable)) or tuple(options.peers)
        # A folder of the first release has no directory, and its members could not change.
        directory = begun or load_directory(options.data_dir) or Directory(options.id, group_of(numbers, options.group))
        directory.name = _name_of(directory, numbers, options)
        if directory.is_restored and set(options.peers) != set(numbers):
            listed = ", ".join(map(str, numbers))
            raise NotThisGroup(f"{options.data_dir} was restored for the nodes {listed}: give the same in --peers")
        for number in numbers_in(configuration_of(durable)):
            if begun is None and number != options.id and number in options.peers:
                directory.suggest(number, str(options.peers[number]))
        directory.save(options.data_dir)
        if directory.identity:
            forget_founder(options.data_dir)
    except BaseException:
        storage.close()
        raise
    return storage, durable, directory


def _name_of(directory: Directory, numbers: tuple[int, ...], options: NodeOptions) -> str | None:
    """The name of a folder's group. A node that is given no name keeps the folder's."""
    given = options.group
    proven = next((name for name in (given, "") if directory.own_group.origin == group_of(numbers, name)), None)
    name = proven if proven is not None else directory.name
    if name is None:
        return given or None
    if given and given != name:
        holds = f"the group {name!r}" if name else "a group without a name"
        raise NotThisGroup(
            f"{options.data_dir} holds a node of {holds}, not of {given!r}: check --group and --data-dir"
        )
    return name
