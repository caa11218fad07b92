"""A group outlives an operator's years: added, replaced and moved nodes, lost disks, restores and new certificates."""

from pathlib import Path

import pytest

from tests.plugins.raft.process.years.operator import Operator
from tests.released.releases import CHECKOUT, LAST

EVERY_KIND = 12
"""So many steps grow a single node to three, and then take each kind of step once."""


def findings_of(folder: Path, seed: int, steps: int, *versions: str) -> list[str]:
    operator = Operator(folder, seed, versions, print)
    operator.play(steps)
    return operator.findings


@pytest.mark.slow
def test_group_outlives_a_few_steps(tmp_path: Path) -> None:
    assert findings_of(tmp_path, 0, 3, CHECKOUT) == []


@pytest.mark.long
@pytest.mark.timeout(900)
@pytest.mark.parametrize("seed", [1, 2])
def test_group_outlives_every_kind_of_step(seed: int, tmp_path: Path) -> None:
    assert findings_of(tmp_path, seed, EVERY_KIND, CHECKOUT) == []


@pytest.mark.long
@pytest.mark.timeout(900)
def test_nodes_of_the_last_release_and_of_today_outlive_them_in_one_group(tmp_path: Path) -> None:
    assert findings_of(tmp_path, 3, EVERY_KIND, CHECKOUT, LAST) == []
