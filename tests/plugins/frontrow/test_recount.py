"""The recount after a random sale finds nothing where all is well, and each mistake by its name."""

import psycopg
import pytest
import trio

from tests.plugins.frontrow.shop import opened
from tests.soak.recount import STATEMENTS, findings, recount

STILL_RESERVED = "UPDATE frontrow.simulated_payments SET state = 'authorised'"
SAME_SEATS = "UPDATE frontrow.orders SET seats = (SELECT min(seats) FROM frontrow.orders WHERE area_id IS NULL)"
FOREIGN_SEATS = "UPDATE frontrow.seats SET booking_id = gen_random_uuid() WHERE NOT is_blocked"
ONE_VOUCHER_FOR_ALL = """
    WITH voucher AS (INSERT INTO frontrow.vouchers (code, percent, uses_max) VALUES ('ONCE', 10, 1) RETURNING id)
    INSERT INTO frontrow.voucher_uses SELECT orders.id, voucher.id, 0 FROM frontrow.orders, voucher"""
FAILED_REFUNDS = """
    INSERT INTO frontrow.refunds (order_id, amount, items, reason, state, created_at, is_whole)
    SELECT id, 1, '[]', '', 'failed', now(), false FROM frontrow.orders"""
KEPT_TICKETS = """
    WITH made AS (UPDATE frontrow.orders SET created_at = now())
    INSERT INTO frontrow.exchanges SELECT id, id, id, seats, 1, 0 FROM frontrow.orders"""
MISTAKES = {
    "a seat is in two paid orders": SAME_SEATS,
    "an area has sold more places than it has": "UPDATE frontrow.orders SET quantity = 9 WHERE area_id IS NOT NULL",
    "an area counts other places than were bought": "UPDATE frontrow.areas SET sold = 0",
    "a paid order does not own its seat": "UPDATE frontrow.seats SET booking_id = NULL",
    "a seat is taken by nobody's order": FOREIGN_SEATS,
    "a buyer has more than one may have": "UPDATE frontrow.events SET places_per_buyer_max = 1",
    "a buyer is counted wrong": "UPDATE frontrow.buyer_counts SET places = 0",
    "the provider has other money than the order's price": "UPDATE frontrow.simulated_payments SET captured = 0",
    "an exchange has left the buyer both tickets, or neither": KEPT_TICKETS,
    "exchanges have made or lost money": KEPT_TICKETS,
    "an order reports other refunds than are done": "UPDATE frontrow.orders SET refunded = 1",
    "a refund is still with the provider": FAILED_REFUNDS,
    "a card has money reserved for an order that has ended": STILL_RESERVED,
    "a voucher has paid for too many orders": ONE_VOUCHER_FOR_ALL,
    "an order has not ended": "UPDATE frontrow.orders SET state = 'claimed'",
}


@pytest.fixture
async def shop(front_row):
    shop = await opened(front_row, most=6)
    for order in (await shop.order(0, 1), await shop.order(2), await shop.order(area=shop.area, quantity=2)):
        assert (await shop.pay(order)).json()["state"] == "confirmed"
    return shop


async def test_nothing_is_found_where_all_is_well(shop, postgres_url):
    assert await trio.to_thread.run_sync(recount, postgres_url) == []


@pytest.mark.slow
async def test_each_mistake_is_found(shop, postgres_url):
    def make_and_undo_each():
        with psycopg.connect(postgres_url) as connection:
            for name in STATEMENTS:
                connection.execute(MISTAKES[name])
                assert any(line.startswith(name) for line in findings(connection)), name
                connection.rollback()

    await trio.to_thread.run_sync(make_and_undo_each)
