"""An edit of a team changes only what it names, and a replacement says what it removed."""

import json
import subprocess
import sys

import pytest

from host.testing import host_process
from tests.admin import TOKEN
from tests.plugins.gateway.keys.kit import ask, code, make
from tests.plugins.gateway.kit import open_house

TEAM = "/api/gateway/teams/search"
LDAP = "cn=search,ou=groups,dc=example,dc=org"
LIMITS = {"budget_usd": 0, "budget_period": "week", "models": ["simulated/*"], "tokens_per_minute": 9000}


@pytest.fixture(params=[False, True], ids=["memory", "postgres"])
async def house(request, tmp_path, postgres_url):
    async with open_house(
        tmp_path, postgres_url=postgres_url, use_postgres=request.param, teams={"fixed": {}}
    ) as house:
        await house.http.put(TEAM, json=LIMITS | {"lead_groups": ["leads"]})
        yield house


async def listed(house):
    teams = (await house.http.get("/api/gateway/teams")).json()["teams"]
    return next(team for team in teams if team["name"] == "search")


async def test_put_without_a_limit_keeps_the_limits(house):
    key = await make(house, "app", team="search")
    for body in ({"member_groups": [LDAP]}, {}, {"budget_period": "day"}):
        before = await listed(house)
        answer = await house.http.put(TEAM, json=body)
        assert answer.json()["removed"] == {}
        assert ("keeps its limits" in answer.text) == ("member_groups" not in body)
        assert code(await ask(house, key)) == "insufficient_quota"
        assert await listed(house) == before | body


async def test_put_with_a_limit_replaces_all_and_says_what_it_removed(house):
    answer = (await house.http.put(TEAM, json={"tokens_per_minute": 5})).json()
    assert answer["removed"] == {"budget_usd": 0, "budget_period": "week", "models": ["simulated/*"]}
    assert 'models = ["simulated/*"]; budget_usd = 0.0; budget_period = "week"' in answer["warning"]
    assert (await listed(house)).items() >= {"budget_usd": None, "models": [], "lead_groups": ["leads"]}.items()
    assert "Removed" not in (await house.http.put(TEAM, json={"tokens_per_minute": 6})).text
    assert (await house.http.put(TEAM, json={"budget_usd": None})).json()["removed"] == {"tokens_per_minute": 6}


async def test_patch_changes_what_it_names_and_keeps_the_spend(house):
    key = await make(house, "app", team="search")
    await house.http.patch(TEAM, json={"budget_usd": 5})
    assert (await ask(house, key)).status_code == 200
    await house.settled()
    assert (await listed(house))["spent_usd"] > 0
    for change in ({"member_groups": [LDAP]}, {"tokens_per_minute": None}, {"budget_period": "total"}, {}):
        before = await listed(house)
        assert (await house.http.patch(TEAM, json=change)).json() == before | change
        assert await listed(house) == before | change


async def test_refused_edit_changes_nothing(house):
    before = await listed(house)
    for name, change, status in (
        ("nobody", {"budget_usd": 1}, 404),
        ("a%00b", {}, 404),
        ("fixed", {"budget_usd": 1}, 409),
        ("search", {"budget_usd": -1}, 422),
        ("search", {"budget": 1}, 422),
        ("search", {"member_groups": [""]}, 422),
        ("search", {"models": ["a\0"]}, 422),
        ("search", {"budget_usd": 1, "shown": {"budget": 0}}, 422),
        ("search", {"budget_usd": 1, "models": None, "shown": {"budget_usd": 100}}, 409),
    ):
        assert (await house.http.patch(f"/api/gateway/teams/{name}", json=change)).status_code == status, change
    assert (await house.http.put(TEAM, json={"budget_usd": 9}, headers={"if-none-match": "*"})).status_code == 412
    assert await listed(house) == before


async def test_values_of_a_list_count_as_shown(house):
    await make(house, "app", budget_usd=1 / 3)
    (key,) = (await house.http.get("/api/gateway/keys")).json()["keys"]
    change = {"budget_usd": 2, "team": "search", "expires": "2999-01-01", "models": ["demo"], "tokens_per_minute": 1}
    shown = {field: key[field] for field in change}
    assert (await house.http.patch("/api/gateway/keys/app", json=change | {"shown": shown})).json() == key | change


@pytest.mark.slow
def test_commands_keep_names_with_commas_and_say_what_they_removed(tmp_path):
    def teams(words):
        line = [
            sys.executable,
            "-m",
            "quartet",
            "gateway",
            "teams",
            "--url",
            host.url,
            "--token",
            TOKEN,
            *words.split(),
        ]
        return subprocess.run(line, capture_output=True, text=True, timeout=120, check=True)

    with host_process({"gateway": {"use_postgres": False}}, data_dir=tmp_path) as host:
        assert '"a,b" counts as one name' in teams("set search --budget-usd 5 --model a,b").stderr
        edited = teams(
            f"edit search --member-groups {LDAP} --member-groups a b --remove models --remove tools --tool t"
        )
        wanted = {"budget_usd": 5, "models": [], "tools": ["t"], "member_groups": [LDAP, "a", "b"]}
        assert json.loads(edited.stdout).items() >= wanted.items()
        assert edited.stderr.startswith("--remove tools is ignored, because the command also gives a new value.\n")
        assert "Removed from the team: budget_usd = 5.0." in teams("set search --tool t").stderr
