"""A short soak of the whole deployment, and how the soak judges times."""

import tempfile
from dataclasses import replace
from pathlib import Path

import pytest
import trio

from tests.needs import missing
from tests.servers import pgbouncer
from tests.soak.cluster.deployment import nginx_program
from tests.soak.cluster.faults import Recovery
from tests.soak.cluster.front import Failure
from tests.soak.cluster.manual import adapted
from tests.soak.cluster.probes import Service
from tests.soak.cluster.report import page_of
from tests.soak.cluster.run import soak
from tests.soak.cluster.times import times_of

FAULTS = ("primary", "redis-frozen", "pgbouncer")
SEED = 1


@pytest.mark.chaos
@pytest.mark.long
@pytest.mark.timeout(900)
# Who leaves in the middle of an answer leaves httpx's generators to the collector. The hosts are other processes.
@pytest.mark.filterwarnings("ignore::pytest.PytestUnraisableExceptionWarning", "ignore::ResourceWarning")
def test_the_deployment_serves_again_and_loses_nothing() -> None:
    if nginx_program() is None or pgbouncer.program() is None:
        missing("this soak needs nginx and PgBouncer: apt install nginx pgbouncer")
    with tempfile.TemporaryDirectory(prefix="quartet-cluster-") as folder:
        outcome = trio.run(soak, Path(folder), 0, SEED, FAULTS, print)
    assert outcome.problems == []
    assert [time.miss for time in outcome.times if time.probes_s is None] == []
    for name in ("orders confirmed", "strokes", "streams whole", "budgets: answered"):
        assert outcome.counts.get(name), f"nothing was checked: {name}"
    assert "Stripe stand-in | **failed** |" in page_of(replace(outcome, problems=["money: a payment has no order"]))


@pytest.mark.parametrize(
    ("service", "failure", "miss"),
    [
        (Service({"a sale": 25}), Failure(24, 26, "a hold"), ""),
        (Service({"a sale": 25.1, "a chat": 11}), Failure(0, 1, "a hold"), "after 15.1 s: a sale"),
        (Service({"a sale": 11}), Failure(26, 27, "a hold"), "after 16.0 s: a hold"),
        (Service({"a sale": 11}), Failure(39, 41, "cut by the next fault"), ""),
        (Service({"a sale": 11}, missing={"a chat"}), Failure(0, 1, "a hold"), "never served again: a chat"),
    ],
)
def test_a_time_counts_from_the_replacement_for_probes_and_visitors(service, failure, miss) -> None:
    recoveries = [Recovery("first", "", 5, 10, service), Recovery("second", "", 40, 45, Service({"a sale": 46}))]
    first, second = times_of(recoveries, [failure], 60)
    assert miss in first.miss
    assert bool(first.miss) == bool(miss)
    assert second.miss == ""


def test_an_example_address_that_is_not_replaced_stops_the_soak() -> None:
    with pytest.raises(AssertionError, match=r"10\.0\.1\.11"):
        adapted("pgbouncer.ini", {"host=10.0.1.1": "host=127.0.0.1"})
