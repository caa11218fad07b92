"""Compacts a saved board: retires its absent sites, and moves deleted marks and their images to the archive.

`core.compaction` decides which operations can be pruned. A room calls this once per `compact_interval`.
"""

from collections.abc import Callable, Sequence, Set
from dataclasses import replace

import trio

from plugins.liveboard.core import operations as o
from plugins.liveboard.core.codec import KINDS, decode_operation
from plugins.liveboard.core.compaction import pruning
from plugins.liveboard.core.ledger import Ledger
from plugins.liveboard.core.opset import Entry
from plugins.liveboard.core.spent import spent_of
from plugins.liveboard.settings import Settings
from plugins.liveboard.storage.committer import Committer
from plugins.liveboard.storage.reviver import revive_saved


def site_life_s(settings: Settings) -> float:
    """How long a site may be absent. Other hosts mark their connected sites as seen only once per interval."""
    return max(settings.site_ttl, 2 * settings.compact_interval)


async def compact(
    committer: Committer,
    connected: Set[bytes],
    on_pruned: Callable[[Sequence[Entry]], None],
    *,
    keep_history: bool = True,
) -> int:
    """Compact the committer's board, and return the number of pruned operations.

    `connected` are the sites of this host's clients. `on_pruned` gets the pruned operations as soon as the
    database and the log have them.
    """
    room, store, settings, log = committer.room, committer.store, committer.settings, committer.log
    life_s = site_life_s(settings)
    await store.touch_sites(room, list(connected))
    retired = await store.retire_sites(room, life_s)
    old_rev = await store.history.last_old_rev(room, life_s)
    if not retired and not old_rev:
        return 0
    # Another host may have saved a site's last operation, such as an undo of its clearing.
    await committer.catch_up()
    datas, used_before = log.board.datas(), _images_in(log.board)
    entries = await trio.to_thread.run_sync(pruning, datas, retired, old_rev)
    await store.prune(room, entries)
    if entries:
        await committer.replace_pruned(entries, len(datas))
        await count_spent(committer)
    on_pruned(entries)
    # Somebody may have restored an image meanwhile, or revived a mark that another host has pruned.
    await committer.catch_up()
    await revive_saved(committer)
    if committer.log is not log:
        # The room has closed, so this log may be behind.
        return len(entries)
    used = _images_in(log.board)
    await store.history.archive_images(room, used, used_before - used, life_s)
    bytes_max = settings.archive_bytes_max if keep_history else 0
    await store.history.trim_images(room, bytes_max, life_s)
    await store.trim_archive(room, bytes_max)
    await store.usage.fit_shares(room)
    return len(entries)


async def count_spent(committer: Committer) -> None:
    """Tell the committer which operations no longer count."""
    board = committer.log.board
    if any(board.revs_of_kind(KINDS[o.Pruned])):
        spent = await trio.to_thread.run_sync(spent_of, board.datas())
        committer.rules = replace(committer.rules, spent=spent)


def _images_in(board: Ledger) -> set[bytes]:
    bodies = (decode_operation(board.data(rev)).body for rev in board.revs_of_kind(KINDS[o.Image]))
    return {body.sha256 for body in bodies if isinstance(body, o.Image)}
