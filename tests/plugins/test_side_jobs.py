"""The background jobs of the gateway, Liveboard and the Raft lab fail without their plugin."""

from collections import Counter

import pytest

from host.testing import running_host
from tests.waiting import eventually

JOBS = {
    "gateway": [
        "plugins.gateway.request_log.log.RequestLog._write",
        "plugins.gateway.providers.price_updates.PriceUpdates.follow",
        "plugins.gateway.responses.store.ResponseStore._prune",
        "plugins.gateway.batch.postgres_store.PostgresBatchStore.sweep",
    ],
    "liveboard": [
        "plugins.liveboard.service.Liveboard._count",
        "plugins.liveboard.rooms.expiry.Expiry.expire",
        "plugins.liveboard.rooms.expiry.Expiry._note_uptime",
    ],
    "raft": [
        "plugins.raft.service.RaftLab._heal_if_idle",
        "plugins.raft.lab.live.clients.LabStore.run_probe",
        "plugins.raft.lab.visitors.visitors.Visitors.run",
    ],
}


@pytest.mark.parametrize("plugin", JOBS)
async def test_plugin_serves_while_its_jobs_raise(plugin, postgres_url, redis_url, tmp_path, monkeypatch):
    calls, sections = Counter(), {plugin: {"use_postgres": True} if plugin == "gateway" else {}}
    monkeypatch.setattr("plugins.liveboard.rooms.expiry.EXPIRE_INTERVAL_S", 0.1)
    for name in JOBS[plugin]:

        async def fail(*arguments, name=name):
            calls[name] += 1
            raise SystemError(name)

        monkeypatch.setattr(name, fail)
    async with running_host(sections, postgres_url=postgres_url, redis_url=redis_url, data_dir=tmp_path) as host:
        await eventually(lambda: len(calls) == len(JOBS[plugin]) and max(calls.values()) > 1)
        listed = (await host.http.get("/-/plugins.json")).json()["host"]["plugins"]
        (status,) = (each for each in listed if each["name"] == plugin)
        assert (status["state"], status["restarts"]) == ("ready", 0)
        monkeypatch.undo()
