"""A host with the default configuration is killed while a key's requests are at the provider."""

import os
import signal
import threading
import time
from contextlib import suppress

import httpx
import psycopg
import pytest

from host.testing import host_process
from tests.plugins.gateway.budgets.meter import TOKENS_PER_USD, question
from tests.plugins.gateway.kit import AS_ADMIN
from tests.waiting import wait_until


def ask(url, key, **wish):
    with suppress(httpx.TransportError):
        headers = {"authorization": f"Bearer {key}"}
        return httpx.post(f"{url}/v1/chat/completions", json=question("ann", **wish), headers=headers, timeout=60)


@pytest.mark.timeout(300)
@pytest.mark.parametrize("workers", [1, pytest.param(2, marks=pytest.mark.slow)])
def test_key_and_spend_survive_and_the_budget_holds(tmp_path, postgres_url, meter, workers):
    sets = (
        f"server.workers={workers}",
        f'plugins.gateway.providers.meter.base_url="{meter.url}"',
        "plugins.gateway.prices.m={ input = 10, output = 10 }",
    )

    def host():
        plugins = {"gateway": {"providers_from_environment": False}}
        return host_process(plugins, postgres_url=postgres_url, data_dir=tmp_path, sets=sets)

    with host() as first:
        made = httpx.post(
            f"{first.url}/api/gateway/keys", json={"name": "ann", "budget_usd": 1}, timeout=60, headers=AS_ADMIN
        )
        key = made.json()["key"]
        assert ask(first.url, key).status_code == 200
        meter.is_open.clear()
        clients = [threading.Thread(target=ask, args=(first.url, key)) for _ in range(3)]
        # Without a limit, this one reserves more than the whole budget.
        clients.append(threading.Thread(target=ask, args=(first.url, key), kwargs={"max_tokens": None, "tokens": 500}))
        for count, client in enumerate(clients, 2):
            client.start()
            while meter.requests["ann"] < count:
                time.sleep(0.01)
        described = httpx.get(f"{first.url}/-/plugins.json", timeout=60, headers=AS_ADMIN).json()["host"]
        for pid in {first.pid, *(worker["pid"] for worker in described.get("workers", ()))}:
            with suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)
        for client in clients:
            client.join()
    meter.is_open.set()
    with host() as second:
        assert ask(second.url, key).status_code == 200
        while (answer := ask(second.url, key)).status_code == 200 or "insufficient_quota" not in answer.text:
            pass
        (row,) = httpx.get(f"{second.url}/api/gateway/keys", timeout=60, headers=AS_ADMIN).json()["keys"]
    assert meter.tokens["ann"] / TOKENS_PER_USD <= 1.1
    assert 1 <= row["spent_usd"] <= 1.1
    assert row["unsettled_usd"] > 0


@pytest.mark.timeout(300)
def test_a_kill_counts_a_used_advance_and_no_unused_one(tmp_path, postgres_url, meter):
    sets = (f'plugins.gateway.providers.meter.base_url="{meter.url}"', "plugins.gateway.prices.m={ output = 10 }")

    def host():
        plugins = {"gateway": {"providers_from_environment": False}}
        return host_process(plugins, postgres_url=postgres_url, data_dir=tmp_path, sets=sets)

    with host() as first, psycopg.connect(postgres_url, autocommit=True) as database:

        def wait_for_holds(**counts_after_a_kill):
            holds = "SELECT tenant, likely_nano_usd > 0 FROM gateway.holds"
            until_s = time.monotonic() + 30
            while (found := dict(database.execute(holds).fetchall())) != counts_after_a_kill:
                assert time.monotonic() < until_s, found
                time.sleep(0.01)

        for name in ("idle", "asking"):
            made = httpx.post(
                f"{first.url}/api/gateway/keys", json={"name": name, "budget_usd": 100}, timeout=60, headers=AS_ADMIN
            )
            key = made.json()["key"]
            # The first load of a new key counts as a change, which ends an advance.
            httpx.get(f"{first.url}/api/gateway/keys", timeout=60, headers=AS_ADMIN)
            assert ask(first.url, key).status_code == 200
        wait_for_holds(idle=False, asking=False)
        meter.is_open.clear()
        (client := threading.Thread(target=ask, args=(first.url, key))).start()
        wait_for_holds(idle=False, asking=True)
        os.kill(first.pid, signal.SIGKILL)
        client.join()
    meter.is_open.set()
    with host() as second:
        rows = httpx.get(f"{second.url}/api/gateway/keys", timeout=60, headers=AS_ADMIN).json()["keys"]
    assert {row["name"]: row["unsettled_usd"] > 0 for row in rows} == {"idle": False, "asking": True}


@pytest.mark.timeout(300)
def test_a_kill_leaves_an_estimate_for_a_key_without_a_budget(tmp_path, postgres_url, meter):
    sets = (f'plugins.gateway.providers.meter.base_url="{meter.url}"', "plugins.gateway.prices.m={ output = 10 }")

    def host():
        plugins = {"gateway": {"providers_from_environment": False}}
        return host_process(plugins, postgres_url=postgres_url, data_dir=tmp_path, sets=sets)

    with host() as first, psycopg.connect(postgres_url, autocommit=True) as database:
        made = httpx.post(f"{first.url}/api/gateway/keys", json={"name": "app"}, timeout=60, headers=AS_ADMIN)
        key = made.json()["key"]
        assert ask(first.url, key, seconds=0.5).status_code == 200
        wait_until(lambda: database.execute("SELECT FROM gateway.ledger").rowcount)
        meter.is_open.clear()
        (client := threading.Thread(target=ask, args=(first.url, key), kwargs={"max_tokens": 5000})).start()
        estimates = "SELECT FROM gateway.holders WHERE estimates -> 0 ->> 'nano_usd' = '50000000'"
        wait_until(lambda: database.execute(estimates).rowcount)
        os.kill(first.pid, signal.SIGKILL)
        client.join()
    with host() as second:
        report = httpx.get(f"{second.url}/api/gateway/spend?by=customer,model", timeout=60, headers=AS_ADMIN).json()
    lines = {(line["customer"], line["model"]): line["cost_usd"] for line in report["lines"]}
    assert lines == {("ann", "meter/m"): 0.09, ("ann", "(interrupted requests)"): 0.05}
