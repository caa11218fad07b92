"""Of two moves the later one wins, and older clients, which add moves up, see the same."""

from dataclasses import replace
from random import Random

import pytest

from plugins.liveboard.core import operations as o
from plugins.liveboard.core.codec import encode_operation
from plugins.liveboard.core.ids import MOVER_SITE
from plugins.liveboard.core.old_moves import OldMoves
from plugins.liveboard.core.opset import entry_of
from plugins.liveboard.core.picture import Picture
from plugins.liveboard.core.stand_ins import for_version
from plugins.liveboard.simulation.authors import random_board, site_of
from plugins.liveboard.simulation.editors import Placer
from tests.examples import seeds
from tests.plugins.liveboard.core.oracle import picture_of

NOTE = o.Operation(site_of(1), 1, 1, o.Text("note", o.Style(0, 160, 100), 0, 0, 0, 1600, "task"))
ROUNDS_MAX = 8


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


def test_place_that_names_a_later_place_does_not_hide_it_from_older_clients():
    odd = o.Operation(site_of(2), 1, 2, o.Place((o.OpId(site_of(2), 2),), ((8, 8),)))
    real = o.Operation(site_of(2), 2, 3, o.Place((NOTE.id,), ((0, 800),)))
    datas = {operation.id: encode_operation(operation) for operation in (NOTE, odd, real)}
    moves = OldMoves(datas.get)
    for data in datas.values():
        moves.add(data)
    assert [entry.operation.body for entry in moves.due(0, 3, 0)] == [o.Move((NOTE.id,), 0, 800)]


@pytest.mark.parametrize("seed", seeds(30))
def test_older_clients_see_each_mark_where_newer_ones_do(seed):
    datas = {}
    moves, new, old = OldMoves(datas.get), [], []

    def save(entry):
        datas[entry.operation.id] = entry.data
        moves.add(entry.data)
        new.append(entry.operation)
        old.append(entry_of(for_version(entry.data, entry.leaf, 2)).operation)

    def catch_up():
        seq = sum(operation.site == MOVER_SITE for operation in new)
        due = moves.due(seq, max(operation.lamport for operation in new), 0)
        for entry in due:
            save(entry)
        return due

    random = Random(seed)
    entries = random_board(seed, 60, author_of=Placer)
    for entry in random.sample(entries, len(entries)):
        save(entry)
        if random.random() < 0.2:
            catch_up()
    assert any(not catch_up() for _ in range(ROUNDS_MAX))
    wanted = offsets(new)
    for seen in (offsets_by_oracle(old), offsets_by_oracle(entry.operation for entry in entries)):
        # The oracle does not know that a reshape brings erased points back.
        assert all(wanted[id] == offset for id, offset in seen.items() if id in wanted)
    assert wanted == offsets(entry.operation for entry in entries)
