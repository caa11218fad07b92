"""The rules over HTTP: what there is, a search in bouts that finds what breaks, and refusals."""

from pathlib import Path

import pytest

from plugins.raft.lab.api import rule_routes
from plugins.raft.sim.days import plan_of
from plugins.raft.sim.link import decode_link
from plugins.raft.sim.rules import RULES, rule_named
from plugins.raft.sim.world import World
from tests.plugins.raft.lab.api.kit import API, lab
from tests.recordings.raft import FAILING_RUNS


async def test_the_rules_are_listed_with_who_paid_for_them(tmp_path: Path) -> None:
    async with lab(tmp_path) as host:
        found = (await host.http.get(f"{API}/rules")).json()

    assert [rule["name"] for rule in found] == [rule.name for rule in RULES]
    assert all(rule["without"] and rule["source"] and rule["bug"] for rule in found)


async def test_a_search_goes_on_from_bout_to_bout_until_a_promise_breaks(tmp_path: Path) -> None:
    async with lab(tmp_path) as host:
        url = f"{API}/rules/vote-once/search"
        first, seeds = 0, 0
        while not (bout := (await host.http.post(url, json={"first": first})).json())["found"]:
            assert bout["next"] == first + bout["tried"] > first
            first, seeds = bout["next"], seeds + bout["tried"]
            assert seeds < 1000

    assert bout["seed"] == bout["next"] - 1
    outcome = World(decode_link(bout["link"]), spec=False).run()
    assert (outcome.violation, outcome.detail) == (bout["violation"], bout["detail"])


async def test_what_is_no_rule_or_no_seed_is_refused(tmp_path: Path) -> None:
    async with lab(tmp_path) as host:
        unknown = await host.http.post(f"{API}/rules/be-nice/search", json={})
        nonsense = await host.http.post(f"{API}/rules/vote-once/search", json={"first": -1})

    assert unknown.status_code == 404
    assert "vote-once" in unknown.json()["detail"]
    assert nonsense.status_code == 422


def test_a_bout_ends_without_a_finding(monkeypatch: pytest.MonkeyPatch) -> None:
    rule = rule_named("vote-persisted")
    quiet = next(seed for seed in range(100) if not World(plan_of(seed, rule.name), spec=False).run().violation)
    monkeypatch.setattr(rule_routes, "RUNS_MAX", 1)

    bout = rule_routes.bout(rule, quiet)

    assert (bout["found"], bout["tried"], bout["next"], bout["link"]) == (False, 1, quiet + 1, None)


def test_the_recording_of_the_article_has_a_run_for_every_rule() -> None:
    assert [link.partition(".")[2] for link in FAILING_RUNS] == [rule.name for rule in RULES]


def test_search_finds_the_harm_of_a_lost_disk_within_a_few_seeds() -> None:
    rule = rule_named("lost-disk-new-member")
    plans = [plan_of(rule.first_seed + number, rule.name) for number in range(10)]
    assert any(World(plan, spec=False).run().violation == "LeaderCompleteness" for plan in plans)
