"""Finds what a view link must not show: deleted marks, letters, comments and links.

An operation that holds nothing but deleted content is pruned, and keeps its hash. An operation that holds visible and
deleted letters has a space for each deleted letter, so later edits still find their places. That changes its hash.
"""

import json
from collections.abc import Hashable, Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from itertools import islice
from typing import Final

from plugins.liveboard.core import operations as o
from plugins.liveboard.core import properties as p
from plugins.liveboard.core.codec import KINDS, decode_operation, encode_operation
from plugins.liveboard.core.ids import STAND_IN_SITE
from plugins.liveboard.core.ledger import Ledger
from plugins.liveboard.core.opset import light_entry
from plugins.liveboard.core.picture import Picture

BLANK: Final = " "
_WITHOUT_CONTENT: Final = frozenset(
    KINDS[kind] for kind in (o.Move, o.Place, o.Restyle, o.Pruned, p.Resize, p.Arrange, p.Bind)
)
_THE_BOARD: Final = o.OpId(bytes(o.SITE_BYTES), 0)
"""What an attachment without targets names."""
_STROKE: Final = KINDS[o.Stroke]
_ANY_SHAPE: Final = o.Shape("line", o.Style(0, 1, 100), 0, 0, 0, 0, 0)
"""Takes a stroke's place here, because decoding its points is slow."""


@dataclass(frozen=True, slots=True)
class Redaction:
    """What viewers get instead of some of a board's first `rev` operations. The keys are revisions."""

    rev: int
    pruned: frozenset[int]
    blanked: dict[int, bytes]


def redaction_of(datas: Sequence[bytes]) -> Redaction:
    """The redaction of a board's operations, which are given by revision. Raises `CodecError`."""
    return Redaction(len(datas), *_redacted(_decoded(enumerate(datas, 1))))


class GrowingRedaction:
    """Follows one board. Only operations that are linked to the new ones, by naming each other, are looked at again."""

    def __init__(self) -> None:
        self.last = Redaction(0, frozenset(), {})
        # By id: the revisions of the operations that name it.
        self._naming: dict[o.OpId, list[int]] = {}
        # A clearing names no operation, and concerns all.
        self._clears: dict[o.OpId, int] = {}

    def extend(self, board: Ledger, rev: int) -> None:
        """Bring `last` up to a revision. The board may grow and be compacted meanwhile."""
        last = self.last
        if rev <= last.rev:
            return

        def read(revs: Iterable[int]) -> dict[int, o.Operation]:
            return _decoded((each, board.data(each)) for each in revs)

        seen = set(range(last.rev + 1, rev + 1))
        operations = read(seen)
        for at, operation in operations.items():
            for id in _named_by(operation):
                self._naming.setdefault(id, []).append(at)
            if isinstance(operation.body, o.Clear):
                self._clears[operation.id] = at
        found = operations
        asked: set[o.OpId] = set()
        while found and len(seen) < rev:
            if any(isinstance(operation.body, o.Clear) for operation in found.values()):
                linked = set(range(1, rev + 1))
            else:
                ids = {id for operation in found.values() for id in (operation.id, *_named_by(operation))} - asked
                asked |= ids
                linked = {at for id in ids for at in (board.rev_of(id), *self._naming.get(id, ())) if at and at <= rev}
            found = read(linked - seen)
            seen |= linked
            operations |= found
        clearing = {each for id, at in self._clears.items() for each in (at, *self._naming.get(id, ()))}
        pruned, blanked = _redacted(operations | read(clearing - seen))
        unchanged = {at: data for at, data in last.blanked.items() if at not in seen}
        self.last = Redaction(rev, (last.pruned - seen) | pruned, unchanged | blanked)


def _named_by(operation: o.Operation) -> Sequence[o.OpId]:
    body = operation.body
    if isinstance(body, o.Visibility):
        return [o.OpId(operation.site, seq) for seq in body.seqs]
    if isinstance(body, p.StandIn):
        return [id for seq, original in body.marks for id in (o.OpId(STAND_IN_SITE, seq), original)]
    return (body.targets or [_THE_BOARD]) if isinstance(body, o.CHANGES) else ()


def _redacted(operations: dict[int, o.Operation]) -> tuple[frozenset[int], dict[int, bytes]]:
    """The pruned and the blanked ones of these operations, by revision."""
    board = _Board(sorted(operations.values(), key=lambda operation: operation.order))
    pruned = frozenset(rev for rev, operation in operations.items() if board.is_deleted(operation))
    blanked = {
        rev: encode_operation(replace(operation, body=body))
        for rev, operation in operations.items()
        if rev not in pruned and (body := board.blanked(operation)) != operation.body
    }
    return pruned, blanked


def _decoded(datas: Iterable[tuple[int, bytes]]) -> dict[int, o.Operation]:
    """By revision, the operations that hold or delete content."""
    return {
        rev: replace(light_entry(data).operation, body=_ANY_SHAPE) if data[0] == _STROKE else decode_operation(data)
        for rev, data in datas
        if data[0] not in _WITHOUT_CONTENT
    }


class _Board:
    """Says what is deleted. The operations are in the board's order."""

    def __init__(self, operations: list[o.Operation]) -> None:
        self._picture = picture = Picture()
        for operation in operations:
            picture.add(operation)
        # By mark and by the operation that brought the letters.
        self._cuts: dict[tuple[o.OpId, o.OpId], list[p.Letters]] = {}
        self._latest: dict[tuple[Hashable, o.OpId], o.OpId] = {}
        for operation in operations:
            body = operation.body
            if picture.is_hidden(operation.id):
                continue
            if isinstance(body, p.Write):
                for cut in body.cuts:
                    self._cuts.setdefault((self._mark_of(body), o.OpId(cut.site, cut.seq)), []).append(cut)
            elif isinstance(body, p.Attach) and (subject := _subject_of(body)) is not None:
                for target in _named_by(operation):
                    self._latest[subject, target] = operation.id

    def is_deleted(self, operation: o.Operation) -> bool:
        """Whether nothing that the operation holds shows."""
        id, body, picture = operation.id, operation.body, self._picture
        if isinstance(body, o.MARKS):
            return self._is_outdated(id, body) if id.site == STAND_IN_SITE else picture.get(id) is None
        if not isinstance(body, p.PROPERTIES):
            return False
        shown = [target for target in body.targets if picture.get(picture.original_of(target))]
        if body.targets and not shown:
            return True
        if isinstance(body, p.Attach):
            subject = _subject_of(body)
            latest = {self._latest.get((subject, target), id) for target in shown or [_THE_BOARD]}
            return picture.is_hidden(id) or id not in latest
        return False

    def blanked(self, operation: o.Operation) -> o.Body:
        """The body without its deleted letters."""
        id, body = operation.id, operation.body
        if isinstance(body, o.Text):
            return replace(body, text=_blanked(body.text, self._cuts.get((id, id), [])))
        if not isinstance(body, p.Write):
            return body
        text = "".join(insert.text for insert in body.inserts)
        cuts = self._cuts.get((self._mark_of(body), id), [])
        if self._picture.is_hidden(id):
            cuts = [p.Letters(*id, 0, len(text))]
        elif set(cuts) <= set(body.cuts):
            # Only its lead-in is cut, which is no text.
            return body
        letters = iter(_blanked(text, cuts))
        return replace(body, inserts=tuple(each._replace(text=_take(letters, len(each.text))) for each in body.inserts))

    def _mark_of(self, write: p.Write) -> o.OpId:
        return self._picture.original_of(write.targets[0])

    def _is_outdated(self, id: o.OpId, stand_in: o.Body) -> bool:
        original = self._picture.get(self._picture.original_of(id))
        if original is None or not isinstance(stand_in, o.Text):
            return original is None
        body = original.operation.body
        words = body.text if isinstance(body, o.Text) else original.features.words if original.features else ""
        return stand_in.text not in words


def _subject_of(attach: p.Attach) -> Hashable | None:
    """On each mark, a later attachment with the same subject replaces this one. None for keys without text."""
    if attach.key == "link":
        return attach.key
    if attach.key != "comment":
        return None
    try:
        fields = json.loads(attach.value)
        return attach.key, str(fields["person"]), str(fields["id"])
    except ValueError, KeyError, TypeError, RecursionError:
        return None


def _blanked(text: str, cuts: list[p.Letters]) -> str:
    letters = list(text)
    for cut in cuts:
        part = slice(cut.start, cut.start + cut.length)
        letters[part] = BLANK * len(letters[part])
    return "".join(letters)


def _take(letters: Iterator[str], count: int) -> str:
    return "".join(islice(letters, count))
