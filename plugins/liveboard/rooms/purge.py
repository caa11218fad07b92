"""Deletes a board's history at its owner's wish.

Compaction waits until a deletion is old, and an undo can still revive its marks. So a site that is retired from the
start erases every deleted mark once more. All clients and hosts then agree that they are gone.
"""

from typing import Final

from plugins.liveboard.core.codec import decode_stamp
from plugins.liveboard.core.ids import STAND_IN_SITE
from plugins.liveboard.core.spent import MARK_KINDS
from plugins.liveboard.rooms.room import Room
from plugins.liveboard.storage.reviver import erase_for_good

ATTEMPTS_MAX: Final = 10


async def purge(room: Room) -> bool:
    """Delete all that only undo and History need. False when the board kept changing or was closed; try again then."""
    store, log = room.committer.store, room.log
    for _ in range(ATTEMPTS_MAX):
        await room.committer.catch_up()
        redaction = await room.redactor.redaction(log)
        if room.is_closed:
            break
        marks = []
        for data in map(log.data, redaction.pruned):
            await room.committer.slices.take()
            if data[0] in MARK_KINDS and (id := decode_stamp(data).id).site != STAND_IN_SITE:
                marks.append(id)
        # This fails after any newer operation, which may be an undo.
        if not room.is_closed and await erase_for_good(room.committer, redaction.rev, marks):
            await room.compact(keep_history=False)
            await store.history.count_purge(room.id)
            return not room.is_closed
    return False
