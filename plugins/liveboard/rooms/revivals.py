"""Brings deleted marks back at an editor's wish. `core.taking_back` says how."""

import hmac
from collections.abc import Awaitable, Callable, Sequence, Set
from contextlib import suppress
from dataclasses import dataclass
from typing import Final

import trio

from host.api import HttpProblem
from plugins.liveboard.core import operations as o
from plugins.liveboard.core.admission import Refused
from plugins.liveboard.core.codec import KINDS, decode_operation, encode_operation
from plugins.liveboard.core.opset import Entry, entry_of
from plugins.liveboard.core.spent import MARK_KINDS
from plugins.liveboard.core.taking_back import Planned, removals_in, taking_back
from plugins.liveboard.rooms.registry import Rooms
from plugins.liveboard.rooms.room import Room
from plugins.liveboard.storage.committer import RevisionRegressed, disk_bytes
from plugins.liveboard.storage.quotas import WHY_FULL

ATTEMPTS_MAX: Final = 10
KEEPER_PREFIX: Final = b"keep"
"""By this, pages tell the keeper's erasures from people's."""
_CHANGE_KINDS: Final = frozenset(KINDS[kind] for kind in o.CHANGES if kind is not o.Erase)


@dataclass(frozen=True, slots=True)
class Revival:
    """At revision `rev` the wanted marks are back, apart from those that are named here."""

    rev: int
    purged: Set[o.OpId]
    """They were erased for good, as by Delete history."""
    dropped: Set[o.OpId]
    """The board and its archive do not have them."""
    unshared: Set[o.OpId]
    """A client has deleted them that does not share its site, so only that client can undo it."""
    withheld: Set[o.OpId] = frozenset()
    """The board's owner has deleted them, and the asker may edit only their own marks."""


class _Outdated(Exception):
    """An undo, another revival or Delete history was saved after the plan was made."""


async def revive(
    rooms: Rooms,
    open_room: Callable[[], Awaitable[Room]],
    marks: Set[o.OpId],
    changes: Set[o.OpId],
    visitor: str,
    own_sites: Set[bytes] | None = None,
) -> Revival:
    """Save all operations that bring the marks back, or none. Asking again saves nothing more.

    `own_sites` are the sites of an asker who may edit only their own marks, and None for anybody else.
    Raises `HttpProblem`, and `ServiceError` if the database does not answer.
    """
    for _ in range(ATTEMPTS_MAX):
        # A room closes and opens again when somebody else brings marks back from the archive.
        room = await open_room()
        with suppress(_Outdated, RevisionRegressed):
            await room.committer.catch_up()
            return await _try(rooms, room, marks, changes, visitor, own_sites)
    raise HttpProblem(409, "the board kept changing; try again")


async def _try(
    rooms: Rooms, room: Room, marks: Set[o.OpId], changes: Set[o.OpId], visitor: str, own_sites: Set[bytes] | None
) -> Revival:
    log = room.log
    datas = log.board.datas()
    keeper = (KEEPER_PREFIX + hmac.digest(room.row.secret, b"keeper", "sha256"))[: o.SITE_BYTES]
    kinds = await _kinds_of(room, marks | changes)
    removals = await trio.to_thread.run_sync(removals_in, datas)
    sites = await trio.to_thread.run_sync(lambda: {mark: removals.sites_removing(mark) for mark in marks})
    shared = await rooms.store.history.shared_sites(room.id) | {keeper}
    editors = await rooms.store.history.editors_sites(room.id) | (own_sites or set())

    purged = {mark for mark in marks if log.final_site in sites[mark]}
    deleted_by_owner = {mark for mark in marks - purged if not sites[mark] <= editors}
    withheld = set() if own_sites is None else deleted_by_owner
    allowed = marks - purged - withheld
    dropped = {mark for mark in allowed if kinds.get(mark) not in MARK_KINDS}
    unshared = {mark for mark in allowed - dropped if not sites[mark] <= shared}
    wanted = allowed - dropped - unshared
    undone = set()
    for id in changes:
        await room.committer.slices.take()
        if kinds.get(id) in _CHANGE_KINDS and _changes_only(room, id, marks):
            undone.add(id)
    plan = await trio.to_thread.run_sync(taking_back, removals, wanted, undone, keeper)

    def stamp() -> list[Entry]:
        if room.is_closed or any(_outdates(data, log.final_site) for data in log.board.datas()[len(datas) :]):
            raise _Outdated
        return _stamped(room, plan)

    entries = stamp()
    if entries:
        continues_deletion = any(planned.site == keeper for planned in plan)
        of_owner = continues_deletion and bool(wanted & deleted_by_owner)
        await rooms.store.history.add_keeper(room.id, keeper, of_owner=of_owner)
        size = await _take_space(rooms, room, entries, visitor)
        try:
            if isinstance(await room.committer.save_whole(stamp), Refused):
                raise HttpProblem(413, "the board is full (operations_max, board_bytes_max or sites_max)")
        except _Outdated, HttpProblem:
            rooms.storage.refund(room.row, visitor, size)
            raise
    return Revival(log.rev, purged, dropped, unshared, withheld)


def _outdates(data: bytes, final_site: bytes) -> bool:
    return data[0] == KINDS[o.Visibility] or data[1 : 1 + o.SITE_BYTES] == final_site


def _changes_only(room: Room, id: o.OpId, marks: Set[o.OpId]) -> bool:
    """Whether an operation changes no other marks that could show. All targets of a pruned one are pruned too."""
    entry = room.log.board.get(id)
    if entry is None:
        return False
    body = decode_operation(entry.data, with_points=False).body
    if isinstance(body, o.CHANGES):
        return bool(body.targets) and marks >= set(body.targets)
    return isinstance(body, o.Pruned)


async def _kinds_of(room: Room, ids: Set[o.OpId]) -> dict[o.OpId, int | None]:
    """The kinds of these operations, from the archive for pruned ones. Another host may have pruned more."""
    board = room.log.board
    kinds: dict[o.OpId, int | None] = {}
    for id in ids:
        await room.committer.slices.take()
        if rev := board.rev_of(id):
            kinds[id] = board.data(rev)[0]
    return kinds | await room.committer.store.history.archived_kinds(room.id, list(kinds))


async def _take_space(rooms: Rooms, room: Room, entries: Sequence[Entry], visitor: str) -> int:
    if not rooms.memory.grow(len(entries), sum(len(entry.data) for entry in entries), visitor):
        raise HttpProblem(413, "the open boards take all their memory (memory_bytes_max)")
    size = sum(map(disk_bytes, entries))
    full = await rooms.storage.take(room.row, visitor, size)
    if full is not None:
        raise HttpProblem(413, WHY_FULL[full])
    return size


def _stamped(room: Room, plan: Sequence[Planned]) -> list[Entry]:
    board = room.log.board
    seqs = dict(board.versions)
    entries = []
    for planned in plan:
        seqs[planned.site] = seqs.get(planned.site, 0) + 1
        lamport = planned.lamport or board.lamport_max + 1
        operation = o.Operation(planned.site, seqs[planned.site], lamport, planned.body)
        entries.append(entry_of(encode_operation(operation)))
    return entries
