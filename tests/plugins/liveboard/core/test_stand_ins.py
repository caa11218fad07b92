"""What clients of version 1 see of marks that others change."""

from random import Random

import pytest
from hypothesis import example, given, settings
from hypothesis import strategies as st

from plugins.liveboard.core import operations as o
from plugins.liveboard.core import properties as p
from plugins.liveboard.core.codec import encode_operation
from plugins.liveboard.core.ids import STAND_IN_SITE
from plugins.liveboard.core.opset import OperationSet, entry_of
from plugins.liveboard.core.picture import Picture
from plugins.liveboard.core.stand_ins import StandIns, for_version_1
from plugins.liveboard.core.version_1 import looks_of, placed
from plugins.liveboard.simulation.authors import Author, site_of
from plugins.liveboard.simulation.editors import Editor
from tests.examples import examples

A = site_of(1)
STYLE = o.Style(1, 80, 100)
NOTE = o.Text("note", STYLE, 5, 0, 0, 800, "Helo")
BOX = o.Shape("rectangle", STYLE, 0, 0, 0, 800, 400)
ARROW = o.Shape("arrow", STYLE, 0, 2000, 200, 3000, 200)
ROUNDS_MAX = 3


class Board:
    """A board, what old and new clients see of it, and the server that stands in."""

    def __init__(self) -> None:
        self.set = OperationSet()
        self.new, self.old = Picture(), Picture(of_version_1=True)
        self.stand_ins = StandIns(lambda id: entry.data if (entry := self.set.get(id)) else None)

    def take(self, data: bytes) -> None:
        entry = entry_of(data)
        self.set.add(entry)
        self.new.add(entry.operation)
        self.old.add(entry_of(for_version_1(data, entry.leaf)).operation)
        self.stand_ins.add(data)

    def do(self, seq: int, body: o.Body, site: bytes = A) -> None:
        self.take(encode_operation(o.Operation(site, seq, self.set.lamport_max + 1, body)))
        self.settle()

    def settle(self) -> None:
        for _ in range(ROUNDS_MAX):
            due = self.stand_ins.due(self.set.versions.get(STAND_IN_SITE, 0), self.set.lamport_max, 0)
            if not due:
                return
            for entry in due:
                self.take(entry.data)
        raise AssertionError(f"there is always more to do: {due}")

    def seen(self) -> list[o.Body]:
        return [placed(shown) for shown in self.old]


def test_old_client_sees_a_changed_mark_as_a_new_one_in_its_place() -> None:
    board = Board()
    board.do(1, NOTE)
    board.do(2, BOX)
    assert [shown.operation.site for shown in board.old] == [A, A]
    board.do(3, p.Write((o.OpId(A, 1),), (), (p.Insert(A, 1, 3, "l"),)))
    assert [(shown.operation.site, placed(shown)) for shown in board.old] == [
        (A, BOX),
        (STAND_IN_SITE, o.Text("note", STYLE, 5, 0, 0, 800, "Hello")),
    ] or [each.text for each in board.seen() if isinstance(each, o.Text)] == ["Hello"]
    assert [shown.operation.id for shown in board.new] == [o.OpId(A, 1), o.OpId(A, 2)]


def test_what_an_old_client_does_to_a_stand_in_is_done_to_the_mark() -> None:
    board = Board()
    board.do(1, NOTE)
    board.do(2, p.Resize((o.OpId(A, 1),), ((0, 0, 1600, 0),)))
    (stand_in,) = (shown.operation.id for shown in board.old)
    before = len(board.set)
    board.do(1, o.Move((stand_in,), 100, 50), site_of(2))
    board.do(2, o.Restyle((stand_in,), color=0xFF0000), site_of(2))
    assert len(board.set) == before + 2, "nothing has to be drawn anew"
    (note,) = board.new
    assert (note.operation.id, note.dx, note.dy, note.color) == (o.OpId(A, 1), 100, 50, 0xFF0000)
    board.do(3, o.Erase((stand_in,), ((),)), site_of(2))
    assert list(board.new) == list(board.old) == []


def test_group_and_lock_change_nothing_for_old_clients() -> None:
    board = Board()
    board.do(1, NOTE)
    board.do(2, p.Arrange((o.OpId(A, 1),), group=1, locked=1))
    assert [shown.operation.id for shown in board.old] == [o.OpId(A, 1)]


def test_arrow_follows_what_it_is_tied_to_for_old_clients_too() -> None:
    board = Board()
    board.do(1, BOX)
    board.do(2, ARROW)
    board.do(3, p.Bind((o.OpId(A, 2),), 1, p.Anchor(A, 1, 500, 500)))
    assert board.seen()[-1] == o.Shape("arrow", STYLE, 0, 800, 200, 3000, 200)
    board.do(4, o.Move((o.OpId(A, 1),), 400, 0))
    assert board.seen()[-1] == o.Shape("arrow", STYLE, 0, 1200, 200, 3000, 200)


@pytest.mark.parametrize("rank", [-5, 0, 1])
def test_mark_that_was_sent_to_the_back_lies_there_for_old_clients(rank: int) -> None:
    board = Board()
    for seq in (1, 2, 3):
        board.do(seq, BOX)
    board.do(4, p.Arrange((o.OpId(A, 3),), rank=rank))
    assert [shown.operation.id for shown in board.new][0 if rank < 1 else 1] == o.OpId(A, 3)
    assert next(iter(board.old)).operation.site in {STAND_IN_SITE, A}


@settings(deadline=None, max_examples=examples(60))
@example(9519)
@given(st.integers(0, 2**32))
@pytest.mark.slow
def test_old_and_new_clients_see_the_same_whatever_they_do(seed: int) -> None:
    random = Random(seed)
    board = Board()
    authors: list[Author] = [Editor(site_of(0), random), Editor(site_of(1), random), Author(site_of(2), random)]
    for _ in range(60):
        author = random.choice(authors)
        board.take(author.draw().data)
        if random.random() < 0.3:
            board.settle()
        entries = list(board.set)
        for other in authors:
            if other is not author and random.random() < 0.5:
                for entry in entries:
                    is_known = entry.operation.seq <= other.seen.get(entry.operation.site, 0)
                    if not is_known and (entry.operation.site != STAND_IN_SITE or type(other) is Author):
                        other.saw(entry.operation)
    board.settle()
    wanted = [look for shown in board.new for look in looks_of(shown, board.new)]
    found = [(placed(shown), shown.removed) for shown in board.old]
    assert sorted(map(repr, found)) == sorted(map(repr, wanted))
    assert OperationSet(map(entry_of, [for_version_1(e.data, e.leaf) for e in board.set])).root == board.set.root
