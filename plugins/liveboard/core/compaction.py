"""Drops the bodies of marks that can never show again, without changing any digest or picture.

Forgetting is safe only where nobody can undo the removal. A *retired* site writes nothing more (`Refusal.RETIRED`), so
what it hid, erased or cleared stays so.

A mark is pruned when its own site is retired and has hidden it, or when a retired site's erasure or clearing, which
that site has not taken back, removes all of it. With it goes what changed its words, box and other properties, and
nothing else. Ids, clocks and hashes stay: versions, digest and root are those of the whole board, and a replica that
has pruned shows what one that has not shows, whatever comes later.

The *floor* is the least of the last clocks of all sites that may still write. New operations lie above it
(`Refusal.FLOOR`). Pruning does not wait for it, because one tab that stays open would hold it down.

The server moves the dropped bodies to an archive, which only History reads.

Marks that stand in for others are the server's, which never takes back that it erased one.
"""

from collections.abc import Iterable, Set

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


def prunable(board: OperationSet, floor: int, retired: Set[bytes]) -> list[Entry]:
    """The marks at or below the floor that can never show again, with their properties, in the board's order."""
    final = _final_visibility(board, retired)
    erased: set[o.OpId] = set()
    cleared: dict[bytes, int] = {}
    for entry in board:
        operation = entry.operation
        is_server = operation.site == STAND_IN_SITE
        if (operation.site not in retired and not is_server) or not final.get(operation.id, True):
            continue
        if isinstance(operation.body, o.Erase):
            pairs = zip(operation.body.targets, operation.body.ranges, strict=True)
            # What the server erases of others' shows on, for those who know its properties.
            erased.update(id for id, ranges in pairs if not ranges and (not is_server or id.site == STAND_IN_SITE))
        elif isinstance(operation.body, o.Clear):
            cleared |= {site: seq for site, seq in operation.body.seen if seq > cleared.get(site, 0)}
    gone = {
        entry.operation.id
        for entry in board
        if entry.operation.lamport <= floor
        and isinstance(entry.operation.body, o.MARKS)
        and (
            not final.get(entry.operation.id, True)
            or entry.operation.id in erased
            or entry.operation.seq <= cleared.get(entry.operation.site, 0)
        )
    }
    return [entry for entry in board if entry.operation.id in gone or _is_of(entry.operation, gone, floor)]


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


def pruning(datas: Iterable[bytes], floor: int, retired: Set[bytes]) -> tuple[int, list[Entry]]:
    """The new floor of a board, and what takes the place of its operations that can be pruned.

    Raises `CodecError`. Takes a second for 20,000 strokes.
    """
    board = OperationSet(entry_of(data, with_points=False) for data in datas)
    floor = max(floor, stable_floor(board, retired))
    return floor, [pruned(entry) for entry in prunable(board, board.lamport_max, retired)]


def compact(board: OperationSet, floor: int, retired: Set[bytes]) -> list[Entry]:
    """Prune all eligible entries in place; return the new entries for the caller to store."""
    entries = [pruned(entry) for entry in prunable(board, floor, retired)]
    for entry in entries:
        replaced = board.replace_pruned(entry)
        assert replaced, "a pruned operation has the hash of the one it was"
    return entries


def _final_visibility(board: Iterable[Entry], retired: Set[bytes]) -> dict[o.OpId, bool]:
    """The last word of retired sites about their own operations."""
    final: dict[o.OpId, bool] = {}
    for entry in board:
        operation = entry.operation
        if operation.site in retired and isinstance(operation.body, o.Visibility):
            for seq in operation.body.seqs:
                final[o.OpId(operation.site, seq)] = operation.body.visible
    return final
