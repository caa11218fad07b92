"""Random lives of several processes on one book, with kills and lost answers. The test keeps the true accounts."""

from collections import Counter
from contextlib import asynccontextmanager
from dataclasses import dataclass, field
from random import Random

import pytest
import trio

from plugins.gateway.budgets.books import Batch, Charge, MemoryBook
from plugins.gateway.budgets.estimates import Payer
from plugins.gateway.budgets.ledger import Ledger, line_of
from plugins.gateway.budgets.periods import period_of
from plugins.gateway.budgets.postgres_book import PostgresBook
from plugins.gateway.budgets.reservations import Budgets
from plugins.gateway.core.errors import ApiError
from plugins.gateway.core.limits import Spending
from plugins.gateway.keys.admission import Key
from tests.plugins.gateway.budgets.kit import Unreliable
from tests.plugins.gateway.kit import open_house

BUDGETS = {"a": 3000, "b": 8000, "team": 9000}
PARALLEL = {"a": None, "b": 3, "team": 8}
COST_MAX = 200


@dataclass
class Truth:
    spent: Counter = field(default_factory=Counter)
    running: Counter = field(default_factory=Counter)


def accounts_of(prefix):
    return {
        name: Key(prefix + name, spending=Spending(budget), budget_period="total", parallel_requests_max=PARALLEL[name])
        for name, budget in BUDGETS.items()
    }


async def client(budgets, accounts, key, truth, lot):
    """Ask until a budget is used up. The provider charges as soon as it is asked."""
    names = (key, "team")
    while True:
        most = lot.choice((5, 20, COST_MAX))
        try:
            reservation = await budgets.reserve([accounts[name] for name in names], most, 1)
        except ApiError as error:
            if error.code == "insufficient_quota":
                return
            continue
        cost = lot.choice((most, lot.randint(0, most)))
        for name in names:
            truth.spent[name] += cost
            truth.running[name] += 1
            assert truth.spent[name] < BUDGETS[name] + COST_MAX
            assert truth.running[name] <= (PARALLEL[name] or 1000)
        try:
            await trio.sleep(lot.random() * 0.004)
        finally:
            truth.running.subtract(names)
        for name in names:
            budgets.bill(accounts[name].tenant, cost)
        reservation.release()


async def process(book, prefix, truth, lot):
    unreliable, accounts = Unreliable(book, lot), accounts_of(prefix)
    budgets = Budgets(unreliable, Ledger(None, None))
    async with trio.open_nursery() as outer:
        outer.start_soon(budgets.run)
        async with trio.open_nursery() as clients:
            for key in "ab" * 4:
                clients.start_soon(client, budgets, accounts, key, truth, lot)
        outer.cancel_scope.cancel()
    unreliable.rate = 0
    await budgets.close()


@asynccontextmanager
async def books(kind, folder, postgres_url):
    """Gives a function that opens the book for the next run in a seat."""
    async with open_house(folder, postgres_url=postgres_url, use_postgres=kind == "postgres") as house:
        memory = MemoryBook()

        async def open_book(seat):
            if kind == "memory":
                return memory
            book = PostgresBook(house.gateway.ctx.postgres, seat)
            await book.open()
            await book.book_estimates(lambda bill: Payer((), line_of(bill, 0)._asdict()))
            return book

        yield open_book


async def spend_in(book, prefix):
    accounts = accounts_of(prefix)
    await Budgets(book, Ledger(None, None)).flush(*accounts.values())
    return {name: account.spending.spent(period_of("total")) for name, account in accounts.items()}


@pytest.fixture(autouse=True)
def quick_ticks(monkeypatch):
    monkeypatch.setattr("plugins.gateway.budgets.reservations.TICK_S", 0.01)


SEEDS = [0, *(pytest.param(seed, marks=pytest.mark.slow) for seed in (1, 2))]


@pytest.mark.parametrize("seed", SEEDS)
@pytest.mark.parametrize(("kind", "processes"), [("memory", 1), ("postgres", 3)])
async def test_budget_is_used_up_and_counted_exactly(tmp_path, postgres_url, kind, processes, seed):
    truth, lot = Truth(), Random(seed)
    async with books(kind, tmp_path, postgres_url) as open_book:
        async with trio.open_nursery() as nursery:
            for seat in range(processes):
                nursery.start_soon(process, await open_book(str(seat)), "", truth, lot)
        assert await spend_in(await open_book("reader"), "") == truth.spent
    assert truth.spent["team"] >= BUDGETS["team"]


@pytest.mark.parametrize("seed", SEEDS)
async def test_what_killed_processes_held_counts_as_spent(tmp_path, postgres_url, seed):
    truth, lot = Truth(), Random(seed)

    async def seat(name):
        for _ in range(3):
            book, kill_at = await open_book(name), truth.spent["team"] + lot.randint(100, 1500)
            async with trio.open_nursery() as nursery:
                nursery.start_soon(process, book, "", truth, lot)
                while nursery.child_tasks and truth.spent["team"] < kill_at:  # noqa: ASYNC110
                    await trio.sleep(0.001)
                nursery.cancel_scope.cancel()
        await process(await open_book(name), "", truth, lot)

    async with books("postgres", tmp_path, postgres_url) as open_book:
        async with trio.open_nursery() as nursery:
            for name in "12":
                nursery.start_soon(seat, name)
        for name in "12":
            # A statement that was on its way at a kill may have arrived after the next run began.
            await open_book(name)
        counted = await spend_in(await open_book("reader"), "")
    assert all(counted[name] >= min(truth.spent[name], BUDGETS[name]) for name in BUDGETS)


async def test_silent_process_keeps_its_money_and_loses_its_parallel_requests(tmp_path, postgres_url, monkeypatch):
    async with books("postgres", tmp_path, postgres_url) as open_book:
        for seat, alive_s, nano_usd in (("silent", -5, 1000), ("next", 60, 0)):
            monkeypatch.setattr("plugins.gateway.budgets.postgres_book.ALIVE_S", alive_s)
            budgets, account = Budgets(await open_book(seat), Ledger(None, None)), accounts_of("")["b"]
            async with trio.open_nursery() as nursery:
                nursery.start_soon(budgets.run)
                await budgets.reserve([account], nano_usd, PARALLEL["b"])
                nursery.cancel_scope.cancel()
        assert account.spending.spent(0) == 1000


async def test_busy_process_lets_another_have_its_turn(tmp_path, postgres_url, monkeypatch):
    monkeypatch.setattr("plugins.gateway.budgets.reservations.STARVING_S", 0.05)

    async def keep_asking(budgets, account, task_status=trio.TASK_STATUS_IGNORED):
        reservation = await budgets.reserve([account], 0, PARALLEL["b"], wait_s=60)
        task_status.started()
        while True:
            await trio.sleep(0.03)
            reservation.release()
            reservation = await budgets.reserve([account], 0, PARALLEL["b"], wait_s=60)

    async with books("postgres", tmp_path, postgres_url) as open_book, trio.open_nursery() as nursery:
        busy, other = [Budgets(await open_book(seat), Ledger(None, None)) for seat in "12"]
        account = accounts_of("")["b"]
        for budgets in (busy, other):
            nursery.start_soon(budgets.run)
        await nursery.start(keep_asking, busy, account)
        for _ in range(2):
            nursery.start_soon(keep_asking, busy, account)
        await other.reserve([accounts_of("")["b"]], 0, 1, wait_s=30)
        nursery.cancel_scope.cancel()


@pytest.mark.parametrize("kind", ["memory", "postgres"])
async def test_batch_that_is_sent_twice_is_written_once(tmp_path, postgres_url, kind):
    async with books(kind, tmp_path, postgres_url) as open_book:
        book = await open_book("1")
        for _ in range(2):
            await book.settle(Batch(1, [], [Charge("a", "total", 0, 7)]), [])
        assert (await spend_in(await open_book("reader"), ""))["a"] == 7


async def test_next_run_in_a_seat_ends_the_one_before_at_once(tmp_path, postgres_url, monkeypatch):
    monkeypatch.setattr("plugins.gateway.budgets.postgres_book.ALIVE_S", 3600)
    async with books("postgres", tmp_path, postgres_url) as open_book, trio.open_nursery() as nursery:
        killed = Budgets(await open_book("1"), Ledger(None, None))
        nursery.start_soon(killed.run)
        await killed.reserve([accounts_of("")["a"]], 1000)
        nursery.cancel_scope.cancel()
        with trio.CancelScope(shield=True):
            assert (await spend_in(await open_book("2"), ""))["a"] == 0
            assert (await spend_in(await open_book("1"), ""))["a"] == 1000


@pytest.mark.parametrize(("own", "of_team", "rough_count"), [(10**6, None, 20), (10**6, 10_000, 3), (1000, 10**6, 0)])
async def test_rough_bounds_take_only_a_small_share_of_a_budget(own, of_team, rough_count):
    budgets, amounts = Budgets(MemoryBook(), Ledger(None, None)), []
    accounts = [Key("key", spending=Spending(own)), Key("team", spending=Spending(of_team))]

    async def reserve():
        reservation = await budgets.reserve(accounts, 100, closer=lambda: 30, wait_s=30)
        amounts.append(reservation.parts[0][1])

    async with trio.open_nursery() as nursery:
        nursery.start_soon(budgets.run)
        async with trio.open_nursery() as requests:
            for _ in range(20):
                requests.start_soon(reserve)
        nursery.cancel_scope.cancel()
    assert sorted(amounts) == [30] * (20 - rough_count) + [100] * rough_count


async def test_another_process_can_spend_what_an_idle_one_held_in_advance(tmp_path, postgres_url, monkeypatch):
    monkeypatch.setattr("plugins.gateway.budgets.reservations.RENEW_S", 0.05)

    async def spend(budgets, account, cost):
        reservation = await budgets.reserve([account], cost, wait_s=30, likely=lambda: cost)
        budgets.bill("a", cost)
        reservation.release()
        await budgets.flush(account)

    monkeypatch.setattr("plugins.gateway.budgets.shares._ADVANCE_TICKS", 10**9)
    async with books("postgres", tmp_path, postgres_url) as open_book, trio.open_nursery() as nursery:
        idle, other = [(Budgets(await open_book(seat), Ledger(None, None)), accounts_of("")["a"]) for seat in "12"]
        for budgets, _ in (idle, other):
            nursery.start_soon(budgets.run)
        await spend(*idle, 100)
        for cost in (2700, 100, 100):
            await spend(*other, cost)
        for each in (idle, other):
            with pytest.raises(ApiError) as refused:
                await spend(*each, 1)
            assert refused.value.code == "insufficient_quota"
        nursery.cancel_scope.cancel()
