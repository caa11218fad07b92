"""The orders of one purchase share their payments, their voucher and their buyer."""

import pytest

from plugins.frontrow.office.money import journal, summaries
from plugins.frontrow.orders.refund_ledger import Books, purchase_of
from plugins.frontrow.tickets.desk_news import owed_at_desk
from tests.plugins.frontrow.office.app.kit import address, balances, exchange, holds_all, sell
from tests.plugins.frontrow.office.app.reductions_kit import offer

WORDS = "her husband is ill"
KEPT_IN = ("orders", "refunds", "outbox", "operations")


async def upgraded(organiser, shop):
    """Two standing places for 10 EUR each in cash. One becomes a seat, for 40 EUR more at the terminal."""
    first = await sell(organiser, shop, email="kim@example.org", **{f"area-{shop.area}": "2"})
    return first, await exchange(organiser, address(first, [1], shop, 0), method="terminal")


async def hand_back(shop, order_id):
    refunds = shop.front_row.orders.checkout.refunds
    for each in await refunds.of_order(order_id):
        await refunds.hand_back(each.id, "Ada")


async def as_in_release_0_1_4(books):
    """That release leaves a refund whole."""


@pytest.mark.parametrize("divide", [Books.divide_by_method, as_in_release_0_1_4])
async def test_each_method_gives_back_what_it_took(organiser, shop, monkeypatch, divide):
    first, second = await upgraded(organiser, shop)
    assert "20.00 EUR (Cash) + 40.00 EUR (Card terminal)" in organiser.text
    with monkeypatch.context() as patch:
        patch.setattr(Books, "divide_by_method", divide)
        await organiser.send(f"/orders/{second}/refund")
    assert "Cash 10.00 EUR" in await organiser.see("/refunds")
    assert "Card terminal 40.00 EUR" in organiser.text
    await hand_back(shop, second)
    assert await balances(shop) == {"cash": 1000, "terminal": 0, "exchange": 0}
    postgres = shop.front_row.ctx.postgres
    total = summaries([row async for rows in journal(postgres) for row in rows])["EUR"].total
    assert (total.paid, total.refunded) == (6000, 5000)
    later = (await purchase_of(postgres, first)).orders[second]
    assert (later.source_id, later.carried, later.at_provider) == (first, 1000, 0)
    assert await holds_all(shop)


async def test_refund_that_an_earlier_release_paid_stays_as_it_was_booked(organiser, shop, monkeypatch):
    first, second = await upgraded(organiser, shop)
    with monkeypatch.context() as patch:
        patch.setattr(Books, "divide_by_method", as_in_release_0_1_4)
        await organiser.send(f"/orders/{second}/refund")
        await hand_back(shop, second)
    await organiser.send(f"/orders/{first}/refund")
    await hand_back(shop, first)
    assert await balances(shop) == {"cash": 1000, "terminal": -1000, "exchange": 0}


async def test_buyer_is_sent_to_the_desk_only_for_what_was_paid_there(organiser, shop):
    places = {f"area-{shop.area}": "1"}
    first = await sell(organiser, shop, method="reserved", name="School", until="2031-01-01T12:00", **places)
    await organiser.send(f"/orders/{first}/reservation/payment", method="transfer", amount="1000")
    second, checkout = (
        await exchange(organiser, address(first, [1], shop, 0), method="cash"),
        shop.front_row.orders.checkout,
    )
    for kind in ("cancelled", "cancelled", "ended"):
        assert (
            owed_at_desk(kind, {}, await checkout.store.find(second), await checkout.refunds.purchase(second)) == 4000
        )
        await checkout.end(second, "")


async def test_voucher_is_used_while_any_order_of_the_purchase_has_tickets(organiser, shop):
    await offer(organiser, shop)
    await shop.front_row.ctx.postgres.execute("UPDATE frontrow.vouchers SET uses_max = 1")
    first = await sell(organiser, shop, 0, 1, voucher="THIRD")
    second = await exchange(organiser, address(first, shop.seats[:1], shop, 2), method="waived")
    assert "Voucher code THIRD" in organiser.text
    assert await shop.value("SELECT content->>'voucher' FROM frontrow.invoices WHERE order_id = %s", second) == "THIRD"
    for order, answer in ((first, "already been used"), (second, "Sold.")):
        await organiser.send(f"/orders/{order}/refund")
        await sell(organiser, shop, 3, voucher="THIRD")
        assert answer in organiser.text


async def test_corrected_address_counts_for_the_whole_purchase(organiser, shop):
    _, second = await upgraded(organiser, shop)
    await sell(organiser, shop, 1, email="kim@example.org")
    await organiser.send(f"/orders/{second}", email="lou@example.org", language="en")
    addresses = await shop.value("SELECT array_agg(buyer_email ORDER BY created_at) FROM frontrow.orders")
    assert addresses == ["lou@example.org", "lou@example.org", "kim@example.org"]


@pytest.mark.parametrize("by_program", [False, True])
async def test_reason_stays_in_the_office_and_goes_with_an_erasure(organiser, stranger, shop, by_program):
    async def tables_with_it():
        sql = "SELECT count(*) FROM frontrow.{} AS line WHERE strpos(line::text, %s) > 0"
        return tuple([table for table in KEPT_IN if await shop.value(sql.format(table), WORDS)])

    order = await sell(organiser, shop, 0, 1)
    assert WORDS in await organiser.send(f"/orders/{order}/places", seat=str(shop.seats[0]), reason=WORDS)
    if by_program:
        await shop.front_row.office.operators.refund(order, WORDS, "script")
    else:
        await organiser.send(f"/orders/{order}/refund", why=WORDS)
    assert WORDS not in (await stranger.http.get(f"/api/frontrow/orders/{order}")).text
    assert await tables_with_it() == (KEPT_IN if by_program else ("operations",))
    await hand_back(shop, order)
    await organiser.send(f"/orders/{order}/erase", sure="yes")
    assert await tables_with_it() == ()


async def test_desk_and_shop_accept_the_same_addresses(organiser, shop):
    bad = ("a,b@example.org", "<kim@example.org>", "kim..lou@example.org", "kim@example.org/", "k\u200b@example.org")
    token = await shop.hold(0)
    for email in (*bad, "o'neill+x@bühne.example", "山田@example.org"):
        await sell(organiser, shop, email=email, **{f"area-{shop.area}": "1"})
        online = await shop.client.post("/api/frontrow/orders", json={"token": token, "email": email})
        lost = await shop.client.post("/api/frontrow/lost-tickets", json={"email": email})
        assert [each.status_code == 422 for each in (organiser.page, online)] == [email in bad] * 2, email
        # A stored address may have passed a laxer rule, and its buyer must still get the tickets.
        assert lost.status_code != 422, email
