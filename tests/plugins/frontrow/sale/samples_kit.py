"""A site with sample performances, and purchases of them."""

from contextlib import asynccontextmanager

import pytest

from plugins.frontrow.sale.samples import sample_venue
from tests.plugins.frontrow.conftest import open_front_row
from tests.plugins.frontrow.visitors import only_loopback
from tests.waiting import eventually

AGE_DEMO_ORDERS = "UPDATE frontrow.orders SET changed_at = changed_at - interval '1 hour' WHERE frontrow.is_demo(id)"


async def make_due(postgres):
    await eventually(lambda: postgres.fetch_value(ALL_REPORTED))
    await postgres.execute(AGE)
    await postgres.execute(AGE_DEMO_ORDERS)


OPENING_NIGHT = 1
AGE = "UPDATE frontrow.demo_sales SET created_at = created_at - interval '31 minutes'"
ALL_REPORTED = """
SELECT bool_and((SELECT count(*) FROM frontrow.payment_events WHERE order_id = orders.id) >= 2) FROM frontrow.orders
"""
TABLES = """SELECT tablename FROM pg_tables WHERE schemaname = 'frontrow'
               AND tablename NOT IN ('audits', 'unaudited', 'search_due', 'search_keys', 'relay_turn')"""


@asynccontextmanager
async def open_site(postgres_url, redis_url, folder, monkeypatch, **settings):
    async def no_arena(venues):
        return []

    monkeypatch.setattr("plugins.frontrow.sale.service.put_samples_on_sale", no_arena)
    settings = {"authorize": only_loopback, "samples": True} | settings
    async with open_front_row(postgres_url, redis_url, folder, **settings) as opened:
        yield opened


@pytest.fixture
async def site(postgres_url, redis_url, tmp_path, monkeypatch):
    async with open_site(postgres_url, redis_url, tmp_path, monkeypatch) as opened:
        yield opened


async def theatre(site, sample="theatre"):
    venue_id, plan, _ = await sample_venue(site.sale.venues, "theatre")
    return await site.sale.venues.create_event(
        venue_id, plan, "Show", state="open", places_per_buyer_max=8, sample=sample, tax_rate=0
    )


async def hold(site, client, event_id, *places):
    seat_ids = (await site.sale.venues.seat_map(event_id)).seat_ids
    body = {"event_id": event_id, "seats": [seat_ids[place] for place in places], "buyer": f"buyer{places[0]}"}
    return await client.post("/holds", json=body)


async def book(client, held):
    return await client.post("/bookings", json={"token": held.json()["token"], "buyer": "ann"})


async def buy(site, client, event_id, place):
    token = (await hold(site, client, event_id, place)).json()["token"]
    body = {"token": token, "buyer": f"buyer{place}", "name": "Ann", "email": "stranger@example.org"}
    order = await client.post("/orders", json=body, headers={"idempotency-key": f"order-{place}"})
    assert order.status_code == 201, order.text
    paid = await client.post(f"/orders/{order.json()['id']}/payment", json={"card": "ok"})
    assert (paid.status_code, paid.json()["state"]) == (200, "confirmed")
    return order.json()["id"]
