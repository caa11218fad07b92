"""A few random sequences keep the restart law."""

import pytest

from tests.laws import Tally
from tests.laws_command import workers_for
from tests.plugins.liveboard.laws.actions import draw
from tests.plugins.liveboard.laws.judge import verdict_on


@pytest.mark.parametrize("seed", [0, *(pytest.param(seed, marks=pytest.mark.slow) for seed in range(1, 5))])
async def test_a_random_sequence_keeps_the_restart_law(tmp_path, postgres_server_url, seed):
    actions, tally = draw(seed), Tally()
    broken = await verdict_on(actions, tmp_path, postgres_server_url, workers_for(seed), tally)
    assert broken is None, f"{actions}\n{broken}"
    assert tally.counts["answers compared: restore"]
