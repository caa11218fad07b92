"""The stampede through both real layers."""

import gc
import gzip
import json

import pytest
import trio

from host.api import ServiceUnavailable
from host.services.redis import Redis
from plugins.frontrow.core import outcome
from plugins.frontrow.seats.holds import GRANTED, KEPT, TAKEN
from plugins.frontrow.settings import Settings
from plugins.frontrow.stampede.gate import Gate
from plugins.frontrow.stampede.stampede import Stampede
from tests.plugins.frontrow.conftest import invariant, run_stampede
from tests.plugins.frontrow.seats.kit import LoneClaims


@pytest.mark.parametrize(("buyers", "seats"), [(1000, 1), (500, 5), (1, 1), (3, 8), (40, 40), (300, 60)])
async def test_stampede_books_exactly_the_lesser_of_buyers_and_seats(front_row, buyers, seats):
    result = await run_stampede(front_row, buyers, seats)
    sold = min(buyers, seats)
    assert (result["booked"], result["rejected"], result["unknown"]) == (sold, buyers - sold, 0)
    assert (result["oversold"], result["undersold"]) == (0, 0)
    assert (result["state"], result["verdict"], result["redis"]) == ("done", "holds", "up")
    assert all(each["holds"] for each in result["invariants"])
    assert result["elapsed_ms"] > 0
    assert result["timeline"][-1] == result["layers"] | {
        "t_ms": result["elapsed_ms"],
        "waiting": 0,
        "booked": sold,
        "rejected": buyers - sold,
    }


async def test_stampede_leaves_the_objects_of_the_start_frozen(front_row):
    gc.freeze()
    await run_stampede(front_row, 2, 1)
    assert gc.get_freeze_count() > 0


async def test_one_seat_costs_each_buyer_one_command(front_row):
    assert (await run_stampede(front_row, 200, 1))["attempts"] == 200


@pytest.mark.parametrize("wave_size", [1, 3, 128, 50_000])
async def test_every_buyer_sends_redis_its_own_request_for_a_hold(front_row, monkeypatch, wave_size):
    settings = front_row.ctx.config.model_copy(update={"wave_size": wave_size})
    monkeypatch.setattr(front_row.stampede.runs, "_settings", settings)
    sent, send = [], Redis.execute_many
    monkeypatch.setattr(Redis, "execute_many", lambda redis, commands: sent.extend(commands) or send(redis, commands))
    live = await front_row.stampede.runs.start(301, 1, 1)
    await live.finished.wait()
    requests = [words for words in sent if "NX" in words]
    assert sorted(requests) == sorted(request.arguments for request in live.stampede._requests)
    assert len(set(requests)) == 301
    tally = front_row.seats.box_office.holds.tally
    assert (tally.holds_granted, tally.holds_refused) == (1, 300)


async def test_the_winner_asks_postgres_before_the_last_buyers_ask_redis(front_row, monkeypatch):
    """Redis answers within a pass of the scheduler here, so that the order does not depend on the machine's speed."""
    office, steps = front_row.seats.box_office, []
    send = office.claims.send

    async def hold_each(event_id, requests):
        verdicts = [TAKEN if steps else GRANTED] + [TAKEN] * (len(requests) - 1)
        steps.append("holds")
        await trio.lowlevel.checkpoint()
        return verdicts

    async def keep(hold):
        await trio.lowlevel.checkpoint()
        return KEPT

    monkeypatch.setattr(office.holds, "hold_each", hold_each)
    monkeypatch.setattr(office.holds, "keep", keep)
    monkeypatch.setattr(office.claims, "send", lambda claims: steps.append("claim") or send(claims))
    assert (await run_stampede(front_row, 1000, 1))["booked"] == 1
    assert steps.index("claim") <= len(steps) // 3


async def test_workers_race_so_the_seed_does_not_name_the_winner(front_row):
    """Trio reverses a batch of tasks at random, so one of 60 runs differs from the first."""
    winners = set()
    for _ in range(60):
        live = await front_row.stampede.runs.start(10, 1, 7)
        await live.decided.wait()
        winners.update(live.stampede.history.buyers_at(outcome.BOOKED))
        if len(winners) > 1:
            break
    assert len(winners) > 1


async def test_history_says_of_every_buyer_what_the_result_counts(front_row):
    result = await run_stampede(front_row, 50, 3, seed=42)
    packed = await front_row.stampede.runs.history(result["run_id"])
    head, *lines = [json.loads(line) for line in gzip.decompress(packed).splitlines()]
    assert (head["run_id"], head["seed"], head["buyers"], head["seats"]) == (result["run_id"], 42, 50, 3)
    assert sorted(line["buyer"] for line in lines) == list(range(50))
    booked = [line for line in lines if line["verdict"] == "booked"]
    assert len({line["seat"] for line in booked}) == len({line["booking"] for line in booked}) == 3
    assert max(line["verdict_us"] for line in lines) == pytest.approx(result["elapsed_ms"] * 1000, abs=1)
    assert all(0 <= line["invoke_us"] <= line["verdict_us"] for line in lines)


async def test_same_seed_same_wishes_other_seed_others(front_row):
    async def wishes(seed):
        live = await front_row.stampede.runs.start(30, 10, seed)
        await live.finished.wait()
        return live.stampede.order, live.stampede._wanted

    assert await wishes(5) == await wishes(5) != await wishes(6)


async def test_two_runs_at_once_do_not_touch_each_others_seats(front_row):
    results = []

    async def run(seed):
        results.append(await run_stampede(front_row, 150, 4, seed))

    async with trio.open_nursery() as nursery:
        nursery.start_soon(run, 1)
        nursery.start_soon(run, 1)
    assert [(result["booked"], result["rejected"], result["verdict"]) for result in results] == [(4, 146, "holds")] * 2


class FailingFirst(LoneClaims):
    """Layer 2 is away for the first claims, and lets them know once everybody else has been turned away."""

    failures = 1
    live = None

    async def claim(self, claim, *, is_repeated=False):
        if self.failures:
            self.failures -= 1
            while self.live is not None and self.live.stampede.history.count(outcome.HELD) < 99:
                await trio.lowlevel.checkpoint()
            raise ServiceUnavailable("away")
        return await super().claim(claim, is_repeated=is_repeated)


async def test_holder_who_cannot_book_gives_the_seat_back_and_the_rejected_return(front_row, monkeypatch):
    """The winner of the hold gives up at once; without a second round the seat would stay unsold."""
    desk = FailingFirst(front_row.ctx.postgres)
    monkeypatch.setattr(front_row.seats.box_office, "claims", desk)
    monkeypatch.setattr(front_row.seats.box_office, "settings", Settings(claim_patience=0.001))
    live = await front_row.stampede.runs.start(100, 1, 1)
    desk.live = live
    await live.finished.wait()
    result = live.document
    assert (result["booked"], result["rejected"], result["unavailable"]) == (1, 99, 0)
    assert (result["undersold"], result["verdict"]) == (0, "holds")
    assert result["attempts"] == 200


async def test_layer_2_away_to_the_end_is_excused_and_not_undersold(front_row, monkeypatch):
    desk = FailingFirst(front_row.ctx.postgres)
    desk.failures = 10**9
    monkeypatch.setattr(front_row.seats.box_office, "claims", desk)
    monkeypatch.setattr(front_row.seats.box_office, "settings", Settings(claim_patience=0.001))
    result = await run_stampede(front_row, 20, 1)
    assert (result["booked"], result["rejected"], result["unavailable"]) == (0, 19, 1)
    assert (result["oversold"], result["undersold"], result["verdict"]) == (0, 0, "holds")


class Forgetful(LoneClaims):
    """Tells everybody that they have won, and sells to nobody."""

    async def claim(self, claim, *, is_repeated=False):
        await trio.lowlevel.checkpoint()
        return "won"


async def test_control_booking_told_and_not_made_breaks_the_run(front_row, monkeypatch):
    monkeypatch.setattr(front_row.seats.box_office, "claims", Forgetful(front_row.ctx.postgres))
    result = await run_stampede(front_row, 20, 1)
    assert result["verdict"] == "broke"
    assert invariant(result, "told_is_booked") is False
    assert invariant(result, "no_phantom_sold") is False
    assert result["oversold"] == 1


class Denying(LoneClaims):
    """Sells, and tells the buyer that it did not."""

    async def claim(self, claim, *, is_repeated=False):
        await super().claim(claim, is_repeated=is_repeated)
        return "lost"


async def test_control_booking_made_and_denied_breaks_the_run(front_row, monkeypatch):
    monkeypatch.setattr(front_row.seats.box_office, "claims", Denying(front_row.ctx.postgres))
    result = await run_stampede(front_row, 20, 1)
    assert result["verdict"] == "broke"
    assert invariant(result, "booked_is_told") is False


class Refusing(LoneClaims):
    """Calls every seat sold."""

    async def claim(self, claim, *, is_repeated=False):
        await trio.lowlevel.checkpoint()
        return "lost"


async def test_control_phantom_sold_out_breaks_the_run(front_row, monkeypatch):
    monkeypatch.setattr(front_row.seats.box_office, "claims", Refusing(front_row.ctx.postgres))
    result = await run_stampede(front_row, 20, 2)
    assert result["verdict"] == "broke"
    assert invariant(result, "no_phantom_sold") is False
    assert invariant(result, "sells_what_it_can") is False
    assert result["undersold"] == 2


async def test_run_cut_short_tells_apart_who_asked_and_who_did_not(front_row, monkeypatch):
    # On a slow machine, the run's time would be over before anybody has asked.
    until_asked, run = trio.CancelScope(shield=True), Stampede.run

    async def run_shielded(stampede):
        with until_asked:
            await run(stampede)

    class Hanging(LoneClaims):
        async def claim(self, claim, *, is_repeated=False):
            while live.stampede.history.count(outcome.WAITING):
                await trio.lowlevel.checkpoint()
            until_asked.shield = False
            await trio.sleep_forever()

    monkeypatch.setattr(Stampede, "run", run_shielded)
    monkeypatch.setattr(front_row.seats.box_office, "claims", Hanging(front_row.ctx.postgres))
    short = front_row.ctx.config.model_copy(update={"run_timeout": 0.2, "claim_timeout": 0.4})
    monkeypatch.setattr(front_row.seats.box_office, "settings", short)
    monkeypatch.setattr(front_row.stampede.runs, "_settings", short)
    live = await front_row.stampede.runs.start(20, 1, 1)
    await live.finished.wait()
    # Settled afterwards: the claim never came, and is kept from coming.
    assert live.stampede.history.count(outcome.UNAVAILABLE) == 1
    assert live.document["rejected"] == 19
    assert live.document["verdict"] == "holds"


async def test_run_cut_short_settles_a_crowd_of_open_claims_together(front_row, monkeypatch):
    """With a statement for each, a host that was too busy for the run would be too busy for its verdict too."""

    async def book(office, *args, **named):
        return "unknown"

    office = front_row.seats.box_office
    monkeypatch.setattr(type(office), "book", book)
    before = office.claims.statements_total
    result = await run_stampede(front_row, 300, 300)
    assert (result["verdict"], result["unknown"], result["unknowns_resolved"]) == ("holds", 0, 300)
    assert office.claims.statements_total - before < 30


async def test_gate_lets_go_in_the_order_of_arrival_and_skips_those_who_left():
    gate, passed = Gate(), []

    async def visitor(number, scope):
        with scope:
            await gate.wait()
            passed.append(number)

    scopes = [trio.CancelScope() for _ in range(6)]
    async with trio.open_nursery() as nursery:
        for number in range(6):
            nursery.start_soon(visitor, number, scopes[number])
            await trio.testing.wait_all_tasks_blocked()
        scopes[1].cancel()
        await trio.testing.wait_all_tasks_blocked()
        while gate:
            gate.release(1)
            await trio.testing.wait_all_tasks_blocked()
    assert passed == [0, 2, 3, 4, 5]
