"""A key, a team and a secret each live in the configuration or in the store."""

import json

import pytest
from structlog.testing import capture_logs

from tests.host.review.kit import check, reload, site_with, write
from tests.plugins.gateway.review.kit import API, SECRET, ask, create, serving
from tests.waiting import eventually

SIMULATED = {"enabled": "on", "first_token": 0, "token_interval": 0}
OTHER_MODEL = "simulated-b/echo"


@pytest.fixture
def configure(tmp_path, postgres_url):
    def with_keys(teams=None, **keys):
        for name, key in keys.items():
            (tmp_path / name).write_text(key["key"])
            keys[name] = key | {"key": {"file": name}}
        site = site_with(tmp_path, gateway={"simulated": SIMULATED, "virtual_keys": keys, "teams": teams or {}})
        return write(tmp_path, site | {"postgres": {"url": postgres_url}})

    return with_keys


@pytest.fixture
def as_an_earlier_release(tmp_path):
    """Leave the data folder as release 0.3.0 does, which allowed clashes."""

    def rewrite():
        path = tmp_path / "data/gateway/stored.json"
        summary = json.loads(path.read_text())
        del summary["details"]
        path.write_text(json.dumps(summary))

    return rewrite


async def is_degraded(http):
    return "clash with stored ones" in (await http.get("/readyz?verbose")).text


@pytest.mark.parametrize(("name", "is_same_secret"), [("app", False), ("app", True), ("web", True)])
async def test_a_new_clash_is_refused_until_the_stored_key_is_revoked(configure, name, is_same_secret):
    async with serving(configure()) as (application, http):
        stored = await create(http, "app")
        secret = stored if is_same_secret else SECRET
        path = configure(**{name: {"key": secret, "budget_usd": 0}})
        refusal = await reload(application)
        assert refusal.is_refused
        assert "quartet gateway keys revoke app" in refusal.text
        assert (await check(path)).is_refused
        assert await ask(http, stored) == 200
        await http.delete(f"{API}/keys/app")
        assert (await reload(application)).lines == []
        assert await ask(http, secret) == 429


async def test_a_site_with_a_clash_starts_with_the_stricter_limits_and_says_so(configure, as_an_earlier_release):
    async with serving(configure()) as (_, http):
        stored = await create(http, "app", models=["simulated/*"], requests_per_minute=100, budget_usd=9)
    as_an_earlier_release()
    entry = {"key": SECRET, "models": ["*/echo"], "requests_per_minute": 500, "budget_usd": 5, "budget_period": "day"}
    path = configure(app=entry)
    for _ in range(2):
        assert "the stricter limits of both apply" in (await check(path)).text
        async with serving(path) as (_, http):
            for secret in (stored, SECRET):
                assert [await ask(http, secret), await ask(http, secret, OTHER_MODEL)] == [200, 403]
            [listed] = (await http.get(f"{API}/keys")).json()["keys"]
            assert (listed["requests_per_minute"], listed["budget_usd"], listed["budget_period"]) == (100, 5, "month")
            assert listed["clash"] in (await http.get("/gateway/keys")).text
            await eventually(lambda: is_degraded(http))
    assert "keeps working with the stored limits" in (await check(configure())).text
    async with serving(configure(app=entry)) as (_, http):
        revoked = await http.delete(f"{API}/keys/app")
        assert "The stored key is revoked, but the key app is in the configuration" in revoked.json()["warning"]
        assert [await ask(http, stored), await ask(http, SECRET, OTHER_MODEL)] == [401, 200]
        assert (await check(path)).lines == []


async def test_a_key_that_has_moved_does_not_return_from_the_store(configure, as_an_earlier_release):
    async with serving(configure()) as (_, http):
        secret = await create(http, "app", budget_usd=5)
    as_an_earlier_release()
    with capture_logs() as logged:
        async with serving(configure(app={"key": secret, "budget_usd": 0})) as (_, http):
            assert await ask(http, secret) == 429
    assert [line["key"] for line in logged if "now only in the configuration" in line["event"]] == ["app"]
    async with serving(configure()) as (_, http):
        assert await ask(http, secret) == 401


async def test_a_stored_copy_stays_while_it_is_the_stricter_one(configure, as_an_earlier_release):
    async with serving(configure()) as (_, http):
        secret = await create(http, "app", budget_usd=0)
    as_an_earlier_release()
    async with serving(configure(web={"key": secret})) as (application, http):
        assert await ask(http, secret) == 429
        for name in ("app", "web"):
            refusal = await http.delete(f"{API}/keys/{name}")
            assert refusal.status_code == 409
            assert "config.toml:" in refusal.text
            assert "then revoke the stored key" in refusal.text
        configure()
        assert "is stored too" in (await reload(application)).text
        assert await ask(http, secret) == 429
        assert (await http.delete(f"{API}/keys/app")).status_code == 204
        assert await ask(http, secret) == 401


async def test_a_team_with_keys_moves_into_the_configuration_only_unchanged(configure):
    async with serving(configure()) as (application, http):
        await http.put(f"{API}/teams/search", json={"budget_usd": 0, "member_groups": ["a"]})
        secret = await create(http, "app", team="search")
        configure(teams={"search": {"budget_usd": 5, "member_groups": ["a"]}})
        assert (await reload(application)).is_refused
        configure(teams={"search": {"budget_usd": 0, "member_groups": ["a"]}})
        assert not (await reload(application)).is_refused
        configure(teams={"search": {"budget_usd": 5}})
        assert "teams delete search" in (await reload(application)).text
        assert await ask(http, secret) == 429
        assert (await http.delete(f"{API}/teams/search")).status_code == 204
        assert await ask(http, secret) == 200
        assert (await http.delete(f"{API}/teams/search")).status_code == 409


async def test_postgres_knows_that_a_configured_key_has_existed(configure, tmp_path):
    async with serving(configure(app={"key": SECRET})):
        pass
    (tmp_path / "data/gateway/has-had-keys").unlink()
    async with serving(configure()) as (_, http):
        assert await ask(http, "anything") == 401
