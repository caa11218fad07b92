"""Staff can type whatever FrontRow has printed, and no list starts on a sample."""

from bs4 import BeautifulSoup

from plugins.frontrow.door.schedule import offered_first, read_slots
from plugins.frontrow.office.order_search import find_orders, seats_named
from plugins.frontrow.sale.samples import sample_venue
from tests.plugins.frontrow.office.app.kit import make, sell
from tests.plugins.frontrow.office.app.reductions_kit import offer

SEAT = (
    *("Row A, seat 2", "row a seat 2", "Reihe A, Platz 2", "Main, rang A, place 2", "Fila A, asiento 2"),
    *("Section Main, row A, seat 2", "Main, row A, seat 2", "Main A 2", "Main A-2", "Main A2"),
)


async def test_seat_and_numbers_lead_to_their_order_and_to_no_other(organiser, shop):
    postgres, door = shop.front_row.ctx.postgres, f"/frontrow/door/api/events/{shop.event_id}/search"
    await offer(organiser, shop)
    await sell(organiser, shop, 0, name="Rowan Seaton")
    order = await sell(organiser, shop, 1, 2, name="Nora Feld", voucher="THIRD")
    url = f"/api/frontrow/orders/{order}"
    kept, returned = (await shop.client.get(f"{url}/tickets")).json()["tickets"]
    await organiser.send(f"/orders/{order}/places", seat=str(shop.seats[2]), reason="ill")
    invoice, credit = (each["number"] for each in (await shop.client.get(f"{url}/invoices")).json()["invoices"])
    numbers = f"Rechnung {invoice}", f"{invoice}.pdf", credit.lower(), f"Billet nº {kept['number']} · 1/2"
    for words in (
        *SEAT,
        *numbers,
        "third",
        "Voucher code: THIRD",
        f"https://a.example/frontrow/orders/{order}?lang=de",
    ):
        assert [each.id for each in (await find_orders(postgres, words))[0]] == [order], words
        found = (await organiser.http.post(door, json={"words": words})).json()["tickets"]
        assert [each["code"] for each in found] == [kept["code"]], words
    for words in (returned["code"], returned["number"]):
        assert (await organiser.http.post(door, json={"words": words})).json()["tickets"] == []
    assert set(await seats_named(postgres, shop.event_id, list(SEAT))) == {shop.seats[1]}
    assert (await shop.client.post(door, json={"words": "Nora"})).status_code == 403


async def test_new_performance_and_door_start_on_no_sample(organiser, front_row):
    async def preselected():
        await organiser.see("/performances/new")
        select = BeautifulSoup(organiser.page.text, "html.parser").select_one("main select")
        slot = offered_first(await read_slots(front_row.ctx.postgres, "en"))
        return (select.select_one("[selected]") or select.option)["value"], slot and slot.id

    venue, plan, _ = await sample_venue(front_row.sale.venues, "theatre")
    await front_row.sale.venues.create_event(venue, plan, "A sample", state="open", sample="theatre")
    assert await preselected() == ("", None)
    event_id = await make(organiser, starts_at="")
    await organiser.send(f"/performances/{event_id}/sale", state="open", tax="0")
    assert await preselected() == (str(venue + 1), event_id)
