"""The host's compact form of a board."""

from plugins.liveboard.core import operations as o
from plugins.liveboard.core.codec import KINDS, decode_operation
from plugins.liveboard.core.compaction import pruning
from plugins.liveboard.core.ledger import Ledger
from plugins.liveboard.simulation.authors import random_board


def test_operations_are_found_by_kind_after_pruning_and_revival():
    board, whole = Ledger(), random_board(1, 400)
    for entry in whole:
        board.append(entry)
    pruned = pruning(board.datas(), set(board.versions), len(board))
    assert pruned
    for replacements in ([], pruned, whole):
        for entry in replacements:
            board.replace_pruned(entry)
        bodies = [decode_operation(data).body for data in board.datas()]
        for kind in (o.Pruned, o.Image, o.Erase):
            expected = [rev for rev, body in enumerate(bodies, 1) if isinstance(body, kind)]
            assert list(board.revs_of_kind(KINDS[kind])) == expected
