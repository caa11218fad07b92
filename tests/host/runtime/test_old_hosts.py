"""What a host does when a breaking migration is pending and an earlier version is connected."""

import shutil

import pytest

from host.base.errors import HostError, PluginError
from host.descriptors import PluginInfo
from host.loader.discovery import Candidate, load
from host.services import old_hosts
from host.services.migrations import migrate
from host.services.postgres import Postgres
from host.testing import running_host
from plugins import gateway
from plugins.gateway import hooks
from tests.waiting import eventually

GATEWAY = {"providers_from_environment": False}
NEWEST = "SELECT max(number) FROM quartet.migrations"


@pytest.fixture
async def old(postgres_url, tmp_path):
    """The pool of a gateway that runs on its first migration."""
    (folder := tmp_path / "migrations").mkdir()
    shutil.copy(gateway.quartet_info().migrations / "0001_keys_and_ledger.sql", folder)
    async with Postgres(postgres_url, name="quartet/gateway") as postgres:
        await migrate(postgres, "gateway", folder)
        assert await postgres.fetch_value(NEWEST) == 1
        yield postgres


async def test_host_ends_before_it_migrates(old, postgres_url, tmp_path):
    with pytest.raises(HostError, match=r"migration \w+\.sql .* stop all hosts"):
        async with running_host({"gateway": GATEWAY}, postgres_url=postgres_url, data_dir=tmp_path):
            pass
    assert await old.fetch_value(NEWEST) == 1


async def test_optional_plugin_says_why_it_waits_and_goes_on_by_itself(old, postgres_url, tmp_path, monkeypatch):
    # Longer than the pause between its own health checks, which must not look like an old host.
    monkeypatch.setattr(old_hosts, "WATCH_S", 2.5)
    plugins = {"gateway": GATEWAY | {"required": False}}
    async with running_host(plugins, postgres_url=postgres_url, data_dir=tmp_path) as host:
        unit = host.application.supervisor.units["gateway"]
        await eventually(lambda: unit.state == "degraded" and "stop all hosts" in unit.reason)
        assert await old.fetch_value(NEWEST) == 1
        await old.aclose()
        await eventually(lambda: unit.state == "ready")


@pytest.mark.parametrize("names", [("0013_reservation.sql",), "0013_reservations.sql"])
def test_name_that_is_no_file_is_refused_at_the_load(names, monkeypatch):
    folder = gateway.quartet_info().migrations
    monkeypatch.setattr(hooks, "PluginInfo", lambda **_: PluginInfo("", migrations=folder, breaking_migrations=names))
    with pytest.raises(PluginError, match="which is no file of its migrations"):
        load(Candidate("gateway", gateway.__name__))
