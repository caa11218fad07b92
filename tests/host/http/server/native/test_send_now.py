"""The native engine lets an app send parts of a body without waiting, in HTTP/1.1 and HTTP/2."""

from functools import partial
from pathlib import Path

import httpx
import pytest
import trio

from host.descriptors import Receive, Scope, Send
from host.http.server.engine import bind
from host.http.server.native.cycle import SEND_NOW
from host.http.server.serve import serve

HERE = Path(__file__).parents[2]
PART = b"x" * 10_000


@pytest.mark.parametrize("version", ["HTTP/1.1", "HTTP/2"])
async def test_parts_go_out_until_the_client_is_behind_and_none_is_lost(version: str) -> None:
    sent = [b"first"]
    has_ended = trio.Event()

    async def app(scope: Scope, receive: Receive, send: Send) -> None:
        await send({"type": "http.response.start", "status": 200, "headers": []})
        message = {"type": "http.response.body", "body": sent[0], "more_body": True, SEND_NOW: None}
        await send(message)
        send_now = message[SEND_NOW]
        assert send_now(b"")
        sent.append(PART)
        # The client shares this thread, so it reads nothing meanwhile.
        while send_now(PART):
            sent.append(PART)
        await send({"type": "http.response.body", "body": b"", "more_body": True})
        await send({"type": "http.response.body", "body": b"last"})
        with pytest.raises(RuntimeError):
            send_now(b"too late")
        has_ended.set()

    sockets = bind("127.0.0.1", 0)
    tls = {"certfile": HERE / "localhost-cert.pem", "keyfile": HERE / "localhost-key.pem"}
    with trio.fail_after(60):
        async with trio.open_nursery() as nursery:
            await nursery.start(partial(serve, app, sockets, **tls))
            async with httpx.AsyncClient(verify=False, http2=version == "HTTP/2", trust_env=False, timeout=60) as http:
                response = await http.get(f"https://127.0.0.1:{sockets[0].getsockname()[1]}")
            await has_ended.wait()
            nursery.cancel_scope.cancel()
    assert response.http_version == version
    assert response.content == b"".join(sent) + b"last"
