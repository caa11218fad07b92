"""An entry that matches nothing is refused if it leaves something open, and reported otherwise."""

import httpx
import pytest

from host.base.errors import ConfigError
from tests.closed_port import CLOSED
from tests.host.review.kit import BUILT_IN, check, reload, site_with, started, write

PLUGIN = """
from fastapi import FastAPI
from host.api import PluginInfo, hookimpl, mount_app

app = FastAPI()
calls = []

@app.get("/staff/{name}")
async def staff(name):
    return name

@app.get("/calls")
async def count():
    return len(calls)

@hookimpl
def quartet_info():
    return PluginInfo(summary="Has staff.")

@hookimpl
def quartet_routes():
    calls.append(1)
    return [mount_app("/shop", app)]
"""


def site(folder, private, public="", prefix="", enabled=BUILT_IN):
    (folder / "shop.py").write_text(PLUGIN)
    sections = site_with(folder, shop={"file": "shop.py"}, **{name: {} for name in enabled})
    sections["server"] |= {"path_prefix": prefix, "trusted_proxies": ["127.0.0.1"]}
    paths = {"private_paths": private.split(), "public_paths": public.split()}
    return write(folder, sections | {"sign_in": {"issuer": f"http://{CLOSED}", "audience": "quartet", **paths}})


@pytest.mark.parametrize(
    ("private", "public", "prefix", "advice"),
    [
        ("/livebord /api/liveboard", "", "", 'write "/liveboard"'),
        ("/Gateway/", "", "", 'write "/gateway"'),
        ("//gateway", "", "", 'write "/gateway"'),
        ("/raft /api/raft", "", "", 'write "/raft-lab"'),
        ("/api/gateway/kyes", "", "", 'write "/api/gateway/keys"'),
        ("/shop/staf", "", "", 'write "/shop/staff"'),
        ("/ /frontrow/ofice", "/frontrow", "", 'write "/frontrow/office"'),
        ("/ /frontrw/office", "/frontrow", "", 'write "/frontrow/office"'),
        ("/team/", "", "/team", 'write "/"'),
        ("/a/b/liveboard", "", "/a/b", 'write "/liveboard"'),
        ("/team/liveboard", "", "x-forwarded-prefix", 'write "/liveboard"'),
        ("/intranet", "", "", "quartet routes"),
        ("", "/frontrow", "", 'private_paths = ["/"]'),
        ("/liveboard", "", "", '"/api/liveboard" are public'),
    ],
)
async def test_an_entry_that_leaves_something_open_is_refused(tmp_path, private, public, prefix, advice):
    verdict = await check(site(tmp_path, private, public, prefix))
    assert verdict.is_refused
    assert advice in verdict.text


@pytest.mark.parametrize(
    ("private", "public", "prefix", "note"),
    [
        ("/ /livebord", "", "", "matches no path"),
        ("/metrics /mcp", "", "", "matches no path"),
        ("/", "/frontrw", "", 'write "/frontrow"'),
        ("/metrics", "/frontrow", "", "no private path is above it"),
        ("/metrics", "/metrics", "", "stays private"),
        ("/shop", "", "/shop", "server.path_prefix"),
    ],
)
async def test_a_harmless_entry_is_reported(tmp_path, private, public, prefix, note):
    verdict = await check(site(tmp_path, private, public, prefix))
    assert not verdict.is_refused
    assert note in verdict.text


async def test_the_paths_of_a_plugin_that_is_off_are_no_reason_to_refuse(tmp_path):
    verdict = await check(site(tmp_path, "/raft-lab /api/raft /v1 /liveboard /frontrow/office", enabled=()))
    assert (verdict.is_refused, len(verdict.lines)) == (False, 5)


async def test_every_kind_of_real_path_passes_in_silence(tmp_path):
    private = "/api /- /v1 /gateway/keys /frontrow/events/7 /frontrow/office/performances /shop/staff/ada"
    public = "/api/frontrow /-/docs /v1/models"
    assert (await check(site(tmp_path, f"{private} /assets/site.css /gateway/admin/keys.js", public))).lines == []


async def test_a_start_refuses_too_and_a_reload_calls_no_hook_of_a_running_plugin(tmp_path):
    with pytest.raises(ConfigError, match="/shop/staff"):
        async with started(site(tmp_path, "/shop/staf", enabled=())):
            pass
    async with (
        started(site(tmp_path, "/shop/staff", enabled=())) as application,
        httpx.AsyncClient(base_url=application.urls[0]) as http,
    ):
        assert (await http.get("/shop/staff/ada")).status_code == 401
        calls = (await http.get("/shop/calls")).json()
        assert (await reload(application)).lines == []
        assert (await http.get("/shop/calls")).json() == calls
