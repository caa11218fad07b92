"""The last release and this checkout serve one site together, and so do two hosts of this checkout."""

import pytest
import trio

from tests.released.releases import CHECKOUT, LAST
from tests.released.side_by_side import upgrade


@pytest.mark.long
@pytest.mark.timeout(900)
# A client that leaves during an answer leaves httpx's generators to the collector. The hosts are other processes.
@pytest.mark.filterwarnings("ignore::pytest.PytestUnraisableExceptionWarning", "ignore::ResourceWarning")
@pytest.mark.parametrize("old", [LAST, CHECKOUT])
def test_rolling_upgrade_fails_no_request_and_loses_nothing(postgres_url, redis_url, tmp_path, old):
    tally = trio.run(upgrade, tmp_path, postgres_url, redis_url, old, CHECKOUT)
    print(dict(sorted(tally.counts.items())))
    assert not tally.broken, "\n".join(tally.broken)
    assert tally.counts["strokes"]
    if old == CHECKOUT:
        assert tally.counts["imported tickets"]
        assert tally.counts["office reservation: 303"]
