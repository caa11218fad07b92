"""A request never sees the context variables of another one on its connection."""

import ssl
from contextvars import ContextVar

import httpx

from host.descriptors import Receive, Scope, Send
from tests.host.http.serving import CERTIFICATE, GET, UPGRADE, answer, every_engine, every_engine_and_tls, serving

VISITOR = ContextVar("visitor", default="nobody")


class Remembering:
    def __init__(self) -> None:
        self.seen: list[str] = []

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        self.seen.append(VISITOR.get())
        VISITOR.set(scope["path"])
        if scope["type"] == "websocket":
            await send({"type": "websocket.accept"})
        else:
            await answer(send, scope["raw_path"])


@every_engine_and_tls
async def test_kept_pipelined_and_upgraded_requests_start_clean(engine_name: str) -> None:
    app = Remembering()
    async with serving(app, engine_name=engine_name) as server, await server.connect() as peer:
        await peer.send(GET % b"ada")
        await peer.until(b"/ada")
        await peer.send(GET % b"ben" + GET % b"cleo")
        await peer.until(b"/cleo")
        await peer.send(UPGRADE % (b"dan", b""))
        await peer.until(b" 101 ")
    assert app.seen == ["nobody"] * 4


@every_engine
async def test_http2_streams_start_clean(engine_name: str) -> None:
    app, trust = Remembering(), ssl.create_default_context(cafile=CERTIFICATE.certfile)
    async with (
        serving(app, engine_name=engine_name, tls=CERTIFICATE) as server,
        httpx.AsyncClient(http2=True, verify=trust, trust_env=False, timeout=60) as client,
    ):
        for _ in range(3):
            assert (await client.get(f"https://localhost:{server.port}/")).http_version == "HTTP/2"
    assert app.seen == ["nobody"] * 3
