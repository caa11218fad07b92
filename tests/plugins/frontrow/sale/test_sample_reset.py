"""The reset of samples deletes rows. Nothing real may be among them, and nothing real may be taken for a sample."""

import shutil

import pytest
import trio

from host.api import Postgres
from host.services.migrations import migrate
from plugins import frontrow
from plugins.frontrow.core.demo_ids import is_demo
from plugins.frontrow.office.money import journal
from plugins.frontrow.office.payouts import Payouts
from plugins.frontrow.orders.demo_reset import DemoReset
from tests.plugins.frontrow.sale.samples_kit import (
    ALL_REPORTED,
    OPENING_NIGHT,
    TABLES,
    book,
    buy,
    hold,
    make_due,
    open_site,
    site,
    theatre,
)
from tests.plugins.frontrow.visitors import client_of
from tests.waiting import eventually

__all__ = ["site"]

FIRST_WITH_SAMPLES = "0038"
QUEUES_ARE_EMPTY = """
SELECT NOT EXISTS (SELECT FROM frontrow.invoices_due) AND NOT EXISTS (SELECT FROM frontrow.outbox WHERE sent_at IS NULL)
"""


async def contents(postgres):
    """Every row of every table, but for the log of what operators did and the time of an order's next look."""
    names = [name for (name,) in await postgres.fetch_all(TABLES) if name != "operations"]
    sql = "SELECT (to_jsonb(known) - 'try_at' - 'tries')::text FROM frontrow.{} AS known ORDER BY 1"
    return {name: await postgres.fetch_all(sql.format(name)) for name in names}


async def books(site):
    postgres = site.ctx.postgres
    entries = [row async for page in journal(postgres) for row in page]
    return entries, await Payouts(postgres).outstanding(), (await client_of(site).get("/orders.csv")).text


@pytest.mark.slow
async def test_two_workers_reset_changed_demo_sales_and_leave_every_other_row_as_it_was(
    site, postgres_url, redis_url, tmp_path, monkeypatch
):
    admin, visitor, postgres = client_of(site), client_of(site, 1), site.ctx.postgres
    sample = await theatre(site)
    made = await admin.post(
        "/events", json={"name": "The Late Show", "sample": "theatre", "state": "open", "tax_rate": 0}
    )
    # One of these buyers also makes a demo sale below, so both sales share a count of places.
    real = [await buy(site, admin, sample, 0), await buy(site, admin, made.json()["id"], 1)]
    real.append((await book(admin, await hold(site, admin, OPENING_NIGHT, 0))).json()["id"])
    assert not any(map(is_demo, real))
    await eventually(lambda: postgres.fetch_value(ALL_REPORTED))
    await eventually(lambda: postgres.fetch_value(QUEUES_ARE_EMPTY))
    before, books_before = await contents(postgres), await books(site)

    seat_ids = (await site.sale.venues.seat_map(sample)).seat_ids
    held = await visitor.post("/holds", json={"event_id": sample, "seats": seat_ids[1:4], "buyer": "buyer0"})
    body = {"token": held.json()["token"], "buyer": "buyer0"}
    changed = (await visitor.post("/orders", json=body)).json()["id"]
    assert (await visitor.post(f"/orders/{changed}/payment", json={"card": "ok"})).json()["state"] == "confirmed"
    await site.office.order_changes.give_back(changed, [seat_ids[1]], 0, "ill", "ann")
    await site.office.order_changes.exchange(changed, [seat_ids[2]], [seat_ids[20]], "ann")
    refunded = await buy(site, visitor, sample, 5)
    assert (await admin.post(f"/orders/{refunded}/refund", json={"reason": "x"})).json()["state"] == "refunded"
    twice = await hold(site, visitor, OPENING_NIGHT, 1, 2)
    for _ in range(2):
        await book(visitor, twice)
    assert await books(site) == books_before

    await make_due(postgres)
    (tmp_path / "other").mkdir()
    async with open_site(postgres_url, redis_url, tmp_path / "other", monkeypatch) as other:
        async with trio.open_nursery() as nursery:
            for worker in (site, other):
                nursery.start_soon(DemoReset(worker.ctx.postgres, worker.sale.hold_service).delete_due)
        await eventually(lambda: postgres.fetch_value("SELECT count(*) = 0 FROM frontrow.demo_sales"))
    assert await contents(postgres) == before
    assert await books(site) == books_before
    assert (await site.office.auditor.check("test"))["verdict"] == "holds"


@pytest.mark.parametrize(
    "real_payment",
    [
        "INSERT INTO frontrow.stripe_sessions (order_id, session_id, attempt) VALUES (%s, 'cs_1', 0)",
        "UPDATE frontrow.orders SET payment_id = 'pi_1' WHERE id = %s",
    ],
)
async def test_reset_keeps_a_demo_sale_that_reached_the_real_provider(site, real_payment):
    postgres, visitor, sample = site.ctx.postgres, client_of(site, 1), await theatre(site)
    kept, _ = [await buy(site, visitor, sample, place) for place in (0, 1)]
    await eventually(lambda: postgres.fetch_value(ALL_REPORTED))
    await postgres.execute(real_payment, [kept])
    await make_due(postgres)
    await DemoReset(postgres, site.sale.hold_service).delete_due()
    await eventually(lambda: postgres.fetch_value("SELECT count(*) < 2 FROM frontrow.orders"))
    assert await postgres.fetch_all("SELECT id::text FROM frontrow.orders") == [(kept,)]


async def test_sale_is_real_as_soon_as_another_worker_has_taken_the_sample_over(site, monkeypatch):
    sample, visitor = await theatre(site), client_of(site, 1)
    held = await hold(site, visitor, sample, 0)
    monkeypatch.setattr(site.sale.venues, "forget", lambda event_id: None)
    await site.ctx.postgres.execute("UPDATE frontrow.events SET revision = 1 WHERE id = %s", [sample])
    refused = await visitor.post("/orders", json={"token": held.json()["token"], "buyer": "buyer0"})
    assert refused.json()["type"] == "box-office-only"


async def test_demo_sale_is_still_simulated_after_the_demo_is_turned_off(
    postgres_url, redis_url, tmp_path, monkeypatch
):
    async with open_site(postgres_url, redis_url, tmp_path, monkeypatch) as site:
        visitor = client_of(site, 1)
        token = (await hold(site, visitor, await theatre(site), 0)).json()["token"]
        order_id = (await visitor.post("/orders", json={"token": token, "buyer": "buyer0"})).json()["id"]

    async with trio.open_nursery() as nursery:
        (listener,) = await trio.open_tcp_listeners(0, host="127.0.0.1")
        nursery.start_soon(trio.serve_listeners, lambda stream: stream.aclose(), [listener])
        real = {"demo": False, "payment_url": f"http://127.0.0.1:{listener.socket.getsockname()[1]}"}
        async with open_site(postgres_url, redis_url, tmp_path, monkeypatch, **real) as site:
            paid = await client_of(site, 1).post(f"/orders/{order_id}/payment", json={"card": "ok"})
            assert paid.json().get("state") == "confirmed", paid.text
        nursery.cancel_scope.cancel()


VENUE = "INSERT INTO frontrow.venues (name, plan, seats, places) VALUES ('Little Theatre', '{}', 1, 1)"
EVENT = """
INSERT INTO frontrow.events (name, venue_id, places_per_buyer_max) SELECT '{}', id, {} FROM frontrow.venues
"""
SHOW = EVENT.format("The Late Show", 8)
ORDER = """
INSERT INTO frontrow.orders (id, event_id, buyer, hold_nonce, currency, price, method, pay_by, captured)
SELECT gen_random_uuid(), max(id), 'ann', 'n', 'EUR', 5, 'card', now(), {} FROM frontrow.events
"""
AT_STRIPE = (
    "INSERT INTO frontrow.stripe_sessions (order_id, session_id, attempt) SELECT id, 'cs', 0 FROM frontrow.orders"
)
SIMULATED = """
INSERT INTO frontrow.simulated_payments (id, order_id, amount, currency, method, card, state)
SELECT 'pay_1', id, 5, 'EUR', 'card', 'ok', 'captured' FROM frontrow.orders
"""
RELEASED = {
    "untouched": ([SHOW], ["Opening night", "The Late Show"]),
    "tried out": ([SHOW, ORDER.format(5), SIMULATED], ["Opening night", "The Late Show"]),
    "made by an administrator": ([EVENT.format("The Late Show", "NULL")], ["Opening night"]),
    "named after the renamed sample": ([EVENT.format("Hamlet", 8), SHOW], ["Opening night"]),
    "being paid at Stripe": ([SHOW, ORDER.format(0), AT_STRIPE], ["Opening night"]),
    "paid elsewhere": ([SHOW, ORDER.format(5)], ["Opening night"]),
}


@pytest.mark.parametrize(("statements", "samples"), RELEASED.values(), ids=RELEASED)
@pytest.mark.slow
async def test_upgrade_takes_no_real_event_for_a_sample(empty_postgres_url, tmp_path, statements, samples):
    migrations = frontrow.quartet_info().migrations
    for file in migrations.glob("*.sql"):
        if file.name < FIRST_WITH_SAMPLES:
            shutil.copy(file, tmp_path)
    async with Postgres(empty_postgres_url, name="frontrow") as postgres:
        await migrate(postgres, "frontrow", tmp_path)
        for statement in (VENUE, *statements):
            await postgres.execute(statement)
        await migrate(postgres, "frontrow", migrations)
        found = await postgres.fetch_all("SELECT name FROM frontrow.events WHERE is_sample ORDER BY id")
    assert [name for (name,) in found] == samples
