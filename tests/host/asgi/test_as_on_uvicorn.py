"""A mounted FastAPI app has the same answers and effects as on uvicorn, directly and behind nginx below a path.

docs/plugins/mounted-apps.md lists the differences.
"""

import asyncio
import os
import socket
import ssl
import sys
import threading
from contextlib import AsyncExitStack, asynccontextmanager

import httpx
import pytest
import trio
import uvicorn
from websockets.asyncio.client import connect
from websockets.exceptions import InvalidStatus

from host.http.guards.security import SECURITY_NAMES
from host.testing import running_host
from tests.host.asgi.club_app import FRIEND, build_app
from tests.host.fake_plugins import install
from tests.host.http.server.proxies_kit import nginx_conf, running
from tests.host.http.serving import CERTIFICATE, ENGINES
from tests.needs import needed
from tests.ports import free_port

PLUGIN = """
from pathlib import Path
from host.api import PluginInfo, hookimpl, mount_app
from tests.host.asgi.club_app import build_app

@hookimpl
def quartet_info():
    return PluginInfo("A club.")

@hookimpl
def quartet_routes():
    return [mount_app("/club", build_app(Path(__file__).parent, has_own_middleware={}), own_cors=True)]
"""
MEMBER = {"name": "Ada", "age": 36}
PREFLIGHT = {"access-control-request-method": "POST"}
REQUESTS = {
    "addresses": ("GET", "/about/caf%C3%A9/a%2Fb?page=2", {}),
    "wrong query": ("GET", "/about/x?page=two", {}),
    "model": ("POST", "/members/", {"json": MEMBER}),
    "wrong model": ("POST", "/members/", {"json": {}}),
    "missing slash": ("POST", "/members", {"json": MEMBER}),
    "wrong method": ("PUT", "/members/", {}),
    "no token": ("DELETE", "/members/", {}),
    "token": ("DELETE", "/members/", {"headers": {"authorization": "Bearer ada"}}),
    "not found": ("GET", "/nothing", {"headers": {"accept": "text/html"}}),
    "tag": ("GET", "/cards/ada", {}),
    "same tag": ("GET", "/cards/ben", {}),
    "member": ("GET", "/visitor", {"headers": {"cookie": "member=ada"}}),
    "stranger": ("GET", "/visitor", {}),
    "upload": ("POST", "/upload", {"data": {"title": "Été"}, "files": {"file": ("a.bin", os.urandom(1_200_000))}}),
    "redirect": ("GET", "/moved", {}),
    "https": ("GET", "/secure/", {}),
    "untrusted host": ("GET", "/visitor", {"headers": {"host": "other.localhost"}}),
    "preflight": ("OPTIONS", "/members/", {"headers": {"origin": FRIEND, **PREFLIGHT}}),
    "foreign preflight": ("OPTIONS", "/members/", {"headers": {"origin": "https://other.example", **PREFLIGHT}}),
    "cors": ("POST", "/members/", {"json": MEMBER, "headers": {"origin": FRIEND}}),
    "compressed file": ("GET", "/static/site.css", {}),
    "plain file": ("GET", "/static/site.css", {"headers": {"accept-encoding": "identity"}}),
    "range": ("GET", "/static/site.css", {"headers": {"range": "bytes=2-9"}}),
    "head": ("HEAD", "/static/site.css", {}),
    "stream": ("GET", "/lines", {}),
    "docs": ("GET", "/docs", {}),
    "redoc": ("GET", "/redoc", {}),
    "openapi": ("GET", "/openapi.json", {}),
    "session": ("GET", "/visits", {}),
    "session again": ("GET", "/visits", {}),
    # Last, because uvicorn closes the connection.
    "crash": ("GET", "/crash", {}),
}
# The length depends on the port, and the session's cookie on the time.
NOT_COMPARED = {"date", "server", "x-request-id", "ratelimit", "ratelimit-policy", "set-cookie"}
NOT_COMPARED |= {"connection", "content-length", "transfer-encoding", *(name.decode() for name in SECURITY_NAMES)}
WORK = ("later", "threaded", "dependency")


def client_of(url):
    trust = ssl.create_default_context(cafile=CERTIFICATE.certfile)
    return httpx.AsyncClient(base_url=url, verify=trust, timeout=90, trust_env=False)


async def answers_of(client, left_out):
    seen, port = {}, f":{client.base_url.port}"
    for name, (method, path, options) in REQUESTS.items():
        answer = await client.request(method, path, **options)
        headers = {key: value.replace(port, "") for key, value in answer.headers.items() if key not in left_out}
        seen[name] = answer.status_code, headers, answer.text.replace(port, "")
        if name in ("docs", "redoc"):
            policy = answer.headers.get("content-security-policy")
            seen[f"{name} may load"] = policy is None or "'unsafe-inline' https://cdn.jsdelivr.net" in policy
    return seen


async def start_work_and_leave(client):
    async with client_of(client.base_url) as leaving:
        for kind in WORK:
            await leaving.get(f"/{kind}/{kind}-closed", headers={"connection": "close"})
        async with leaving.stream("GET", "/endless/endless"):
            pass
        async with trio.open_nursery() as nursery:
            nursery.start_soon(leaving.get, "/slow/slow")
            await client.get("/effects/slow-began")
            nursery.cancel_scope.cancel()
    for kind in WORK:
        await client.get(f"/{kind}/{kind}-kept")
    return ["endless", "slow", *(f"{kind}-{how}" for kind in WORK for how in ("closed", "kept"))]


async def websockets_of(url):
    """Runs on asyncio, because trio-websocket leaves the socket of a refused handshake open."""
    trust = ssl.create_default_context(cafile=CERTIFICATE.certfile) if url.startswith("wss") else None
    options = {"ssl": trust, "proxy": None, "open_timeout": 90}
    async with connect(f"{url}/chat", subprotocols=["chat"], **options) as chat:
        await chat.send("hello")
        seen = [chat.subprotocol, await chat.recv()]
        await chat.close(4000)
    async with connect(f"{url}/full", **options) as full:
        await full.wait_closed()
    with pytest.raises(InvalidStatus) as refused:
        await connect(f"{url}/nothing", **options)
    return [*seen, full.close_code, full.close_reason, refused.value.response.status_code]


async def observe(address, prefix, folder):
    async with AsyncExitStack() as stack:
        url = f"http://{address}/club"
        if prefix:
            port = free_port()
            await stack.enter_async_context(running(nginx_conf(folder, port, address, prefix), port, folder))
            url = f"https://localhost:{port}{prefix}/club"
        client = await stack.enter_async_context(client_of(url))
        names = await start_work_and_leave(client)
        seen = {"websockets": await trio.to_thread.run_sync(asyncio.run, websockets_of(url.replace("http", "ws", 1)))}
        seen["close code"] = (await client.get("/effects/chat")).json()
        for name in names:
            await client.put(f"/effects/{name}-may-end")
            seen[name] = (await client.get(f"/effects/{name}")).json()
        return seen | await answers_of(client, NOT_COMPARED | ({"etag", "last-modified"} if prefix else set()))


@asynccontextmanager
async def on_uvicorn(app, root_path):
    async def below_root(scope, receive, send):
        """Does what `--root-path` does together with a proxy that strips the path."""
        await app({**scope, "root_path": root_path}, receive, send)

    config = uvicorn.Config(below_root, log_config=None, timeout_keep_alive=300, timeout_graceful_shutdown=30)
    server = uvicorn.Server(config)
    with socket.create_server(("127.0.0.1", 0)) as listener:
        thread = threading.Thread(target=server.run, args=([listener],), daemon=True)
        thread.start()
        try:
            yield f"127.0.0.1:{listener.getsockname()[1]}"
        finally:
            server.should_exit = True
            await trio.to_thread.run_sync(thread.join)


@pytest.mark.parametrize("has_own_middleware", [False, pytest.param(True, marks=pytest.mark.slow)])
@pytest.mark.parametrize("prefix", ["", pytest.param("/town", marks=pytest.mark.slow)])
async def test_answers_and_effects_are_those_on_uvicorn(
    prefix, has_own_middleware, tmp_path, tmp_path_factory, monkeypatch
):
    if prefix:
        needed("nginx", "apt install nginx-light")
    (tmp_path / "site.css").write_text("p { color: teal }\n" * 100)
    install(tmp_path, "club", PLUGIN.format(has_own_middleware))
    monkeypatch.syspath_prepend(tmp_path)
    sys.modules.pop("club_module", None)
    async with on_uvicorn(build_app(tmp_path, has_own_middleware=has_own_middleware), f"{prefix}/club") as address:
        expected = await observe(address, prefix, tmp_path)
    assert "never" not in expected.values()
    assert expected["model"][0] == 201
    differences = {}
    for engine in ENGINES:
        (tmp_path / "closed").unlink()
        sets = (f"server.engine={engine}", f'server.path_prefix="{prefix}"', 'server.trusted_proxies=["127.0.0.1"]')
        async with running_host({"club": {}}, data_dir=tmp_path_factory.mktemp("data"), sets=sets) as host:
            seen = await observe(host.url.removeprefix("http://"), prefix, tmp_path)
        assert (tmp_path / "closed").exists()
        differences |= {(engine, name): (seen[name], value) for name, value in expected.items() if seen[name] != value}
    assert not differences, "\n".join(map(str, differences.items()))
