"""Lets the group refill a node that finds its folder damaged at its start."""

import tempfile
from collections.abc import Iterable
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from typing import NamedTuple

import trio

from host.api import sync_folder
from quartet_raft.core.configuration import number_of
from quartet_raft.network.directory import FILE, Directory, load_directory, parse_address
from quartet_raft.network.handshake import Greeting, Welcome
from quartet_raft.network.joining import contacts_of_callers, has_own_address
from quartet_raft.network.options import NodeOptions
from quartet_raft.network.probing import Survey, contacts_in, contacts_of, others
from quartet_raft.storage import StorageDamaged, StorageFailed
from quartet_raft.storage.names import segments_in, snapshots_in


class Refill(NamedTuple):
    """What the other members can do for a node with a damaged folder."""

    options: NodeOptions | None = None
    """The options with which the node joins again. None if the folder may be the best copy, or its group is unknown."""
    is_group_running: bool = False
    """Whether a group has answered that has a leader, or a majority to elect one."""


async def find_refill(options: NodeOptions, callers: Iterable[Greeting] = ()) -> Refill:
    """Find out whether a majority of the folder's group runs without this node."""
    saved = None
    with suppress(StorageDamaged):
        saved = await trio.to_thread.run_sync(load_directory, options.data_dir)
    directory = saved or Directory(options.id, "")
    if directory.number != options.id or directory.is_restored:
        return Refill()
    survey = Survey(options)
    contacts = contacts_in(directory) + contacts_of(options.peers) + contacts_of_callers(options, callers)
    await survey.ask(others(options, contacts))
    is_running = False
    for group in survey.groups():
        if not group.identity or (saved is not None and group.identity != saved.identity):
            continue
        await survey.follow(group)
        answers = survey.answers_of(group)
        told = survey.list_of(group)
        has_majority = _has_majority(options.id, answers)
        is_running |= has_majority or any(answer.has_leader for answer in answers)
        name = answers[0].name or ""
        # Without the folder's identity, only the name and this node's address show that the group is the right one.
        is_ours = options.group in (name, "") if saved else options.group == name and has_own_address(options, told)
        if is_ours and has_majority:
            peers = {number: parse_address(peer.address) for number, peer in told.peers.items()}
            peers[options.id] = options.peers[options.id]
            return Refill(replace(options, peers=peers, joins=True, group=name), is_running)
    return Refill(None, is_running)


def _has_majority(own: int, answers: list[Welcome]) -> bool:
    """Whether one of these nodes counts `own` as a member, and a majority of its members are among these nodes."""
    running = {number_of(answer.member) for answer in answers if number_of(answer.member) in answer.members}
    lists = [answer.members for answer in answers if own in answer.members]
    return any(len(running.intersection(members)) > len(members) // 2 for members in lists)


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
