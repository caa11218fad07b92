"""Services that are away, or answer "not now": plugins wait for them, say so everywhere, and run again after."""

import signal
import socket
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, ExitStack, contextmanager
from pathlib import Path
from typing import Any

import psycopg
import pytest
import trio
from psycopg import sql

from host.runtime import service_checks
from host.runtime.supervisor import PluginState
from host.testing import RunningHost, running_host
from tests.host.fake_plugins import install
from tests.host.services.redis_kit import OwnRedis, own_redis

PATIENCE_S = 30

# Writes to both services at its start, and to Redis for each request.
SHOP = """
from pathlib import Path
from host.api import Mount, PluginInfo, Request, Router, Task, hookimpl, json_response

@hookimpl
def quartet_info():
    migrations = Path(__file__).parent / "migrations"
    return PluginInfo("A plugin for tests.", services=frozenset({"postgres", "redis"}), migrations=migrations)

@hookimpl
def quartet_routes(ctx):
    router = Router()

    @router.get("/api/shop")
    async def visit(request: Request):
        return json_response({"visits": await ctx.redis.incr("visits")})

    return [Mount("/api/shop", router)]

@hookimpl
def quartet_tasks(ctx):
    async def run(*, task_status):
        await ctx.redis.set("open", 1)
        await ctx.postgres.execute("INSERT INTO shop.openings DEFAULT VALUES")
        task_status.started()
        await ctx.draining.wait()

    return [Task("open", run)]
"""
# Tries by itself until Redis takes a write, which its time to start may not be long enough for.
PATIENT = """
import trio
from host.api import PluginInfo, ServiceUnavailable, Task, hookimpl

@hookimpl
def quartet_info():
    return PluginInfo("A plugin for tests.", services=frozenset({"redis"}))

@hookimpl
def quartet_tasks(ctx):
    async def run(*, task_status):
        while True:
            try:
                await ctx.redis.set("open", 1)
                break
            except ServiceUnavailable:
                await trio.sleep(0.01)
        task_status.started()
        await ctx.draining.wait()

    return [Task("open", run, start_timeout_s=0.5)]
"""
OPENINGS = "CREATE TABLE shop.openings (at timestamptz DEFAULT now())"

Trouble = Callable[[OwnRedis, str], AbstractContextManager[None]]


@contextmanager
def full(redis: OwnRedis, postgres_url: str) -> Iterator[None]:
    redis.order("CONFIG", "SET", "maxmemory", 1)
    yield
    redis.order("CONFIG", "SET", "maxmemory", 0)


@contextmanager
def demoted(redis: OwnRedis, postgres_url: str) -> Iterator[None]:
    with socket.create_server(("127.0.0.1", 0)) as primary:
        redis.order("REPLICAOF", *primary.getsockname())
        yield
        redis.order("REPLICAOF", "NO", "ONE")


@contextmanager
def paused(redis: OwnRedis, postgres_url: str) -> Iterator[None]:
    redis.signal(signal.SIGSTOP)
    yield
    redis.signal(signal.SIGCONT)


@contextmanager
def restarted(redis: OwnRedis, postgres_url: str) -> Iterator[None]:
    redis.kill()
    yield
    redis.start()


END_SESSIONS = """
    SELECT pg_terminate_backend(pid) FROM pg_stat_activity
    WHERE datname = current_database() AND backend_type = 'client backend' AND pid <> pg_backend_pid()
"""


@contextmanager
def read_only(redis: OwnRedis, postgres_url: str) -> Iterator[None]:
    """What the operators of a managed Postgres do to one whose disk is full."""
    with psycopg.connect(postgres_url, autocommit=True) as operator:
        database = sql.Identifier(operator.info.dbname)
        operator.execute(sql.SQL("ALTER DATABASE {} SET default_transaction_read_only = on").format(database))
        operator.execute(END_SESSIONS)
        try:
            yield
        finally:
            operator.execute(sql.SQL("ALTER DATABASE {} RESET default_transaction_read_only").format(database))


TROUBLES = pytest.mark.parametrize(
    ("trouble", "names"),
    [
        (full, "Redis refuses commands: OOM"),
        (demoted, "Redis refuses commands: READONLY"),
        (paused, "Redis"),
        (restarted, "Redis"),
        (read_only, "postgres"),
    ],
)


@pytest.fixture
def redis() -> Iterator[OwnRedis]:
    with own_redis() as server:
        yield server


@pytest.fixture
def shop(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> dict[str, Any]:
    """The plugin is installed; this is its section, which gives it up at its first failure."""
    install(tmp_path, "shop", SHOP)
    (tmp_path / "migrations").mkdir()
    (tmp_path / "migrations" / "0001_openings.sql").write_text(OPENINGS)
    monkeypatch.syspath_prepend(str(tmp_path))
    monkeypatch.setattr(service_checks, "INTERVAL_S", 0.1)
    return {"shop": {"restart_intensity": 0}}


async def until(host: RunningHost, state: PluginState) -> None:
    with trio.fail_after(PATIENCE_S):
        await host.application.supervisor.wait_for(
            lambda: host.application.supervisor.units["shop"].state in (state, PluginState.FAILED)
        )
    assert host.application.supervisor.units["shop"].state is state


@TROUBLES
async def test_a_plugin_whose_start_needs_a_service_waits_for_it_and_says_so(
    trouble: Trouble, names: str, redis: OwnRedis, postgres_url: str, shop: dict[str, Any], tmp_path: Path
) -> None:
    servers = {"postgres_url": postgres_url, "redis_url": redis.url}
    with ExitStack() as troubles:
        troubles.enter_context(trouble(redis, postgres_url))
        async with running_host(shop, data_dir=tmp_path, **servers) as host:
            await until(host, PluginState.STARTING)
            await until(host, PluginState.BACKOFF)
            answer = await host.http.get("/api/shop")
            assert (answer.status_code, answer.headers["retry-after"]) == (503, "1")
            assert answer.json()["detail"].endswith(f"it waits for {names.split()[0].title()}")
            ready = await host.http.get("/readyz?verbose")
            assert ready.status_code == 200
            assert f"waits for a service: {names}" in ready.text
            metrics = (await host.http.get("/metrics")).text
            assert 'quartet_plugin_waiting{plugin="shop"} 1.0' in metrics
            assert 'quartet_plugin_restarts_total{plugin="shop"} 0.0' in metrics

            troubles.close()
            await until(host, PluginState.READY)
            assert (await host.http.get("/api/shop")).json() == {"visits": 1}
            assert 'quartet_plugin_waiting{plugin="shop"} 0.0' in (await host.http.get("/metrics")).text


@TROUBLES
@pytest.mark.slow
async def test_a_running_plugin_is_degraded_while_a_service_cannot_do_its_work(
    trouble: Trouble, names: str, redis: OwnRedis, postgres_url: str, shop: dict[str, Any], tmp_path: Path
) -> None:
    servers = {"postgres_url": postgres_url, "redis_url": redis.url}
    async with running_host(shop, data_dir=tmp_path, **servers) as host:
        with trouble(redis, postgres_url):
            await until(host, PluginState.DEGRADED)
            if trouble is read_only:
                # A check that is under way may first report that its connection was ended.
                supervisor = host.application.supervisor
                with trio.fail_after(PATIENCE_S):
                    await supervisor.wait_for(lambda: supervisor.units["shop"].reason.endswith("Postgres is read-only"))
            assert names.lower() in (await host.http.get("/readyz?verbose")).text.lower()
            assert 'quartet_plugin_check_failing{check="' in (await host.http.get("/metrics")).text
            if trouble is read_only:
                assert host.application.supervisor.units["shop"].reason == "postgres: Postgres is read-only"
            else:
                answer = await host.http.get("/api/shop")
                assert answer.status_code == 503
                assert "Redis" in answer.json()["detail"]
        await until(host, PluginState.READY)
        visits = (await host.http.get("/api/shop")).json()["visits"]
        # A Redis that was paused may still carry out what it was sent meanwhile.
        assert visits in ((1, 2) if trouble is paused else (1,))


async def test_a_start_that_takes_too_long_for_a_service_is_no_failure(
    redis: OwnRedis, shop: dict[str, Any], tmp_path: Path
) -> None:
    (tmp_path / "shop_module.py").write_text(PATIENT)
    with ExitStack() as troubles:
        troubles.enter_context(full(redis, ""))
        async with running_host(shop, data_dir=tmp_path, redis_url=redis.url) as host:
            await until(host, PluginState.BACKOFF)
            reason = host.application.supervisor.units["shop"].reason
            assert "'open' was not ready within 0.5 s: redis: Redis refuses commands: OOM" in reason
            troubles.close()
            await until(host, PluginState.READY)
