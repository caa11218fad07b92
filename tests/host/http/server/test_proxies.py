"""Caddy and nginx run as `docs/operating/proxies.md` says, in front of both engines, by TCP and by a unix socket."""

import os
import ssl
from pathlib import Path
from typing import Any

import httpx
import pytest
import trio
import trio_websocket

from host.api import WebSocket
from host.asgi import EventStream, json_response
from host.descriptors import Mount, Receive, Scope, Send
from host.http.dispatcher import Dispatcher
from host.http.guards.forwarded import TrustedProxies
from host.http.guards.security import Policy
from tests.host.http.server.proxies_kit import caddyfile, nginx_conf, running
from tests.host.http.serving import CERTIFICATE, read_all, serving
from tests.needs import needed
from tests.ports import free_port

BODY = os.urandom(300_000)


class App:
    """Echoes bodies and messages, says who asks, and holds an event back until `go_on`."""

    def __init__(self) -> None:
        self.go_on = trio.Event()

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        if scope["type"] == "websocket":
            async with WebSocket(scope, receive, send) as websocket:
                async for text in websocket:
                    assert isinstance(text, str)
                    await websocket.send(f"{scope['scheme']} {text}")
        elif scope["path"] == "/app/events":
            async with EventStream(scope, receive, send, trio.Event()) as stream:
                await stream.send("first")
                await self.go_on.wait()
                await stream.send("second")
        elif scope["method"] == "POST":
            size = 0
            while (message := await receive())["type"] != "http.disconnect":
                size += len(message["body"])
                if not message["more_body"]:
                    await json_response(size).send(send)
                    return
        else:
            await read_all(receive)
            host = dict(scope["headers"])[b"host"].decode()
            await json_response([scope["client"][0], scope["scheme"], host]).send(send)


@pytest.mark.parametrize("engine_name", ["native", "hypercorn"])
@pytest.mark.parametrize("by", ["tcp", "unix"])
@pytest.mark.parametrize(("proxy", "configure"), [("caddy", caddyfile), ("nginx", nginx_conf)])
async def test_a_proxy_as_documented(proxy: str, configure: Any, by: str, engine_name: str, tmp_path: Path) -> None:
    needed(proxy, "apt install caddy nginx-light")
    app = App()
    dispatcher = Dispatcher(policy=Policy(loopback=False, hsts_max_age_s=3600))
    dispatcher.mount("plugin", [Mount("/app", app, content_types=())])
    address, trusted = (f"unix:{tmp_path}/s", "unix") if by == "unix" else ("127.0.0.1", "127.0.0.1/32")
    port = free_port()
    # Two, for httpx makes its own offer HTTP/2.
    context, plain_context = (ssl.create_default_context(cafile=CERTIFICATE.certfile) for _ in range(2))
    async with (
        serving(TrustedProxies(dispatcher, [trusted]), engine_name=engine_name, address=address) as server,
        running(configure(tmp_path, port, address if by == "unix" else f"127.0.0.1:{server.port}"), port, tmp_path),
        httpx.AsyncClient(verify=context, http2=True, timeout=30, base_url=f"https://localhost:{port}/app") as client,
    ):
        forged = {"Forwarded": "for=9.9.9.9;proto=http", "X-Forwarded-Proto": "http"}
        answer = await client.get("/", headers=forged)
        assert answer.http_version == "HTTP/2"
        assert answer.json() == ["127.0.0.1", "https", f"localhost:{port}"]
        assert (await client.post("/", content=BODY)).json() == len(BODY)
        async with client.stream("GET", "/events") as events:
            lines = events.aiter_lines()
            while await anext(lines) != "data: first":
                pass
            app.go_on.set()
            assert "data: second" in [line async for line in lines]
        with trio.fail_after(30):
            url = f"wss://localhost:{port}/app/socket"
            async with trio_websocket.open_websocket_url(url, ssl_context=plain_context) as websocket:
                for text in ("one", "x" * 70_000):
                    await websocket.send_message(text)
                    assert await websocket.get_message() == f"wss {text}"
