"""`require_admin` and the host's other problems keep their status inside a framework's app."""

import pytest

from host.testing import running_host
from tests.host.sign_in.kit import plugin_file, secret_set

TOKEN = "a-token-that-nobody-can-guess"
PLUGIN = """
from fastapi import Depends, FastAPI, Request
from fastapi.middleware.gzip import GZipMiddleware
from fastapi.responses import PlainTextResponse
from quart import request as quart_request
from quart_trio import QuartTrio
from host.api import HttpProblem, PluginInfo, ServiceUnavailable, hookimpl, mount_app

@hookimpl
def quartet_info():
    return PluginInfo(summary="Guards itself.", requires_api="1.8")

def fast_app(ctx):
    app = FastAPI()

    def admin(request: Request):
        ctx.require_admin(request.scope)

    @app.get("/secret")
    async def secret(request: Request):
        admin(request)
        return "in"

    @app.get("/by-dependency", dependencies=[Depends(admin)])
    def by_dependency():
        return "in"

    @app.get("/fails/{how}")
    async def fails(how: str):
        if how == "on-purpose":
            return PlainTextResponse("mine", 500)
        raise {"problem": HttpProblem(409, "taken"), "outage": ServiceUnavailable("away"), "bug": KeyError()}[how]

    return app

@hookimpl
def quartet_routes(ctx):
    outer = FastAPI()
    outer.mount("/inner", fast_app(ctx))
    outer.add_middleware(GZipMiddleware)

    @outer.middleware("http")
    async def passes_on(request, call_next):
        return await call_next(request)

    quart = QuartTrio(__name__)

    @quart.get("/secret")
    async def secret():
        ctx.require_admin(quart_request.scope)
        return '"in"'

    return [
        mount_app("/fast", fast_app(ctx)),
        mount_app("/asyncio", fast_app(ctx), on_asyncio=True),
        mount_app("/outer", outer),
        mount_app("/quart", quart),
    ]
"""


@pytest.fixture
async def host(tmp_path):
    sets = (secret_set(tmp_path, "admin.token", TOKEN),)
    async with running_host(plugin_file(tmp_path, "club", PLUGIN), data_dir=tmp_path, sets=sets) as running:
        yield running


async def test_require_admin_refuses_with_its_own_status_in_every_kind_of_app(host):
    for path in ("/fast/secret", "/fast/by-dependency", "/asyncio/secret", "/outer/inner/secret", "/quart/secret"):
        visitor = await host.http.get(path)
        assert (path, visitor.status_code) == (path, 401)
        assert visitor.headers["www-authenticate"] == 'Bearer realm="admin"'
        assert (await host.http.get(path, headers={"authorization": "Bearer wrong"})).status_code == 403
        assert (await host.http.get(path, headers={"authorization": f"Bearer {TOKEN}"})).json() == "in"
    assert host.application.dispatcher.statistics()["club"].crashes == 0


async def test_other_problems_keep_their_status_and_a_real_500_stays(host):
    for app in ("fast", "asyncio"):
        assert (await host.http.get(f"/{app}/fails/problem")).json()["detail"] == "taken"
        assert (await host.http.get(f"/{app}/fails/outage")).status_code == 503
        assert (await host.http.get(f"/{app}/fails/on-purpose")).text == "mine"
    assert (await host.http.get("/fast/fails/bug")).status_code == 500
