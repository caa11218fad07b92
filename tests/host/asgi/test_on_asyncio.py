"""Mounted apps that need asyncio."""

import asyncio
import os
import re
import subprocess
import sys
from contextlib import asynccontextmanager

import httpx
import pytest
from fastapi import FastAPI, Request, WebSocket
from fastapi.responses import StreamingResponse
from structlog.testing import capture_logs
from trio_websocket import open_websocket_url

from host.api import PluginInfo, hookimpl, mount_app
from host.testing import host_process, running_host
from tests.waiting import eventually
from tests.web.kit import ROOT

STEPS = []


@hookimpl
def quartet_info():
    return PluginInfo(summary="This file is its own plugin.")


@hookimpl
def quartet_routes():
    @asynccontextmanager
    async def lifespan(app):
        yield {"loop": asyncio.get_running_loop()}
        STEPS.append("shut down")

    app = FastAPI(lifespan=lifespan)

    @app.post("/echo")
    async def echo(request: Request):
        return [len(await request.body()), request.state.loop is asyncio.get_running_loop()]

    @app.get("/endless")
    async def endless():
        async def parts():
            try:
                yield "first\n"
                STEPS.append("waiting")
                await asyncio.Future()
            finally:
                STEPS.append("left")

        return StreamingResponse(parts())

    @app.websocket("/socket")
    async def socket(socket: WebSocket):
        await socket.accept()
        await socket.send_text(await socket.receive_text())

    async def misplaced(scope, receive, send):
        asyncio.get_running_loop()

    return [mount_app("/app", app, on_asyncio=True), mount_app("/misplaced", misplaced)]


async def test_an_app_has_its_lifespan_bodies_streams_and_sockets(tmp_path):
    with capture_logs() as lines:
        async with running_host({"looped": {"file": __file__}}, data_dir=tmp_path) as host:
            steps = sys.modules["quartet_looped"].STEPS
            assert (await host.http.post("/app/echo", content=bytes(500_000))).json() == [500_000, True]
            async with host.http.stream("GET", "/app/endless") as stream:
                assert stream.status_code == 200
                # Starlette leaves a generator that it cancels at a yield to the garbage collector.
                await eventually(lambda: steps)
            await eventually(lambda: "left" in steps)
            async with open_websocket_url(f"ws{host.url[4:]}/app/socket") as socket:
                await socket.send_message("hello")
                assert await socket.get_message() == "hello"
    assert steps == ["waiting", "left", "shut down"]
    assert "on_asyncio=True" in str(lines)
    assert [line for line in lines if line["log_level"] == "error"] == []


@pytest.mark.slow
def test_djangos_own_project_runs_as_the_manual_says(tmp_path):
    for words in ("-m django startproject mysite .", "manage.py migrate", "manage.py createsuperuser --noinput"):
        user = {f"DJANGO_SUPERUSER_{name}": "ada@example.org" for name in ("USERNAME", "EMAIL", "PASSWORD")}
        subprocess.run([sys.executable, *words.split()], cwd=tmp_path, env=os.environ | user, check=True)
    source = re.search(r"`polls.py`:\n\n```python\n(.*?)```", (ROOT / "docs/plugins/mounted-apps.md").read_text(), re.S)
    (tmp_path / "polls.py").write_text(source[1].replace("True)]", "True), mount_app('/misplaced', app)]"))
    with (
        host_process({"polls": {"file": str(tmp_path / "polls.py")}}, data_dir=tmp_path) as host,
        httpx.Client(base_url=host.url, follow_redirects=True, trust_env=False, timeout=60) as http,
    ):
        login = http.get("/polls/admin/")
        form = dict.fromkeys(("username", "password"), "ada@example.org")
        signed_in = http.post(login.url, data=form | {"csrfmiddlewaretoken": http.cookies["csrftoken"]})
        assert 'href="/polls/admin/auth/user/"' in signed_in.text
        assert http.get("/misplaced/admin/").status_code == 500
    assert "on_asyncio=True" in next(line for line in host.output if "crashed" in line)
