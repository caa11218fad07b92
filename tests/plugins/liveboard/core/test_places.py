"""Of two moves the later one wins."""

from dataclasses import replace
from random import Random

import pytest

from plugins.liveboard.core import operations as o
from plugins.liveboard.core.picture import Picture
from plugins.liveboard.simulation.authors import random_board, site_of
from plugins.liveboard.simulation.editors import Placer
from tests.examples import seeds
from tests.plugins.liveboard.core.oracle import picture_of

NOTE = o.Operation(site_of(1), 1, 1, o.Text("note", o.Style(0, 160, 100), 0, 0, 0, 1600, "task"))


def offsets(operations):
    picture = Picture()
    for operation in operations:
        picture.add(operation)
    return {shown.operation.id: (shown.dx, shown.dy) for shown in picture}


def offsets_by_oracle(operations):
    return {mark["id"]: (mark["dx"], mark["dy"]) for mark in picture_of(operations)}


def test_two_concurrent_places_leave_the_mark_at_the_later_one():
    early = o.Operation(site_of(2), 1, 2, o.Place((NOTE.id,), ((1600, 0),)))
    late = o.Operation(site_of(3), 1, 3, o.Place((NOTE.id,), ((0, 800),)))
    assert offsets([NOTE, early, late]) == offsets([late, early, NOTE]) == {NOTE.id: (0, 800)}
    undo = replace(late, seq=2, lamport=4, body=o.Visibility(False, (1,)))
    assert offsets([NOTE, early, late, undo]) == {NOTE.id: (1600, 0)}


@pytest.mark.parametrize("seed", seeds(30))
def test_marks_lie_where_the_oracle_puts_them_in_any_order_of_arrival(seed):
    operations = [entry.operation for entry in random_board(seed, 60, author_of=Placer)]
    found = offsets(Random(seed).sample(operations, len(operations)))
    assert found == offsets(operations)
    # The oracle does not know that a reshape brings erased points back.
    assert all(found[id] == offset for id, offset in offsets_by_oracle(operations).items() if id in found)
