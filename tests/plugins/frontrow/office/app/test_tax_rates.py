"""Publishing asks for the tax rate, and a wrong rate can be corrected in the invoices and the export."""

from collections import Counter
from io import BytesIO

import openpyxl
from pypdf import PdfReader

from tests.plugins.frontrow.office.app.kit import FORGET_RATES, address, holds_all, make, sell


async def set_rate(organiser, shop, code, rate, name=None):
    tier = next(each for each in await shop.front_row.office.prices.tiers(shop.event_id) if each.code == code)
    fields = {f"name-{code}": name or tier.name, f"price-{code}": str(tier.price // 100), f"tax-{code}": rate}
    return await organiser.send(f"/performances/{shop.event_id}/prices", **fields)


async def exported(organiser, shop):
    file = await organiser.http.get(f"/frontrow/office/money.xlsx?performance={shop.event_id}")
    rows = list(openpyxl.load_workbook(BytesIO(file.content)).worksheets[0].values)[1:]
    return [(*row[:3], sorted(row[3].split(", ")), *row[4:]) for row in rows]


def gross_by_rate(rows):
    sums = Counter()
    for row in rows:
        sums[round(row[6] * 100, 3)] += row[9]
    return {rate: gross for rate, gross in sums.items() if gross}


async def printed(shop, order_id):
    listed = (await shop.client.get(f"/api/frontrow/orders/{order_id}/invoices")).json()["invoices"]
    files = [(await shop.client.get(each["url"])).content for each in listed]
    return [PdfReader(BytesIO(file)).pages[0].extract_text() for file in files]


async def test_publishing_asks_for_the_rate_until_the_categories_have_one(organiser):
    path = f"/performances/{await make(organiser)}"
    assert "Enter 0 if you charge no tax" in organiser.text
    assert "A number such as" in await organiser.send(f"{path}/sale", state="open", tax="")
    assert "On sale" in await organiser.send(f"{path}/sale", state="open", tax="5,5")
    assert "Enter 0" not in await organiser.send(f"{path}/sale", state="draft")
    await organiser.see(f"{path}/prices")
    assert 'value="5.5"' in organiser.page.text


async def test_correction_adds_to_the_export_and_later_refunds_have_the_new_rate(organiser, shop):
    order = await sell(organiser, shop, 0, 1, 2, language="de")
    erased = await sell(organiser, shop, 3, name="Nora Feld")
    await organiser.send(f"/orders/{erased}/erase", sure="yes")
    await organiser.send(f"/orders/{order}/places", seat=str(shop.seats[0]), reason="ill")
    before = await exported(organiser, shop)
    for rate, name in (("19", "Renamed"), ("0", None), ("5.5", None)):
        assert "earlier tax rate: 2" in await set_rate(organiser, shop, "gold", rate, name)
        assert "Corrected invoices: 2" in await organiser.send(f"/performances/{shop.event_id}/prices/invoices")
        assert "earlier tax rate" not in organiser.text
        assert (await exported(organiser, shop))[: len(before)] == before
    assert "Invoice corrected" in await organiser.see(f"/orders/{order}")
    assert "5,5 % 94,79 EUR 5,21 EUR 100,00 EUR" in (await printed(shop, order))[-1]
    await organiser.send(f"/orders/{order}/places", seat=str(shop.seats[1]), reason="ill")
    refunds = shop.front_row.orders.checkout.refunds
    for refund in await refunds.of_order(order):
        await refunds.hand_back(refund.id, "ada")
    assert gross_by_rate(await exported(organiser, shop)) == {5.5: 100}
    assert await holds_all(shop)


async def test_new_address_can_keep_the_rate_of_its_day(organiser, shop):
    order = await sell(organiser, shop, **{f"area-{shop.area}": "2"})
    await set_rate(organiser, shop, "floor", "7")
    assert "Keep the old tax rate" in await organiser.send(f"/orders/{order}", name="Feld & Co", language="en")
    assert "The tax rate has changed" in await organiser.send(f"/orders/{order}/invoice", keep_rates="yes")
    assert list(gross_by_rate(await exported(organiser, shop))) == [0]
    assert "Correct the invoice" not in await organiser.send(f"/orders/{order}/invoice")
    assert list(gross_by_rate(await exported(organiser, shop))) == [7]


async def test_no_way_sells_a_draft_until_it_has_a_rate_which_may_be_zero(organiser, shop):
    old = await sell(organiser, shop, 0)
    await shop.front_row.office.operators.set_sale(shop.event_id, "draft", "ada")
    await shop.front_row.ctx.postgres.execute(FORGET_RATES)
    for fields in ({}, {"method": "reserved", "name": "School", "until": "2031-01-01T12:00"}):
        await sell(organiser, shop, 1, **fields)
        assert "no tax rate yet" in organiser.text
    await set_rate(organiser, shop, "gold", "")
    assert "no tax rate yet" in await organiser.see(address(old, shop.seats[:1], shop, 1))
    assert await sell(organiser, shop, 1, method="free") == await shop.owner(1)
    for tier in await shop.front_row.office.prices.tiers(shop.event_id):
        await set_rate(organiser, shop, tier.code, "0")
    assert await sell(organiser, shop, 2) == await shop.owner(2)
    assert "Enter 0" not in await organiser.see(f"/performances/{shop.event_id}")
    assert await shop.front_row.orders.invoices.doubtful() == []


async def test_reservations_get_the_corrected_rate_and_the_audit_names_wrong_invoices(organiser, shop):
    fields, invoices = (
        {"method": "reserved", "name": "School", "until": "2031-01-01T12:00"},
        shop.front_row.orders.invoices,
    )
    billed, unbilled = [await sell(organiser, shop, place, **fields) for place in (0, 1)]
    await organiser.send(f"/orders/{billed}/reservation/invoice", bill_to="School Lane", terms="IBAN 1")
    doubts = [{"event": shop.event_id, "invoices": [(await invoices.of_order(billed))[0].number]}]
    await shop.front_row.ctx.postgres.execute(FORGET_RATES)
    assert await invoices.doubtful() == doubts
    assert "earlier tax rate: 1" in await set_rate(organiser, shop, "gold", "7")
    assert await invoices.doubtful() == doubts
    await shop.front_row.ctx.postgres.execute("UPDATE frontrow.tiers SET has_tax_rate = true")
    await organiser.send(f"/performances/{shop.event_id}/prices/invoices")
    assert "IBAN 1" in (await printed(shop, billed))[-1]
    for order in (billed, unbilled):
        await organiser.send(f"/orders/{order}/reservation/payment", method="transfer", amount="5000")
    assert [row[6] for row in await exported(organiser, shop)] == [0.07, 0.07]
    assert await invoices.doubtful() == []
    assert await holds_all(shop)
