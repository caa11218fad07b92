"""How long the dispatcher waits for requests before and during a planned restart."""

import math

import httpx
import pytest
import trio
import trio.testing

from host.descriptors import Mount, Receive, Scope, Send
from host.http.dispatcher import Dispatcher
from host.http.server.limits import Limits

DRAIN_S = 5


async def endless(scope: Scope, receive: Receive, send: Send) -> None:
    if scope["path"] == "/api/stream":
        await trio.sleep(1)
        await send({"type": "http.response.start", "status": 200, "headers": []})
        await send({"type": "http.response.body", "body": b"first", "more_body": True})
    await trio.sleep_forever()


async def ask(dispatcher: Dispatcher, path: str) -> None:
    transport = httpx.ASGITransport(dispatcher, raise_app_exceptions=False)
    async with httpx.AsyncClient(transport=transport, base_url="http://localhost") as http:
        await http.get(path)


@pytest.mark.parametrize(("path", "open_s"), [("/api/silent", Limits().request_s), ("/api/stream", 1)])
async def test_an_endless_request_closes_its_plugin_only_for_the_drain(
    path: str, open_s: float, autojump_clock: trio.testing.MockClock
) -> None:
    dispatcher = Dispatcher()
    dispatcher.mount("plugin", [Mount("/api", endless, request_timeout_s=math.inf)])
    dispatcher.expect_back({"plugin"})
    async with trio.open_nursery() as nursery:
        nursery.start_soon(ask, dispatcher, path)
        await trio.testing.wait_all_tasks_blocked()
        await dispatcher.await_answers({"plugin"})
        assert trio.current_time() == pytest.approx(open_s, abs=0.1)
        dispatcher.unmount("plugin")
        await dispatcher.drain("plugin", DRAIN_S)
        assert trio.current_time() == pytest.approx(open_s + DRAIN_S, abs=0.1)
