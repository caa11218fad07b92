"""Drops the bodies of marks that were deleted long ago, without changing any digest or picture.

A mark is pruned when its own site has hidden it, or when an erasure or clearing that counts removes all of it. That
removal must be old, or from a *retired* site, which has been away for long. With the mark goes what changed its words,
box and other properties. Ids, clocks and hashes stay, so versions, digest and root are those of the whole board.

The server moves the dropped bodies to an archive. History reads it, and a late undo takes marks back from it
(`revival`). So compaction needs to refuse no operation.

The stand-ins of a stored board are the server's marks, and it never takes back that it erased one.
"""

from collections.abc import Callable, Iterable, Sequence, Set

from plugins.liveboard.core import operations as o
from plugins.liveboard.core.codec import encode_operation
from plugins.liveboard.core.ids import STAND_IN_SITE
from plugins.liveboard.core.opset import Entry, OperationSet, entry_of
from plugins.liveboard.core.properties import PROPERTIES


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
            # The server also erased the originals of its stand-ins, but those still show.
            erased.update(id for id, ranges in pairs if not ranges and (not is_server or id.site == STAND_IN_SITE))
        elif isinstance(operation.body, o.Clear):
            cleared |= {site: seq for site, seq in operation.body.seen if seq > cleared.get(site, 0)}
    return lambda id: final.get(id) is False or id in erased or id.seq <= cleared.get(id.site, 0)


def prunable(board: OperationSet, retired: Set[bytes], recent: Set[o.OpId] = frozenset()) -> list[Entry]:
    """The marks that these sites have removed, with their properties, in the board's order."""
    operations = [entry.operation for entry in board]
    is_removed = removals(operations, retired, recent)
    gone = {each.id for each in operations if isinstance(each.body, (*o.MARKS, o.Pruned)) and is_removed(each.id)}
    whole = (entry for entry in board if not isinstance(entry.operation.body, o.Pruned))
    return [entry for entry in whole if entry.operation.id in gone or _is_of(entry.operation, gone)]


def _is_of(operation: o.Operation, gone: Set[o.OpId]) -> bool:
    """Whether it sets properties of these marks alone."""
    body = operation.body
    return isinstance(body, PROPERTIES) and bool(body.targets) and gone >= {*body.targets}


def pruned(entry: Entry) -> Entry:
    """The replacement for an entry whose body is dropped."""
    operation = entry.operation
    rest = o.Operation(operation.site, operation.seq, operation.lamport, o.Pruned(entry.leaf))
    return Entry(rest, encode_operation(rest), entry.leaf)


def pruning(datas: Iterable[bytes], retired: Set[bytes], old_rev: int = 0) -> list[Entry]:
    """What takes the place of a board's operations that can be pruned.

    The first `old_rev` operations are old. Raises `CodecError`. Takes a second for 20,000 strokes.
    """
    entries = [entry_of(data, with_points=False) for data in datas]
    board = OperationSet(entries)
    recent = {entry.operation.id for entry in entries[old_rev:] if entry.operation.site not in retired}
    return [pruned(entry) for entry in prunable(board, board.versions.keys(), recent)]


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
