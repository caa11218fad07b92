"""Saves a plugin's operations under the same limits as a page's."""

import hmac
import secrets
from collections.abc import Callable, Iterable
from typing import Final

import trio

from host.api import ServiceUnavailable, TokenBucket
from plugins.liveboard.core import operations as o
from plugins.liveboard.core.admission import Refused
from plugins.liveboard.core.codec import encode_operation
from plugins.liveboard.core.errors import Refusal
from plugins.liveboard.core.opset import Entry, entry_of
from plugins.liveboard.extension import BoardError
from plugins.liveboard.rooms.registry import Rooms
from plugins.liveboard.rooms.room import Room
from plugins.liveboard.storage.committer import RevisionRegressed, disk_bytes
from plugins.liveboard.storage.quotas import WHY_FULL, Full

NO_MEMORY: Final = "the open boards take all their memory (memory_bytes_max)"
_LIMITS: Final = {Refusal.BOARD_FULL: "operations_max or board_bytes_max", Refusal.LIMIT: "sites_max"}
_RANDOM_BYTES: Final = 4

Bodies = Callable[[o.OpId], Iterable[o.Body]]
"""Makes the operations of one write, given the id of the first."""


class Writer:
    """One author on one board, in this process. Half of each site signs the other half, so any host recognises it."""

    def __init__(self, rooms: Rooms, secret: bytes, author: str) -> None:
        self.author = author
        self._rooms = rooms
        self._key = hmac.digest(secret, b"plugin\x00" + author.encode(), "sha256")
        self._rate = TokenBucket(rooms.settings.operations_per_s, rooms.settings.operations_burst, trio.current_time())
        self._lock = trio.Lock()
        self._renew_site()

    def owns(self, site: bytes) -> bool:
        """Whether this author wrote under the site, in any process."""
        return site == self._signed(site[:_RANDOM_BYTES])

    async def save(self, room: Room, bodies: Bodies) -> list[Entry]:
        """Save all of the operations or none."""
        async with self._lock:
            await self._claim_site(room)
            if not (planned := self._stamped(room, bodies)):
                return []
            await trio.sleep(self._rate.take(len(planned), trio.current_time()))
            if room.row.frozen:
                raise BoardError(WHY_FULL[Full.FROZEN], "frozen")
            if not self._rooms.memory.grow(len(planned), sum(len(entry.data) for entry in planned)):
                raise BoardError(NO_MEMORY, "full")
            size = sum(map(disk_bytes, planned))
            if (full := await self._rooms.storage.take(room.row, "", size)) is not None:
                raise BoardError(WHY_FULL[full], "full")
            try:
                saved = await room.committer.save_whole(lambda: self._stamped(room, bodies))
            except RevisionRegressed as error:
                raise ServiceUnavailable(str(error)) from error
            if isinstance(saved, Refused):
                self._rooms.storage.refund(room.row, "", size)
                if saved.reason in _LIMITS:
                    raise BoardError(f"board {room.id!r} is full ({_LIMITS[saved.reason]})", "full")
                raise ServiceUnavailable(f"board {room.id!r} refused the write; try again")
            self._seq = saved[-1].operation.seq
            return saved

    def _stamped(self, room: Room, bodies: Bodies) -> list[Entry]:
        if room.is_closed:
            raise ServiceUnavailable(f"board {room.id!r} was closed; open it again")
        site, board = self._site, room.log.board
        seq, lamport = board.versions.get(site, 0) + 1, board.lamport_max + 1
        return [
            entry_of(encode_operation(o.Operation(site, seq + at, lamport + at, body)))
            for at, body in enumerate(bodies(o.OpId(site, seq)))
        ]

    async def _claim_site(self, room: Room) -> None:
        # If the database has lost operations, pages will restore them under their ids.
        if room.log.board.versions.get(self._site, 0) < self._seq:
            self._renew_site()
        for _ in range(2):
            # Each write takes the site's next seq from the board, so the server may add to the site at any time.
            if await self._rooms.store.claim_site(room.id, self._site, self._key, is_shared=True):
                return
            self._renew_site()
        raise BoardError(f"board {room.id!r} does not exist any more", "no_board")

    def _renew_site(self) -> None:
        self._site, self._seq = self._signed(secrets.token_bytes(_RANDOM_BYTES)), 0

    def _signed(self, half: bytes) -> bytes:
        return (half + hmac.digest(self._key, half, "sha256"))[: o.SITE_BYTES]
