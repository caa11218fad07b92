"""Computes the visible marks from the operations, incrementally and in any order of arrival.

A mark's appearance is a function of the operations that concern it alone, so an operation that arrives late changes
just the marks it names, and the result is that of the whole fold from the beginning (the tests compare the two).

A mark is shown unless its own site hides it, an erasure removes all of it, or a clearing covers it; where removal and
anything else meet, removal wins. An erasure, move, restyling or clearing that its own site hides does not count.

Hosts up to 0.4.0 wrote under two sites of their own for clients of protocols 1 and 2, and stored boards keep that.
The marks of `STAND_IN_SITE` are *stand-ins*: copies of changed marks. They do not show, and a change of a stand-in
applies to its original. The moves of `MOVER_SITE` repeat a `Place`, and count for nothing.
"""

from bisect import bisect_left, insort
from collections.abc import Iterator
from dataclasses import dataclass
from hashlib import sha256

from plugins.liveboard.core import operations as o
from plugins.liveboard.core.features import NAMES, Change, Features, featured
from plugins.liveboard.core.ids import MOVER_SITE, STAND_IN_SITE
from plugins.liveboard.core.octets import Writer
from plugins.liveboard.core.properties import PROPERTIES, Arrange, Reshape, StandIn, Write
from plugins.liveboard.core.words import Letter, merge_letters

Range = tuple[int, int]
Rank = tuple[int, o.Order, o.Order]


@dataclass(frozen=True, slots=True)
class Shown:
    """A mark as it is to be drawn. `removed` are (first point, points) of a stroke, apart and ascending.

    `operation` has the words, box and points that were set last. `fill` is None for what has none. `dx` and `dy` are
    the last place plus the moves after it. `features` is None while no property was set.
    """

    operation: o.Operation
    dx: int
    dy: int
    color: int
    size: int
    opacity: int
    fill: int | None
    removed: tuple[Range, ...]
    features: Features | None = None

    @property
    def rank(self) -> Rank:
        """Where in the pile it lies: by its clock, or where it was put, the latest above."""
        own = self.operation.order
        if self.features is None or "rank" not in self.features.by:
            return own.lamport, own, own
        return self.features.values["rank"], self.features.by["rank"], own


class Picture:
    """The fold. `add` each new operation once; the order does not matter."""

    __slots__ = (
        "_changes", "_clears", "_is_ranked", "_operations", "_orders", "_originals", "_shown", "_stand_ins",
        "_visibility",
    )  # fmt: skip

    def __init__(self) -> None:
        self._operations: dict[o.OpId, o.Operation] = {}
        self._orders: list[o.Order] = []
        # Computed on demand, so many changes of one mark cost one pass.
        self._shown: dict[o.OpId, Shown | None] = {}
        # By target: who changes it, in the board's order. Kept also for targets that are not here yet.
        self._changes: dict[o.OpId, list[tuple[o.Order, int]]] = {}
        self._clears: dict[o.OpId, dict[bytes, int]] = {}
        # By target: the latest word of its own site, and whether it shows.
        self._visibility: dict[o.OpId, tuple[o.Order, bool]] = {}
        # Whether some marks were put elsewhere in the pile.
        self._is_ranked = False
        self._originals: dict[o.OpId, o.OpId] = {}
        self._stand_ins: dict[o.OpId, list[o.OpId]] = {}

    def __iter__(self) -> Iterator[Shown]:
        """The marks that show, the lowest first."""
        marks = (shown for _, site, seq in self._orders if (shown := self.get(o.OpId(site, seq))) is not None)
        return iter(sorted(marks, key=lambda shown: shown.rank)) if self._is_ranked else marks

    def get(self, id: o.OpId) -> Shown | None:
        """A mark as it shows, None when it does not, or is none."""
        if id not in self._shown and self._is_mark(id):
            self._shown[id] = self._look(self._operations[id])
        return self._shown.get(id)

    def letters(self, id: o.OpId) -> list[Letter]:
        """The letters that a mark shows."""
        body = self._operations[id].body
        changes = (self._operations[o.OpId(order.site, order.seq)] for order, _ in self._changes_of(id))
        writes = ((each.id, each.body, not self.is_hidden(each.id)) for each in changes if isinstance(each.body, Write))
        return list(merge_letters(id, body.text if isinstance(body, o.Text) else "", writes))

    def add(self, operation: o.Operation) -> set[o.OpId]:
        """Take one more operation into account; the ids of the marks whose appearance may have changed."""
        id, body = operation.id, operation.body
        if operation.site == MOVER_SITE or id in self._operations:
            return set()
        self._operations[id] = operation
        self._is_ranked |= isinstance(body, Arrange) and body.rank is not None
        if operation.site == STAND_IN_SITE:
            return self._redraw(self._stand_in(body)) if isinstance(body, StandIn) else set()
        if isinstance(body, o.MARKS):
            order = operation.order
            self._orders.insert(bisect_left(self._orders, order), order)
            affected = {id}
        elif isinstance(body, o.CHANGES):
            for at, target in enumerate(body.targets):
                changes = self._changes.setdefault(target, [])
                change = (operation.order, at)
                changes.insert(bisect_left(changes, change), change)
            affected = self._originals_of(body.targets)
        elif isinstance(body, o.Clear):
            self._clears[id] = dict(body.seen)
            affected = self._covered(self._clears[id])
        elif isinstance(body, o.Visibility):
            affected = self._set_visibility(operation, body)
        else:
            affected = set()
        return self._redraw(affected)

    def digest(self) -> bytes:
        """SHA-256 of everything that shows, in order: equal digests are equal pictures."""
        writer = Writer()
        for shown in self:
            writer.raw(shown.operation.site, o.SITE_BYTES)
            for number in (shown.operation.seq, shown.color, shown.size, shown.opacity):
                writer.varint(number)
            writer.varint(0 if shown.fill is None else shown.fill)
            writer.signed(shown.dx)
            writer.signed(shown.dy)
            writer.varint(len(shown.removed))
            for start, length in shown.removed:
                writer.varint(start)
                writer.varint(length)
        digest = sha256(bytes(writer.data)).digest()
        # A board on which no property was set has the digest that it had before there were any.
        features = self._feature_bytes()
        return sha256(digest + features).digest() if features else digest

    def _feature_bytes(self) -> bytes:
        writer = Writer()
        for shown in self:
            if shown.features is None:
                continue
            id, by = shown.operation.id, shown.features.by
            writer.raw(id.site, o.SITE_BYTES)
            writer.varint(id.seq)
            writer.varint(len(by))
            for at, name in enumerate(NAMES):
                if name in by:
                    writer.varint(at)
                    writer.raw(by[name].site, o.SITE_BYTES)
                    writer.varint(by[name].seq)
            writer.text(shown.operation.body.text if isinstance(shown.operation.body, o.Text) else shown.features.words)
        return bytes(writer.data)

    def original_of(self, id: o.OpId) -> o.OpId:
        """The original mark of a stand-in, or `id` itself for any other mark."""
        return self._originals.get(id, id)

    def _originals_of(self, targets: tuple[o.OpId, ...]) -> set[o.OpId]:
        return {self.original_of(target) for target in targets}

    def _stand_in(self, body: StandIn) -> set[o.OpId]:
        for seq, original in body.marks:
            id = o.OpId(STAND_IN_SITE, seq)
            self._originals[id] = original
            # In their order: one operation may change several of them, each in another way.
            insort(self._stand_ins.setdefault(original, []), id)
        return {original for _, original in body.marks}

    def _changes_of(self, id: o.OpId) -> list[tuple[o.Order, int]]:
        """The changes to a mark or its stand-ins, in board order."""
        changes = self._changes.get(id, [])
        stand_ins = self._stand_ins.get(id)
        if stand_ins is None:
            return changes
        # One operation may name both.
        found = {order: at for each in stand_ins for order, at in self._changes.get(each, ())} | dict(changes)
        return sorted(found.items())

    def is_hidden(self, id: o.OpId) -> bool:
        """Whether an operation's own site has taken it back."""
        return not self._visibility.get(id, (None, True))[1]

    def _set_visibility(self, operation: o.Operation, body: o.Visibility) -> set[o.OpId]:
        affected: set[o.OpId] = set()
        for seq in body.seqs:
            target = o.OpId(operation.site, seq)
            latest = self._visibility.get(target)
            if latest is None or latest[0] < operation.order:
                self._visibility[target] = (operation.order, body.visible)
                affected |= self._affected_by(target)
        return affected

    def _affected_by(self, id: o.OpId) -> set[o.OpId]:
        """The marks whose look depends on whether `id` counts."""
        operation = self._operations.get(id)
        if operation is None:
            return set()
        if isinstance(operation.body, o.CHANGES):
            return self._originals_of(operation.body.targets)
        if isinstance(operation.body, o.Clear):
            return self._covered(self._clears[id])
        return {id}

    def _covered(self, seen: dict[bytes, int]) -> set[o.OpId]:
        return {o.OpId(site, seq) for _, site, seq in self._orders if seq <= seen.get(site, 0)}

    def _redraw(self, affected: set[o.OpId]) -> set[o.OpId]:
        marks = {id for id in affected if self._is_mark(id)}
        for id in marks:
            self._shown.pop(id, None)
        return marks

    def _is_mark(self, id: o.OpId) -> bool:
        operation = self._operations.get(id)
        if operation is None or id.site == STAND_IN_SITE:
            return False
        return isinstance(operation.body, o.MARKS)

    def _look(self, operation: o.Operation) -> Shown | None:
        id, body = operation.id, operation.body
        if self.is_hidden(id):
            return None
        if any(id.seq <= seen.get(id.site, 0) and not self.is_hidden(clear) for clear, seen in self._clears.items()):
            return None
        dx = dy = 0
        look = _own_look(body)
        removed: list[Range] = []
        properties: list[Change] = []
        for order, at in self._changes_of(id):
            changer = o.OpId(order.site, order.seq)
            counts = not self.is_hidden(changer)
            change = self._operations[changer].body
            if isinstance(change, PROPERTIES):
                properties.append((order, at, change, counts))
                if counts and isinstance(change, Reshape):
                    removed.clear()
            elif not counts:
                continue
            elif isinstance(change, o.Move):
                dx, dy = dx + change.dx, dy + change.dy
            elif isinstance(change, o.Place):
                dx, dy = change.offsets[at]
            elif isinstance(change, o.Restyle):
                for name in look:
                    if (value := getattr(change, name)) is not None:
                        look[name] = value
            elif isinstance(change, o.Erase):
                # Ranges mean points; what has none is removed whole or not at all.
                if not change.ranges[at]:
                    return None
                if isinstance(body, o.Stroke):
                    removed += change.ranges[at]
        operation, features = featured(operation, properties) if properties else (operation, None)
        count = len(operation.body.points) // 2 if isinstance(operation.body, o.Stroke) else 0
        ranges = united(removed, count)
        if count and ranges == ((0, count),):
            return None
        fill = look.get("fill")
        return Shown(operation, dx, dy, look["color"], look["size"], look["opacity"], fill, ranges, features)


def _own_look(body: o.Body) -> dict[str, int]:
    if isinstance(body, o.Image):
        return {"color": 0, "size": 1, "opacity": o.OPACITY_MAX}
    assert isinstance(body, o.Stroke | o.Shape | o.Text), "only marks have a look"
    look = {"color": body.style.color, "size": body.style.size, "opacity": body.style.opacity}
    if not isinstance(body, o.Stroke):
        look["fill"] = body.fill
    return look


def united(ranges: list[Range], count: int) -> tuple[Range, ...]:
    """The points 0..count-1 that lie in any of `ranges`, as ranges that ascend and do not touch."""
    result: list[Range] = []
    for start, length in sorted(ranges):
        end = min(start + length, count)
        if start >= count:
            break
        if result and start <= result[-1][0] + result[-1][1]:
            first = result[-1][0]
            result[-1] = (first, max(result[-1][1], end - first))
        else:
            result.append((start, end - start))
    return tuple(result)
