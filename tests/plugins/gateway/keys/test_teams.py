"""Teams above keys: common limits and budgets, on one host and on several, and the commands that administer them."""

import json
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest
import trio

from tests.admin import TOKEN
from tests.plugins.gateway.keys.kit import ask, code, make
from tests.plugins.gateway.kit import House, open_house

COMMAND_S = 60


async def put_team(house: House, name: str, **limits: Any) -> None:
    answer = await house.http.put(f"/api/gateway/teams/{name}", json=limits)
    assert answer.status_code == 200, answer.text


async def test_the_keys_of_a_team_share_its_budget_limits_and_models(tmp_path: Path) -> None:
    async with open_house(tmp_path) as house:
        await put_team(house, "search", requests_per_minute=3, models=["simulated/*"])
        alice, bob = await make(house, "alice", team="search"), await make(house, "bob", team="search")
        other = await make(house, "other")
        assert code(await ask(house, alice, "simulated-b/echo")) == "model_not_allowed"
        assert (await ask(house, alice)).status_code == 200
        assert (await ask(house, bob)).status_code == 200
        refused = await ask(house, alice)
        assert (refused.status_code, code(refused)) == (429, "rate_limit_exceeded")
        assert "team of this key" in refused.json()["error"]["message"]
        assert (await ask(house, other)).status_code == 200
        await put_team(house, "search", budget_usd=0.000001)
        assert code(await ask(house, bob)) == "insufficient_quota"
        await put_team(house, "search", budget_usd=1)
        assert (await ask(house, bob)).status_code == 200
        (team,) = (await house.http.get("/api/gateway/teams")).json()["teams"]
        assert (team["name"], team["keys"], team["budget_usd"]) == ("search", ["alice", "bob"], 1)
        assert team["spent_usd"] > 0
        lines = (await house.http.get("/api/gateway/usage")).json()["lines"]
        assert {(line["key"], line["team"]) for line in lines} == {
            ("alice", "search"),
            ("bob", "search"),
            ("other", ""),
        }


async def test_a_team_with_keys_stays_and_one_that_is_not_there_has_none(tmp_path: Path) -> None:
    teams = {"fixed": {"budget_usd": 1}}
    async with open_house(tmp_path, teams=teams) as house:
        await make(house, "alice", team="fixed")
        nobody = await house.http.post("/api/gateway/keys", json={"name": "x", "team": "nobody"})
        assert (nobody.status_code, nobody.json()["detail"]) == (422, "team: there is no team named nobody")
        assert (await house.http.put("/api/gateway/teams/fixed", json={})).status_code == 409
        assert (await house.http.put("/api/gateway/teams/a:b", json={})).status_code == 422
        await put_team(house, "late")
        await make(house, "bob", team="late")
        refused = await house.http.delete("/api/gateway/teams/late")
        assert refused.status_code == 409
        assert "(bob): move them to another team" in refused.json()["detail"]
        assert (await house.http.delete("/api/gateway/keys/bob")).status_code == 204
        assert (await house.http.delete("/api/gateway/teams/late")).status_code == 204
        assert (await house.http.delete("/api/gateway/teams/late")).status_code == 404
        strange = await house.http.get("/api/gateway/teams", headers={"x-forwarded-for": "203.0.113.9"})
        assert strange.status_code == 401


async def test_a_key_whose_team_left_the_configuration_is_refused(tmp_path: Path) -> None:
    (tmp_path / "alice").write_text("sk-alice")
    keys = {"alice": {"key": {"file": str(tmp_path / "alice")}, "team": "gone"}}
    async with open_house(tmp_path, virtual_keys=keys) as house:
        refused = await ask(house, "sk-alice")
        assert (refused.status_code, code(refused)) == (401, "invalid_api_key")
        assert "team gone" in refused.json()["error"]["message"]


@pytest.mark.slow
async def test_hosts_share_teams_and_what_they_have_spent(tmp_path: Path, postgres_url: str) -> None:
    dirs = [tmp_path / "one", tmp_path / "two"]
    for each in dirs:
        each.mkdir()
    async with (
        open_house(dirs[0], postgres_url=postgres_url, use_postgres=True) as one,
        open_house(dirs[1], postgres_url=postgres_url, use_postgres=True) as two,
    ):
        await put_team(one, "search", budget_usd=0.000002)
        alice, bob = await make(one, "alice", team="search"), await make(one, "bob", team="search")
        assert (await ask(one, alice)).status_code == 200
        await until_status(two, bob, 429)
        await put_team(one, "search", budget_usd=5)
        await until_status(two, bob, 200)


async def until_status(house: House, key: str, status: int) -> None:
    """Hosts hear of each other every two seconds."""
    with trio.fail_after(30):
        while (await ask(house, key)).status_code != status:  # noqa: ASYNC110
            await trio.sleep(0.2)


async def test_hosts_of_one_redis_hold_a_team_to_one_limit(tmp_path: Path, redis_url: str) -> None:
    dirs = [tmp_path / "one", tmp_path / "two"]
    for each in dirs:
        each.mkdir()
    keys = {}
    for name in ("alice", "bob"):
        (tmp_path / name).write_text(f"sk-{name}")
        keys[name] = {"key": {"file": str(tmp_path / name)}, "team": "search", "requests_per_minute": 10}
    given: dict[str, Any] = {"virtual_keys": keys, "teams": {"search": {"requests_per_minute": 3}}, "use_redis": True}
    async with (
        open_house(dirs[0], redis_url=redis_url, **given) as one,
        open_house(dirs[1], redis_url=redis_url, **given) as two,
    ):
        asked = [(one, "sk-alice"), (two, "sk-bob"), (one, "sk-bob"), (two, "sk-alice")]
        answers = [await ask(house, key) for house, key in asked]
        assert [answer.status_code for answer in answers] == [200, 200, 200, 429]
        left = await one.gateway.ctx.redis.hget("quartet:gateway:limit:1:{alice}", "requests")
        # The refused request was given back to its key.
        assert left is not None
        assert float(left) > 8.9


def test_teams_and_keys_are_administered_from_the_command_line(url: str) -> None:
    def run(*words: str) -> Any:
        command = [sys.executable, "-m", "quartet", "gateway", *words]
        done = subprocess.run(command, capture_output=True, text=True, timeout=COMMAND_S, check=False)
        assert done.returncode == 0, done.stderr
        return json.loads(done.stdout or "null")

    at = ("--url", url, "--token", TOKEN)
    teams = run("teams", *at, "set", "cli-team", "--budget-usd", "5", "--model", "simulated/*")["teams"]
    assert [(team["budget_usd"], team["models"]) for team in teams if team["name"] == "cli-team"] == [
        (5, ["simulated/*"])
    ]
    failed = subprocess.run(
        [sys.executable, "-m", "quartet", "gateway", "teams", *at, "delete", "nobody"],
        capture_output=True,
        text=True,
        timeout=COMMAND_S,
        check=False,
    )
    assert (failed.returncode, failed.stderr) == (1, "there is no team named nobody\n")
    assert run("teams", *at, "delete", "cli-team") is None
    assert run("keys", *at, "list") == {"keys": []}


async def test_at_the_limit_a_new_team_is_refused_and_an_old_one_can_change(tmp_path, monkeypatch):
    monkeypatch.setattr("plugins.gateway.keys.teams.TEAMS_MAX", 1)
    async with open_house(tmp_path) as house:
        await put_team(house, "first")
        assert (await house.http.put("/api/gateway/teams/second", json={})).status_code == 429
        await put_team(house, "first", budget_usd=2)
        teams = (await house.http.get("/api/gateway/teams")).json()["teams"]
        assert [(team["name"], team["budget_usd"]) for team in teams] == [("first", 2)]
