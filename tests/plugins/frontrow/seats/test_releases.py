"""Releases that are repeated after a lost connection, and the breakers of single events."""

import pytest
import trio

from host.api import OutcomeUnknown
from plugins.frontrow.core.tokens import Hold
from plugins.frontrow.seats import breakers as breakers_module
from plugins.frontrow.seats import releases as releases_module
from plugins.frontrow.seats.box_office import new_nonce
from plugins.frontrow.seats.breakers import Breakers
from plugins.frontrow.seats.holds import GRANTED, RETAKEN, SeatHolds
from plugins.frontrow.seats.releases import Release, Releases
from plugins.frontrow.settings import Settings
from tests.plugins.kit import connected, until
from tests.servers.redis_sentinel import redis_server
from tests.waiting import eventually


async def test_lost_connection_leaves_a_hold_that_its_buyer_took_again_through_another_worker():
    with redis_server() as server:
        async with connected(server.url) as (redis, nursery):
            one, two = (SeatHolds(redis, "test", Settings()) for _ in range(2))
            nursery.start_soon(one.run)
            hold, last = Hold(7, (1,), new_nonce()), Hold(7, (2,), new_nonce())
            places = one.buyer_key(hold)
            for each in (hold, last):
                assert await one.hold(one.request(each)) == GRANTED
            await one.take_places(places, hold.nonce, 1, 4, one.ttl_ms)
            assert await one.release(hold) == 1
            await one.drop_places(places, hold.nonce)
            assert await two.keep(hold) == RETAKEN
            await two.take_places(places, hold.nonce, 1, 4, two.ttl_ms)

            async def is_lost():
                await trio.lowlevel.checkpoint()
                return redis.statistics().connections_lost_total

            server.call("CLIENT", "KILL", "TYPE", "normal")
            await eventually(is_lost)
            # An event's releases go out in order. The second round begins after the repeats were queued.
            for _ in range(2):
                server.call("SET", one.key(7, 2), last.nonce)
                one.release_later(last)
                await until(lambda: not server.call("EXISTS", one.key(7, 2)))
            assert server.call("GET", one.key(7, 1)) == hold.nonce.encode()
            assert server.call("ZCARD", places) == 1


async def owners_sent(releases):
    owners = []

    async def send_one(release):
        await trio.lowlevel.checkpoint()
        owners.append(release.owner)
        return True

    await releases.send(send_one)
    return owners


async def test_flapping_connection_repeats_a_release_once_and_crowds_out_no_new_one(monkeypatch):
    monkeypatch.setattr(releases_module, "WAITING_MAX", 2)
    releases = Releases()
    for owner in "ab":
        releases.remember(Release(7, "release", ("key",), owner), 0.0)
    for _ in range(5):
        releases.repeat()
    for owner in "cde":
        releases.add(Release(7, "release", ("key",), owner))
    assert await owners_sent(releases) == list("abcd")


async def test_queued_repeat_is_dropped_when_its_owner_holds_again():
    releases = Releases()
    releases.remember(Release(7, "release", ("key",), "a"), 0.0)
    releases.repeat()
    releases.forget("a")
    assert await owners_sent(releases) == []


@pytest.mark.parametrize("timeout_ms", [100, 5000, 20_000])
def test_breaker_opens_however_long_a_silent_redis_takes_to_fail(monkeypatch, timeout_ms):
    now_ms = 0
    monkeypatch.setattr(breakers_module, "_now_ms", lambda: now_ms)
    breakers = Breakers(Settings())
    for _ in range(Settings().breaker_failures):
        assert breakers.admit(7) == (True, False)
        now_ms += timeout_ms
        breakers.forget_idle()
        breakers.failed(7, OutcomeUnknown("no answer"), was_probe=False)
    assert breakers.admit(7) == (False, True)
    now_ms += 5000
    breakers.forget_idle()
    assert not breakers.failing
