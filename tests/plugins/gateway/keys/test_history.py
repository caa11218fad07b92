"""Each change of a key or a team is recorded once, and a configured key keeps its id."""

import pytest

from plugins.gateway.keys.history import Change, differences
from plugins.gateway.keys.key import ADMINISTRATOR
from tests.host.review.kit import reload, site_with, write
from tests.plugins.gateway.review.kit import API, SECRET, ask, create, serving

SIMULATED = {"enabled": "on", "first_token": 0, "token_interval": 0}


@pytest.fixture(params=[True, False], ids=["postgres", "memory"])
def use_postgres(request):
    return request.param


@pytest.fixture
def configure(tmp_path, postgres_url, use_postgres):
    def with_key(secret=None, teams=None, **limits):
        keys = {"app": {"key": {"file": str(tmp_path / "secret")}, **limits}} if secret else {}
        (tmp_path / "secret").write_text(secret or "")
        gateway = {"use_postgres": use_postgres, "simulated": SIMULATED, "virtual_keys": keys, "teams": teams or {}}
        return write(tmp_path, site_with(tmp_path, gateway=gateway) | {"postgres": {"url": postgres_url}})

    return with_key


async def history(http, path="keys/app"):
    """Each change as its action and its differences, the oldest first."""
    changes = (await http.get(f"{API}/{path}/history")).raise_for_status().json()["changes"]
    return [
        (change["action"], {each["setting"]: (each["before"], each["after"]) for each in change["differences"]})
        for change in reversed(changes)
    ]


async def only_key(http):
    [key] = (await http.get(f"{API}/keys")).json()["keys"]
    return key


async def test_the_history_has_each_change_and_no_secret(configure):
    async with serving(configure()) as (_, http):
        await http.put(f"{API}/teams/t", json={"budget_usd": 100})
        secret = await create(http, "app", team="t", budget_usd=5)
        for _ in range(2):
            await http.patch(f"{API}/keys/app", json={"budget_usd": None, "models": ["simulated/*"]})
            await http.patch(f"{API}/teams/t", json={"budget_period": "day"})
        assert (await http.patch(f"{API}/keys/app", json={"team": "nobody"})).status_code == 422
        for verb in ("rotate", "pause", "pause", "resume"):
            await http.post(f"{API}/keys/app/{verb}")
        assert await history(http) == [
            ("create", {"budget_usd": (None, 100)}),
            ("create", {"budget_usd": (None, 5), "team": ("", "t")}),
            ("edit", {"budget_usd": (5, None), "models": ([], ["simulated/*"])}),
            ("edit", {"budget_period": ("month", "day")}),
            ("rotate", {}),
            ("pause", {"paused_by": (None, "administrator")}),
            ("resume", {"paused_by": ("administrator", None)}),
        ]
        first = (await http.get(f"{API}/keys/app/history?limit=5")).json()
        second = (await http.get(f"{API}/keys/app/history?limit=5&before={first['next']}")).json()
        assert (len(first["changes"]), len(second["changes"]), second["next"]) == (5, 2, None)

        await http.delete(f"{API}/keys/app")
        await http.delete(f"{API}/teams/t")
        assert (await history(http))[-1] == ("revoke", {"revoked": (False, True)})
        assert (await history(http, "teams/t"))[-1][0] == "delete"
        page = (await http.get("/gateway/keys/app")).text
        assert "Rotated the key app" in page
        assert secret not in page
        for name in ("nobody", "%00"):
            assert (await http.get(f"{API}/keys/{name}/history")).status_code == 404


async def test_a_change_of_the_file_is_recorded_once(configure, use_postgres):
    async with serving(configure(SECRET, {"t": {"budget_usd": 1}})) as (application, http):
        for verb, remedy in (("rotate", "another `key`"), ("pause", "`paused = true`")):
            assert remedy in (await http.post(f"{API}/keys/app/{verb}")).json()["detail"]
        path = configure(SECRET + "2", {"t": {"budget_usd": 2}}, paused=True)
        for _ in range(2):
            await reload(application)
        assert await ask(http, SECRET + "2") == 401
        expected = [("create", {}), ("rotate", {}), ("edit", {"paused": (False, True)})]
        assert await history(http) == expected
        assert (await history(http, "teams/t"))[1:] == [("edit", {"budget_usd": (1, 2)})]
    if use_postgres:
        async with serving(path) as (_, http):
            assert await history(http) == expected
        async with serving(configure()) as (_, http):
            assert await history(http) == [*expected, ("delete", {"paused": (True, False)})]


@pytest.mark.parametrize("is_same_secret", [True, False])
async def test_only_the_same_secret_moves_a_stored_key_into_the_file(configure, is_same_secret):
    async with serving(configure()) as (application, http):
        for _ in range(2):
            secret = await create(http, "app", budget_usd=5)
            await ask(http, secret)
            stored = await only_key(http)
            await http.delete(f"{API}/keys/app")
        secret = secret if is_same_secret else SECRET
        configure(secret, budget_usd=5)
        await reload(application)
        assert await ask(http, secret) == 200
        moved = await only_key(http)
        assert moved["id"] == (stored["id"] if is_same_secret else "app~config")
        assert moved["spent_usd"] == stored["spent_usd"] * (2 if is_same_secret else 1)
    async with serving(configure("the next secret of the same key")) as (_, http):
        assert (await only_key(http))["id"] == moved["id"]


async def test_erasing_a_customer_leaves_the_rest_of_a_change(configure):
    async with serving(configure()) as (application, http):
        await create(http, "app")
        recorded = application.supervisor.units["gateway"].run.card.figures.__self__.keys.history
        changed = differences({"table": {"ann": 1, "bob": 1, "eve": 1}}, {"table": {"ann": 2, "eve": 1}})
        await recorded.record(Change("app", "edit", ADMINISTRATOR, changed))
        assert [await recorded.erase_customer(name) for name in ("ann", "ann", "eve")] == [1, 0, 0]
        newest = (await http.get(f"{API}/keys/app/history")).json()["changes"][0]
        assert [(each["entry"], each["after"]) for each in newest["differences"]] == [("(erased)", 2), ("bob", None)]
