"""Orders whose host, claim or answer is lost in the middle, and steps that several take at once."""

import uuid
from dataclasses import replace

import httpx
import pytest
import trio

from host.api import OutcomeUnknown
from host.services.postgres.queries import CACHED_QUERY_CHARACTERS_MAX
from plugins.frontrow.core.payment import Payment
from plugins.frontrow.order_state import STEP_MANY
from plugins.frontrow.orders.simulated.ledger import _CAPTURE, Entry, Ledger
from plugins.frontrow.orders.store import OrderStore, Transition
from plugins.frontrow.seats.claim_statement import CLAIM_MANY
from plugins.frontrow.seats.claims import Claim
from tests.plugins.frontrow.conftest import open_front_row
from tests.plugins.frontrow.shop import Shop, opened


async def test_order_left_after_the_authorisation_is_finished_by_the_next_start(postgres_url, redis_url, tmp_path):
    async with open_front_row(postgres_url, redis_url, tmp_path) as front_row:
        shop = await opened(front_row)
        order = await shop.order(0)
        await front_row.orders.simulated._authorise({"order_id": order["id"], "amount": 5000, "currency": "EUR"})
        front_row.orders.simulated.notify_url = ""
    async with open_front_row(postgres_url, redis_url, tmp_path) as front_row:
        shop = Shop(front_row, httpx.AsyncClient(transport=httpx.ASGITransport(app=front_row.router),
                    base_url="http://test"), shop.event_id, shop.seats, shop.area)  # fmt: skip
        await shop.resume_pending()
        await shop.until(order, "confirmed")


async def test_claim_whose_answer_got_lost_is_found_and_paid_once(shop, monkeypatch):
    order = await shop.order(0)
    claims = shop.front_row.sale.box_office.claims
    carry_out, lost = claims.batcher._carry_out, []

    async def lose_one(asked):
        answers = await carry_out(asked)
        if not lost:
            lost.append(True)
            raise OutcomeUnknown("lost")
        return answers

    monkeypatch.setattr(claims.batcher, "_carry_out", lose_one)
    assert (await shop.pay(order)).json()["state"] == "confirmed"
    assert lost
    assert await shop.value("SELECT count(*) FROM frontrow.booking_seats") == 1


async def test_claim_brings_the_money_along_and_without_money_claims_nothing(shop):
    order = await shop.order(0)
    claim = Claim(order["id"], shop.event_id, (shop.seats[0],), "ann", is_order=True)
    claims = shop.front_row.sale.box_office.claims
    assert await claims.claim(claim) == "lost"
    assert (await shop.see(order))["state"] == "held"
    payment = Payment("pay_1", order["id"], 5000, "authorised", 5000, 0, 0)
    assert await claims.claim(replace(claim, money=payment)) == "won"
    seen = await shop.see(order)
    assert (seen["state"], seen["payment_id"]) == ("claimed", "pay_1")
    assert [step["state"] for step in seen["steps"]] == ["held", "authorised", "claimed"]
    assert await shop.value("SELECT authorised FROM frontrow.orders WHERE id = %s", order["id"]) == 5000
    # Somebody looks at it soon, should this host die now.
    assert await shop.value("SELECT try_at < clock_timestamp() + interval '10 s' FROM frontrow.orders")


async def test_orders_are_looked_up_by_their_ids_in_a_table_that_the_planner_knows_nothing_of(shop):
    statements = {STEP_MANY: ["[]"], CLAIM_MANY: {"claims": "[]", "seats": "[]", "areas": "[]"}}
    for sql, parameters in statements.items():
        plan = await shop.front_row.ctx.postgres.fetch_all(f"EXPLAIN {sql}", parameters)
        lines = [row[0] for row in plan if " on orders" in row[0]]
        assert lines
        assert not [line for line in lines if "Seq Scan" in line]


@pytest.mark.parametrize(
    ("sql", "table"), [(STEP_MANY, "bookings"), (_CAPTURE, "simulated_payments")], ids=["step", "capture"]
)
async def test_bookings_and_payments_are_looked_up_by_their_ids_too(shop, sql, table):
    plan = await shop.front_row.ctx.postgres.fetch_all(f"EXPLAIN {sql}", ["[]"])
    scans = [row[0] for row in plan if "Scan" in row[0] and f" on {table}" in row[0]]
    assert scans
    assert not [line for line in scans if "Seq Scan" in line]


def test_statements_of_a_purchase_are_short_enough_to_be_parsed_only_once():
    assert max(len(STEP_MANY), len(CLAIM_MANY)) <= CACHED_QUERY_CHARACTERS_MAX


async def test_step_is_taken_once_whoever_takes_it(shop):
    order = await shop.order(0)
    moved = []

    async def cancel():
        moved.append((await shop.front_row.orders.checkout.store.apply(Transition(order["id"], "cancel")))[1])

    async with trio.open_nursery() as nursery:
        for _ in range(8):
            nursery.start_soon(cancel)
    assert sorted(moved) == [False] * 7 + [True]


async def test_without_its_condition_a_step_is_taken_from_anywhere(shop):
    """Negative control: the condition is what keeps a confirmed order from being expired."""
    order = await shop.order(0)
    await shop.pay(order)
    store = shop.front_row.orders.checkout.store
    assert (await store.apply(Transition(order["id"], "expire")))[0].state == "confirmed"
    blind = OrderStore(
        shop.front_row.ctx.postgres,
        step_sql=STEP_MANY.replace("known.state = ANY(string_to_array(given.of, ','))", "true"),
    )
    async with trio.open_nursery() as nursery:
        await nursery.start(blind.run)
        assert (await blind.apply(Transition(order["id"], "expire")))[0].state == "expired"
        nursery.cancel_scope.cancel("done")


async def test_books_kept_by_several_hosts_at_once_are_one(shop):
    postgres = shop.front_row.ctx.postgres
    ledgers = [Ledger(postgres) for _ in range(4)]
    async with trio.open_nursery() as nursery:
        for ledger in ledgers:
            await nursery.start(ledger.run)
        async with trio.open_nursery() as saving:
            for number in range(600):
                entry = Entry(f"pay_{number}", str(uuid.UUID(int=number)), 100, "EUR", "card", "ok", authorised=100)
                for ledger in ledgers:
                    saving.start_soon(ledger.save, entry)
        nursery.cancel_scope.cancel()
    assert await postgres.fetch_value("SELECT count(*) FROM frontrow.simulated_payments") == 600
    # The race is met seldom; what makes it impossible is that no second unique index can be hit first.
    unique = "SELECT count(*) FROM pg_index WHERE indrelid = 'frontrow.simulated_payments'::regclass AND indisunique"
    assert await postgres.fetch_value(unique) == 1
