"""The notice of each sale, on a real host, with a simulated chat."""

import json
import queue
import threading
from functools import partial
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path

import pytest
import trio

from host.testing import running_host

ROW = {"label": "A", "line": {"count": 2, "start": {"x": 0, "y": 1}, "end": {"x": 1, "y": 1}}}
PLAN = {
    "format": "frontrow-venue/1",
    "stage": {"x": 0, "y": 0},
    "tiers": [{"code": "all", "name": "All", "price": 1500}],
    "sections": [{"name": "Main", "tier": "all", "rows": [ROW]}],
}


class Chat(BaseHTTPRequestHandler):
    def do_POST(self):
        text = json.loads(self.rfile.read(int(self.headers["content-length"])))["text"]
        status = self.server.status
        self.server.notices[status].put((text, self.headers["idempotency-key"]))
        self.send_response(status)
        self.end_headers()


@pytest.fixture
def chat():
    with HTTPServer(("127.0.0.1", 0), Chat) as server:
        server.status, server.notices = 503, {503: queue.Queue(), 200: queue.Queue()}
        threading.Thread(target=server.serve_forever, args=(0.02,)).start()
        yield server
        server.shutdown()


async def sell(http, name):
    async def post(path, **body):
        return (await http.post(f"/api/frontrow/{path}", json=body)).raise_for_status().json()

    venue = await post("venues", name=name, **PLAN)
    event = await post("events", name=name, venue_id=venue["id"], tax_rate=0)
    hold = await post(f"events/{event['id']}/best-available", tier="all", count=1, buyer="ann")
    order = await post("orders", token=hold["token"], buyer="ann")
    await post(f"orders/{order['id']}/payment")


@pytest.mark.trio
async def test_each_sale_is_told_after_the_chat_and_the_plugin_were_down(chat, postgres_url, redis_url, tmp_path):
    async def next_notice():
        return await trio.to_thread.run_sync(partial(chat.notices[chat.status].get, timeout=60))

    (tmp_path / "url").write_text(f"http://127.0.0.1:{chat.server_port}/")
    notice = {"file": str(Path(__file__).parents[1] / "sale_notice.py"), "url": {"file": str(tmp_path / "url")}}
    shop = {"frontrow": {"samples": False}}
    start = partial(running_host, postgres_url=postgres_url, redis_url=redis_url, data_dir=tmp_path)
    async with start(shop | {"sale_notice": notice}) as host:
        await sell(host.http, "Hamlet")
        refused = await next_notice()
        assert refused[0] == "Sold: tickets for Hamlet"
    async with start(shop) as host:
        await sell(host.http, "Faust")
    chat.status = 200
    async with start(shop | {"sale_notice": notice}) as host:
        # A later sale need not wait for the refused one's next try.
        faust, hamlet = sorted([await next_notice(), await next_notice()])
        assert (faust[0], hamlet) == ("Sold: tickets for Faust", refused)
        await sell(host.http, "Medea")
        assert (await next_notice())[0] == "Sold: tickets for Medea"
