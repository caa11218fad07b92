"""A short sale at random, with Redis killed in the middle."""

import pytest

from tests.soak.sale import run

SECONDS = 5
SEED = 1


@pytest.mark.chaos
@pytest.mark.timeout(600)
# Who leaves in the middle of an answer leaves httpx's generators to the collector. The host is another process.
@pytest.mark.filterwarnings("ignore::pytest.PytestUnraisableExceptionWarning", "ignore::ResourceWarning")
@pytest.mark.long
def test_nothing_is_oversold_or_lost_whatever_customers_do() -> None:
    outcome = run(SECONDS, SEED)
    assert outcome["wrong"] == []
    assert outcome["counts"].get("POST payment: 200"), "nobody paid, so nothing was counted"
