"""No setting takes stored keys or spend out of use without a word."""

import pytest
from structlog.testing import capture_logs

from host.testing_servers import fresh_database
from tests.host.review.kit import check, failures, reload, site_with, started, write
from tests.plugins.gateway.review.kit import SECRET, ask, create, serving
from tests.waiting import eventually

SMALL = {"key": {"file": "key"}, "budget_usd": 0.001, "budget_period": "total"}
COSTLY = {"first_token": 0, "token_interval": 0, "price_per_million": 1000}


@pytest.fixture
def configure(tmp_path, postgres_url, redis_url):
    (tmp_path / "key").write_text(SECRET)

    def with_keys(**keys):
        site = site_with(tmp_path, gateway={"simulated": COSTLY, "virtual_keys": {"small": SMALL}, **keys})
        site["redis"] = {"url": redis_url} if keys.get("use_redis") else {}
        return write(tmp_path, site | {"postgres": {"url": postgres_url}})

    return with_keys


async def test_use_redis_keeps_the_keys_and_the_spend_in_postgres(configure):
    async with serving(configure()) as (_, http):
        assert [await ask(http), await ask(http)] == [200, 429]
    assert (await check(configure(use_redis=True))).lines == []
    async with serving(configure(use_redis=True)) as (_, http):
        assert await ask(http) == 429
        key = await create(http, "app")
    async with serving(configure(use_redis=True)) as (_, http):
        assert await ask(http, key) == 200
    chosen = await check(configure(use_redis=True, use_postgres=False))
    assert not chosen.is_refused
    assert "in Postgres are out of use" in chosen.text
    assert "Redis shares no budgets" in chosen.text


async def test_the_keys_of_an_earlier_release_count_too(configure, tmp_path):
    async with serving(configure()) as (_, http):
        await http.post("/api/gateway/keys", json={"name": "app"})
    (tmp_path / "data/gateway/stored.json").unlink()
    assert "in Postgres are out of use" in (await check(configure(use_postgres=False))).text


async def test_the_check_knows_the_stored_names(configure):
    teams = {"written": {}}
    async with serving(configure(teams=teams)) as (_, http):
        (await http.put("/api/gateway/teams/stored", json={"budget_usd": 5})).raise_for_status()
        (await http.post("/api/gateway/keys", json={"name": "app", "team": "written"})).raise_for_status()
        assert await ask(http) == 200
    assert (await check(configure(teams=teams, virtual_keys={"small": SMALL | {"team": "stored"}}))).lines == []
    assert "its stored keys get 401, such as app" in (await check(configure())).text
    assert 'the key "small" is gone' in (await check(configure(teams=teams, virtual_keys={"web": SMALL}))).text


async def test_a_start_on_another_database_warns(configure, postgres_server_url):
    async with serving(configure()) as (_, http):
        assert await ask(http) == 200
    with fresh_database(postgres_server_url) as url, capture_logs() as logged:
        async with started(configure(), [f"postgres.url={url}"]):
            await eventually(lambda: any("none of the keys and spend" in line["event"] for line in logged))


async def test_a_damaged_summary_stops_nothing(configure, tmp_path):
    (tmp_path / "data/gateway").mkdir(parents=True)
    (tmp_path / "data/gateway/stored.json").write_bytes(b"\0\xff")
    async with started(configure()) as application:
        assert failures(application) == []


async def test_a_reload_with_a_wrong_date_keeps_the_gateway_up(configure):
    async with serving(configure()) as (application, http):
        configure(virtual_keys={"small": SMALL | {"expires": "31.01.2027"}})
        assert '"2027-01-31"' in (await reload(application)).text
        assert await ask(http) == 200
