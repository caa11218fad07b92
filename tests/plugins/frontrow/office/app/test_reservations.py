"""A group reserves places, and pays for them or loses them at the deadline."""

from datetime import UTC, datetime, timedelta
from types import SimpleNamespace
from unittest.mock import AsyncMock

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
        assert "order has changed" in await organiser.send(f"{path}/{action}", seat=shop.seats[0], seen=before_payment)
    assert "10 of 17 sold On sale" in await organiser.see("/")
    assert (await shop.value(TICKETS), await shop.value(DOCUMENTS, paid)) == (10, ["invoice 39000", "credit_note 3000"])

    late = await sell(organiser, shop, 10, 11, method="reserved", name="Choir", until=in_days(1), note="Ask for Eve")
    path = f"/orders/{late}"
    for _ in range(2):
        await organiser.send(f"{path}/reservation/invoice", **INVOICE)
    # The deadline has passed, and the checkout has not ended the order yet.
    await shop.value("UPDATE frontrow.orders SET pay_by = now() - interval '1 s' WHERE id = %s RETURNING id", late)
    assert "has ended" in await organiser.send(f"{path}/reservation/payment", method="cash", amount=3000)
    await shop.expire({"id": late, "url": f"{ORDERS}/{late}"})
    await shop.front_row.office.desk.reservations.close_ended()
    assert await shop.value(DOCUMENTS, late) == ["invoice 3000", "credit_note 3000"] * 2
    assert "has ended" in await organiser.send(f"{path}/reservation/payment", method="cash", amount=3000)
    await shop.hold(10)
    assert await shop.value("SELECT is_blocked FROM frontrow.seats WHERE id = %s", shop.seats[11])
    assert "Ask for Eve" not in await organiser.send(f"{path}/erase", sure="yes")
    assert await holds_all(shop)


def test_buyer_is_never_asked_to_pay_after_the_performance():
    early, deadline, late = (datetime(2031, 3, day, tzinfo=UTC) for day in (1, 5, 9))
    order = SimpleNamespace(pay_by=deadline.timestamp(), price=900, currency="EUR")
    for start, told in ((early, "March 1,"), (late, "March 5,"), (None, "March 5,")):
        assert told in reserved_until(order, SimpleNamespace(starts_at=start, time_zone="UTC"), "en")
