"""Visitors' stampedes, faults and comparisons leave room for each other, and leave real work alone."""

from dataclasses import asdict

import pytest
import trio

from host.api import is_redis_installed
from host.services.embedded import binaries, conda_forge
from plugins.frontrow.stampede.chaos.faults import ALL_FAULTS
from plugins.frontrow.stampede.run_store import VISITORS_RUNS_KEPT
from tests.needs import missing
from tests.plugins.frontrow.conftest import open_front_row
from tests.plugins.frontrow.visitors import client_of, only_loopback

ASYNC = {"prefer": "respond-async"}
SMALL = {"buyers": 5, "seats": 1}


@pytest.fixture
async def site(postgres_url, redis_url, tmp_path):
    async with open_front_row(postgres_url, redis_url, tmp_path, authorize=only_loopback, runs_kept=12) as opened:
        yield opened


async def test_sizes_above_a_visitors_limit_need_the_admin_token(site):
    for path, body in (
        ("/stampede", {"buyers": 5001}),
        ("/stampede", {"seats": 501, "fault": "redis-cut"}),
        ("/comparisons", {"buyers": 501}),
        ("/comparisons", {"payment_ms": 100}),
        ("/comparisons", {"spread_ms": 5000}),
    ):
        answer = await client_of(site, 1).post(path, json=body)
        assert (answer.status_code, "admin token" in answer.json()["detail"]) == (403, True), body
    assert (await client_of(site).post("/stampede", json={"buyers": 1, "seats": 501})).status_code == 200
    assert (await client_of(site, 1).post("/stampede", json={"fault": "postgres-kill"})).status_code == 422
    assert (await client_of(site, 1).post("/chaos", json={"fault": "redis-kill"})).status_code == 401


async def test_visitor_who_presses_many_times_at_once_keeps_nobody_out(site):
    statuses = {1: [], 2: [], None: []}

    async def press(number):
        statuses[number].append((await client_of(site, number).post("/stampede", json={"buyers": 500})).status_code)

    async with trio.open_nursery() as nursery:
        for number in (1, 1, 1, 1, 1, 1, 2, None, None):
            nursery.start_soon(press, number)
    assert (statuses[2], statuses[None]) == ([200], [200, 200])
    assert set(statuses[1]) == {200, 429}


async def test_visitor_pushes_out_only_their_own_runs(site):
    others = [(await client_of(site, number).post("/stampede", json=SMALL)).json() for number in (None, 2, 3, 4)]
    eager = client_of(site, 1)
    for _ in range(14):
        assert (await eager.post("/stampede", json=SMALL)).status_code == 200
    for run in others:
        assert (await eager.get(f"/runs/{run['run_id']}/history")).status_code == 200
    # The last run may not have pruned yet.
    assert len((await eager.get("/runs?limit=100")).json()["runs"]) <= len(others) + VISITORS_RUNS_KEPT


@pytest.mark.parametrize("fault", [each.name for each in ALL_FAULTS if each.demo_sentence])
async def test_fault_strikes_its_run_and_nothing_else(site, fault):
    if fault not in site.stampede.demos.faults:
        missing("there is no Redis or Valkey on this machine: apt install redis-server")
    redis, postgres, office = site.ctx.redis, site.ctx.postgres, site.seats.box_office
    await redis.set("a real hold", "stays")
    server = (await redis.info("server"))["run_id"]
    async with postgres.transaction() as real:
        answer = await client_of(site, 1).post("/stampede", json={"buyers": 200, "seats": 10, "fault": fault})
        await real.execute("SELECT 1")
    run = answer.json()
    assert (run["verdict"], run["booked"], run["oversold"], run["undersold"]) == ("holds", 10, 0, 0)
    assert run["layers"]["stopped_at_redis"] + run["layers"]["passed_redis"] == 200
    assert run["layers"]["passed_redis"] - run["layers"]["stopped_at_postgres"] == 10
    (struck,) = run["faults"]
    if fault in ("redis-kill", "redis-dead", "redis-pause", "redis-cut"):
        assert run["holds_missing"] > 0
    elif fault in ("postgres-cut", "claims-end"):
        assert struck["sessions_ended"] > 0
    elif fault == "clients-leave":
        assert run["unknowns_resolved"] == 10
    assert (await redis.get("a real hold"), (await redis.info("server"))["run_id"]) == (b"stays", server)
    assert redis.statistics().connections_lost_total == 0
    assert office.holds.breaker.state == "closed"
    assert not any((asdict(office.tally) | asdict(office.holds.tally)).values())


def test_valkey_that_quartet_installed_counts_as_a_redis_to_kill(monkeypatch, tmp_path):
    monkeypatch.setenv("PATH", str(tmp_path))
    monkeypatch.setattr(binaries, "_REDIS_DIRS", ())
    monkeypatch.setattr(conda_forge, "PROGRAMS", tmp_path)
    monkeypatch.setattr(conda_forge, "_download", lambda *wanted: None)
    assert not is_redis_installed()
    conda_forge.install("valkey-server", binaries.VALKEY_MAJOR)
    assert is_redis_installed()


async def test_log_of_a_runs_own_redis_does_not_grow_with_the_presses(site):
    log = site.ctx.data_dir / "demo" / "redis.log"
    log.parent.mkdir()
    log.write_text("an earlier run\n")
    answer = await client_of(site, 1).post("/stampede", json=SMALL | {"fault": "redis-flush"})
    assert answer.status_code == 200, answer.text
    assert "an earlier run" not in log.read_text()


async def test_real_work_gets_all_its_connections_while_a_stampede_waits_for_locks(site):
    postgres = site.ctx.postgres
    waiting = "SELECT count(*) FROM pg_locks WHERE NOT granted AND relation = 'frontrow.booking_seats'::regclass"
    async with postgres.transaction() as blocker:
        await blocker.execute("LOCK frontrow.booking_seats IN SHARE MODE")
        started = await client_of(site, 1).post("/stampede", json={"buyers": 50, "seats": 50}, headers=ASYNC)
        while not (await (await blocker.execute(waiting)).fetchone())[0]:
            await trio.lowlevel.checkpoint()
        assert site.seats.box_office.line.waiting == 0
    assert "holds" in (await client_of(site, 1).get(f"/runs/{started.json()['run_id']}/events")).text
    assert site.seats.box_office.claims.statements_total == site.sale.box_office.claims.statements_total == 0


@pytest.mark.slow
async def test_second_visitors_comparison_waits_for_the_first(site):
    terms = {"buyers": 4, "seats": 2, "spread_ms": 0, "payment_ms": 0}
    for number in (1, 2, None):
        answer = await client_of(site, number).post("/comparisons", json=terms)
        assert answer.status_code == 202, answer.text
    await site.stampede.comparisons.live.finished()
    assert [each["state"] for each in await site.stampede.comparisons.latest(5)] == ["done"] * 3


async def test_visitors_audits_are_few_and_push_out_no_others(site, monkeypatch):
    first = (await client_of(site).post("/invariants")).json()
    monkeypatch.setattr("plugins.frontrow.office.audit_routes.FRESH_S", 3600)
    assert (await client_of(site, 1).post("/invariants")).json()["id"] >= first["id"]
    assert "visitor" not in [audit["cause"] for audit in await site.office.auditor.latest(100)]
    monkeypatch.setattr("plugins.frontrow.office.audit_routes.FRESH_S", -3600)
    for _ in range(5):
        await client_of(site, 1).post("/invariants")
    causes = [audit["cause"] for audit in await site.office.auditor.latest(100)]
    assert (causes.count("visitor"), causes.count("request")) == (3, 1)
