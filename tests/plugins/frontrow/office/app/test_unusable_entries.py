"""The office refuses entries that could never work, and names those that it leaves out."""

import json

from tests.plugins.frontrow.office.app.import_kit import confirm, preview
from tests.plugins.frontrow.office.app.kit import details, make, sell
from tests.plugins.frontrow.office.app.reductions_kit import reduce
from tests.plugins.frontrow.office.app.test_tax_rates import set_rate
from tests.plugins.frontrow.office.app.test_vouchers import create
from tests.plugins.frontrow.small_venue import PLAN, open_house
from tests.waiting import eventually


async def test_voucher_that_nobody_could_use_is_refused(organiser, shop):
    dollars, *_ = await open_house(shop.client, name="Tour", plan=PLAN | {"currency": "USD"})
    assert "sells in EUR" in await create(organiser, "A", unit="EUR", scope=f"event-{dollars}")
    assert "This day has passed" in await create(organiser, "B", last_day="2020-01-01")
    await create(organiser, "C", unit="USD", scope=f"event-{dollars}", last_day="2091-01-01")
    assert await shop.value("SELECT array_agg(code) FROM frontrow.vouchers") == ["C"]


async def test_prices_need_a_real_currency_and_names_of_their_own(organiser, shop):
    path = f"/performances/{shop.event_id}/prices"
    await reduce(organiser, shop, "Child", gold="15")
    assert "no currency with this code" in await organiser.send(path, currency="EUO")
    assert "Another category has this name" in await set_rate(organiser, shop, "gold", "7", "tin")
    assert "Another category has this name" in await organiser.send(f"{path}/add", name="Gold", price="1", tax="7")
    assert "have kept their numbers" in await organiser.send(path, currency="JPY")


async def test_series_in_another_case_does_not_leave_its_vouchers_behind(organiser, shop):
    path = f"/performances/{await make(organiser)}"
    for series in ("ring", "Ring"):
        assert "Saved." in await organiser.send(path, **details(series=series))
    series_id = await shop.value("SELECT id FROM frontrow.series WHERE name = 'Ring'")
    await create(organiser, "A", scope=f"series-{series_id}")
    assert "The series “Ring” exists" in await organiser.send(path, **details(series="RING"))
    assert "Saved." in await organiser.send(path, **details(series="Ring"))


async def test_plan_with_a_repeated_key_is_refused(shop):
    text = json.dumps(PLAN).replace('"price": 5000', '"price": 5000, "price": 50')
    answer = await shop.client.post("/api/frontrow/venues", content=text, headers={"content-type": "application/json"})
    assert (answer.status_code, "'price' has two different values" in answer.text) == (422, True)


async def test_newer_file_lists_other_names_and_addresses(organiser, shop):
    sold = "section,row,seat,name,email,code\nMain,A,1,Kim,kim@example.org,code-0001\n"
    sold += "Main,A,2,Lou,kim@example.org,code-0002\nFloor,,,Max,,code-0003\n"
    await preview(organiser, shop.event_id, sold)
    assert "another name" not in await confirm(organiser, shop.event_id)
    await preview(organiser, shop.event_id, sold.replace("Lou", "Louise").replace("Max,", "Max,max@example.org"))
    assert "another name or e-mail address: 2" in organiser.text
    assert "Louise" in organiser.text


async def test_exchange_to_a_category_with_another_rate_leaves_the_invoice_correct(organiser, shop):
    office, invoices = shop.front_row.office, shop.front_row.orders.invoices
    await organiser.see("/")
    await set_rate(organiser, shop, "gold", "19")
    await set_rate(organiser, shop, "tin", "7")
    order = await sell(organiser, shop, 0)
    for old, new in ((0, 8), (8, 9)):
        await office.order_changes.exchange(order, [shop.seats[old]], [shop.seats[new]], "ada")
        assert await invoices.with_other_rates(shop.event_id) == []
    documents = [(each.kind, each.total, each.items[0].tax_rate) for each in await invoices.of_order(order)]
    assert documents == [
        ("invoice", 5000, 19),
        ("credit_note", 3500, 19),
        ("credit_note", 1500, 19),
        ("invoice", 1500, 7),
    ]
    assert "earlier tax rate" not in await set_rate(organiser, shop, "gold", "20")
    assert "earlier tax rate: 1" in await set_rate(organiser, shop, "tin", "5")


async def test_reservation_that_loses_its_voucher_says_so(organiser, shop):
    await create(organiser, "ONCE", uses_max="1")
    order = await sell(organiser, shop, 0, method="reserved", name="School", until="2091-01-01T12:00", voucher="once")
    await shop.expire({"id": order, "url": f"/api/frontrow/orders/{order}"})

    async def is_at_rest():
        """The voucher stays with an order whose row is locked, as it is while FrontRow finishes the expiry."""
        sql = "SELECT try_at IS NULL FROM frontrow.orders WHERE id = %s"
        return await shop.front_row.ctx.postgres.fetch_value(sql, [order])

    await eventually(is_at_rest, timeout_s=30)
    await sell(organiser, shop, 1, voucher="once")
    assert "another order has used its voucher" in await organiser.see(f"/orders/{order}")
