"""The office's money agrees with the orders, whatever happened to them."""

import re
import zipfile
from datetime import date
from io import BytesIO

import pytest
from openpyxl import load_workbook

from plugins.frontrow.office.money import journal, summaries
from tests.plugins.frontrow.office.app.kit import holds_all, sell
from tests.waiting import eventually

pytestmark = pytest.mark.usefixtures("real_money")


async def paid_and_refunded(organiser, shop):
    """Sales of every kind: 165 paid, 65 of it refunded."""
    prices = f"/performances/{shop.event_id}/prices"
    await organiser.see(prices)
    taxes = {"name-gold": "Gold", "price-gold": "50", "tax-gold": "20", "name-tin": "Tin", "price-tin": "15"}
    await organiser.send(prices, **taxes | {"tax-tin": "5.5"})
    order = await shop.order(0, 1, buyer="=1+1")
    await shop.pay(order)
    await organiser.see(f"/orders/{order['id']}")
    await organiser.send(f"/orders/{order['id']}/places", seat=str(shop.seats[1]))
    desk = await sell(organiser, shop, 2, 6, name="Zoë")
    await organiser.send(f"/orders/{desk}/refund", why="")
    await organiser.send(re.search(r"/refunds/[\w-]+/handed-back", organiser.page.text)[0])
    await sell(organiser, shop, 3, method="free")
    return order


def cells(text, name):
    """The numbers beside a name in a table."""
    found = re.search(rf"{re.escape(name)}((?: -?[\d.]+)+)", text)
    return found[1].split() if found else None


async def test_folded_journal_is_shorter_and_has_the_same_sums(organiser, shop):
    postgres, prices = shop.front_row.ctx.postgres, f"/performances/{shop.event_id}/prices"
    await paid_and_refunded(organiser, shop)
    # Equal prices with other rates, by category and by the day of the sale.
    for seats, tax in (((1, 2, 7, 8), "20"), ((4, 5, 9), "7")):
        gold = {"name-gold": "Gold", "price-gold": "15", "tax-gold": tax}
        await organiser.send(prices, **gold, **{"name-tin": "Tin", "price-tin": "15", "tax-tin": "5.5"})
        orders = [await sell(organiser, shop, seat) for seat in seats]
    backdate = "UPDATE frontrow.orders SET created_at = '2019-12-31', steps = %s WHERE id = %s"
    for order, at_ms in zip(orders, (1577836799_000, 1577836800_000), strict=False):  # Around New Year 2020.
        await postgres.execute(backdate, [f"captured@{at_ms} confirmed@{at_ms} ", order])
    for period in ({}, {"first": date(2020, 1, 1), "last": date(2999, 1, 1)}):
        whole = [row async for page in journal(postgres, **period) for row in page]
        folded = [row async for page in journal(postgres, **period, folded=True) for row in page]
        assert summaries(folded) == summaries(whole)
        assert len(folded) < len(whole)


async def test_sums_are_those_of_the_orders(organiser, shop):
    order = await paid_and_refunded(organiser, shop)
    text = await organiser.see(f"/performances/{shop.event_id}/money")
    assert cells(text, "Total") == ["165.00", "115.00", "50.00", "8.34", "41.66"]
    assert cells(text, "Cash") == ["65.00", "65.00", "0.00", "0.00", "0.00"]
    assert cells(text, "Online, card")[:3] == ["100.00", "50.00", "50.00"]
    assert cells(text, "Tax rate 5.5 %")[:3] == ["15.00", "15.00", "0.00"]
    assert "Gold 50.00 1 50.00 Gold free 1 0.00" in text
    ours = "SELECT sum(captured - refunded) FROM frontrow.orders WHERE event_id = %s"
    assert await shop.value(ours, shop.event_id) == 5000
    assert (await shop.ledger(order)).refunded == 5000
    assert "agree with the payment provider" in await organiser.send(f"/performances/{shop.event_id}/money")
    assert await holds_all(shop)


async def test_difference_to_the_provider_is_named(organiser, shop):
    order = await shop.order(0)
    await shop.pay(order)
    await shop.front_row.ctx.postgres.execute("UPDATE frontrow.orders SET captured = 5100 WHERE id = %s", [order["id"]])
    await organiser.see(f"/performances/{shop.event_id}/money")
    text = await organiser.send(f"/performances/{shop.event_id}/money")
    assert "1 sums differ." in text
    assert "paid 51.00 EUR, at the provider 50.00 EUR" in text


async def test_export_has_dates_sums_and_no_formulas(organiser, shop):
    await paid_and_refunded(organiser, shop)
    await organiser.see(f"/money.xlsx?performance={shop.event_id}")
    assert organiser.page.headers["content-type"].endswith("spreadsheetml.sheet")
    with zipfile.ZipFile(BytesIO(organiser.page.content)) as book:
        sheet = book.read("xl/worksheets/sheet1.xml").decode()
    assert "<f>" not in sheet
    assert {"=1+1", "Zoë", "Main A 1, Main A 2"} <= set(re.findall(r">([^<]*)</t>", sheet))
    # Paid, a part given back; two tax rates paid, and given back.
    assert sheet.count("<row ") == 1 + 2 + 4


async def test_each_entry_names_the_seats_that_its_money_is_for(organiser, shop):
    await paid_and_refunded(organiser, shop)
    rows = [row async for page in journal(shop.front_row.ctx.postgres, event_id=shop.event_id) for row in page]
    assert sorted((row.places, row.entry.gross) for row in rows) == [
        ("Main A 1, Main A 2", 10000),
        ("Main A 2", -5000),
        ("Main A 3", -5000),
        ("Main A 3", 5000),
        ("Main B 1", -1500),
        ("Main B 1", 1500),
    ]


async def test_payment_names_the_seats_of_its_invoice_after_a_swap_and_a_refund(organiser, shop):
    order = await shop.order(0, 1)
    await shop.pay(order)
    path = f"/orders/{order['id']}"
    await organiser.see(path)
    await organiser.send(f"{path}/places", exchange="yes", **{f"new-{shop.seats[0]}": "A 3"})
    await organiser.send(f"{path}/places", seat=str(shop.seats[2]))
    rows = [row async for page in journal(shop.front_row.ctx.postgres) for row in page]
    assert [(row.places, row.entry.gross) for row in rows] == [("Main A 1, Main A 2", 10000), ("Main A 3", -5000)]


async def test_payouts_say_what_is_still_to_come(organiser, shop):
    await shop.pay(await shop.order(0, 1))
    assert "Still to come: 100.00 EUR" in await organiser.see("/money")
    payout = {"paid_on": "2031-01-31", "amount": "60", "fee": "1,50", "currency": "EUR", "reference": "January"}
    assert "Still to come: 38.50 EUR" in await organiser.send("/money", **payout)
    assert "An amount in EUR" in await organiser.send("/money", **payout | {"amount": "much"})
    (payout_id,) = re.findall(r"/payouts/(\d+)/remove", organiser.page.text)
    assert "Still to come: 100.00 EUR" in await organiser.send(f"/payouts/{payout_id}/remove")


async def test_only_the_days_that_are_asked_for_count(organiser, shop):
    await shop.pay(await shop.order(0))
    assert "50.00" in await organiser.see("/money")
    assert "Nothing was paid or refunded" in await organiser.see("/money?from=2020-01-01&to=2020-01-31")


async def test_export_is_sorted_by_date_and_names_the_documents(organiser, shop):
    await paid_and_refunded(organiser, shop)
    await organiser.see(f"/money.xlsx?performance={shop.event_id}")
    entries, _, documents = (list(sheet.values)[1:] for sheet in load_workbook(BytesIO(organiser.page.content)))
    assert [row[0] for row in entries] == sorted(row[0] for row in entries)
    numbers = [re.sub(r"\d{4}-", "", row[-1]) for row in entries]
    assert numbers == ["1", "C-1", "2", "2", "C-2", "C-2"]
    assert [row[6] for row in documents] == [100, -50, 65, -65]


async def test_cash_is_a_task_until_somebody_has_handed_it_back(organiser, shop):
    await sell(organiser, shop, 0, name="Emil")
    performance = f"/performances/{shop.event_id}"
    await organiser.send(f"{performance}/cancel", reason="Flooded.", sure="yes")

    async def is_listed():
        return "Emil" in await organiser.see("/refunds")

    await eventually(is_listed)
    action = re.search(r"/refunds/[\w-]+/handed-back", organiser.page.text)[0]
    assert "Refunds to hand back at the desk: 1." in await organiser.see("/")
    assert "All orders are refunded" not in await organiser.see(performance)
    assert cells(await organiser.see(f"{performance}/money"), "Cash")[:2] == ["50.00", "0.00"]
    assert "No refund is open." in await organiser.send(action, list="yes")
    assert "All orders are refunded" in await organiser.see(performance)
    assert cells(await organiser.see(f"{performance}/money"), "Cash")[:2] == ["50.00", "50.00"]
    assert await holds_all(shop)


async def test_money_that_went_back_twice_is_on_the_order_and_the_money_pages(organiser, shop):
    order = await shop.order(0)
    await shop.pay(order)
    await shop.front_row.ctx.postgres.execute("INSERT INTO frontrow.overpayments VALUES (%s, 1200)", [order["id"]])
    for path in ("/money", f"/performances/{shop.event_id}/money", f"/orders/{order['id']}"):
        assert "has returned 12.00 EUR more" in await organiser.see(path)


async def test_numbers_and_dates_beyond_every_range_are_no_server_error(organiser, shop):
    huge, performance = "9" * 19, f"/performances/{shop.event_id}"
    for path in ("/money", "/money.xlsx", "/orders", "/refunds", "/plans/new"):
        for query in (f"performance={huge}", "from=9999-12-31", "from=0001-01-01&to=9999-12-31", f"from={huge}"):
            await organiser.see(f"{path}?{query}")
            assert organiser.page.status_code < 500, (path, query)
    for path, fields in ((f"{performance}/sell", {"seat": "9" * 5000}), (f"{performance}/prices", {"remove": "\0"})):
        await organiser.send(path, **fields)
        assert organiser.page.status_code in (200, 422), path
