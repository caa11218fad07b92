"""Deletes a board's history at its owner's wish.

Compaction waits until nobody can undo a deletion. So a site that is retired from the start erases every deleted mark
once more. All clients and hosts, of any release, then agree that those marks are gone for good.
"""

import hmac
from typing import Final

from plugins.liveboard.core import operations as o
from plugins.liveboard.core.codec import decode_stamp, encode_operation
from plugins.liveboard.core.ids import STAND_IN_SITE
from plugins.liveboard.core.opset import entry_of
from plugins.liveboard.core.spent import MARK_KINDS
from plugins.liveboard.rooms.room import Room

ATTEMPTS_MAX: Final = 10


async def purge(room: Room) -> bool:
    """Delete all that only undo and History need. False when the board kept changing or was closed; try again then."""
    store, log = room.committer.store, room.log
    # One site per board, which no client can guess and claim first.
    site = hmac.digest(room.row.secret, b"purge", "sha256")[: o.SITE_BYTES]
    await store.history.add_retired_site(room.id, site)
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
        parts = (tuple(sorted(marks[at : at + o.TARGETS_MAX])) for at in range(0, len(marks), o.TARGETS_MAX))
        erasures = [
            entry_of(encode_operation(o.Operation(site, seq, log.board.lamport_max, o.Erase(part, ((),) * len(part)))))
            for seq, part in enumerate(parts, log.board.versions.get(site, 0) + 1)
        ]
        # This fails after any newer operation, which may be an undo.
        if not erasures or await store.append(room.id, redaction.rev, erasures):
            await room.compact(keep_history=False)
            await store.history.count_purge(room.id)
            return not room.is_closed
    return False
