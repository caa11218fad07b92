"""The article's figures on real servers: they show what the strategies do, and leave nothing behind."""

from itertools import permutations, product

import httpx
import pytest
import trio

from host.api import HttpProblem, OutcomeUnknown
from plugins.frontrow.figures import routes
from plugins.frontrow.figures.lost_answer import claim
from plugins.frontrow.figures.models import MOVES_MAX, ClaimMoves, SaleMoves
from plugins.frontrow.figures.scratch import Scratch, create_scratch
from plugins.frontrow.figures.two_buyers import sell
from plugins.frontrow.stampede.strategies.comparison import STRATEGIES
from tests.plugins.frontrow.conftest import open_front_row
from tests.recordings.frontrow import FIGURES, RECORDINGS

ORDERS = sorted(order for order in set(permutations(["ada", "ben"] * 3)) if order[0] == "ada")
TRACES = """
SELECT (SELECT count(*) FROM frontrow.trials), (SELECT count(*) FROM frontrow.events),
       (SELECT count(*) FROM frontrow.seats), (SELECT count(*) FROM frontrow.bookings),
       (SELECT count(*) FROM frontrow.trial_sales), (SELECT last_value FROM frontrow.events_id_seq)
"""


async def post(client, route, strategy, moves):
    return await client.post(f"{routes.FIGURES}/{route}", json={"strategy": strategy, "moves": list(moves)})


async def traces(front_row):
    return await front_row.ctx.postgres.fetch_one(TRACES), await front_row.ctx.redis.keys("*figure*")


def sales_without_a_guard(strategy, moves):
    """A model: whoever passes the first step gets a ticket. The naive sale looks at Postgres, the other at Redis."""
    steps, passed, is_taken = {"ada": 0, "ben": 0}, [], False
    for move in moves:
        if move == "flush":
            is_taken = False
            continue
        steps[move] += 1
        if steps[move] == 1 and not is_taken:
            passed.append(move.title())
        if move.title() in passed and steps[move] == (3 if strategy == "naive" else 1):
            is_taken = True
    return sorted(passed)


@pytest.mark.slow
@pytest.mark.parametrize("strategy", ["naive", "redis_only", "two_layers"])
async def test_every_order_of_steps_ends_as_a_model_of_the_strategy_says(client, strategy):
    flushed = [(*order[:at], "flush", *order[at:]) for order in ORDERS for at in range(1, 6)]
    verdicts = set()
    for moves in ORDERS + ([] if strategy == "naive" else flushed):
        outcome = (await post(client, "sale", strategy, moves)).json()
        if strategy == "two_layers":
            assert len(outcome["sold_to"]) == 1, moves
        else:
            assert outcome["sold_to"] == sales_without_a_guard(strategy, moves), moves
        assert [who.title() for who, state in outcome["buyers"].items() if "ticket" in state] == outcome["sold_to"]
        assert outcome["verdict"] == ("holds" if len(outcome["sold_to"]) == 1 else "broke")
        assert outcome["offers"] == {}
        verdicts.add(outcome["verdict"])
    assert verdicts == ({"holds"} if strategy == "two_layers" else {"holds", "broke"})


@pytest.mark.slow
async def test_retry_is_told_the_truth_with_the_same_id_and_not_always_with_a_new_one(client):
    for strategy, before in product(("same_id", "new_id"), product(("request_lost", "answer_lost", "ben"), repeat=3)):
        outcome = (await post(client, "claim", strategy, [*before, "answered"])).json()
        first_to_arrive = next((move for move in before if move != "request_lost"), "answered")
        assert outcome["sold_to"] == ["Ben" if first_to_arrive == "ben" else "Ada"]
        is_misled = strategy == "new_id" and first_to_arrive == "answer_lost"
        assert ("booked" in outcome["buyers"]["ada"]) == (first_to_arrive != "ben" and not is_misled)
        assert outcome["verdict"] == ("broke" if is_misled else "holds")


async def test_recordings_equal_a_new_run_which_leaves_nothing_behind(front_row, client):
    before = await traces(front_row)
    for recording in (each for each in RECORDINGS if each.needs_servers):
        route, body = FIGURES[recording.name]
        assert (await post(client, route, **body)).json() == recording.stored(), "run: python -m tests.recordings"
    assert (await post(client, "sale", "two_layers", ["ada"])).json()["redis"] == "held for Ada"
    assert await traces(front_row) == before


async def test_one_transaction_shows_the_same_as_statements_that_each_commit(front_row, client):
    for route, figure, wanted in (
        ("sale", sell, SaleMoves(strategy="naive", moves=["ada", "ben"] * 3)),
        ("sale", sell, SaleMoves(strategy="two_layers", moves=["ada", "flush", *["ben"] * 3, "ada", "ada"])),
        ("claim", claim, ClaimMoves(strategy="same_id", moves=["answer_lost", "ben", "answer_lost", "answered"])),
    ):
        committed = await figure(await create_scratch(front_row.ctx.postgres, front_row.ctx.redis, "test"), wanted)
        assert (await post(client, route, wanted.strategy, wanted.moves)).json() == committed.model_dump()


@pytest.mark.parametrize("fault", ["lost connection", "no answer"])
async def test_run_that_is_cut_short_answers_503_and_leaves_nothing_behind(front_row, client, monkeypatch, fault):
    async def fail(scratch):
        if fault == "lost connection":
            raise OutcomeUnknown("cut")
        await trio.sleep_forever()

    before = await traces(front_row)
    with monkeypatch.context() as patch:
        patch.setattr(Scratch, "redis_value", fail)
        patch.setattr(routes, "RUN_TIMEOUT_S", 0.3)
        assert (await post(client, "sale", "two_layers", ["ada"])).status_code == 503
    assert await traces(front_row) == before
    assert (await post(client, "sale", "two_layers", ["ada"])).status_code == 200


async def test_bad_moves_are_refused(client):
    for strategy, moves in (("naive", ["ada"] * (MOVES_MAX + 1)), ("naive", ["eve"]), ("row_lock", [])):
        assert (await post(client, "sale", strategy, moves)).status_code == 422


async def test_eager_visitor_fills_only_their_own_places(postgres_url, redis_url, tmp_path, monkeypatch):
    def refuse(scope):
        raise HttpProblem(403, "no administrator")

    async def slowly(scratch, wanted):
        await may_end.wait()
        return await sell(scratch, wanted)

    async def press(address):
        transport = httpx.ASGITransport(app=front_row.router, client=(address, 1))
        async with httpx.AsyncClient(transport=transport, base_url="http://test") as client:
            answers.append((address, (await post(client, "sale", "naive", ["ada"])).status_code))
        may_end.set()

    may_end, answers = trio.Event(), []
    monkeypatch.setattr(routes, "sell", slowly)
    async with (
        open_front_row(postgres_url, redis_url, tmp_path, authorize=refuse) as front_row,
        trio.open_nursery() as nursery,
    ):
        for address in ["203.0.113.1"] * (routes.PLACES + 1) + ["203.0.113.2"]:
            nursery.start_soon(press, address)
    assert sorted(answers) == [("203.0.113.1", 200)] * routes.PLACES + [("203.0.113.1", 429), ("203.0.113.2", 200)]


def test_recorded_comparison_has_the_strategies_of_today():
    [recorded] = (each.stored()["strategies"] for each in RECORDINGS if each.name == "frontrow-strategies")
    assert [(each["title"], each["idea"]) for each in recorded] == [(each.title, each.idea) for each in STRATEGIES]
