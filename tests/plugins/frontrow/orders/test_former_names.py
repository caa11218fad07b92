"""Programs of earlier releases book refunds and wrap payment providers themselves."""

import pytest

from plugins.frontrow.office.desk import DeskSale
from plugins.frontrow.orders.desk_payments import DeskPaymentProvider
from plugins.frontrow.orders.external_refunds import book_external_refund


async def paid_online(shop):
    order = await shop.order(0, 1)
    await shop.pay(order)
    return (await shop.until(order, "confirmed"))["id"]


async def paid_at_desk(shop):
    sale = DeskSale(shop.event_id, "cash", tuple(shop.seats[:2]))
    return (await shop.front_row.office.desk.sell(sale, "ann")).id


@pytest.mark.parametrize("paid", [paid_online, paid_at_desk])
async def test_external_refund_books_the_given_total_once_with_its_reason(shop, paid):
    order_id, checkout = await paid(shop), shop.front_row.orders.checkout
    for total, price in [(1500, 8500), (1500, 8500), (1000, 8500), (4000, 6000)]:
        await book_external_refund(shop.front_row.ctx.postgres, checkout, order_id, total, "goodwill")
        order = await checkout.store.find(order_id)
        assert (order.state, order.price, order.refunded) == ("confirmed", price, 10_000 - price)
    await book_external_refund(shop.front_row.ctx.postgres, checkout, order_id, 10_000, "dispute lost")
    order = await checkout.store.find(order_id)
    assert (order.state, order.refunded, order.reason) == ("refunded", 10_000, "dispute lost")
    assert await shop.owner(0) is None
    assert (await shop.front_row.office.auditor.check("test"))["verdict"] == "holds"


async def test_desk_provider_with_a_database_confirms_a_refund(shop):
    checkout = shop.front_row.orders.checkout
    order = await checkout.store.find(await paid_at_desk(shop))
    payment = await DeskPaymentProvider(checkout.provider, shop.front_row.ctx.postgres).refund(order.payment_id, 700)
    assert (payment.captured, payment.refunded) == (10_000, 700)


async def test_former_methods_find_seats_and_due_refunds(shop):
    inventory, event = shop.front_row.seats.inventory, await shop.front_row.sale.venues.require(shop.event_id)
    assert await inventory.seat_ids(shop.event_id) == set(event.seat_ids)
    assert await inventory.seat_ids(0) == set()
    assert await shop.front_row.office.order_changes.refund_some() == 0
