"""Spend that 0.4.0's own code wrote to Redis reaches Postgres exactly once, and no start resets it in silence."""

import shutil
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

import httpx
import psycopg
import pytest
import redis

from tests.released.reading import ADMIN
from tests.released.releases import CHECKOUT, Installation
from tests.waiting import wait_until

PERIODS = ("day", "week", "month", "total")
IMPORT = ("gateway", "import-redis-spend")
STEP = "quartet gateway import-redis-spend"
WAITING = "SELECT count(*) FROM pg_locks WHERE NOT granted"

pytestmark = [pytest.mark.slow, pytest.mark.timeout(900)]


def secret_of(name):
    return f"the-secret-of-the-key-named-{name}"


@pytest.fixture
def hosts(postgres_url, redis_url, tmp_path):
    """Makes installations with `use_redis = true` and one key per kind of period, all in one team."""
    gateway = {"use_redis": True, "providers_from_environment": False, "limits.redis_timeout": 10}
    gateway |= {"simulated.price_per_million": 1000, "teams.all": {"budget_usd": 500, "budget_period": "total"}}
    for name in PERIODS:
        (tmp_path / name).write_text(secret_of(name))
        key = {"key": {"file": str(tmp_path / name)}, "team": "all", "budget_usd": 100, "budget_period": name}
        gateway[f"virtual_keys.{name}"] = key
    shared = {"postgres.url": postgres_url, "redis.url": redis_url, "overview.prove_at_start": False}
    shared |= {f"plugins.{name}.enabled": False for name in ("raft", "frontrow", "liveboard")}

    def installed(name, **more):
        own = {f"plugins.gateway.{key}": value for key, value in (gateway | more).items()}
        return Installation(tmp_path, name, shared | own)

    return installed


@contextmanager
def serving(host, version):
    program = host.program(version)
    try:
        program.start()
        with httpx.Client(base_url=host.url, headers=ADMIN, timeout=60) as client:
            yield client, program
        assert not program.is_up or program.stop() == 0
    finally:
        program.kill()


def request_of(name, **more):
    body = {"model": "simulated/echo", "max_tokens": 50, "messages": [{"role": "user", "content": "a b c"}], **more}
    return {"json": body, "headers": {"x-api-key": secret_of(name)}}


def ask(client, name):
    client.post("/v1/chat/completions", **request_of(name)).raise_for_status()


def spend_at(client):
    """The spent and the unsettled dollars of each key and team."""
    rows = [*client.get("/api/gateway/keys").json()["keys"], *client.get("/api/gateway/teams").json()["teams"]]
    return {row["name"]: (row["spent_usd"], row["unsettled_usd"]) for row in rows}


def spend_with_0_4_0(host):
    with serving(host, "0.4.0") as (old, _):
        for name in PERIODS:
            ask(old, name)
        return spend_at(old)


def require_refused_start(host):
    with serving(host, CHECKOUT) as (client, program):
        assert STEP in program.log.read_text()
        assert client.post("/v1/chat/completions", **request_of("total")).status_code == 503


def test_the_site_is_refused_until_one_of_many_imports_has_taken_the_spend(hosts, postgres_url, redis_url):
    first, second = hosts("first"), hosts("second")
    spend_with_0_4_0(first)
    spend = spend_with_0_4_0(second)
    assert all(spent > 0 for spent, _ in spend.values())
    with redis.Redis.from_url(redis_url) as server:
        # A day's own key expires before its week is over.
        assert server.delete(*server.keys("*{week}:day:*")) == 1
    for words in (("check-config",), ("run",)):
        refused = first.run(CHECKOUT, *words)
        assert refused.returncode != 0
        assert STEP in refused.stdout
    require_refused_start(hosts("new-folder"))

    with psycopg.connect(postgres_url) as blocker:
        # The import waits for this lock after it has added its first amount.
        blocker.execute("LOCK gateway.taken_from_redis IN SHARE MODE")
        with first.begin(CHECKOUT, *IMPORT) as killed:
            try:
                wait_until(lambda: blocker.execute(WAITING).fetchone() == (1,))
            finally:
                killed.kill()
    assert STEP in first.run(CHECKOUT, "check-config").stdout

    with ThreadPoolExecutor() as threads:
        runs = list(threads.map(lambda host: host.run(CHECKOUT, *IMPORT), (first, second)))
    assert [run.returncode for run in runs] == [0, 0], runs
    assert sorted("already" in run.stdout for run in runs) == [False, True]
    with serving(first, CHECKOUT) as (client, _):
        assert spend_at(client) == spend

    # A host of 0.4.0 that somebody forgot to stop.
    later = spend_with_0_4_0(hosts("forgotten"))
    require_refused_start(second)
    assert second.run(CHECKOUT, *IMPORT).returncode == 0
    with serving(second, CHECKOUT) as (client, _):
        now = spend_at(client)
    assert later["total"] > spend["total"]
    # The week's deleted day has begun anew.
    del now["week"], later["week"]
    assert now == later


def test_what_a_killed_host_left_unsettled_can_be_settled_once(hosts, redis_url):
    host = hosts("host", **{"simulated.token_interval": 30})
    with (
        serving(host, "0.4.0") as (old, program),
        old.stream("POST", "/v1/chat/completions", **request_of("total", stream=True)),
        redis.Redis.from_url(redis_url) as server,
    ):
        wait_until(lambda: server.keys("*{total}:teams"))
        program.kill()
    assert host.run(CHECKOUT, *IMPORT).returncode == 0
    with serving(host, CHECKOUT) as (client, _):
        spent, unsettled = spend_at(client)["total"]
        assert spent == unsettled > 0
        client.post("/api/gateway/keys/total/settle", json={"usd": 2}).raise_for_status()
        assert "already" in host.run(CHECKOUT, *IMPORT).stdout
        after = spend_at(client)
    assert after["total"] == after["all"] == (2, 0)


def test_a_site_without_postgres_starts_once_it_has_discarded_the_spend(hosts, tmp_path):
    host = hosts("host", use_postgres=False)
    spend_with_0_4_0(host)
    assert STEP in host.run(CHECKOUT, "check-config").stdout
    assert "use_postgres must not be false" in host.run(CHECKOUT, *IMPORT).stdout
    shutil.rmtree(tmp_path / "host/gateway")
    require_refused_start(host)
    assert host.run(CHECKOUT, *IMPORT, "--discard").returncode == 0
    with serving(host, CHECKOUT) as (client, _):
        assert spend_at(client)["total"] == (0, 0)


def test_a_site_that_had_left_redis_for_postgres_needs_no_step(hosts):
    spend_with_0_4_0(hosts("host"))
    host = hosts("host", use_postgres=True)
    spend = spend_with_0_4_0(host)
    with serving(host, CHECKOUT) as (client, _):
        assert spend_at(client) == spend


def test_an_empty_redis_does_not_pass_for_the_one_with_the_spend(hosts, redis_url):
    host = hosts("host")
    spend_with_0_4_0(host)
    with redis.Redis.from_url(redis_url) as server:
        server.flushdb()
    assert "this Redis has no spend" in host.run(CHECKOUT, *IMPORT).stdout
    assert STEP in host.run(CHECKOUT, "check-config").stdout
    assert host.run(CHECKOUT, *IMPORT, "--discard").returncode == 0
    assert host.run(CHECKOUT, "check-config").returncode == 0
