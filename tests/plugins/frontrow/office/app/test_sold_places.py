"""Refunds and exchanges read the record of the sale, whatever has happened since."""

import pytest
import trio

from tests.plugins.frontrow.office.app.chains import Evening, Guest, Party
from tests.plugins.frontrow.office.app.forms_kit import form_here, has_acted
from tests.plugins.frontrow.office.app.kit import address, exchange, holds_all, sell
from tests.plugins.frontrow.office.app.reductions_kit import buy, lines, reduce
from tests.plugins.frontrow.office.app.test_one_price import VOUCHERS, another_evening, confirm, move, set_prices
from tests.waiting import eventually

pytestmark = pytest.mark.usefixtures("real_money")

RECORDS = """
SELECT tax_rate::int, changed_at IS NULL, ended_at = 'infinity' FROM frontrow.sold_places ORDER BY ended_at
"""
LOCK = "SELECT FROM frontrow.orders WHERE id = %s FOR NO KEY UPDATE"
IS_WAITING = "SELECT count(*) FROM pg_stat_activity WHERE datname = current_database() AND wait_event_type = 'Lock'"
KEPT = "SELECT sum(price) FROM frontrow.orders WHERE state = 'confirmed'"


async def difference_to(organiser, order_id, ticket, evening, place):
    await organiser.see(address(order_id, [ticket], evening, place))
    return int(form_here(organiser, "[name=difference]").value("difference"))


async def split_purchase(organiser, shop):
    """Two seats of 15.00 with a voucher of 7.01. The first guest then pays for a seat of 50.00."""
    await shop.front_row.ctx.postgres.execute(VOUCHERS)
    first = await buy(shop, await shop.hold(8, 9), voucher="F7")
    second = await exchange(organiser, address(first["id"], [shop.seats[8]], shop, 0), method="cash")
    assert "Take 35.00 EUR" in organiser.text
    return first["id"], second


@pytest.mark.parametrize(("ended", "refund"), [(0, "15.00"), (1, "50.00")])
async def test_fixed_voucher_stays_with_the_other_order(organiser, shop, ended, refund):
    orders = await split_purchase(organiser, shop)
    question = await organiser.send(f"/orders/{orders[ended]}/refund", agreed="")
    assert f"The buyer gets {refund} EUR back" in question
    assert "That refund is on their order" in question
    assert has_acted(await form_here(organiser, "#question").send())
    assert await shop.value(KEPT) == [5000, 1500][ended] - 701
    assert "The voucher now pays more for these tickets" in await organiser.see(f"/orders/{orders[1 - ended]}")
    assert await holds_all(shop)


async def test_orders_of_one_purchase_change_at_once(organiser, shop):
    await shop.front_row.ctx.postgres.execute(VOUCHERS)
    first = (await buy(shop, await shop.hold(0, 1, 2, 3, 4, 5), voucher="F90"))["id"]
    sunday = await another_evening(shop, "Sunday")
    orders = [first]
    for places in ((2, 3), (4, 5)):
        orders.append(await exchange(organiser, address(first, [shop.seats[each] for each in places], sunday, *places)))
    changes = shop.front_row.office.order_changes
    async with trio.open_nursery() as nursery:
        nursery.start_soon(shop.front_row.office.operators.end, first, "ill", "Ada")
        for order_id, place in zip(orders[1:], (2, 4), strict=True):
            nursery.start_soon(changes.give_back, order_id, [sunday.seats[place]], 0, "ill", "Ada")
    assert await shop.value(KEPT) == 2 * 5000 - 9000
    assert not (await shop.front_row.office.operators.reconcile(None)).differences
    assert await holds_all(shop)


async def test_change_waits_for_a_later_order_before_it_locks_the_first_one(organiser, shop):
    """Otherwise it would deadlock with a change of the later order, which locks the first one next."""
    postgres = shop.front_row.ctx.postgres
    await postgres.execute(VOUCHERS)
    first = (await buy(shop, await shop.hold(0, 1, 2), voucher="F90"))["id"]
    later = await exchange(organiser, address(first, [shop.seats[2]], shop, 3))
    give_back = shop.front_row.office.order_changes.give_back
    async with trio.open_nursery() as nursery, postgres.transaction() as connection:
        await connection.execute(LOCK, [later])
        nursery.start_soon(give_back, first, [shop.seats[0]], 0, "ill", "Ada")
        await eventually(lambda: shop.value(IS_WAITING))
        await connection.execute(f"{LOCK} NOWAIT", [first])
    assert await shop.value(KEPT) == 2 * 5000 - 9000


async def test_waived_difference_shrinks_before_money_moves(organiser, shop):
    dearer = await another_evening(shop, "Gala night")
    await set_prices(organiser, dearer, "60", "12")
    order_id = await sell(organiser, shop, 8)
    await move(organiser, shop, order_id, {8: 0})
    await confirm(organiser)
    wanted = ((shop, 1), (shop, 9), (dearer, 0), (dearer, 8))
    assert [await difference_to(organiser, order_id, shop.seats[0], *each) for each in wanted] == [0, 0, 1000, -300]


async def test_kept_difference_shrinks_before_money_moves(organiser, shop):
    dearer = await another_evening(shop, "Gala night")
    await set_prices(organiser, dearer, "60", "12")
    first = await sell(organiser, shop, 0)
    order_id = await exchange(organiser, address(first, [shop.seats[0]], shop, 8), method="waived")
    wanted = ((shop, 1), (shop, 9), (dearer, 0), (dearer, 8))
    assert [await difference_to(organiser, order_id, shop.seats[8], *each) for each in wanted] == [0, 0, 1000, -300]


async def test_reduction_is_known_under_its_new_name_and_not_by_its_old_one(organiser, shop):
    await reduce(organiser, shop, "Child", gold="20", tin="6")
    order = await buy(shop, await shop.hold(0), reductions=["Child"])
    await reduce(organiser, shop, "Children", was="Child", gold="20", tin="6")
    await reduce(organiser, shop, "Child", gold="1", tin="1")
    await move(organiser, shop, order["id"], {0: 8})
    await confirm(organiser)
    assert await lines(shop, order["id"]) == [("Main B 3 (Children)", 600)]


async def test_both_forms_give_a_seat_the_tax_rate_of_its_category(organiser, shop):
    await set_prices(organiser, shop, "50", "15", tin_tax="19")
    one, other = [await sell(organiser, shop, place) for place in (0, 1)]
    await move(organiser, shop, one, {0: 8})
    await confirm(organiser)
    other = await exchange(organiser, address(other, [shop.seats[1]], shop, 9), method="refunded")
    for order_id in (one, other):
        (item,) = (await shop.front_row.orders.invoices.of_order(order_id))[-1].items
        assert (item.amount, item.tax_rate) == (1500, 19)
    assert await holds_all(shop)


async def test_correction_of_tax_adds_a_dated_record(organiser, shop):
    await set_prices(organiser, shop, "50", "15")
    await sell(organiser, shop, 8)
    await set_prices(organiser, shop, "50", "15", tin_tax="19")
    await organiser.send(f"/performances/{shop.event_id}/prices/invoices")
    assert await shop.front_row.ctx.postgres.fetch_all(RECORDS) == [(7, True, False), (19, False, True)]


async def test_removed_category_leaves_the_journal_as_it_was(organiser, shop):
    await set_prices(organiser, shop, "50", "15")
    evening = Evening(organiser, shop, {}, {}, {})
    party = Party(organiser, [evening], None, may_waive=False)
    party.guests.append(guest := Guest("", evening, 8, await sell(organiser, shop, 8)))
    await party.refund_of(guest)
    await confirm(organiser)
    before = await party.entries()
    await evening.close_row_b()
    assert await shop.front_row.office.prices.remove(shop.event_id, "tin", "Ada")
    assert (await party.entries(), len(before)) == (before, 2)


async def test_pages_name_the_date_of_a_refund_and_no_tickets_that_were_never_imported(organiser, shop):
    start = "INSERT INTO frontrow.performances (event_id, starts_at, time_zone) VALUES (%s, '2031-01-15 19:00Z', 'CET')"
    await shop.front_row.ctx.postgres.execute(start, [shop.event_id])
    await organiser.send(f"/orders/{await sell(organiser, shop, 0)}/refund")
    assert "15 Jan 2031, 20:00" in await organiser.see("/refunds")
    assert "imported tickets" not in await organiser.see(f"/performances/{shop.event_id}")
