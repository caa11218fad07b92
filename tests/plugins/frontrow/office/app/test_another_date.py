"""Tickets move to another performance, and their money follows them."""

from contextlib import suppress

import pytest
import trio

from host.api import HttpProblem, ServiceUnavailable
from plugins.frontrow.office import date_changes
from plugins.frontrow.office.payouts import Payouts
from plugins.frontrow.sale.hold_service import SeatSelection
from tests.plugins.frontrow.office.app.kit import address, balances, exchange, holds_all, sell
from tests.plugins.frontrow.office.app.reductions_kit import buy, lines, offer
from tests.plugins.frontrow.sale import samples_kit
from tests.plugins.frontrow.shop import Shop
from tests.plugins.frontrow.small_venue import open_house
from tests.plugins.frontrow.visitors import client_of

pytestmark = pytest.mark.usefixtures("real_money")

HOLDERS = "SELECT array_agg(holder ORDER BY place_id, nth) FROM frontrow.valid_tickets WHERE booking_id = %s"
DOCUMENTS = "SELECT array_agg(kind || ' ' || total ORDER BY position) FROM frontrow.invoices WHERE order_id = %s"


@pytest.fixture
async def other(shop):
    return Shop(shop.front_row, shop.client, *await open_house(shop.client, name="Sunday"))


def desk_of(shop):
    sale, refunds = shop.front_row.sale, shop.front_row.orders.checkout.refunds
    return date_changes.DateChanges(shop.front_row.ctx.postgres, sale.venues, sale.hold_service, refunds)


async def test_money_of_exchanged_tickets_goes_back_the_way_it_came(organiser, shop, other):
    await offer(organiser, shop)
    first = await buy(shop, await shop.hold(0, 1, 2), reductions=["", "Child"], holders=["Kim", "Lou", "Max"])
    path = address(first["id"], shop.seats[1:3], other, 0, 1)
    assert "Full price: Child is not offered here." in await organiser.see(path)
    second = await exchange(organiser, path, method="cash")
    assert "Exchanged. Take 30.00 EUR." in organiser.text
    assert [await shop.value(HOLDERS, each) for each in (first["id"], second)] == [["Kim"], ["Lou", "Max"]]
    assert await balances(shop) == {"card": 12_000, "cash": 3000, "exchange": 0}

    path = address(second, other.seats[:1], shop, **{f"area-{shop.area}": 1})
    third = await exchange(organiser, path, method="refunded")
    assert (await shop.ledger(first)).refunded == 4600, "the child has its reduction again"
    for each in (second, third):
        await organiser.send(f"/orders/{each}/refund")
    assert (await shop.ledger(first)).refunded == 7000
    assert await shop.value("SELECT sum(amount) FROM frontrow.refunds WHERE state = 'to_hand_back'") == 3000
    assert await shop.value(DOCUMENTS, first["id"]) == ["invoice 12000", "credit_note 7000"]
    assert await shop.value(DOCUMENTS, second) == ["invoice 10000", "credit_note 5000", "credit_note 5000"]
    assert await balances(shop) == {"card": 5000, "cash": 3000, "exchange": 0}
    assert await Payouts(shop.front_row.ctx.postgres).outstanding() == {"EUR": 5000}
    assert not (await shop.front_row.office.operators.reconcile(None)).differences
    assert await holds_all(shop)


async def test_desk_says_why_it_refuses_an_exchange(organiser, shop, other):
    await offer(organiser, shop)
    old = await sell(organiser, shop, 0, **{f"reduction-{shop.seats[0]}": "Child"})
    path, ticket = address(old, shop.seats[:1], other, 0), f"{shop.seats[0]}-0"
    await organiser.send(f"/orders/{old}/check-in", ticket=ticket)
    assert "Undo its check-in first." in await organiser.see(path)
    await organiser.send(f"/orders/{old}/undo-check-in", ticket=ticket)
    assert "one place for each ticket" in await organiser.see(address(old, shop.seats[:1], other, 0, 1))
    set_currency = "UPDATE frontrow.orders SET currency = %s WHERE id = %s"
    await shop.front_row.ctx.postgres.execute(set_currency, ["CHF", old])
    assert "has another currency" in await organiser.see(path)
    await shop.front_row.ctx.postgres.execute(set_currency, ["EUR", old])
    await exchange(organiser, path, method="waived", difference="1")
    assert 'value="waived" checked' in organiser.page.text
    assert "The price has changed" in organiser.text


async def test_demo_sale_cannot_become_a_real_order(shop):
    sample = await samples_kit.theatre(shop.front_row)
    async with client_of(shop.front_row, 1) as visitor:
        demo = await samples_kit.buy(shop.front_row, visitor, sample, 0)
    tickets = (await shop.front_row.sale.venues.seat_map(sample)).seat_ids[:1]
    difference = 5000 - await shop.value("SELECT price FROM frontrow.orders")
    wanted = SeatSelection(shop.event_id, "", (shop.seats[0],))
    with pytest.raises(HttpProblem) as refusal:
        await desk_of(shop).exchange(demo, tickets, wanted, difference=difference, method="waived", actor="A")
    assert (refusal.value.type, await shop.owner(0)) == ("demo-sale", None)


async def test_buyer_never_has_both_tickets_or_neither(organiser, shop, other, monkeypatch):
    old = await sell(organiser, shop, 0)
    path = address(old, shop.seats[:1], other, 0)

    async def break_off(*args):
        raise ServiceUnavailable("the connection broke")

    async def sell_first(*args, lock=date_changes.lock_places):
        await shop.front_row.ctx.postgres.execute(
            "UPDATE frontrow.areas SET sold = capacity WHERE id = %s", [other.area]
        )
        await lock(*args)

    with monkeypatch.context() as patch:
        patch.setattr(date_changes, "_end", break_off)
        await exchange(organiser, path, method="cash")
        patch.setattr(date_changes, "lock_places", sell_first)
        await exchange(organiser, address(old, shop.seats[:1], other, **{f"area-{other.area}": 1}), method="waived")
        assert "Somebody else has one of these places" in organiser.text
    await shop.front_row.ctx.postgres.execute("UPDATE frontrow.areas SET sold = 0")
    assert (await shop.owner(0), await other.owner(0)) == (old, None)

    changes, answers = desk_of(shop), []

    async def clerk(seat):
        wanted = SeatSelection(shop.event_id, "", (seat,))
        with suppress(HttpProblem):
            answers.append(
                await changes.exchange(old, shop.seats[:1], wanted, difference=0, method="waived", actor="A")
            )

    async with trio.open_nursery() as nursery:
        for seat in shop.seats[1:4]:
            nursery.start_soon(clerk, seat)
    (new,) = answers
    assert (len(await lines(shop, new)), await shop.owner(0)) == (1, None)
    assert await holds_all(shop)


async def test_reduction_voucher_and_erasure_follow_an_exchange(organiser, shop):
    await offer(organiser, shop)
    old = await sell(organiser, shop, 0, name="Kim", voucher="THIRD", **{f"reduction-{shop.seats[0]}": "Child"})
    wanted = SeatSelection(shop.event_id, "", (shop.seats[1],))
    new = await desk_of(shop).exchange(old, shop.seats[:1], wanted, difference=0, method="waived", actor="A")
    ((place, price),) = await lines(shop, new)
    assert (place[-7:], price) == ("(Child)", 1340)
    assert await shop.value("SELECT order_id::text FROM frontrow.voucher_uses") == new
    assert await holds_all(shop)
    await organiser.send(f"/orders/{new}/erase", sure="yes")
    assert await shop.value("SELECT max(buyer_name) FROM frontrow.orders") == ""
