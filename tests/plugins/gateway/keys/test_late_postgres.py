"""A gateway that starts while its real Postgres is away."""

from collections.abc import AsyncIterator, Iterator
from contextlib import asynccontextmanager
from pathlib import Path
from typing import Any

import httpx
import pytest
import trio

from host.config.loading import load_settings, plugin_config
from host.config.sources import shipped_config
from host.runtime.supervisor import Supervised
from host.testing import RunningHost, running_host
from plugins.gateway.config.settings import Settings
from plugins.gateway.keys.admission import NOT_LOADED
from tests.ports import free_port
from tests.servers.postgres import PostgresServer, postgres_server

pytestmark = pytest.mark.slow

PLAIN, PAYING = "plain-0123456789abcdefghij", "paying-0123456789abcdefghij"
CHAT = {"model": "simulated/echo", "messages": [{"role": "user", "content": "Hello"}]}
UPGRADE = {
    "connection": "upgrade",
    "upgrade": "websocket",
    "sec-websocket-version": "13",
    "sec-websocket-key": "MDEyMzQ1Njc4OWFiY2RlZg==",
}
PATIENCE_S = 90.0


@pytest.fixture(scope="module")
def shared_server() -> Iterator[PostgresServer]:
    with postgres_server() as server:
        yield server


@pytest.fixture
def server(shared_server: PostgresServer) -> PostgresServer:
    """The server, running and without tables."""
    shared_server.kill()
    shared_server.start()
    shared_server.sql("DROP SCHEMA IF EXISTS gateway, quartet CASCADE")
    return shared_server


@asynccontextmanager
async def gateway_host(server: PostgresServer, folder: Path, *sets: str) -> AsyncIterator[RunningHost]:
    await trio.Path(folder).mkdir(exist_ok=True)
    section = {"providers_from_environment": False}
    sets = ("plugins.gateway.simulated={ first_token = 0, token_interval = 0 }", *sets)
    with trio.fail_after(PATIENCE_S):
        async with running_host({"gateway": section}, postgres_url=server.url, data_dir=folder, sets=sets) as host:
            yield host


async def reached(host: RunningHost, state: str) -> Supervised:
    supervisor = host.application.supervisor
    await supervisor.wait_for(lambda: supervisor.units["gateway"].state == state)
    return supervisor.units["gateway"]


def shown(key: str) -> dict[str, str]:
    return {"authorization": f"Bearer {key}"} if key else {}


async def chat(host: RunningHost, key: str) -> httpx.Response:
    return await host.http.post("/v1/chat/completions", json=CHAT, headers=shown(key))


async def store_key(host: RunningHost, **limits: Any) -> str:
    return str((await host.http.post("/api/gateway/keys", json={"name": "stored", **limits})).json()["key"])


def assert_not_loaded(answer: httpx.Response) -> None:
    assert (answer.status_code, NOT_LOADED in answer.text) == (503, True), (answer.url, answer.text)
    assert int(answer.headers["retry-after"]) > 0


async def test_it_serves_configured_keys_and_catches_up_when_postgres_arrives(
    server: PostgresServer, tmp_path: Path
) -> None:
    keys = []
    for name, text, more in (("plain", PLAIN, ""), ("paying", PAYING, ", budget_usd = 5")):
        (tmp_path / name).write_text(text)
        keys.append(f'plugins.gateway.virtual_keys.{name}={{ key = {{ file = "{tmp_path / name}" }}{more} }}')
    server.kill()
    log_start = server.log.stat().st_size
    async with gateway_host(server, tmp_path, *keys) as host:
        run = (await reached(host, "degraded")).run
        for path in ("/readyz?plugin=gateway", "/gateway", "/api/gateway/stats"):
            assert (await host.http.get(path)).status_code == 200
        assert (await chat(host, PLAIN)).status_code == 200
        assert_not_loaded(await chat(host, PAYING))
        assert_not_loaded(await host.http.get("/api/gateway/keys"))
        assert_not_loaded(await host.http.delete("/api/gateway/teams/any"))
        assert (await host.http.get("/v1/files", headers=shown(PLAIN))).status_code == 503

        await trio.to_thread.run_sync(server.start)
        # These requests meet the time in which Postgres answers and has no tables yet.
        while (answer := await host.http.get("/v1/files", headers=shown(PLAIN))).status_code != 200:
            assert answer.status_code == 503
        assert (await reached(host, "ready")).run is run
        assert (await chat(host, PAYING)).status_code == 200
        assert (await chat(host, "")).status_code == 401
        lines = (await host.http.get("/api/gateway/usage")).json()["lines"]
        assert {line["key"]: line["requests"] for line in lines} == {"plain": 1, "paying": 1}
    assert server.sql("SELECT count(*) FROM gateway.requests WHERE status = 200") == [(2,)]
    assert b"ERROR" not in server.log.read_bytes()[log_start:]


async def test_a_new_host_refuses_everybody_until_it_knows_the_stored_keys(
    server: PostgresServer, tmp_path: Path
) -> None:
    async with gateway_host(server, tmp_path / "first") as host:
        assert (await chat(host, "")).status_code == 200
        stored = await store_key(host)
    server.kill()
    tools = f'plugins.gateway.tool_servers.some.url="http://127.0.0.1:{free_port()}/mcp"'
    async with gateway_host(server, tmp_path / "second", tools) as host:
        for key in ("", "anything", stored):
            assert_not_loaded(await chat(host, key))
            assert_not_loaded(await host.http.post("/mcp", json={}, headers=shown(key)))
            assert_not_loaded(await host.http.get("/v1/realtime?model=m", headers=shown(key) | UPGRADE))
            for path in ("/v1/models", "/v1/files", "/v1/batches", "/v1/responses/resp_1"):
                assert_not_loaded(await host.http.get(path, headers=shown(key)))
        assert (await host.http.post("/api/gateway/proof", json={"rate": 10, "seconds": 1})).status_code == 200
        await reached(host, "degraded")
        await trio.to_thread.run_sync(server.start)
        while (answer := await chat(host, "")).status_code != 401:
            assert_not_loaded(answer)
        assert (await chat(host, stored)).status_code == 200


@pytest.mark.parametrize("why", ["the operator asked for Postgres", "the data folder knows of stored keys"])
async def test_a_gateway_that_relies_on_postgres_waits(server: PostgresServer, tmp_path: Path, why: str) -> None:
    sets = ["plugins.gateway.use_postgres=true"] if "operator" in why else []
    if not sets:
        async with gateway_host(server, tmp_path) as host:
            await store_key(host)
    server.kill()
    async with gateway_host(server, tmp_path, *sets) as host:
        assert (await host.http.get("/readyz?plugin=gateway")).status_code == 503
        assert host.application.supervisor.units["gateway"].waits_for


async def test_a_broken_migration_fails_the_plugin_also_when_it_runs_late(
    server: PostgresServer, tmp_path: Path
) -> None:
    server.sql("CREATE SCHEMA gateway; CREATE TABLE gateway.keys ()")
    server.kill()
    async with gateway_host(server, tmp_path, 'plugins.gateway.on_failure="stop"') as host:
        await reached(host, "degraded")
        await trio.to_thread.run_sync(server.start)
        assert "migration 0001_keys_and_ledger.sql of plugin 'gateway' failed" in (await reached(host, "failed")).reason


def test_the_shipped_configuration_does_not_ask_for_postgres() -> None:
    _, settings = plugin_config(load_settings(shipped_config(), {}), "gateway", Settings)
    assert isinstance(settings, Settings)
    assert settings.use_postgres
    assert "use_postgres" not in settings.model_fields_set
