"""Drops the bodies of marks that were deleted long ago, without changing any digest or picture.

A mark is pruned when its own site has hidden it, or when an erasure or clearing that counts removes all of it. That
removal must be old, or from a *retired* site, which has been away for long. With the mark goes what changed its words,
box and other properties. Ids, clocks and hashes stay, so versions, digest and root are those of the whole board.

The server moves the dropped bodies to an archive. History reads it, and a late undo takes marks back from it
(`revival`). So compaction needs to refuse no operation.

Marks that stand in for others are the server's, which never takes back that it erased one.
"""

from collections.abc import Callable, Iterable, Sequence, Set

from plugins.liveboard.core import operations as o
from plugins.liveboard.core.codec import encode_operation
from plugins.liveboard.core.ids import SERVER_SITES, STAND_IN_SITE
from plugins.liveboard.core.opset import Entry, OperationSet, entry_of
from plugins.liveboard.core.properties import PROPERTIES


def stable_floor(board: OperationSet, retired: Set[bytes]) -> int:
    """The highest clock that nothing new can lie at or below. With no site left to write it is the board's highest."""
    last: dict[bytes, int] = {}
    for entry in board:
        operation = entry.operation
        if operation.site not in retired and operation.site not in SERVER_SITES:
            last[operation.site] = max(last.get(operation.site, 0), operation.lamport)
    return min(last.values(), default=board.lamport_max)


def removals(
    operations: Sequence[o.Operation], sites: Set[bytes], recent: Set[o.OpId] = frozenset()
) -> Callable[[o.OpId], bool]:
    """A test of whether these sites have removed a mark, without their `recent` operations. Needs the board's order."""
    final = _final_visibility(operations, sites, recent)
    erased: set[o.OpId] = set()
    cleared: dict[bytes, int] = {}
    for operation in operations:
        is_server = operation.site == STAND_IN_SITE
        if not is_server and (operation.site not in sites or not final.get(operation.id, operation.id not in recent)):
            continue
        if isinstance(operation.body, o.Erase):
            pairs = zip(operation.body.targets, operation.body.ranges, strict=True)
            # What the server erases of others' shows on, for those who know its properties.
            erased.update(id for id, ranges in pairs if not ranges and (not is_server or id.site == STAND_IN_SITE))
        elif isinstance(operation.body, o.Clear):
            cleared |= {site: seq for site, seq in operation.body.seen if seq > cleared.get(site, 0)}
    return lambda id: final.get(id) is False or id in erased or id.seq <= cleared.get(id.site, 0)


def prunable(board: OperationSet, floor: int, retired: Set[bytes], recent: Set[o.OpId] = frozenset()) -> list[Entry]:
    """The removed marks at or below the floor, with their properties, in the board's order."""
    operations = [entry.operation for entry in board]
    is_removed = removals(operations, retired, recent)
    gone = {
        each.id
        for each in operations
        if each.lamport <= floor and isinstance(each.body, (*o.MARKS, o.Pruned)) and is_removed(each.id)
    }
    whole = (entry for entry in board if not isinstance(entry.operation.body, o.Pruned))
    return [entry for entry in whole if entry.operation.id in gone or _is_of(entry.operation, gone, floor)]


def _is_of(operation: o.Operation, gone: Set[o.OpId], floor: int) -> bool:
    """Whether it sets properties of these marks alone."""
    body = operation.body
    return (
        isinstance(body, PROPERTIES) and operation.lamport <= floor and bool(body.targets) and gone >= {*body.targets}
    )


def pruned(entry: Entry) -> Entry:
    """The replacement for an entry whose body is dropped."""
    operation = entry.operation
    rest = o.Operation(operation.site, operation.seq, operation.lamport, o.Pruned(entry.leaf))
    return Entry(rest, encode_operation(rest), entry.leaf)


def pruning(datas: Iterable[bytes], floor: int, retired: Set[bytes], old_rev: int = 0) -> tuple[int, list[Entry]]:
    """The new floor of a board, and what takes the place of its operations that can be pruned.

    The first `old_rev` operations are old. Raises `CodecError`. Takes a second for 20,000 strokes.
    """
    entries = [entry_of(data, with_points=False) for data in datas]
    board = OperationSet(entries)
    recent = {entry.operation.id for entry in entries[old_rev:] if entry.operation.site not in retired}
    floor = max(floor, stable_floor(board, retired))
    return floor, [pruned(entry) for entry in prunable(board, board.lamport_max, board.versions.keys(), recent)]


def compact(board: OperationSet, floor: int, retired: Set[bytes]) -> list[Entry]:
    """Prune all eligible entries in place; return the new entries for the caller to store."""
    entries = [pruned(entry) for entry in prunable(board, floor, retired)]
    for entry in entries:
        replaced = board.replace_pruned(entry)
        assert replaced, "a pruned operation has the hash of the one it was"
    return entries


def _final_visibility(
    operations: Iterable[o.Operation], sites: Set[bytes], recent: Set[o.OpId]
) -> dict[o.OpId, bool | None]:
    """The last word of these sites about their own operations; None where it is recent."""
    final: dict[o.OpId, bool | None] = {}
    for operation in operations:
        if operation.site in sites and isinstance(operation.body, o.Visibility):
            for seq in operation.body.seqs:
                final[o.OpId(operation.site, seq)] = None if operation.id in recent else operation.body.visible
    return final
