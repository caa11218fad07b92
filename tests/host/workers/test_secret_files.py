"""All workers use the secret files as the manager has read them."""

import signal

import pytest

from host.testing import host_process
from tests.host.workers.kit import client_of, kill, logged, whole

PLUGIN = """
from pydantic import BaseModel
from host.api import Mount, PluginInfo, Response, Router, Secret, hookimpl

class Config(BaseModel):
    key: Secret

@hookimpl
def quartet_info():
    return PluginInfo("Tells its key.", config=Config, workers="every")

@hookimpl
def quartet_routes(ctx):
    router = Router()

    @router.get("/tide")
    async def key(request):
        return Response(200, ctx.config.key.reveal().encode())
    return [Mount("/tide", router)]
"""


async def keys_of_workers(host):
    pids = await whole(host)
    keys = []
    for pid in pids.values():
        async with client_of(host, pid, pids) as http:
            keys.append((await http.get("/tide")).text)
    return keys


@pytest.mark.slow
async def test_new_worker_has_the_old_secret_until_a_reload_succeeds(tmp_path):
    key, plugin = tmp_path / "key", tmp_path / "tide.py"
    key.write_text("old")
    plugin.write_text(PLUGIN)
    plugins = {"tide": {"file": str(plugin), "key": {"file": str(key)}}}
    with host_process(plugins, data_dir=tmp_path / "not/yet/there", sets=("server.workers=2",)) as host:
        sound = host.config.read_text()
        key.write_text("new")
        host.config.write_text(sound + "\n[site]\nmanual = false")
        host.signal(signal.SIGHUP)
        await logged(host, "needs a restart: site.manual", 0)
        await kill((await whole(host))[2])
        await logged(host, "a worker has ended and is replaced", 0)
        assert await keys_of_workers(host) == ["old", "old"]

        host.config.write_text(sound)
        host.signal(signal.SIGHUP)
        await logged(host, "all workers use the new configuration", 0)
        assert await keys_of_workers(host) == ["new", "new"]
