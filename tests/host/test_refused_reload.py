"""A host that has refused a reload stays ready, and shows the refusal until a reload succeeds."""

import json
import signal
import subprocess
import sys

import httpx
import pytest
import trio

from host.commands.doctor.access import check_listener
from host.config.loading import load_settings
from host.testing import ADMIN_HEADERS, host_process
from tests.host.commands.kit import quartet
from tests.host.review.kit import reload, site_with, started, write
from tests.host.sign_in.kit import plugin_file
from tests.host.workers.kit import kill, whole
from tests.waiting import wait_until

REFUSED = "[-] the host refused its last reload"
TOKEN = "a-token-that-nobody-can-guess"
BEARER = {"authorization": f"Bearer {TOKEN}"}
PLUGIN = """
from pydantic import BaseModel
from host.api import PluginInfo, hookimpl

class Config(BaseModel):
    starts: bool = True

@hookimpl
def quartet_info():
    return PluginInfo(summary="May fail.", config=Config, workers="every")

@hookimpl
def quartet_setup(ctx):
    assert ctx.config.starts
"""


def gauges(metrics):
    return [float(line.split()[-1]) for line in metrics.splitlines() if line.startswith("quartet_reload_refused")]


async def findings_about_reload(path):
    findings = await trio.to_thread.run_sync(lambda: list(check_listener(load_settings(path, {}))))
    return [finding.found for finding in findings if finding.subject == "reload"]


async def test_a_refusal_shows_until_a_reload_succeeds(tmp_path):
    (tmp_path / "token").write_text(TOKEN)
    good = site_with(tmp_path) | {"admin": {"token": {"file": str(tmp_path / "token")}}}
    good["server"] = {"host": f"unix:{tmp_path}/s"}
    path = write(tmp_path, good)
    transport = httpx.AsyncHTTPTransport(uds=f"{tmp_path}/s")
    async with (
        started(path) as application,
        httpx.AsyncClient(transport=transport, base_url="http://localhost") as http,
    ):
        assert gauges((await http.get("/metrics", headers=BEARER)).text) == [0]

        write(tmp_path, good | {"log": {"level": "debug"}})
        assert (await reload(application)).is_refused
        assert (await http.get("/readyz")).text == "ready\n"
        assert gauges((await http.get("/metrics", headers=BEARER)).text) == [1]
        assert REFUSED in (await http.get("/readyz?host&verbose")).text
        for address in ("/readyz?verbose", "/-/plugins.json"):
            assert "log.level" not in (await http.get(address)).text
            assert "log.level" in (await http.get(address, headers=BEARER)).text
        assert "log.level" in (await findings_about_reload(path))[0]

        write(tmp_path, good | {"server": {"host": f"unix:{tmp_path}/other"}})
        assert (await reload(application)).is_refused
        assert "at another address" in (await findings_about_reload(path))[0]

        write(tmp_path, good)
        assert not (await reload(application)).is_refused
        assert gauges((await http.get("/metrics", headers=BEARER)).text) == [0]
        assert REFUSED not in (await http.get("/readyz?verbose")).text
        assert await findings_about_reload(path) == []

        write(tmp_path, good | {"log": {"level": "debug"}})
        assert (await reload(application)).is_refused
    assert await findings_about_reload(path) == []


@pytest.mark.slow
async def test_every_worker_shows_a_refusal_of_the_manager_or_of_one_worker(tmp_path):
    plugins = plugin_file(tmp_path, "shaky", PLUGIN)
    with host_process(plugins, data_dir=tmp_path, sets=("server.workers=2",)) as host:
        good = host.config.read_text()

        def wait_for(value):
            wait_until(
                lambda: gauges(httpx.get(f"{host.url}/metrics", headers=ADMIN_HEADERS).text) == [value, value],
                timeout_s=60,
            )
            answer = httpx.get(f"{host.url}/readyz?verbose")
            assert (answer.status_code, REFUSED in answer.text) == (200, bool(value))

        def apply(text, number=signal.SIGHUP):
            host.config.write_text(text)
            host.signal(number)

        apply(good + "not TOML")
        wait_for(1)
        await kill((await whole(host))[2])
        await whole(host)
        wait_for(1)
        apply(good)
        wait_for(0)

        apply(good.replace("[plugins.shaky]\n", "[plugins.shaky]\nstarts = false\n"))
        wait_for(1)
        port = f"server.port={httpx.URL(host.url).port}"
        doctor = quartet("doctor", "--json", "--config", host.config, "--set", port, data_dir=tmp_path)
        (finding,) = [each for each in json.loads(doctor.stdout) if each["subject"] == "reload"]
        assert "the reload failed in worker" in finding["found"]
        apply(good, signal.SIGUSR2)
        wait_for(0)


@pytest.mark.slow
def test_a_reload_does_not_take_the_defaults_for_a_file_that_is_gone(tmp_path):
    path = write(tmp_path, {"plugins": site_with(tmp_path)["plugins"]})
    sets = ["--set=server.port=0", "--set=overview.prove_at_start=false"]
    command = [sys.executable, "-m", "host.cli", "run", *sets]
    with subprocess.Popen(command, cwd=tmp_path, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as host:
        try:
            next(line for line in host.stdout if "Ready on " in line)
            path.unlink()
            host.send_signal(signal.SIGHUP)
            end = next(line for line in host.stdout if "configuration read again" in line or "is not used" in line)
        finally:
            host.terminate()
            host.communicate()
    assert "the new configuration is not used" in end
    assert "config.toml" in end
