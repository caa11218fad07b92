"""Knows who has locked a mark, and who has rubbed out parts of it.

Where people may edit only their own marks, an author must not take either back if somebody else did it.
`picture.Picture` knows the same, but it needs every operation of the board decoded in memory.
"""

from collections import defaultdict
from typing import Final

from plugins.liveboard.core import operations as o
from plugins.liveboard.core.codec import KINDS, decode_operation
from plugins.liveboard.core.properties import Arrange

_KINDS: Final = frozenset(KINDS[kind] for kind in (Arrange, o.Erase, o.Visibility))


class Protections:
    """Takes a board's operations in the order of their revisions. `rev` is the last one that it has."""

    def __init__(self) -> None:
        self.rev = 0
        # By mark: the operations that lock it (True) or unlock it (False).
        self._lockings: dict[o.OpId, dict[o.Order, bool]] = defaultdict(dict)
        self._rubbings: dict[o.OpId, list[o.Order]] = defaultdict(list)
        # For each of those operations: its latest undo or redo, if it has one.
        self._turned_at: dict[o.OpId, o.Order | None] = {}
        self._undone: set[o.OpId] = set()

    def add(self, data: bytes) -> None:
        """Take the operation of the next revision."""
        self.rev += 1
        if data[0] not in _KINDS:
            return
        operation = decode_operation(data)
        body = operation.body
        if isinstance(body, o.Visibility):
            self._turn(operation, body)
        elif isinstance(body, Arrange) and body.locked is not None:
            self._turned_at[operation.id] = None
            for target in body.targets:
                self._lockings[target][operation.order] = bool(body.locked)
        elif isinstance(body, o.Erase) and any(body.ranges):
            self._turned_at[operation.id] = None
            for target, ranges in zip(body.targets, body.ranges, strict=True):
                if ranges:
                    self._rubbings[target].append(operation.order)

    def lockers(self, mark: o.OpId) -> set[bytes]:
        """The site whose lock is on the mark; empty if the mark is not locked."""
        lockings = self._lockings.get(mark, {})
        latest = max(filter(self._counts, lockings), default=None)
        return {latest.site} if latest is not None and lockings[latest] else set()

    def lockers_within(self, clearing: o.Clear) -> set[bytes]:
        """The sites whose locks are on the marks that a clearing covers."""
        seen = dict(clearing.seen)
        covered = (mark for mark in self._lockings if mark.seq <= seen.get(mark.site, 0))
        return {site for mark in covered for site in self.lockers(mark)}

    def erasers(self, mark: o.OpId) -> set[bytes]:
        """The sites that have rubbed out parts of the mark, and not undone that."""
        return {order.site for order in self._rubbings.get(mark, ()) if self._counts(order)}

    def _counts(self, order: o.Order) -> bool:
        return o.OpId(order.site, order.seq) not in self._undone

    def _turn(self, operation: o.Operation, turn: o.Visibility) -> None:
        for seq in turn.seqs:
            id = o.OpId(operation.site, seq)
            if id not in self._turned_at:
                continue
            before = self._turned_at[id]
            if before is not None and before > operation.order:
                continue
            self._turned_at[id] = operation.order
            if turn.visible:
                self._undone.discard(id)
            else:
                self._undone.add(id)
