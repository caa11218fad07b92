"""One client cannot take all connections with streams that stay open, also behind a proxy."""

from contextlib import AsyncExitStack

import trio

from host.testing import running_host

SETS = ('server.trusted_proxies=["127.0.0.1"]', "server.rate_limit.open_requests_max=3")
HANDSHAKE = (
    "GET /-/live/-/events HTTP/1.1\r\nHost: localhost\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n"
    "Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n"
)


def visitor(address):
    return {"x-forwarded-for": address}


async def test_client_at_the_limit_is_refused_and_others_are_served(tmp_path):
    async with running_host({}, data_dir=tmp_path, sets=SETS) as host:

        async def status(headers):
            return (await host.http.get("/livez", headers=headers)).status_code

        async def open_websocket(address):
            """Return the status line of the handshake."""
            stream = await trio.open_tcp_stream("127.0.0.1", int(host.url.rpartition(":")[2]))
            await streams.enter_async_context(stream)
            await stream.send_all(f"{HANDSHAKE}X-Forwarded-For: {address}\r\n\r\n".encode())
            return (await stream.receive_some())[:12]

        async with AsyncExitStack() as streams:
            assert await open_websocket("2001:db8::1") == b"HTTP/1.1 101"
            for address in ("2001:db8::2", "2001:db8::3"):
                stream = host.http.stream("GET", "/-/events", headers=visitor(address))
                assert (await streams.enter_async_context(stream)).status_code == 200
            assert await status(visitor("2001:db8::4")) == 429
            assert await open_websocket("2001:db8::4") == b"HTTP/1.1 429"
            assert await status(visitor("203.0.113.2")) == 200
            for _ in range(4):
                assert (await streams.enter_async_context(host.http.stream("GET", "/-/events"))).status_code == 200
        with trio.fail_after(30):
            while await status(visitor("2001:db8::4")) != 200:  # noqa: ASYNC110 (the host sends no signal)
                await trio.sleep(0.01)
