"""The host refuses to serve a folder with private files, and serves all others."""

import sys

import pytest
import trio
from fastapi import FastAPI
from fastapi.staticfiles import StaticFiles
from quart import Quart

from host.api import HostError, Mount, Page, mount_app
from host.application import Application, Options
from host.config.loading import load_settings
from host.runtime.served_folders import refuse_private_folders
from host.testing import running_host

OFF = [f"plugins.{name}.enabled=false" for name in ("frontrow", "raft", "liveboard", "gateway")]
PLUGIN = """
from pathlib import Path
from host.api import Page, PluginInfo, hookimpl

@hookimpl
def quartet_info():
    return PluginInfo(summary="Shows a page.")

@hookimpl
def quartet_routes():
    return [Page("/shown", "Shown", Path(__file__).parent)]
"""


@pytest.fixture
def site(tmp_path, monkeypatch):
    (tmp_path / "public/deep").mkdir(parents=True)
    for name in ("public/deep/token.txt", "token.txt", "public/index.html"):
        (tmp_path / name).write_text("0123456789abcdef0123456789")
    (tmp_path / "public/shown.py").write_text(PLUGIN)
    (tmp_path / "link").symlink_to("public")
    (tmp_path / "link.txt").symlink_to("public/deep/token.txt")
    monkeypatch.chdir(tmp_path)
    yield tmp_path
    for name in [name for name in sys.modules if name.endswith("shown")]:
        del sys.modules[name]


def settings_of(site, text, *sets):
    (site / "config.toml").write_text(text)
    return load_settings(site / "config.toml", {}, [*OFF, *sets])


def routes_for(folder):
    app = FastAPI()
    app.mount("/static", StaticFiles(directory=folder))
    quart = Quart("app", static_folder=str(folder))
    return [
        Page("/p", "P", folder),
        Mount("/s", StaticFiles(directory=folder)),
        mount_app("/a", app),
        mount_app("/q", quart),
    ]


@pytest.mark.parametrize(
    ("folder", "text"),
    [
        (".", ""),
        ("public", 'admin.token = { file = "public/deep/token.txt" }'),
        ("link", 'admin.token = { file = "public/deep/token.txt" }'),
        ("public", 'admin.token = { file = "link.txt" }'),
        ("public", 'plugins.gateway.providers.a.api_key = { file = "public/deep/token.txt" }'),
        ("public", 'server = { certfile = "token.txt", keyfile = "public/deep/token.txt" }'),
        ("public", 'data.dir = "public/data"'),
    ],
)
def test_a_folder_with_a_private_file_is_refused(site, folder, text):
    settings = settings_of(site, text)
    for route in routes_for(site / folder):
        with pytest.raises(HostError, match="would publish"):
            refuse_private_folders([route], settings)


def test_a_folder_may_hold_the_plugin_and_a_certificate_and_may_lie_in_the_data_folder(site):
    text = """
        admin.token = { file = "token.txt" }
        data.dir = "."
        server = { certfile = "public/deep/token.txt", keyfile = "token.txt" }
        plugins.shown.file = "public/shown.py"
    """
    refuse_private_folders(routes_for(site / "public"), settings_of(site, text))


async def test_a_plugin_whose_page_holds_the_token_does_not_start(site):
    sets = ('admin.token={ file = "public/deep/token.txt" }',)
    async with running_host({"shown": {"file": "public/shown.py"}}, data_dir=site, sets=sets) as host:
        assert "would publish" in host.application.supervisor.units["shown"].last_failure
        assert not (await host.http.get("/shown/deep/token.txt")).is_success


async def test_a_reload_cannot_put_a_secret_into_a_folder_that_is_served(site, monkeypatch):
    text = 'server.port = 0\nplugins.shown.file = "public/shown.py"\n'
    new = text + 'plugins.gateway.providers.a.api_key = { file = "%s" }'
    texts = [new % "token.txt", new % "public/deep/token.txt"]
    options = Options(owns_process=False, reload=lambda: settings_of(site, texts.pop()))
    application = Application(settings_of(site, text), options)
    async with trio.open_nursery() as nursery:
        await nursery.start(application.run)
        used = [await application._reload(nursery), await application._reload(nursery)]
        application.stop()
    assert used == [False, True]
