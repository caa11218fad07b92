"""Compacts a saved board: retires its absent sites, and moves the bodies of deleted marks to the archive.

`core.compaction` decides which operations can be pruned. A room calls this once per `compact_interval`.
"""

from collections.abc import Callable, Sequence, Set

import trio

from plugins.liveboard.core.compaction import pruning
from plugins.liveboard.core.opset import Entry
from plugins.liveboard.storage.committer import Committer


async def compact(
    committer: Committer, connected: Set[bytes], on_pruned: Callable[[int, Sequence[Entry]], None]
) -> int:
    """Compact the committer's board, and return the number of pruned operations.

    `connected` are the sites of this host's clients. `on_pruned` gets the new floor and the pruned operations as soon
    as the database and the log have them.
    """
    room, store, settings = committer.room, committer.store, committer.settings
    await store.touch_sites(room, list(connected))
    # Other hosts mark their connected sites as seen only once per interval.
    retired = await store.retire_sites(room, max(settings.site_ttl, 2 * settings.compact_interval))
    if not retired:
        return 0
    committer.retire(retired)
    # Another host may have saved a site's last operation, such as an undo of its clearing.
    await committer.catch_up()
    datas = [committer.log.data(rev) for rev in range(1, committer.log.rev + 1)]
    floor, entries = await trio.to_thread.run_sync(pruning, datas, committer.rules.floor, retired)
    await store.prune(room, floor, entries)
    committer.log.replace(entries)
    on_pruned(floor, entries)
    if entries:
        await store.trim_archive(room, settings.archive_bytes_max)
    return len(entries)
