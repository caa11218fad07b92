"""A group reserves places, and pays for them or loses them at the deadline."""

from datetime import UTC, datetime, timedelta
from types import SimpleNamespace
from unittest.mock import AsyncMock

import pytest
import trio

from host.api import HttpProblem
from plugins.frontrow.office.money import journal
from plugins.frontrow.tickets.desk_news import reserved_until
from tests.plugins.frontrow.office.app.kit import holds_all, sell
from tests.plugins.frontrow.shop import ORDERS
from tests.plugins.frontrow.small_venue import hold

DOCUMENTS = "SELECT array_agg(kind || ' ' || total ORDER BY position) FROM frontrow.invoices WHERE order_id = %s"
TICKETS = "SELECT count(*) FROM frontrow.valid_tickets"
INVOICE = {"bill_to": "1 School Lane", "terms": "IBAN DE00 1234"}


def in_days(days):
    return (datetime.now(UTC) + timedelta(days=days)).strftime("%Y-%m-%dT%H:%M")


async def test_reservation_is_paid_by_invoice_or_ends_at_its_deadline(organiser, shop, monkeypatch):
    await sell(organiser, shop, 0, method="reserved", until=in_days(-1))
    assert "Choose a time in the future." in organiser.text
    assert "Fill this in." in organiser.text
    paid = await sell(organiser, shop, *range(12), method="reserved", name="Class 4b", until=in_days(9), note="By bus")
    path = f"/orders/{paid}"
    assert (await hold(shop.client, shop.event_id, shop.seats[0])).json()["type"] == "sold"
    assert (await shop.pay({"url": f"{ORDERS}/{paid}"})).json()["type"] == "reserved"
    assert "By bus" in await organiser.see("/orders")
    assert "Class 4b" not in await organiser.see("/")
    assert "0 of 17 sold 12 reserved" in organiser.text
    monkeypatch.setattr(shop.front_row.office.mails, "add", add_mail := AsyncMock())
    for _ in range(2):
        await organiser.send(path, name="Class 4b", email="roth@school.example", language="en")
    add_mail.assert_awaited_once_with("reserved", booking_id=paid)
    await organiser.send(f"{path}/reservation", until=in_days(2), note="By train")
    assert "By train" in await organiser.see("/")
    await organiser.send(f"{path}/reservation/invoice", **INVOICE)
    await organiser.send(f"{path}/places", seat=shop.seats[10:], seen=organiser.hidden["seen"])
    before_payment = organiser.hidden["seen"]
    assert "price has changed" in await organiser.send(f"{path}/reservation/payment", method="cash", amount=39_000)
    assert await shop.value(TICKETS) == 0
    await organiser.send(f"{path}/reservation/payment", method="transfer", amount=36_000)
    assert "already paid" in await organiser.send(f"{path}/reservation/payment", method="cash", amount=36_000)
    for action in ("refund", "places"):
        assert "order has changed" in await organiser.send(f"{path}/{action}", seen=before_payment)
    assert "10 of 17 sold On sale" in await organiser.see("/")
    assert (await shop.value(TICKETS), await shop.value(DOCUMENTS, paid)) == (10, ["invoice 39000", "credit_note 3000"])

    late = await sell(organiser, shop, 10, 11, method="reserved", name="Choir", until=in_days(1), note="Ask for Eve")
    path = f"/orders/{late}"
    for _ in range(2):
        await organiser.send(f"{path}/reservation/invoice", **INVOICE)
    # The deadline has passed, and the checkout has not ended the order yet.
    await shop.value("UPDATE frontrow.orders SET pay_by = now() - interval '1 s' WHERE id = %s RETURNING id", late)
    assert "has ended" in await organiser.send(f"{path}/reservation", until=in_days(2))
    await shop.expire({"id": late, "url": f"{ORDERS}/{late}"})
    await shop.front_row.office.desk.reservations.close_ended()
    assert await shop.value(DOCUMENTS, late) == ["invoice 3000", "credit_note 3000"] * 2
    await shop.hold(10)
    assert "Somebody else has" in await organiser.send(f"{path}/reservation/payment", method="cash", amount=3000)
    assert await shop.value("SELECT is_blocked FROM frontrow.seats WHERE id = %s", shop.seats[11])
    assert "Ask for Eve" not in await organiser.send(f"{path}/erase", sure="yes")
    assert await holds_all(shop)


async def test_school_comes_before_it_pays(organiser, shop):
    order = await sell(organiser, shop, 0, 1, 2, method="reserved", name="Class 4b", until=in_days(1))
    path, door = f"/orders/{order}", f"/frontrow/door/api/events/{shop.event_id}"
    phone = {"device": order, "door": "West"}

    async def list_version():
        return (await organiser.http.post(f"{door}/sync", json=phone | {"after": 0})).json()["list_version"]

    async def scan(ticket):
        return (await organiser.http.post(f"{door}/admissions", json=phone | {"code": ticket[0]})).json()["verdict"]

    before = await list_version()
    assert "The tickets are valid" in await organiser.send(f"{path}/reservation", until=in_days(9), on_account="yes")
    assert "Tickets issued before the payment · Ada" in organiser.text
    assert await list_version() != before
    # A page that was open before does not take the tickets back.
    await organiser.send(f"{path}/reservation", until=(due := in_days(30)))
    await organiser.send(f"{path}/reservation/invoice", **INVOICE)
    assert await shop.value("SELECT (content->>'due_by')::timestamptz = %s FROM frontrow.invoices", f"{due}Z")
    await organiser.send(f"{path}/rename", ticket=f"{shop.seats[0]}-0", holder="Ms Roth")
    first, second, third = (await organiser.http.get(f"{door}/tickets")).json()["tickets"]
    await organiser.send(f"{path}/places", seat=shop.seats[2], seen=organiser.hidden["seen"])
    assert (first[2], await scan(first), await scan(third)) == ("Ms Roth", "admitted", "invalid")
    assert (await shop.client.delete(f"{ORDERS}/{order}")).status_code == 409
    await shop.value("UPDATE frontrow.reservations SET due_by = now() - interval '1 day' RETURNING 1")
    assert "Class 4b" in await organiser.see("/")
    assert await holds_all(shop)

    await organiser.see(path)
    await organiser.send(f"{path}/reservation/payment", method="transfer", amount=organiser.hidden["amount"])
    assert (await shop.client.get(f"{ORDERS}/{order}")).json()["state"] == "confirmed"
    assert (await scan(first), await scan(second)) == ("used", "admitted")
    assert await holds_all(shop)


@pytest.mark.parametrize("is_standing", [False, True])
async def test_late_transfer_revives_a_reservation_once(organiser, shop, is_standing):
    seats, area = ((), {f"area-{shop.area}": 2}) if is_standing else ((0, 1), {})
    order = await sell(organiser, shop, *seats, method="reserved", name="Choir", until=in_days(1), **area)
    path, price = f"/orders/{order}/reservation", organiser.hidden["amount"]
    await organiser.send(f"{path}/invoice", **INVOICE)
    await shop.expire({"id": order, "url": f"{ORDERS}/{order}"})
    if is_standing:
        await shop.front_row.office.desk.reservations.close_ended()
    assert "A late payment revives" in await organiser.see(f"/orders/{order}")
    async with trio.open_nursery() as clerks:
        for _ in range(2):
            clerks.start_soon(lambda: organiser.send(f"{path}/payment", method="transfer", amount=price))
    assert await shop.value(TICKETS) == 2
    assert await shop.value(DOCUMENTS, order) == [f"{kind} {price}" for kind in ("invoice", "credit_note", "invoice")]
    ((paid,),) = [page async for page in journal(shop.front_row.ctx.postgres)]
    assert (paid.method, paid.entry.gross, paid.document[-2:]) == ("transfer", int(price), "-2")
    assert await holds_all(shop)


async def test_late_transfer_takes_no_sold_seat_and_revives_nothing_that_the_office_ended(organiser, shop):
    late, ended = [await sell(organiser, shop, n, n + 1, method="reserved", name="C", until=in_days(1)) for n in (0, 2)]
    payment = {"method": "transfer", "amount": organiser.hidden["amount"]}
    await organiser.send(f"/orders/{ended}/reservation", until=in_days(9), on_account="yes")
    await organiser.send(f"/orders/{ended}/refund", seen=organiser.hidden["seen"])
    assert "has ended" in await organiser.send(f"/orders/{ended}/reservation/payment", **payment)
    await shop.expire({"id": late, "url": f"{ORDERS}/{late}"})
    await sell(organiser, shop, 1)
    assert "Somebody else has" in await organiser.send(f"/orders/{late}/reservation/payment", **payment)
    # The claim refuses without the desk's hold too.
    with pytest.raises(HttpProblem) as refusal:
        await shop.front_row.office.desk.reservations.pay(late, "transfer", int(payment["amount"]), "Ada")
    assert (refusal.value.type, await shop.value(TICKETS)) == ("sold", 1)
    assert await holds_all(shop)


def test_buyer_is_never_asked_to_pay_after_the_performance():
    early, deadline, late = (datetime(2031, 3, day, tzinfo=UTC) for day in (1, 5, 9))
    order = SimpleNamespace(pay_by=deadline.timestamp(), price=900, currency="EUR")
    for start, told in ((early, "March 1,"), (late, "March 5,"), (None, "March 5,")):
        assert told in reserved_until(order, SimpleNamespace(starts_at=start, time_zone="UTC"), "en")
