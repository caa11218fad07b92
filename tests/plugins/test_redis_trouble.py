"""The plugins on a Redis that loses its last writes, denies commands or has lost a shard.

A server that starts again from an earlier snapshot is in the state of a promoted replica that lagged.
"""

import threading
import time

import pytest
import structlog
import trio

from host.api import OutcomeUnknown, ServiceUnavailable
from host.services.migrations import migrate
from host.services.postgres import Postgres
from plugins import frontrow
from plugins.frontrow.core.tokens import Hold
from plugins.frontrow.outbox import relay as relay_module
from plugins.frontrow.outbox.relay import RedisStream, Relay
from plugins.frontrow.seats.box_office import new_nonce
from plugins.frontrow.seats.holds import GRANTED, UNPROTECTED, SeatHolds
from plugins.frontrow.settings import Settings
from plugins.gateway.shared_redis import LIMITS_PREFIX
from tests.plugins.frontrow.outbox.kit import WRITE
from tests.plugins.gateway.keys.limits_kit import ask, outcome, shared_host
from tests.plugins.gateway.outages_kit import says
from tests.plugins.kit import connected, until
from tests.plugins.liveboard.conftest import Client
from tests.plugins.liveboard.open_rooms import open_host
from tests.servers.redis_sentinel import redis_server

LOG = structlog.get_logger("test")
STREAM = "frontrow:test:events"


@pytest.fixture
def server():
    with redis_server() as started:
        yield started


@pytest.fixture
async def postgres(postgres_url):
    async with Postgres(postgres_url, name="test") as opened:
        await migrate(opened, "frontrow", frontrow.quartet_info().migrations)
        yield opened


async def go_back(server):
    """Lose all writes since SAVE."""
    server.kill()
    await trio.to_thread.run_sync(server.start)


async def test_released_holds_that_a_failover_brings_back_are_released_again(server):
    async with connected(server.url) as (redis, nursery):
        holds = SeatHolds(redis, "test", Settings())
        nursery.start_soon(holds.run)
        left, returned = Hold(7, (1, 2), new_nonce()), Hold(7, (3,), new_nonce())
        await holds.hold(holds.request(returned))
        await holds.release(returned)
        for hold in (left, returned):
            assert await holds.hold(holds.request(hold)) == GRANTED
        await holds.take_places(holds.area_key(7, 1), left.nonce, 2, 5, holds.ttl_ms)
        server.call("SAVE")
        await holds.release(left)
        await holds.drop_places(holds.area_key(7, 1), left.nonce)
        await go_back(server)
        await until(
            lambda: [key for key in server.call("KEYS", "*") if b":released:" not in key] == [holds.key(7, 3).encode()]
        )


@pytest.mark.parametrize("kept_batches", [0, 1])
async def test_events_that_a_failover_loses_reach_the_stream_again(server, postgres, monkeypatch, kept_batches):
    monkeypatch.setattr(relay_module, "CHECK_INTERVAL_S", 0.0)
    async with connected(server.url) as (redis, nursery):
        relay = Relay(postgres, [RedisStream(redis, STREAM)], LOG)
        for batch in range(3):
            if batch == kept_batches:
                server.call("SAVE")
            await postgres.execute(WRITE)
            assert await relay.relay_some() == 20
        await go_back(server)
        nursery.start_soon(relay.run)
        await until(lambda: server.call("XLEN", STREAM) >= 60)
        written = await postgres.fetch_value("SELECT array_agg(id::text ORDER BY position) FROM frontrow.outbox")
        assert [fields[b"id"].decode() for _, fields in await redis.xrange(STREAM)] == written


@pytest.mark.slow
async def test_frozen_relay_loses_its_turn_and_sends_nothing_when_it_thaws(server, postgres, postgres_url):
    await postgres.execute(WRITE)
    thawed = []

    class Freezing(RedisStream):
        async def append(self, events):
            # This blocks the relay's event loop, as SIGSTOP would, until the other relay has sent the events.
            is_frozen.set()
            deadline = time.monotonic() + 40
            while server.call("XLEN", STREAM) < 20 and time.monotonic() < deadline:
                time.sleep(0.05)  # noqa: ASYNC251
            thawed.append(server.call("XLEN", STREAM))
            await trio.sleep(0.01)
            await super().append(events)

    async def freeze():
        async with Postgres(postgres_url, name="frozen") as own, connected(server.url) as (redis, _):
            with pytest.raises(OutcomeUnknown):
                await Relay(own, [Freezing(redis, STREAM)], LOG).relay_some()

    is_frozen = threading.Event()
    async with connected(server.url) as (redis, outer), trio.open_nursery() as nursery:
        nursery.start_soon(trio.to_thread.run_sync, trio.run, freeze)
        await until(is_frozen.is_set)
        outer.start_soon(Relay(postgres, [RedisStream(redis, STREAM)], LOG).run)
    assert thawed == [20]
    assert server.call("XLEN", STREAM) == 20


async def test_rejected_command_is_reported_and_leaves_other_holds_protected(server):
    async with connected(server.url) as (redis, _):
        holds = SeatHolds(redis, "test", Settings())
        server.call("LPUSH", holds.key(7, 1), "somebody else's")
        assert [await holds.keep(Hold(7, (1,), new_nonce())) for _ in range(5)] == [UNPROTECTED] * 5
        assert await holds.hold(holds.request(Hold(7, (2,), new_nonce()))) == GRANTED
        with pytest.raises(ServiceUnavailable, match="WRONGTYPE"):
            await holds.ping()


async def test_gateway_answers_and_says_why_when_redis_rejects_its_scripts(server, tmp_path):
    server.call("LPUSH", f"{LIMITS_PREFIX}{{alice}}", "somebody else's")
    async with shared_host(tmp_path, server.url, requests_per_minute=1) as house:
        assert [outcome(await ask(house)) for _ in range(2)] == ["answered", "rate_limit_exceeded"]
        await says(house, "/readyz?verbose", "WRONGTYPE")


@pytest.mark.slow
async def test_boards_converge_without_channels_and_the_state_says_what_is_limited(server, postgres_url, tmp_path):
    url = server.add_user("limited", "~* +@all -info")
    async with open_host(postgres_url, url, tmp_path) as first, open_host(postgres_url, url, tmp_path) as second:
        one, two = Client("one"), Client("two")
        async with one.connected(first.url, "shared"), two.connected(second.url, "shared"):
            await one.draw()
            await two.has(1)
            await two.draw()
            await one.has(2)
        await says(first, "/readyz?verbose", "their cursors are not shown")
        plugins = (await first.http.get("/-/plugins.json")).json()["host"]["plugins"]
        assert [each["restarts"] for each in plugins if each["name"] == "liveboard"] == [0]
