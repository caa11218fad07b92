"""Health and the doctor notice a lab without a running node."""

import trio

from host.commands.doctor.enabled_plugins import check_health
from host.config.loading import load_settings
from tests.plugins.raft.lab.api.kit import done, lab
from tests.waiting import eventually


async def test_a_lab_whose_nodes_are_all_down_is_degraded_until_one_runs(tmp_path):
    async with lab(tmp_path) as host:
        unit = host.application.supervisor.units["raft"]
        for node in range(1, 6):
            await done(host, action="kill", node=node)
        await eventually(lambda: unit.state == "degraded")
        assert (await host.http.get("/readyz")).status_code == 200
        settings = load_settings(None, {}, [f"server.port={host.http.base_url.port}", f"data.dir={tmp_path}"])
        (finding,) = await trio.to_thread.run_sync(lambda: list(check_health(settings)))
        assert "all nodes of the lab are down" in finding.found
        await done(host, action="restart", node=1)
        await eventually(lambda: unit.state == "ready")
