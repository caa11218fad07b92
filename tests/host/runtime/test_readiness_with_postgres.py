"""`/readyz` while a real Postgres is silent, and while its pool is merely busy."""

from collections.abc import Iterator
from pathlib import Path

import pytest
import trio

from host.runtime import service_checks
from host.services.postgres import pool as pools
from host.testing import RunningHost, running_host
from tests.host.fake_plugins import install
from tests.host.services.postgres_kit import pool
from tests.servers.postgres import PostgresServer, postgres_server

PATIENCE_S = 60

PLUGIN = """
from pydantic import BaseModel
from host.api import PluginInfo, hookimpl

class Settings(BaseModel):
    pass

@hookimpl
def quartet_info():
    return PluginInfo("A plugin for tests.", {})
"""


@pytest.fixture(scope="module")
def server() -> Iterator[PostgresServer]:
    with postgres_server() as one:
        yield one


async def until_answer(host: RunningHost, path: str, status: int, text: str = "") -> None:
    with trio.fail_after(PATIENCE_S):
        while (answer := await host.http.get(path)).status_code != status or text not in answer.text:  # noqa: ASYNC110
            await trio.sleep(0.05)


@pytest.mark.slow
async def test_a_plugin_that_needs_postgres_is_not_ready_while_postgres_is_silent(
    server: PostgresServer, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    install(tmp_path, "till", PLUGIN.format('services=frozenset({"postgres"})'))
    install(tmp_path, "kiosk", PLUGIN.format('config=Settings, services_of=lambda config: frozenset({"postgres"})'))
    monkeypatch.syspath_prepend(str(tmp_path))
    monkeypatch.setattr(service_checks, "REACHABLE_INTERVAL_S", 0.1)
    monkeypatch.setattr(pools, "PROBE_TIMEOUT_S", 1.0)
    plugins = {"till": {"required": True}, "kiosk": {"required": True}}
    async with running_host(plugins, postgres_url=server.url, data_dir=tmp_path) as host:
        server.freeze()
        try:
            await until_answer(host, "/readyz?verbose", 503, "plugin till: degraded")
            await until_answer(host, "/readyz?verbose&plugin=kiosk", 200, "quartet/kiosk': no server answered")
        finally:
            server.thaw()
        await until_answer(host, "/readyz", 200)


async def test_postgres_is_reachable_while_all_connections_are_lent(server: PostgresServer) -> None:
    async with pool(server.url, connections_max=1) as postgres, postgres.connection():
        await postgres.require_reachable()
