"""The hash tree: the root of RFC 9162 however it grew."""

from functools import reduce
from random import Random

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from plugins.liveboard.core.digests import MerkleTree, add_hash, leaf_hash
from tests.plugins.liveboard.core.oracle import root_of

LEAVES = [leaf_hash(number.to_bytes(4, "big")) for number in range(300)]


@settings(deadline=None)
@given(st.integers(0, 2**32), st.integers(0, 120), st.integers(0, 4))
def test_root_is_that_of_the_rfc_after_every_insertion(seed: int, count: int, rarely: int) -> None:
    random = Random(seed)
    tree = MerkleTree()
    for leaf in LEAVES[:count]:
        at_end = random.randrange(5) < rarely
        tree.insert(len(tree.leaves) if at_end else random.randint(0, len(tree.leaves)), leaf)
        if random.random() < 0.2:
            assert tree.root() == root_of(tree.leaves)
    assert tree.root() == root_of(tree.leaves)


def digest_of(leaves: list[bytes]) -> int:
    return reduce(add_hash, leaves, 0)


def test_digest_counts_copies_and_ignores_order() -> None:
    assert digest_of(LEAVES[::-1]) == sum(map(int.from_bytes, LEAVES)) % 2**256
    # A sum, unlike exclusive or, is not fooled by something that is there twice.
    assert digest_of([LEAVES[0], LEAVES[1], LEAVES[1]]) != digest_of([LEAVES[0]])


@pytest.mark.parametrize("leaf", [b"", b"\x00", bytes(64)])
def test_leaf_cannot_pass_for_a_node(leaf: bytes) -> None:
    assert leaf_hash(leaf) not in {root_of([LEAVES[0], LEAVES[1]]), root_of([])}
    assert leaf_hash(LEAVES[0] + LEAVES[1]) != root_of([LEAVES[0], LEAVES[1]])
