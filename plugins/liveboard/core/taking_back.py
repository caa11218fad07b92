"""Plans the operations that bring deleted marks back for somebody who has not deleted them.

Only a site's own `visibility` takes its operations back. So the server adds that `visibility` to the site, as if its
page had pressed Undo. So clients need no rule of their own for the result.

One removal may cover more marks than are wanted. The server's *keeper* site erases those again first.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence, Set
from dataclasses import dataclass, field
from itertools import groupby
from typing import Final

from plugins.liveboard.core import operations as o
from plugins.liveboard.core.codec import KINDS, decode_operation, decode_stamp
from plugins.liveboard.core.ids import SERVER_SITES, STAND_IN_SITE
from plugins.liveboard.core.properties import StandIn
from plugins.liveboard.core.spent import MARK_KINDS

_DECODED_KINDS: Final = frozenset(KINDS[kind] for kind in (o.Visibility, o.Erase, o.Clear, StandIn))
_MAYBE_MARK_KINDS: Final = MARK_KINDS | {KINDS[o.Pruned]}


@dataclass(frozen=True, slots=True)
class Planned:
    """An operation without its seq. Without a `lamport` it gets the board's next clock."""

    site: bytes
    body: o.Body
    lamport: int | None = None


@dataclass(slots=True)
class Removals:
    """What keeps the marks of a board from showing, apart from erased parts of strokes."""

    marks: set[o.OpId] = field(default_factory=set)
    """All marks, and the pruned operations, which may have been marks."""
    hidden: set[o.OpId] = field(default_factory=set)
    erasures: dict[o.OpId, list[o.Operation]] = field(default_factory=lambda: defaultdict(list))
    clearings: dict[o.OpId, dict[bytes, int]] = field(default_factory=dict)
    originals: dict[o.OpId, o.OpId] = field(default_factory=dict)

    def of(self, mark: o.OpId) -> set[o.OpId]:
        """The erasures and clearings that count, and remove all of the mark."""
        erasures = {each.id for each in self.erasures.get(mark, ())}
        clearings = {id for id, seen in self.clearings.items() if mark.seq <= seen.get(mark.site, 0)}
        return erasures | clearings

    def sites_removing(self, mark: o.OpId) -> set[bytes]:
        """The sites that need a `visibility` to bring the mark back. None for a mark that is not deleted."""
        sites = {id.site for id in self.of(mark)}
        if mark in self.hidden:
            sites.add(mark.site)
        return sites


def removals_in(datas: Sequence[bytes]) -> Removals:
    """Look at all of a board's operations. Raises `CodecError`."""
    removals = Removals()
    removals.marks = {decode_stamp(data).id for data in datas if data[0] in _MAYBE_MARK_KINDS}
    operations = [decode_operation(data) for data in datas if data[0] in _DECODED_KINDS]
    for operation in sorted(operations, key=lambda each: each.order):
        body = operation.body
        if isinstance(body, StandIn):
            removals.originals.update((o.OpId(STAND_IN_SITE, seq), original) for seq, original in body.marks)
        elif isinstance(body, o.Visibility):
            named = {o.OpId(operation.site, seq) for seq in body.seqs}
            if body.visible:
                removals.hidden -= named
            else:
                removals.hidden |= named
    for operation in operations:
        body = operation.body
        if operation.site in SERVER_SITES or operation.id in removals.hidden:
            continue
        if isinstance(body, o.Clear):
            removals.clearings[operation.id] = dict(body.seen)
        elif isinstance(body, o.Erase):
            for target, ranges in zip(body.targets, body.ranges, strict=True):
                if not ranges:
                    removals.erasures[removals.originals.get(target, target)].append(operation)
    return removals


def taking_back(removals: Removals, wanted: Set[o.OpId], changes: Set[o.OpId], keeper: bytes) -> list[Planned]:
    """The operations that bring back the wanted marks, and no others.

    `changes` were undone together with the creation of wanted marks, and count again with them. The keeper's
    erasures come first, so that no revision shows a mark that must stay deleted.
    """
    taken_back = {id for mark in wanted for id in removals.of(mark)}
    erasures = {each.id: each for mark in wanted for each in removals.erasures.get(mark, ())}
    plan = [each for id in sorted(erasures) for each in _rest_of(erasures[id], removals, wanted, keeper)]
    cleared = sorted(_only_cleared(removals, taken_back) - wanted)
    for at in range(0, len(cleared), o.TARGETS_MAX):
        part = tuple(cleared[at : at + o.TARGETS_MAX])
        plan.append(Planned(keeper, o.Erase(part, ((),) * len(part))))
    undone = wanted & removals.hidden
    undone_sites = {mark.site for mark in undone}
    undone_changes = {id for id in changes & removals.hidden if id.site in undone_sites}
    plan += _turning(taken_back, visible=False)
    plan += _turning(undone | undone_changes, visible=True)
    return plan


def _rest_of(erasure: o.Operation, removals: Removals, wanted: Set[o.OpId], keeper: bytes) -> Iterator[Planned]:
    """The erasure without the wanted marks. It keeps its clock, because a later `reshape` ends erased ranges."""
    assert isinstance(erasure.body, o.Erase)
    rest = {
        target: ranges
        for target, ranges in zip(erasure.body.targets, erasure.body.ranges, strict=True)
        if ranges or removals.originals.get(target, target) not in wanted
    }
    if rest:
        yield Planned(keeper, o.Erase(tuple(rest), tuple(rest.values())), erasure.lamport)


def _only_cleared(removals: Removals, taken_back: Set[o.OpId]) -> set[o.OpId]:
    """The marks that nothing but the clearings among `taken_back` removes."""
    ending = _highest_seqs(seen for id, seen in removals.clearings.items() if id in taken_back)
    staying = _highest_seqs(seen for id, seen in removals.clearings.items() if id not in taken_back)
    freed = {mark for mark in removals.marks if staying.get(mark.site, 0) < mark.seq <= ending.get(mark.site, 0)}
    return {mark for mark in freed - removals.hidden - removals.erasures.keys() if mark.site not in SERVER_SITES}


def _highest_seqs(clearings: Iterable[dict[bytes, int]]) -> dict[bytes, int]:
    highest: dict[bytes, int] = {}
    for seen in clearings:
        for site, seq in seen.items():
            highest[site] = max(seq, highest.get(site, 0))
    return highest


def _turning(ids: Set[o.OpId], *, visible: bool) -> Iterator[Planned]:
    for site, own in groupby(sorted(ids), key=lambda id: id.site):
        seqs = [id.seq for id in own]
        for at in range(0, len(seqs), o.TARGETS_MAX):
            yield Planned(site, o.Visibility(visible, tuple(seqs[at : at + o.TARGETS_MAX])))
