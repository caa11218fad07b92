"""The door and the guest list say when a reservation is unpaid, and when a ticket is a rehearsal."""

from datetime import UTC, datetime, timedelta

from plugins.frontrow.office.desk import DeskSale
from plugins.frontrow.orders.statements import FREE
from tests.plugins.frontrow.door.kit import phone_at
from tests.plugins.frontrow.office.app.kit import sell
from tests.plugins.frontrow.shop import ORDERS
from tests.plugins.frontrow.tickets.kit import tickets_of
from tests.released.reading import pdf_texts, workbook_sheets

REHEARSAL = "Rehearsal: no real ticket"


async def test_door_finds_an_unpaid_reservation_and_admits_it_once_it_is_paid(organiser, shop):
    phone, desk = await phone_at(shop), shop.front_row.office.desk
    sale = DeskSale(shop.event_id, "cash", seats=(shop.seats[0],), name="Nora Feld")
    order_id = await desk.reserve(sale, datetime.now(UTC) + timedelta(days=1), "", "a test")
    (found,) = await phone.search("feld")
    listed = await phone.list()
    assert (found["is_unpaid"], listed["tickets"], listed["unpaid"][0][0]) == (True, [], found["code"])
    assert await phone.scan(found["code"]) == ["unpaid"]
    page = await organiser.see(f"/performances/{shop.event_id}/guests?words=feld")
    assert "Nora Feld Unpaid" in page
    assert "Check in" not in page

    await desk.pay_reservation(order_id, "cash", 5000, "a test")
    assert "is_unpaid" not in (await phone.search("feld"))[0]
    assert (await phone.list())["unpaid"] == []
    assert await phone.scan(found["code"]) == ["admitted"]
    assert "Unpaid" not in await organiser.see(f"/performances/{shop.event_id}/guests")


async def test_rehearsal_admits_and_says_so_everywhere(organiser, shop):
    phone, guests = await phone_at(shop), f"/performances/{shop.event_id}/guests"
    rehearsal = {"url": f"{ORDERS}/{await sell(organiser, shop, 0, 1, name='Rita')}"}
    await shop.front_row.ctx.postgres.execute("UPDATE frontrow.orders SET is_rehearsal = true")
    real = {"url": f"{ORDERS}/{await sell(organiser, shop, 2, 3, name='Nora')}"}
    for order, name in ((rehearsal, "Rita"), (real, "Nora")):
        is_rehearsal = order is rehearsal
        ticket = (await tickets_of(shop, order))[0]
        answer = await phone.answer(ticket["code"])
        assert answer["verdict"] == "admitted"
        listed = (await phone.list())["details"][ticket["code"]]
        for shown in (ticket, answer["ticket"], listed, *await phone.search(name)):
            assert shown.get("is_rehearsal", False) == is_rehearsal
        pdf = await shop.client.get(f"{order['url']}/tickets.pdf")
        assert (REHEARSAL in pdf_texts(pdf.content)) == is_rehearsal
        assert (await organiser.see(f"{guests}?words={name}")).count(REHEARSAL) == 2 * is_rehearsal
    await organiser.see(f"{guests}.xlsx")
    (sheet,) = workbook_sheets(organiser.page.content)
    assert [row[0] for row in sheet if REHEARSAL in row] == ["Rita", "Rita"]


async def test_phone_hears_of_a_deleted_order_and_of_a_cancelled_booking_without_one(organiser, shop):
    phone, postgres = await phone_at(shop), shop.front_row.ctx.postgres
    deleted = await sell(organiser, shop, 0)
    for old, new in ((0, 1), (1, 0)):
        await shop.front_row.office.order_changes.exchange(deleted, [shop.seats[old]], [shop.seats[new]], "a test")
    free = await sell(organiser, shop, 2, method="free")
    await postgres.execute("DELETE FROM frontrow.orders WHERE id = %s", [free])
    codes = [row[0] for row in (await phone.list())["tickets"]]
    versions = [(await phone.sync())["list_version"]]

    await postgres.execute(FREE, {"ids": [deleted]})
    for table in ("bookings", "orders"):
        await postgres.execute(f"DELETE FROM frontrow.{table} WHERE id = %s", [deleted])
    versions.append((await phone.sync())["list_version"])
    await shop.front_row.orders.free_bookings.cancel(free)
    versions.append((await phone.sync(*codes))["list_version"])
    assert (len(codes), len(set(versions)), (await phone.list())["tickets"]) == (2, 3, [])
