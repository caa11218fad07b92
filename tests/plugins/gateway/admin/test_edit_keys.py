"""Editing a key, and the warning that a restart deletes keys without storage."""

import json
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest

from host.testing import host_process
from tests.admin import TOKEN
from tests.plugins.gateway.keys.kit import ask, code, make
from tests.plugins.gateway.kit import House, open_house

KEYS = "/api/gateway/keys"
COMMAND_S = 120


async def listed(house: House) -> Any:
    return (await house.http.get(KEYS)).json()["keys"][0]


@pytest.mark.parametrize("use_postgres", [False, True])
async def test_an_edit_changes_what_it_names_and_keeps_text_and_spend(
    tmp_path: Path, postgres_url: str, use_postgres: bool
) -> None:
    async with open_house(tmp_path, postgres_url=postgres_url, use_postgres=use_postgres) as house:
        await house.http.put("/api/gateway/teams/search", json={})
        key = await make(house, "alice", team="search", budget_usd=5, tokens_per_minute=9000, expires="2999-01-01")
        assert (await ask(house, key)).status_code == 200
        await house.settled()
        before = await listed(house)
        assert before["spent_usd"] > 0
        change = {"models": ["demo"], "parallel_requests_max": 2, "tokens_per_minute": None}
        assert (await house.http.patch(f"{KEYS}/alice", json=change)).json() == before | change
        assert await listed(house) == before | change
        assert code(await ask(house, key)) == "model_not_allowed"
        await house.http.patch(f"{KEYS}/alice", json={"budget_usd": 0})
        assert (await ask(house, key, "demo")).status_code == 429
        await house.http.patch(f"{KEYS}/alice", json=dict.fromkeys(("budget_usd", "models", "team", "expires")))
        assert await listed(house) == before | change | {"budget_usd": None, "models": [], "team": "", "expires": None}
        assert (await ask(house, key)).status_code == 200


async def test_a_refused_edit_changes_nothing(tmp_path: Path) -> None:
    (tmp_path / "key").write_text("sk-a-key-of-the-configuration")
    async with open_house(tmp_path, virtual_keys={"fixed": {"key": {"file": str(tmp_path / "key")}}}) as house:
        await make(house, "alice", budget_usd=5)
        before = (await house.http.get(KEYS)).json()
        for name, change, status in (
            ("nobody", {}, 404),
            ("fixed", {"budget_usd": 1}, 409),
            ("alice", {"budget_usd": -1}, 422),
            ("alice", {"parallel_requests_max": 0}, 422),
            ("alice", {"budget_usd": 1, "team": "nobody"}, 422),
            ("alice", {"expires": "2027-02-30"}, 422),
            ("alice", {"expires": "soon"}, 422),
            ("alice", {"name": "bob"}, 422),
            ("alice", {"budget": None}, 422),
            ("alice", [], 422),
        ):
            assert (await house.http.patch(f"{KEYS}/{name}", json=change)).status_code == status, change
        assert (await house.http.get(KEYS)).json() == before


@pytest.mark.parametrize("use_postgres", [False, True])
async def test_only_a_gateway_without_storage_warns_of_a_restart(
    tmp_path: Path, postgres_url: str, use_postgres: bool
) -> None:
    async with open_house(tmp_path, postgres_url=postgres_url, use_postgres=use_postgres) as house:
        for answer in (
            await house.http.post(KEYS, json={"name": "alice"}),
            await house.http.put("/api/gateway/teams/search", json={}),
            await house.http.get("/gateway/keys"),
        ):
            assert ["a restart deletes" in answer.text, "use_postgres" in answer.text] == [not use_postgres] * 2


async def test_the_page_shows_unsettled_money_only_where_there_is_some(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    async with open_house(tmp_path) as house:
        await make(house, "alice", budget_usd=5)
        assert "nsettled" not in (await house.http.get("/gateway/keys")).text
        row = await listed(house) | {"spent_usd": 1.0, "unsettled_usd": 0.25}
        monkeypatch.setattr(house.gateway.keys, "listed", lambda _: [row])
        assert "$0.25 is unsettled" in (await house.http.get("/gateway/keys")).text


@pytest.mark.slow
def test_the_commands_warn_edit_and_export(tmp_path: Path) -> None:
    def run(command: str, *words: str) -> subprocess.CompletedProcess[str]:
        line = [sys.executable, "-m", "quartet", "gateway", command, "--url", host.url, "--token", TOKEN, *words]
        return subprocess.run(line, capture_output=True, text=True, timeout=COMMAND_S, check=False)

    with host_process({"gateway": {"use_postgres": False}}, data_dir=tmp_path) as host:
        assert "a restart deletes this team" in run("teams", "set", "search", "--parallel-requests-max", "9").stderr
        made = run("keys", "create", "alice", "--team", "search", "--budget-usd", "5")
        assert json.loads(made.stdout)["key"]
        assert "a restart deletes this key" in made.stderr
        key = json.loads(run("keys", "edit", "alice", "--parallel-requests-max", "2", "--remove", "budget-usd").stdout)
        assert (key["team"], key["budget_usd"], key["parallel_requests_max"]) == ("search", None, 2)
        assert run("spend", "--by", "key", "--csv").stdout.startswith("key,requests,")
        assert json.loads(run("spend", "--first", "2020-01-01", "--last", "2020-01-31").stdout)["lines"] == []
        refused = run("spend", "--first", "yesterday")
        assert (refused.returncode, "first" in refused.stderr) == (1, True)
