"""Refunds that release 0.1.1 had begun when it was stopped go on after the upgrade."""

import time

import httpx
import psycopg
import pytest

from host.testing import started_host
from tests.released.format_2_kit import API, FILES, ORDERS
from tests.released.reading import ADMIN, quartet, upgraded_config

PARTLY, WHOLLY, AT_THE_DESK = (ORDERS[name] for name in ("one seat refunded", "refunded", "desk, refunded"))
# The sample has only finished refunds. These statements undo the last step of three of them, in the tables of format 2.
REWIND = f"""
UPDATE frontrow.partial_refunds SET done_at = NULL WHERE order_id = '{PARTLY}';
UPDATE frontrow.orders SET refunded = 0 WHERE id IN ('{PARTLY}', '{WHOLLY}', '{AT_THE_DESK}');
UPDATE frontrow.orders SET state = 'refunding', try_at = now() WHERE id IN ('{WHOLLY}', '{AT_THE_DESK}');
UPDATE frontrow.simulated_payments SET refunded = 0, state = 'captured' WHERE order_id = '{WHOLLY}';
"""


@pytest.mark.slow
def test_online_refunds_are_finished_once_and_cash_becomes_a_task(postgres_url, redis_url, tmp_path):
    others = (f"plugins.{name}.enabled=false" for name in ("raft", "gateway", "liveboard"))
    sets = ("server.port=0", f"data.dir={tmp_path}", f"postgres.url={postgres_url}", f"redis.url={redis_url}")
    config = upgraded_config(FILES / "config.toml", tmp_path)
    quartet("restore", FILES / "format-2.dump", "--config", config, *(f"--set={item}" for item in sets))
    with psycopg.connect(postgres_url) as connection:
        connection.execute(REWIND)
    expected = [("confirmed", ["done"]), ("refunded", ["done"]), ("refunding", ["to_hand_back"])]
    with (
        started_host(config, sets=(*sets, *others)) as host,
        httpx.Client(base_url=host.url, headers=ADMIN, timeout=60) as client,
    ):
        deadline = time.monotonic() + 60
        while (found := [standing(client, each) for each in (PARTLY, WHOLLY, AT_THE_DESK)]) != expected:
            assert time.monotonic() < deadline, found
            time.sleep(0.1)
        assert client.post(f"{API}/invariants", json={}).json()["verdict"] == "holds"
    with psycopg.connect(postgres_url) as connection:
        differing = "FROM frontrow.orders JOIN frontrow.simulated_payments AS paid ON order_id = orders.id"
        assert (
            connection.execute(f"SELECT orders.id {differing} WHERE orders.refunded <> paid.refunded").fetchall() == []
        )


def standing(client, order_id):
    order = client.get(f"{API}/orders/{order_id}").json()
    return order["state"], [refund["state"] for refund in order["refunds"]]
