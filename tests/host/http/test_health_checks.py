"""The health checks of common balancers pass on a host that serves, and fail on one that drains."""

from urllib.parse import urlsplit

import pytest
import trio

from host.testing import running_host
from tests.host.http.serving import ENGINES
from tests.waiting import eventually

CHECKS = {
    "HAProxy's default": "OPTIONS / HTTP/1.0",
    "HAProxy with a path": "OPTIONS /readyz HTTP/1.0",
    "HAProxy with GET": "GET /readyz?host HTTP/1.0",
    "HEAD": "HEAD /healthz HTTP/1.1\r\nHost: localhost",
    "an address as the name": "GET /readyz HTTP/1.1\r\nHost: [fd00::5]:8000",
    "Envoy's cluster as the name": "GET /readyz?host HTTP/1.1\r\nHost: quartet_cluster",
    "a cache-buster": "GET /readyz?host&cb=17 HTTP/1.1\r\nHost: quartet_cluster",
    "a container as the name": "GET /readyz HTTP/1.1\r\nHost: quartet_1:8000",
    "an empty name": "GET /readyz HTTP/1.1\r\nHost: ",
    "below the prefix": "GET /site/readyz HTTP/1.1\r\nHost: backend",
}
SETS = ("server.drain_delay=1h", "server.path_prefix=/site", 'server.allowed_hosts=["quartet.example"]')


async def status(url, head):
    async with await trio.open_tcp_stream("127.0.0.1", urlsplit(url).port) as stream:
        await stream.send_all(f"{head}\r\nConnection: close\r\n\r\n".encode())
        return int(b"".join([part async for part in stream]).split()[1])


@pytest.mark.parametrize("engine", ENGINES)
async def test_checks_pass_until_the_host_drains(engine, tmp_path):
    with trio.CancelScope() as scope:
        async with running_host({}, data_dir=tmp_path, sets=(*SETS, f"server.engine={engine}")) as host:
            found = {name: await status(host.url, head) // 100 for name, head in CHECKS.items()}
            assert found == dict.fromkeys(CHECKS, 2)
            for path in ("/", "/metrics", "/readyz?verbose", "/readyz?host&%76erbose"):
                assert await status(host.url, f"GET {path} HTTP/1.1\r\nHost: rebound.example") == 421
            host.application.stop()
            await eventually(lambda: host.application.site.draining)
            found = {name: await status(host.url, head) for name, head in CHECKS.items()}
            assert found == dict.fromkeys(CHECKS, 503)
            scope.cancel()
