"""Visitors see which plugin and which check fails. Only administrators see why."""

import sys

import trio

from host.testing import running_host
from tests.host.fake_plugins import install

TOKEN = "0123456789abcdef0123456789"
PLUGIN = """
from host.api import HealthCheck, Mount, PluginInfo, Router, ServiceUnavailable, Task, hookimpl

async def fail(*, task_status=None):
    raise ServiceUnavailable("no price for private-model")

@hookimpl
def quartet_info():
    return PluginInfo(summary="Fails.")

@hookimpl
def quartet_routes(ctx):
    return [Mount(f"/api/{ctx.name}", Router())]

@hookimpl
def quartet_tasks(ctx):
    return [Task("work", fail)] if ctx.name == "waiting" else []

@hookimpl
def quartet_health():
    return [HealthCheck("prices", fail, required=True)]
"""
DETAILED = ("/", "/-/plugins", "/-/plugins.json", "/-/overview.json", "/-/events", "/readyz?verbose")


async def test_only_administrators_read_why_a_plugin_fails(tmp_path, monkeypatch):
    sources = {"unpriced": PLUGIN, "waiting": PLUGIN, "unloadable": "raise ValueError('private-model')"}
    for name, source in sources.items():
        install(tmp_path, name, source)
        monkeypatch.setitem(sys.modules, f"{name}_module", None)
        monkeypatch.delitem(sys.modules, f"{name}_module")
    monkeypatch.syspath_prepend(tmp_path)
    (tmp_path / "token").write_text(TOKEN)
    sets = (f'admin.token={{ file = "{tmp_path / "token"}" }}',)
    async with running_host({name: {} for name in sources}, data_dir=tmp_path, sets=sets) as host:

        async def read(path, **headers):
            if path != "/-/events":
                return (await host.http.get(path, headers=headers)).text
            lines = "".join(f"{name}: {value}\r\n" for name, value in headers.items())
            async with await trio.open_tcp_stream("127.0.0.1", host.http.base_url.port) as stream:
                await stream.send_all(f"GET {path} HTTP/1.1\r\nhost: localhost\r\n{lines}\r\n".encode())
                received = b""
                while b"unloadable-dist" not in received or not received.rstrip(b"\r\n").endswith(b"}"):
                    received += await stream.receive_some()
                return received.decode()

        for path in (*DETAILED, "/writing/four-systems", "/metrics", "/api/waiting", "/absent"):
            for accept in ("text/html", "application/json"):
                assert "private-model" not in await read(path, accept=accept), path
        assert "private-model" not in await read("/-/plugins.json", authorization="Bearer wrong")
        assert "[-] plugin unpriced: degraded" in await read("/readyz?verbose")
        assert '"name":"prices","required":true,"error":"failing"' in await read("/-/plugins.json")
        for path in DETAILED:
            assert "private-model" in await read(path, accept="application/json", authorization=f"Bearer {TOKEN}"), path
