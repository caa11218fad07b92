"""Takes revived marks out of the archive, with their edits. Any number of hosts may do that at once."""

from collections.abc import Sequence
from itertools import batched

import trio

from plugins.liveboard.core import operations as o
from plugins.liveboard.core.codec import KINDS, decode_operation, encode_operation
from plugins.liveboard.core.opset import entry_of, light_entry
from plugins.liveboard.core.revival import is_pruned, revived
from plugins.liveboard.core.spent import MARK_KINDS
from plugins.liveboard.storage.committer import Committer


async def revive_saved(committer: Committer) -> list[o.OpId]:
    """Make the revived marks whole in the database, and return their ids.

    A mark that has left the archive is erased for good, because some pages still have it and would show it.
    """
    room, history, board = committer.room, committer.store.history, committer.log.board
    while committer.log.board is board:
        datas = board.datas()
        ids = await trio.to_thread.run_sync(revived, board, datas)
        kinds = await history.archived_kinds(room, ids) if ids else {}
        if marks := {id for id, kind in kinds.items() if kind in MARK_KINDS}:
            await _unarchive(committer, marks)
        lost = [id for id, kind in kinds.items() if kind is None]
        if not lost or committer.log.board is not board:
            return ids
        await erase_for_good(committer, len(datas), lost)
        await committer.catch_up()
    return []


async def revive_loaded(committer: Committer) -> bool:
    """The same for a board that nobody reads yet, and for its log. Returns whether the log has changed."""
    board = committer.log.board
    pruned = list(board.revs_of_kind(KINDS[o.Pruned]))
    if not pruned or not any(is_pruned(board, id) for id in await revive_saved(committer)):
        return False
    whole = await committer.store.history.whole_operations(committer.room, pruned)
    committer.log.replace(map(light_entry, whole))
    return bool(whole)


async def erase_for_good(committer: Committer, rev: int, marks: Sequence[o.OpId]) -> bool:
    """Erase marks under a site that never undoes. False when `rev` is no longer the latest revision."""
    board, site = committer.log.board, committer.log.final_site
    await committer.store.history.add_retired_site(committer.room, site)
    first_seq = board.versions.get(site, 0) + 1
    lamport = board.lamport_max
    erasures = []
    for seq, part in enumerate(batched(marks, o.TARGETS_MAX, strict=False), first_seq):
        await committer.slices.take()
        erase = o.Erase(tuple(sorted(part)), ((),) * len(part))
        erasures.append(entry_of(encode_operation(o.Operation(site, seq, lamport, erase))))
    return not erasures or await committer.store.append(committer.room, rev, erasures)


async def _unarchive(committer: Committer, marks: set[o.OpId]) -> None:
    revs, rev = [], 0
    while page := await committer.store.archived_after(committer.room, rev):
        for rev, data in page:
            await committer.slices.take()
            operation = decode_operation(data, with_points=False)
            if marks.intersection(operation.body.targets if isinstance(operation.body, o.CHANGES) else [operation.id]):
                revs.append(rev)
    await committer.store.history.unarchive(committer.room, revs)
