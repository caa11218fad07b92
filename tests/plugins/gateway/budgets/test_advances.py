"""A key that asks now and then does not wait for the book, and its budget stays exact."""

from random import Random

import pytest
import trio

from host.api import ServiceUnavailable
from plugins.gateway.budgets.books import MemoryBook
from plugins.gateway.budgets.ledger import Ledger
from plugins.gateway.budgets.reservations import RENEW_S, Budgets
from plugins.gateway.core.errors import ApiError
from plugins.gateway.core.limits import Spending
from plugins.gateway.keys.admission import Key
from plugins.gateway.keys.limits import LocalLimits
from plugins.gateway.realtime.reservations import SessionReservations
from tests.plugins.gateway.price_kit import route_to

WRITE_S = 0.002


class SlowBook(MemoryBook):
    """Keeps each account's hold, and the part of it that would count after a kill."""

    def __init__(self):
        super().__init__()
        self.holds, self.claims, self.is_away = {}, [], False

    async def settle(self, batch, claims):
        await trio.sleep(WRITE_S)
        if self.is_away:
            raise ServiceUnavailable("away")
        grants = await super().settle(batch, claims)
        self.claims += claims
        for claim, grant in zip(claims, grants, strict=True):
            self.holds[claim.tenant] = grant.held, min(grant.held, claim.likely)
        return grants


class Process:
    def __init__(self):
        self.book, self.keys = SlowBook(), {name: Key(name, spending=Spending(10_000)) for name in "ab"}
        self.budgets = Budgets(self.book, Ledger(None, None), self.keys.get)

    async def reserve(self, name="a"):
        return await self.budgets.reserve([self.keys[name]], 100, likely=lambda: 40)

    async def ask(self, name="a"):
        """Make a request and rest for a second. Returns whether it waited for the book."""
        began_s = trio.current_time()
        reservation = await self.reserve(name)
        has_waited = trio.current_time() > began_s
        self.budgets.bill(name, 10)
        reservation.release()
        await trio.sleep(1)
        return has_waited


@pytest.fixture
async def process(nursery):
    made = Process()
    nursery.start_soon(made.budgets.run)
    assert await made.ask()
    return made


async def test_only_the_first_request_after_a_quiet_minute_waits(autojump_clock, process):
    for pause_s in (0, 0, 5, 50):
        await trio.sleep(pause_s)
        assert not await process.ask()
    await trio.sleep(65)
    assert process.book.holds["a"] == (0, 0)
    assert await process.ask()


@pytest.mark.parametrize("cost", [0, 10, 100, 150])
async def test_a_kill_counts_an_open_request_and_no_unused_advance(autojump_clock, process, cost):
    assert process.book.holds["a"] == (200, 0)
    reservation = await process.reserve()
    await trio.sleep(0.01)
    assert process.book.holds["a"][1] == 40
    process.budgets.bill("a", cost)
    reservation.release()
    await trio.sleep(0.01)
    assert process.book.holds["a"] == (200, 0)


async def test_a_second_request_waits_until_the_book_knows_both(autojump_clock, process):
    await process.reserve()
    await process.reserve()
    assert process.book.holds["a"][1] == 80


@pytest.mark.parametrize("seed", range(20))
async def test_the_book_soon_counts_the_open_requests_and_nothing_else(autojump_clock, process, seed):
    chance, running = Random(seed), []
    for _ in range(40):
        for _ in range(chance.choice((1, 1, 2, 3))):
            if running and chance.random() < 0.55:
                process.budgets.bill("a", chance.choice((0, 10, 100)))
                running.pop().release()
            else:
                running.append(await process.reserve())
            await trio.sleep(chance.choice((0, 0.001, 0.006)))
        await trio.sleep(0.01)
        assert process.book.holds["a"][1] >= 40 * len(running)
        await trio.sleep(chance.choice((0.7, 2.99)))
        assert process.book.holds["a"][1] == 40 * len(running)


async def test_nothing_counts_after_a_burst(autojump_clock, process):
    for each in [await process.reserve() for _ in range(10)]:
        each.release()
    await trio.sleep(1)
    assert process.book.holds["a"] == (200, 0)


@pytest.mark.parametrize("key", [None, Key("a", spending=Spending(150)), Key("a")], ids=["revoked", "lower", "none"])
async def test_a_changed_key_gives_its_advance_back(autojump_clock, process, key):
    process.keys["a"] = key
    await trio.sleep(RENEW_S)
    assert process.book.holds["a"] == (0, 0)


@pytest.mark.parametrize(("budget", "parallel"), [(1000, None), (10_000, 2)])
async def test_a_small_budget_and_a_parallel_limit_get_no_advance(autojump_clock, process, budget, parallel):
    process.keys["b"] = Key("b", spending=Spending(budget), parallel_requests_max=parallel)
    assert [await process.ask("b") for _ in range(2)] == [True, True]
    assert process.book.holds["b"] == (0, 0)


async def test_an_advance_that_cannot_be_renewed_is_not_used(autojump_clock, process):
    process.book.is_away = True
    await trio.sleep(RENEW_S)
    with pytest.raises(ApiError) as refused:
        await process.ask()
    assert refused.value.code == "limits_unavailable"


async def test_resting_keys_do_not_lengthen_the_writes_of_others(autojump_clock, process):
    process.book.claims.clear()
    await process.ask("b")
    assert {claim.tenant for claim in process.book.claims} == {"b"}


async def test_a_stop_gives_the_advance_back(autojump_clock, process):
    await process.budgets.close()
    assert process.book.holds["a"] == (0, 0)


@pytest.mark.parametrize("budget_nano_usd", [10**7, 10**12])
@pytest.mark.parametrize("begun_by", ["client", "listening client", "provider"])
async def test_a_kill_counts_a_realtime_response_from_its_start(autojump_clock, process, begun_by, budget_nano_usd):
    key = process.keys["b"] = Key("b", spending=Spending(budget_nano_usd))
    limits = LocalLimits()
    limits.budgets = process.budgets
    session = SessionReservations(limits, route_to())
    for number in range(3):
        if begun_by != "client":
            await session.listen(key)
            await trio.sleep(0.5)
            assert process.book.holds["b"][1] == 0
        if begun_by == "provider":
            session.begin(number)
        else:
            await session.ask(key, number)
        await trio.sleep(0.01)
        assert process.book.holds["b"][1] == session.likely_nano_usd() > 0
        process.budgets.bill("b", 100)
        session.end(number, 100)
        await trio.sleep(0.5)
        assert process.book.holds["b"][1] == 0
