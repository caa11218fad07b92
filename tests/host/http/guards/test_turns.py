"""Visitors share slow work and counted things fairly."""

import pytest
import trio

from host.api import ClientLimiter, HttpProblem, RateLimit, Turns
from host.http.guards.turns import WAIT_MAX_S, WAITING_MAX


def visitor(number):
    return {"client": (f"203.0.113.{number}", 4000)}


ADMIN = {**visitor(1), "admin": True}


def proofs(**options):
    return Turns("proofs", lambda scope: "admin" in scope, **options)


async def press(turns, scope, seconds):
    """Return the refusal, or None after the work."""
    try:
        async with turns.take(scope):
            await trio.sleep(seconds)
    except HttpProblem as refusal:
        return refusal
    return None


async def keep_pressing(turns, scope, seconds, done):
    while True:
        if await press(turns, scope, seconds) is None:
            done.append(seconds)
        else:
            await trio.sleep(0.1)


async def test_second_visitor_waits_for_one_press_of_an_eager_one(autojump_clock):
    turns = proofs()
    async with trio.open_nursery() as nursery:
        for _ in range(20):
            nursery.start_soon(keep_pressing, turns, visitor(1), 3, [])
        for _ in range(5):
            await trio.sleep(1.7)
            began = trio.current_time()
            assert await press(turns, visitor(2), 1) is None
            assert trio.current_time() - began <= 3 + 1
        nursery.cancel_scope.cancel()


@pytest.mark.parametrize("places", [1, 3])
async def test_visitor_with_no_place_left_is_refused_at_once(autojump_clock, places):
    turns = proofs(places=places)
    async with trio.open_nursery() as nursery:
        for _ in range(places):
            nursery.start_soon(press, turns, visitor(1), 3)
        await trio.sleep(1)
        refusal = await press(turns, visitor(1), 3)
        assert trio.current_time() == 1
        assert refusal.status == 429


@pytest.mark.slow
async def test_eager_visitor_gets_a_fifth_of_the_time_in_all_lines_together(autojump_clock):
    done = []
    with trio.move_on_after(1000):
        async with trio.open_nursery() as nursery:
            for _ in range(4):
                nursery.start_soon(keep_pressing, proofs(), visitor(1), 5, done)
    assert 255 <= sum(done) <= 265


async def test_visitor_works_in_one_line_at_a_time_and_keeps_nobody_waiting_in_the_others(autojump_clock):
    first, second, apart = proofs(), proofs(), proofs(share_ms=RateLimit(per_s=1000, burst=10_000))
    ended_at = {}

    async def timed(name, turns, scope):
        assert await press(turns, scope, 3) is None
        ended_at[name] = trio.current_time()

    async with trio.open_nursery() as nursery:
        nursery.start_soon(timed, "first", first, visitor(1))
        await trio.sleep(0.5)
        nursery.start_soon(timed, "second", second, visitor(1))
        nursery.start_soon(timed, "apart", apart, visitor(1))
        await trio.sleep(0.5)
        nursery.start_soon(timed, "other visitor", second, visitor(2))
    assert ended_at == {"first": 3, "apart": 3.5, "other visitor": 4, "second": 7}


async def test_visitor_is_not_locked_out_by_presses_that_a_busy_machine_made_slow(autojump_clock):
    turns = proofs()
    assert [await press(turns, visitor(1), 25) for _ in range(12)] == [None] * 12


async def test_administrator_has_no_share_and_uses_up_nobody_elses(autojump_clock):
    turns, done = proofs(), []
    with trio.move_on_after(1001):
        async with trio.open_nursery() as nursery:
            for _ in range(3):
                nursery.start_soon(keep_pressing, turns, ADMIN, 5, done)
    assert sum(done) == 1000
    assert await press(turns, visitor(1), 1) is None


async def test_cancelled_or_failed_work_frees_the_place_and_the_turn(autojump_clock):
    turns = proofs()
    with trio.move_on_after(1):
        await press(turns, visitor(1), 5)
    with pytest.raises(ZeroDivisionError):
        async with turns.take(visitor(1)):
            raise ZeroDivisionError
    assert await press(turns, visitor(1), 1) is None


async def test_line_is_bounded_in_length_and_time(autojump_clock):
    turns, refused_at = proofs(), []

    async def wait(number):
        refusal = await press(turns, visitor(number), 0)
        assert (refusal.status, "Retry-After" in refusal.headers) == (429, True)
        refused_at.append(trio.current_time())

    async with trio.open_nursery() as nursery:
        nursery.start_soon(press, turns, ADMIN, 100)
        await trio.sleep(1)
        for number in range(WAITING_MAX + 3):
            nursery.start_soon(wait, number)
    assert refused_at == [1] * 3 + [1 + WAIT_MAX_S] * WAITING_MAX


def test_amounts_are_counted_for_each_visitor_and_a_refusal_counts_nothing():
    now_ns = [10**12]
    buyers = ClientLimiter(RateLimit(per_s=100, burst=1000), "buyers", lambda: now_ns[0])
    buyers.take(visitor(1), 700)
    with pytest.raises(HttpProblem) as refusal:
        buyers.take(visitor(1), 500)
    assert (refusal.value.status, refusal.value.headers["Retry-After"]) == (429, "2")
    buyers.take(visitor(2), 1000)
    now_ns[0] += 2 * 10**9
    buyers.take(visitor(1), 500)
    with pytest.raises(HttpProblem, match="the limit is 1,000") as refusal:
        buyers.take(visitor(3), 1001)
    assert refusal.value.status == 403
