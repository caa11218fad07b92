"""A crowd shares its reads, and nobody gets a read that began before a change that they know of."""

from functools import partial

import pytest
import trio
from trio.testing import wait_all_tasks_blocked

from host.api import ServiceUnavailable
from plugins.frontrow.core.seating import HELD
from plugins.frontrow.sale import drafts, live_seats, venues, waiting_room
from plugins.frontrow.sale.reads_under_way import ReadsUnderWay
from plugins.frontrow.sale.recent_answers import RecentAnswers
from tests.plugins.frontrow.small_venue import open_house

CROWD = 50


class Source:
    """Each read takes 3 seconds and returns its number, unless that is one of `failing`."""

    def __init__(self, *failing):
        self.reads, self._failing = 0, failing

    async def read(self, key):
        number = self.reads = self.reads + 1
        await trio.sleep(3)
        if number in self._failing:
            raise ServiceUnavailable("away")
        return number


async def crowd(ask):
    answers = []

    async def one():
        try:
            answers.append(await ask())
        except ServiceUnavailable:
            answers.append("error")

    async with trio.open_nursery() as nursery:
        for _ in range(CROWD):
            nursery.start_soon(one)
    return answers


async def test_read_that_outlasts_the_cache_answers_all_who_came_in_time(autojump_clock):
    answers = RecentAnswers(Source().read)
    assert await crowd(partial(answers.get, "key", 1)) == [1] * CROWD


async def test_those_who_come_late_to_a_slow_read_share_the_next_one(autojump_clock, nursery):
    answers = RecentAnswers(Source().read)
    nursery.start_soon(answers.get, "key", 1)
    await trio.sleep(2)
    assert await crowd(partial(answers.get, "key", 1)) == [2] * CROWD


@pytest.mark.parametrize(("failing", "answer"), [((1,), 2), ((1, 2), "error")])
async def test_waiters_of_a_failed_read_share_one_more(autojump_clock, failing, answer):
    source = Source(*failing)
    assert await crowd(partial(ReadsUnderWay(source.read).get, "key")) == ["error", *[answer] * (CROWD - 1)]
    assert source.reads == 2


async def test_one_waiter_takes_the_place_of_a_cancelled_reader(autojump_clock, nursery):
    reads = ReadsUnderWay(Source().read)

    async def leave_early():
        with trio.move_on_after(1):
            await reads.get("key")

    nursery.start_soon(leave_early)
    await wait_all_tasks_blocked()
    assert await crowd(partial(reads.get, "key")) == [2] * CROWD


async def test_read_from_before_a_change_is_neither_shared_nor_kept(autojump_clock, nursery):
    answers = RecentAnswers(Source().read)
    nursery.start_soon(answers.get, "key", 600)
    await trio.sleep(1)
    answers.forget("key")
    await trio.sleep(2.5)
    assert answers.last("key") is None
    nursery.start_soon(answers.get, "key", 600)
    await trio.sleep(1)
    answers.forget("key")
    assert await crowd(partial(answers.get, "key", 600)) == [3] * CROWD


def after_query(monkeypatch, postgres, wanted, then=None):
    """Counts the runs of a query, and awaits `then` between the first answer and its use."""
    runs, fetch_one = [], postgres.fetch_one

    async def fetch(sql, *more):
        row = await fetch_one(sql, *more)
        if sql == wanted:
            runs.append(sql)
            if then and len(runs) == 1:
                await then()
        return row

    monkeypatch.setattr(postgres, "fetch_one", fetch)
    return runs


async def fail():
    raise ServiceUnavailable("away")


async def test_each_cold_cache_of_a_hold_is_read_twice_if_the_first_read_fails(front_row, client, monkeypatch):
    event_id, *_ = await open_house(client)
    sale = front_row.sale
    sale.venues.forget(event_id)
    sale.drafts.forget(event_id)
    for sql, ask in (
        (venues._EVENT, partial(sale.venues.seat_map, event_id)),
        (drafts._IS_DRAFT, partial(sale.drafts.is_draft, event_id)),
        (live_seats._STATES, partial(sale.live_seats.get, event_id)),
        (waiting_room._ROOM, partial(sale.rooms.check_turn, event_id, "ann", "")),
    ):
        runs = after_query(monkeypatch, front_row.ctx.postgres, sql, fail)
        assert (await crowd(ask)).count("error") == 1
        assert len(runs) == 2, sql


@pytest.mark.parametrize("is_told", [True, False], ids=["by this host", "by another host"])
async def test_seat_map_has_a_correction_that_was_made_during_a_read(front_row, client, monkeypatch, nursery, is_told):
    event_id, *_ = await open_house(client)
    postgres, maps, corrected = front_row.ctx.postgres, front_row.sale.venues, trio.Event()

    async def correct():
        await postgres.execute("UPDATE frontrow.events SET name = 'New', revision = 7")
        if is_told:
            maps.forget(event_id)
        corrected.set()

    maps.forget(event_id)
    after_query(monkeypatch, postgres, venues._EVENT, correct)
    nursery.start_soon(maps.seat_map, event_id)
    await corrected.wait()
    found = await crowd(partial(maps.seat_map, event_id, 0 if is_told else 7))
    assert {each.name for each in (*found, maps.cached(event_id))} == {"New"}


async def test_hold_that_is_granted_during_a_read_of_the_seats_stays_on_the_map(front_row, client, monkeypatch):
    event_id, seats, _ = await open_house(client)
    cache = front_row.sale.live_seats

    async def grant():
        cache.update(event_id, seats[:1], HELD)

    after_query(monkeypatch, front_row.ctx.postgres, live_seats._STATES, grant)
    assert (await cache.get(event_id)).availability.states[0] == HELD


async def test_seat_maps_of_a_dozen_small_houses_stay_in_memory(front_row, client):
    events = [(await open_house(client, name=f"House {number}"))[0] for number in range(12)]
    assert all(map(front_row.sale.venues.cached, events))
