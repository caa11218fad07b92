"""Compaction: no digest changes, and whoever has compacted shows what one who has not shows, whatever comes later."""

from random import Random

from hypothesis import given, settings
from hypothesis import strategies as st

from plugins.liveboard.core import operations as o
from plugins.liveboard.core.admission import Draft, Rules, admit
from plugins.liveboard.core.codec import encode_operation
from plugins.liveboard.core.compaction import prunable, pruning
from plugins.liveboard.core.opset import Entry, OperationSet, entry_of
from plugins.liveboard.core.picture import Picture
from plugins.liveboard.core.spent import spent_of
from plugins.liveboard.simulation.authors import random_board, site_of
from plugins.liveboard.simulation.editors import Editor, Placer

A, B = site_of(1), site_of(2)
MARK = o.Stroke("pen", o.Style(1, 2, 3), (1, 2, 3, 4))


def picture_of(board: OperationSet) -> Picture:
    picture = Picture()
    for entry in board:
        picture.add(entry.operation)
    return picture


def compacted(entries: list[Entry], retired: set[bytes]) -> list[Entry]:
    pruned = {entry.leaf: entry for entry in pruning([entry.data for entry in entries], retired)}
    return [pruned.get(entry.leaf, entry) for entry in entries]


@settings(deadline=None)
@given(st.integers(0, 2**32), st.sets(st.integers(0, 3)))
def test_compacted_board_shows_the_same_whatever_comes_later(seed: int, gone: set[int]) -> None:
    entries = random_board(seed, 60, author_of=Editor)
    retired = {site_of(number) for number in gone}
    whole, small = OperationSet(entries), OperationSet(compacted(entries, retired))
    random = Random(seed)
    authors = [Editor(site_of(number), random) for number in (0, 1, 2, 3, 77)]
    for author in authors:
        for entry in entries:
            author.saw(entry.operation)
        author.seq = whole.versions.get(author.site, 0)
        author.changes = list(range(1, author.seq + 1))
    for _ in range(30):
        later = random.choice([author for author in authors if author.site not in retired]).draw()
        assert admit(Draft(whole, 0), later, Rules()) is None
        whole.add(later)
        small.add(later)
    assert small.digest == whole.digest
    assert small.root == whole.root
    assert small.versions == whole.versions
    assert picture_of(small).digest() == picture_of(whole).digest()


@settings(deadline=None)
@given(st.integers(0, 2**32), st.sets(st.integers(0, 3), min_size=1))
def test_live_operations_alone_show_the_same_whatever_comes_later(seed: int, gone: set[int]) -> None:
    whole = OperationSet(random_board(seed, 60, author_of=Placer))
    retired = {site_of(number) for number in gone}
    datas = [entry.data for entry in compacted(list(whole), retired)]
    spent = spent_of(datas)
    lean = OperationSet(entry_of(datas[rev - 1]) for rev in spent.live_revs)
    named = {(site, seq) for site, first, last in spent.live_runs for seq in range(first, last + 1)}
    assert named == {entry.operation.id for entry in lean}
    lean.add(entry_of(spent.balance))
    assert (lean.digest, lean.lamport_max) == (whole.digest, whole.lamport_max)
    for site in sorted({*whole.versions, site_of(77)} - retired):
        author = Placer(site, Random(seed))
        for entry in whole:
            author.saw(entry.operation)
        author.seq = whole.versions.get(site, 0)
        author.changes = list(range(1, author.seq + 1))
        for later in [author.draw() for _ in range(10)]:
            whole.add(later)
            lean.add(later)
        assert picture_of(lean).digest() == picture_of(whole).digest()


def entries_of(*operations: o.Operation) -> list[Entry]:
    return [entry_of(encode_operation(operation)) for operation in operations]


HIDDEN = entries_of(o.Operation(A, 1, 1, MARK), o.Operation(A, 2, 2, o.Visibility(False, (1,))))
ERASED = entries_of(o.Operation(A, 1, 1, MARK), o.Operation(B, 1, 2, o.Erase((o.OpId(A, 1),), ((),))))
CLEARED = entries_of(o.Operation(A, 1, 1, MARK), o.Operation(B, 1, 2, o.Clear(((A, 1),))))
PARTLY = entries_of(o.Operation(A, 1, 1, MARK), o.Operation(B, 1, 2, o.Erase((o.OpId(A, 1),), (((0, 1),),))))
TAKEN_BACK = [*ERASED, *entries_of(o.Operation(B, 2, 3, o.Visibility(False, (1,))))]


def pruned_seqs(entries: list[Entry], retired: set[bytes]) -> list[o.OpId]:
    return [entry.operation.id for entry in prunable(OperationSet(entries), retired)]


def test_mark_is_pruned_once_whoever_removed_it_is_gone() -> None:
    for entries, remover in ((HIDDEN, A), (ERASED, B), (CLEARED, B)):
        assert pruned_seqs(entries, {remover}) == [o.OpId(A, 1)]
        assert pruned_seqs(entries, {A, B} - {remover}) == [], "undo could still bring it back"


def test_mark_that_shows_in_part_or_again_is_kept() -> None:
    assert pruned_seqs(PARTLY, {A, B}) == []
    assert pruned_seqs(TAKEN_BACK, {A, B}) == []
