"""The faults leave alone every server but the embedded ones.

These servers are children of the test's process, as embedded servers are children of the host. So their process ids
look like those of our own, as the id of a server on another machine may by chance.
"""

import httpx
import pytest

from plugins.frontrow.stampede.chaos.faults import is_ours
from tests.needs import missing
from tests.plugins.frontrow.conftest import open_front_row
from tests.servers.pgbouncer import pgbouncer, program
from tests.servers.postgres import postgres_server
from tests.servers.redis_sentinel import redis_server

pytestmark = [pytest.mark.chaos, pytest.mark.slow]


async def refusal(front_row, fault):
    transport = httpx.ASGITransport(app=front_row.router)
    async with httpx.AsyncClient(transport=transport, base_url="http://test", timeout=60) as client:
        answer = await client.post("/api/frontrow/chaos", json={"fault": fault, "buyers": 100, "seats": 10})
    assert (answer.status_code, answer.json().get("type")) == (409, "not-ours"), fault
    return answer.text


async def test_redis_on_tcp_is_neither_killed_nor_flushed(postgres_url, tmp_path):
    with redis_server() as server:
        server.call("SET", "somebody else's", "data")
        async with open_front_row(postgres_url, server.url, tmp_path) as front_row:
            assert is_ours(int((await front_row.ctx.redis.info("server"))["process_id"]))
            for fault in ("redis-flush", "redis-empty", "redis-kill", "redis-pause"):
                await refusal(front_row, fault)
        assert server.call("GET", "somebody else's") == b"data"


async def test_postgres_on_tcp_is_not_killed(redis_url, tmp_path):
    with postgres_server() as server:
        assert is_ours(int((server.data / "postmaster.pid").read_text().split()[0]))
        async with open_front_row(server.url, redis_url, tmp_path) as front_row:
            await refusal(front_row, "postgres-kill")
        assert server.sql("SELECT 1") == [(1,)]


async def test_postgres_behind_a_pooler_is_not_killed(postgres_url, redis_url, tmp_path):
    if program() is None:
        missing("there is no pgbouncer on this machine: apt install pgbouncer")
    with pgbouncer(postgres_url) as bouncer:
        async with open_front_row(bouncer.url, redis_url, tmp_path) as front_row:
            await refusal(front_row, "postgres-kill")
