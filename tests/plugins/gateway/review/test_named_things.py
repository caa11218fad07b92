"""What names a key, a team or a model follows it or holds it, and every way in gets the same review."""

import pytest

from tests.host.review.kit import check, reload, site_with, write
from tests.plugins.gateway.extension.kit import BESIDE
from tests.plugins.gateway.review.kit import API, SECRET, ask, create, serving

KEY = {"key": {"file": "key"}}
VARIABLE = "QUARTET__PLUGINS__GATEWAY__VIRTUAL_KEYS__WEB_SITE__KEY"


@pytest.fixture
def configure(tmp_path, postgres_url):
    (tmp_path / "key").write_text(SECRET)

    def with_section(guard=None, **section):
        section["simulated"] = {"enabled": "on", "first_token": 0, "token_interval": 0}
        plugins = {"gateway": section}
        if guard is not None:
            section["filters"] = {"personal_data": guard}
            plugins["personal_data"] = BESIDE["personal_data"]
        return write(tmp_path, site_with(tmp_path, **plugins) | {"postgres": {"url": postgres_url}})

    return with_section


@pytest.mark.parametrize("use_postgres", [True, False])
async def test_a_filter_holds_the_name_of_its_team(configure, use_postgres):
    def site(team, guarded):
        keys = {"app": KEY | {"team": team}}
        return configure({"teams": [guarded]}, teams={team: {}}, virtual_keys=keys, use_postgres=use_postgres)

    async with serving(site("care", guarded="care")) as (application, _):
        site("support", guarded="care")
        refusal = await reload(application)
        assert refusal.is_refused
        assert 'the team "care" is gone' in refusal.text
    assert (await check(site("support", guarded="care"))).is_refused
    assert not (await check(site("support", guarded="support"))).is_refused


async def test_a_filter_holds_a_renamed_key_but_never_a_removed_one(configure):
    guard = {"keys": ["app"]}
    async with serving(configure(guard, virtual_keys={"app": KEY})) as (application, http):
        configure(guard, virtual_keys={"web": KEY})
        assert (await reload(application)).is_refused
        configure(guard)
        assert not (await reload(application)).is_refused
        assert await ask(http) == 401


async def test_a_filter_holds_a_stored_team_and_a_key_that_leaves_it_gets_a_warning(configure):
    async with serving(configure({"teams": ["care"]})) as (_, http):
        for team in ("care", "support"):
            await http.put(f"{API}/teams/{team}", json={})
        await create(http, "app", team="care")
        moved = await http.patch(f"{API}/keys/app", json={"team": "support"})
        assert moved.json()["warning"] == "The filter personal_data no longer guards this key."
        held = await http.delete(f"{API}/teams/care")
        assert (held.status_code, "filters.personal_data.teams" in held.text) == (409, True)
        assert "warning" not in (await http.patch(f"{API}/keys/app", json={"team": "care"})).json()
        assert (await http.delete(f"{API}/teams/support")).status_code == 204


@pytest.mark.parametrize(
    "limits",
    [
        {"models": ["simulated/ecko"]},
        {"models": ["simulated/echo,simulated/other"]},
        {"tools": ["github_*"]},
        {"budget_period": "day"},
    ],
)
async def test_commands_and_the_file_get_the_same_remark(configure, limits):
    [line] = (await check(configure(teams={"search": limits}))).lines
    remark = line.rpartition("): ")[2]
    async with serving(configure()) as (_, http):
        await create(http, "old")
        answers = [
            await http.post(f"{API}/keys", json={"name": "app", **limits}),
            await http.patch(f"{API}/keys/old", json=limits),
            await http.put(f"{API}/teams/search", json=limits),
            await http.patch(f"{API}/teams/search", json=limits),
        ]
        assert [remark in answer.json()["warning"] for answer in answers] == [True] * 4
        assert "warning" not in (await http.patch(f"{API}/keys/app", json={"requests_per_minute": 5})).json()


async def test_the_review_names_the_stored_keys_whose_group_is_gone(configure):
    async with serving(configure(models={"fast": ["simulated/echo"]})) as (application, http):
        await create(http, "app", models=["fast"])
        assert (await reload(application)).lines == []
        configure(models={"quick": ["simulated/echo"]})
        assert 'in the stored limits of app, "fast" matches no known model' in (await reload(application)).text


@pytest.mark.parametrize(
    "section",
    [
        {"guard": {"keys": ["*"]}},
        {"guard": {"teams": ["care-*"]}},
        {"guard": {"except_keys": ["test*"]}},
        {"teams": {"search": {"member_groups": ["search-*"]}}},
        {"virtual_keys": {"app": KEY | {"team": "*"}}},
        {"models": {"gpt-*": ["simulated/echo"]}},
        {"models": {"all": ["simulated/*"]}},
        {"prices": {"simulated/*": {"input": 1, "output": 1}}},
        {"providers": {"mine": {"base_url": "http://127.0.0.1:1", "models": ["*"]}}},
    ],
)
async def test_a_star_that_is_no_wildcard_is_refused(configure, section):
    verdict = await check(configure(**section))
    assert verdict.is_refused
    assert "is no wildcard here" in verdict.text


async def test_a_star_in_a_group_is_refused_over_http_and_in_a_model_it_is_not(configure):
    async with serving(configure()) as (_, http):
        assert (await http.put(f"{API}/teams/search", json={"lead_groups": ["*"]})).status_code == 422
        assert "warning" not in (await http.put(f"{API}/teams/search", json={"models": ["simulated/*"]})).json()
        assert (await http.patch(f"{API}/teams/search", json={"member_groups": ["a*"]})).status_code == 422


async def test_a_filter_without_its_section_is_refused(tmp_path):
    verdict = await check(write(tmp_path, site_with(tmp_path, gateway={}, personal_data=BESIDE["personal_data"])))
    assert verdict.is_refused
    assert "[plugins.gateway.filters.personal_data]" in verdict.text


async def test_a_key_that_is_only_a_variable_is_refused(configure, monkeypatch):
    monkeypatch.setenv(VARIABLE, SECRET)
    assert (await check(configure(virtual_keys={"web-site": {}}))).lines == []
    async with serving(configure(virtual_keys={"web-site": {"budget_usd": 5}})) as (application, http):
        refusal = (await http.delete(f"{API}/keys/web-site")).json()["detail"]
        assert "config.toml:" in refusal
        assert VARIABLE in refusal
        configure()
        assert "only a variable defines this key" in (await reload(application)).text
        assert [key["budget_usd"] for key in (await http.get(f"{API}/keys")).json()["keys"]] == [5]
    assert (await check(configure())).is_refused
    monkeypatch.setenv(VARIABLE.removesuffix("KEY") + "BUDGET_USD", "5")
    assert (await check(configure())).lines == []


@pytest.mark.parametrize("use_postgres", [True, False])
async def test_spend_refuses_a_name_that_means_nothing(configure, use_postgres):
    async with serving(configure(use_postgres=use_postgres)) as (_, http):
        await http.put(f"{API}/teams/search", json={})
        await create(http, "unused")
        assert await ask(http, await create(http, "revoked", team="search")) == 200
        await http.delete(f"{API}/keys/revoked")
        await http.delete(f"{API}/teams/search")
        for known in ({"key": "unused"}, {"key": "revoked"}, {"team": "search"}):
            answer = await http.get(f"{API}/spend", params=known | {"last": "2020-01-01"})
            assert answer.json()["total"]["requests"] == 0
        for unknown in ({"key": "unusde"}, {"key": "*"}, {"key": "\0"}, {"team": "unused"}, {"person": "ada"}):
            for path in ("spend", "spend.csv"):
                assert (await http.get(f"{API}/{path}", params=unknown)).status_code == 404
        assert "Did you mean unused?" in (await http.get("/gateway/spend?key=unusde")).text
        assert "ecko" in (await http.get(f"{API}/spend?model=ecko")).json()["warning"]


async def test_what_a_list_shows_can_be_sent_back(configure):
    async with serving(configure()) as (_, http):
        await http.put(f"{API}/teams/search", json={"budget_usd": 5, "budget_period": "week", "lead_groups": ["a"]})
        await create(http, "app", team="search")
        [team] = (await http.get(f"{API}/teams")).json()["teams"]
        [key] = (await http.get(f"{API}/keys")).json()["keys"]
        assert (await http.put(f"{API}/teams/search", json=team)).json() == {"teams": [team], "removed": {}}
        assert (await http.patch(f"{API}/teams/search", json=team)).json() == team
        assert (await http.patch(f"{API}/keys/app", json=key)).json() == key
        changed = (await http.put(f"{API}/teams/search", json=team | {"budget_usd": 6, "keys": []})).json()
        assert changed["teams"] == [team | {"budget_usd": 6}]
        assert changed["warning"] == "Ignored, because no request can change them: keys."
        assert (await http.put(f"{API}/teams/other", json=team)).status_code == 422
        assert (await http.put(f"{API}/teams/search", json=team | {"budget": 1})).status_code == 422
