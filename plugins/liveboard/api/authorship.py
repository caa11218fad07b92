"""Whose marks a client may change on a board where people edit only their own.

All sites with the same token are one author: the tabs and visits of one browser. Retired sites count too.
Somebody else's lock on the author's mark is that person's work, and so are the parts that they have rubbed out.
"""

from collections.abc import Iterable, Set
from typing import Final

from plugins.liveboard.core import operations as o
from plugins.liveboard.core.codec import decode_operation
from plugins.liveboard.core.properties import Attach, Reshape
from plugins.liveboard.rooms.room import Room
from plugins.liveboard.storage.store import Store

CHANGING_KEYS: Final = frozenset({"link", "route"})
"""Attachments that change their mark. All others, such as comments, only say something about it."""


class Author:
    """The person behind one connection. `claimed` are the connection's sites, and may grow."""

    def __init__(self, room: Room, store: Store, claimed: Set[bytes]) -> None:
        self._room = room
        self._store = store
        self._claimed = claimed
        self._other_sites: set[bytes] = set()
        # The foreign sites that an undo (False) or a redo (True) of a saved operation changes.
        self._turned: dict[tuple[bytes, int, bool], set[bytes]] = {}

    async def look_up(self, operations: Iterable[o.Operation]) -> None:
        """Find out which of the sites that these operations change are this author's.

        Raises:
            ServiceUnavailable, OutcomeUnknown: the database does not answer.
        """
        unknown: set[bytes] = set()
        for operation in operations:
            if isinstance(operation.body, o.MARKS):
                continue
            await self._room.update_protections()
            if isinstance(operation.body, o.Visibility):
                await self._read_turned(operation.site, operation.body)
            unknown |= self._foreign_sites(operation)
        if unknown:
            self._other_sites |= await self._store.sites_of_author(self._room.id, list(self._claimed), list(unknown))

    def may_change(self, operation: o.Operation) -> bool:
        """Whether the operation leaves others' marks alone, as far as `look_up` has found."""
        return not self._foreign_sites(operation)

    async def _read_turned(self, site: bytes, turn: o.Visibility) -> None:
        """A step from before the limit may concern others' marks. Its author may still take back a deletion."""
        for seq in turn.seqs:
            await self._room.committer.slices.take()
            if rev := self._room.log.board.rev_of(o.OpId(site, seq)):
                step = decode_operation(self._room.log.data(rev), with_points=False)
                brings_back = isinstance(step.body, (o.Erase, o.Clear)) and not turn.visible
                if not brings_back and (sites := self._foreign_sites(step)):
                    self._turned[site, seq, turn.visible] = sites
                else:
                    # A lock may have ended since the last attempt.
                    self._turned.pop((site, seq, turn.visible), None)

    def _foreign_sites(self, operation: o.Operation) -> set[bytes]:
        body = operation.body
        sites: set[bytes] = set()
        protections = self._room.protections
        if isinstance(body, o.MARKS):
            # This concerns the undo of a mark. A new one has no lock.
            sites = protections.lockers(operation.id)
        elif isinstance(body, o.Clear):
            sites = {site for site, _ in body.seen} | protections.lockers_within(body)
        elif isinstance(body, o.Visibility):
            sites = {site for seq in body.seqs for site in self._turned.get((operation.site, seq, body.visible), ())}
        elif isinstance(body, o.CHANGES) and (not isinstance(body, Attach) or body.key in CHANGING_KEYS):
            for mark in body.targets:
                sites |= {mark.site, *protections.lockers(mark)}
                if isinstance(body, Reshape):
                    # New points end all erased ranges.
                    sites |= protections.erasers(mark)
        return {site for site in sites if site not in self._claimed and site not in self._other_sites}
