"""A few random sequences, and the shortest sequences that have broken a law."""

import pytest

from plugins.gateway.alerts import service as alerts
from tests.examples import seeds
from tests.laws import BrokenLawError, Tally, shrink
from tests.laws_command import workers_for
from tests.plugins.gateway.laws.actions import (
    Configure,
    CreateKey,
    RecreateKey,
    RevokeKey,
    SpendMuch,
    UploadPriceFile,
    UploadPrices,
    WritePriceFile,
)
from tests.plugins.gateway.laws.judge import verdict_on
from tests.plugins.gateway.laws.sequences import draw

SHRUNK = {
    "a revocation of no key": [RevokeKey("a")],
    "a stored secret moves into the file": [CreateKey("a"), Configure({"virtual_keys.a": {"key": "a 0"}})],
    "a key with a suffix moves into the file": [
        CreateKey("a", {"budget_usd": 5}),
        RecreateKey("a"),
        SpendMuch("a 1"),
        RevokeKey("a"),
        Configure({"virtual_keys.a": {"key": "a 1", "budget_usd": 5}}),
    ],
    "the price file is uploaded, named and changed": [
        CreateKey("b"),
        UploadPriceFile(),
        Configure({"price_updates": {}}),
        WritePriceFile(9),
    ],
    "a used-up budget": [CreateKey("a", {"budget_usd": 5}), SpendMuch("a 0"), CreateKey("b")],
    "an uploaded price list": [CreateKey("b"), UploadPrices(3)],
}


@pytest.fixture
def keeps_the_laws(tmp_path, postgres_server_url, monkeypatch):
    # A host inside the test lives too briefly for the usual intervals.
    monkeypatch.setattr(alerts, "LOOK_INTERVAL_S", 0.05)
    monkeypatch.setattr(alerts, "SEND_INTERVAL_S", 0.05)

    async def check(actions, workers=1):
        tally = Tally()
        broken = await verdict_on(actions, tmp_path, postgres_server_url, workers, tally)
        assert broken is None, f"{actions}\n{broken}"
        assert tally.counts["answers compared: restore"]

    return check


@pytest.mark.parametrize("seed", seeds(22))
async def test_a_random_sequence_keeps_the_laws(keeps_the_laws, seed):
    await keeps_the_laws(draw(seed), workers_for(seed))


@pytest.mark.parametrize("name", SHRUNK)
async def test_a_shrunk_sequence_keeps_the_laws(keeps_the_laws, name):
    await keeps_the_laws(SHRUNK[name])


def test_a_different_answer_breaks_a_law():
    with pytest.raises(BrokenLawError, match="key: 429 became 200"):
        Tally().compare("restart", {"key": 429}, {"key": 200})


async def test_shrinking_keeps_only_the_actions_that_matter():
    async def breaks(actions):
        return {2, 5} <= set(actions)

    assert await shrink(list(range(7)), breaks) == [2, 5]
