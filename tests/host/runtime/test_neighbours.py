"""What the host does around a plugin's routes: administrators, threads, shadowed paths and the stop."""

import stat
import sys
import threading

import pytest
import structlog
import trio
from starlette.applications import Starlette
from starlette.background import BackgroundTask
from starlette.responses import Response
from starlette.routing import Route
from structlog.testing import capture_logs

from host.api import Mount, Operation, Router, json_response, mount_app
from host.http.dispatcher import Dispatcher
from host.testing import running_host
from tests.host.fake_plugins import install
from tests.host.http.serving import UPGRADE, Peer, hello
from tests.host.sign_in.kit import plugin_file

TOKEN = "0123456789abcdef0123456789abcdef"
PLUGIN = """
from host.api import PluginInfo, hookimpl

@hookimpl
def quartet_info():
    return PluginInfo("A neighbour.", requires_api=API)

@hookimpl
def quartet_routes():
    return ROUTES
"""


@pytest.fixture(autouse=True)
def fresh_loggers(monkeypatch):
    """`capture_logs` misses a logger that an earlier test has cached."""
    monkeypatch.setattr("host.http.dispatcher.log", structlog.get_logger())


@pytest.fixture
def host_with(tmp_path, monkeypatch):
    def make(api="1.5", **plugins):
        for name, routes in plugins.items():
            install(tmp_path, name, PLUGIN)
            monkeypatch.syspath_prepend(tmp_path)
            sys.modules.pop(f"{name}_module", None)
            vars(__import__(f"{name}_module")).update(API=api, ROUTES=routes)
        (token := tmp_path / "token").write_text(TOKEN)
        sets = (f'admin.token={{ file = "{token}" }}',)
        return running_host({name: {} for name in plugins}, data_dir=tmp_path, sets=sets)

    return make


@Operation("GET", "/router/secret", "Secret", admin=True)
@Operation("GET", "/router/opened", "Secret by default", admin=True)
@Operation("GET", "/router/open", "Open")
@Operation("WEBSOCKET", "/router/feed", "Feed", admin=True)
async def handler(request):
    return json_response({})


def guarded_routes():
    router = Router(handler)
    router.add("GET", "/router/added", handler)
    secret = ("/app/secret", "/app/items/{id}", "/app/files/{rest:path}", "/app/inner/secret")
    operations = [Operation("GET", path, "Secret", admin=True) for path in secret]
    operations += [Operation("GET", "/app/items/new", "Open"), Operation("WEBSOCKET", "/app/feed", "Feed", admin=True)]
    operations += [Operation("GET", "/router/opened", "Opened by a setting")]
    return [Mount("/router", router), Mount("/app", hello, tuple(operations)), Mount("/app/inner", hello)]


async def test_only_an_administrator_reaches_an_admin_operation(host_with):
    secret = ["/router/secret", "/router/added", "/app/items/7", "/app/files/a/b", "/app/files/", "/app/inner/secret"]
    secret += ["/app/secret", "/app/secret/", "/app//secret", "/app/secret%0A", "/app/%73ecret", "/app/secret//"]
    async with host_with(vault=guarded_routes()) as host:
        for path in secret:
            assert (await host.http.get(path)).status_code == (await host.http.head(path)).status_code == 401, path
            assert (await host.http.get(path, headers={"authorization": f"Bearer {TOKEN}"})).status_code == 200
        assert (await host.http.get("/app/secret", headers={"authorization": "Bearer no"})).status_code == 403
        for path in ("/router/open", "/router/opened", "/app/items/new", "/app/secrets"):
            assert (await host.http.get(path)).status_code == 200
        for path in (b"router/feed", b"app/feed"):
            async with Peer(await trio.open_tcp_stream("127.0.0.1", host.http.base_url.port)) as peer:
                await peer.send(UPGRADE % (path, b""))
                assert b" 401 " in await peer.until(b"\r\n")


async def test_admin_operation_is_guarded_whatever_api_the_plugin_requires(host_with):
    async with host_with("1.0", vault=guarded_routes()) as host:
        for path in ("/router/secret", "/app/items/7"):
            assert (await host.http.get(path)).status_code == 401


async def test_start_closes_a_plugins_folder_to_other_users(tmp_path):
    folder = tmp_path / "data" / "witness"
    folder.mkdir(parents=True)
    folder.chmod(0o755)
    async with running_host(plugin_file(tmp_path), data_dir=folder.parent):
        assert stat.S_IMODE(folder.stat().st_mode) == 0o700


async def test_a_plugin_that_uses_all_its_threads_leaves_the_others_theirs(host_with):
    is_back, began, ended = threading.Event(), [], []

    def wait():
        began.append(1)
        ended.append(is_back.wait(60))

    async def order(request):
        return Response(background=BackgroundTask(wait))

    busy = mount_app("/busy", Starlette(routes=[Route("/", order)]))
    calm = mount_app("/calm", Starlette(routes=[Route("/", lambda request: Response("calm"))]))
    async with host_with(busy=[busy], calm=[calm]) as host:
        for _ in range(45):
            await host.http.get("/busy/")
        assert (await host.http.get("/calm/")).text == "calm"
        assert len(began) <= 40
        is_back.set()
    # The stop has waited for the background tasks, also for those that had no thread yet.
    assert ended == [True] * 45


@pytest.mark.parametrize("order", [("shop", "guest"), ("guest", "shop")])
async def test_a_shadowed_route_is_logged_once(order):
    routes = {
        "shop": [Mount("/shop", hello, (Operation("GET", "/shop/orders/{id}", "An order"),))],
        "guest": [Mount("/shop/orders", hello), Mount("/shop/loyalty", hello)],
    }
    dispatcher = Dispatcher()
    with capture_logs() as logs:
        for name in order * 2:
            dispatcher.mount(name, routes[name])
    (line,) = logs
    assert "guest has /shop/orders, which shadows GET /shop/orders/{id} of shop" in line["problem"]
