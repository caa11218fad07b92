"""Weekly budgets."""

from datetime import UTC, datetime, timedelta
from types import SimpleNamespace

import httpx
import pytest

from host.testing import host_process
from plugins.gateway.budgets import periods
from tests.plugins.gateway.keys.kit import ask, make
from tests.plugins.gateway.kit import AS_ADMIN, open_house
from tests.released.releases import CHECKOUT, code_of

SECRET = "a-key-that-is-long-enough"
WEEKLY = {"budget_usd": 5, "budget_period": "week"}


@pytest.mark.parametrize("use_postgres", [False, True])
async def test_a_week_adds_up_from_monday_to_sunday(tmp_path, postgres_url, monkeypatch, use_postgres):
    monday = now = datetime(2025, 12, 29, tzinfo=UTC)
    monkeypatch.setattr(periods, "time", SimpleNamespace(time=lambda: datetime.timestamp(now)))
    async with open_house(tmp_path, postgres_url=postgres_url, use_postgres=use_postgres) as house:
        key, seen = await make(house, "app", **WEEKLY), []
        for days in (-0.001, 0, 3, 6.999, 7):
            now = monday + timedelta(days)
            house.gateway.keys.budgets.bill("app", 2 * 10**9)
            own = (await house.http.get("/v1/balance", headers={"x-api-key": key})).json()["key"]
            resets = datetime.fromtimestamp(own["resets_at"], UTC) - monday
            seen.append((round(own["spent_usd"]), resets / timedelta(1), (await ask(house, key)).status_code))
        assert seen == [(2, 0, 200), (2, 7, 200), (4, 7, 200), (6, 7, 429), (2, 14, 200)]
        page = (await house.http.get("/gateway/keys?key=app")).text
        assert " a week" in page
        assert "<option selected>week</option>" in page


@pytest.mark.long
@pytest.mark.timeout(300)
def test_the_bills_of_a_release_without_weeks_count(tmp_path, postgres_url, monkeypatch):
    def started(version, period):
        monkeypatch.setenv("PYTHONPATH", str(code_of(version)))
        section = {"providers_from_environment": False, "use_postgres": True}
        monkeypatch.setenv("KEY", SECRET)
        sets = (f'plugins.gateway.virtual_keys.app={{key={{env="KEY"}}, budget_usd=5, budget_period="{period}"}}',)
        (tmp_path / period).mkdir()
        return host_process({"gateway": section}, data_dir=tmp_path / period, sets=sets, postgres_url=postgres_url)

    def spent_after_a_request(host):
        body = {"model": "simulated/echo", "messages": [{"role": "user", "content": "hello"}]}
        http.post(f"{host.url}/v1/chat/completions", json=body).raise_for_status()
        return http.get(f"{host.url}/v1/balance").json()["key"]["spent_usd"]

    with httpx.Client(headers=AS_ADMIN | {"x-api-key": SECRET}, timeout=60) as http:
        with started("0.1.4", "month") as old:
            cost = spent_after_a_request(old)
        with started(CHECKOUT, "week") as new:
            assert 0 < spent_after_a_request(new) == pytest.approx(2 * cost)
