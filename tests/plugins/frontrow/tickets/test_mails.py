"""E-mails to buyers, taken by a real mail server on loopback: with TLS, a password, and refusals."""

from dataclasses import replace
from datetime import timedelta

import pytest

from tests.plugins.frontrow.conftest import eventually, open_front_row
from tests.plugins.frontrow.mail_server import serve_mail
from tests.plugins.frontrow.shop import opened
from tests.plugins.frontrow.tickets.test_tickets import DATE, buy


@pytest.fixture
def mail_server(monkeypatch, tmp_path):
    yield from serve_mail(monkeypatch, tmp_path)


@pytest.fixture
async def shop(mail_server, postgres_url, redis_url, tmp_path, monkeypatch):
    monkeypatch.setenv("MAIL_PASSWORD", "office")
    settings = {
        "mail_server": mail_server.address,
        "mail_from": "tickets@example.org",
        "mail_username": "box",
        "mail_password": {"env": "MAIL_PASSWORD"},
        "public_url": "https://tickets.example.org",
    }
    async with open_front_row(postgres_url, redis_url, tmp_path, **settings) as front_row:
        shop = await opened(front_row)
        await front_row.ctx.postgres.execute(DATE, [shop.event_id])
        yield shop


async def received(server, count):
    async def are_there():
        return len(server.taken) >= count

    await eventually(are_there)
    assert len(server.taken) == count
    return server.taken[-1]


async def test_buyer_gets_the_tickets_and_hears_of_the_refund(shop, mail_server):
    order = await buy(shop, 0, name="Zoë Ångström", email="zoe@example.org", language="de")
    mail = await received(mail_server, 1)
    assert (mail["to"], mail["subject"]) == ("Zoë Ångström <zoe@example.org>", "Ihre Tickets: Gala")
    text = mail.get_body(("plain",)).get_content()
    assert "Reihe A, Platz 1" in text
    assert "Freitag, 15. Januar 2027, 20:00" in text
    assert f"https://tickets.example.org/frontrow/orders/{order['id']}" in text
    files = {part.get_content_type(): part.get_content() for part in mail.iter_attachments()}
    assert files["application/pdf"].startswith(b"%PDF-")
    assert "BEGIN:VEVENT" in files["text/calendar"]
    await shop.front_row.orders.checkout.refund(order["id"], "ill")
    assert (await received(mail_server, 2))["subject"] == "Ihre Erstattung: Gala"


async def test_buyer_without_an_address_gets_none(shop, mail_server):
    await buy(shop, 0)
    await buy(shop, 1, email="bob@example.org")
    assert (await received(mail_server, 1))["to"] == "bob@example.org"


@pytest.mark.slow
async def test_mail_is_sent_again_until_it_is_taken_or_refused_for_good(shop, mail_server):
    mail_server.refusals = ["451 Try again later", "550 No such mailbox"]
    order = await buy(shop, 0, email="bob@example.org")

    async def state():
        found = await shop.value("SELECT state FROM frontrow.mails WHERE booking_id = %s", order["id"])
        return found if found != "due" else None

    assert await eventually(state) == "given_up"
    assert await shop.value("SELECT tries FROM frontrow.mails WHERE booking_id = %s", order["id"]) == 2
    assert await shop.front_row.tickets.mails.add("tickets", booking_id=order["id"]) == 1
    await received(mail_server, 1)


async def test_all_buyers_hear_that_a_performance_is_moved(shop, mail_server):
    for place, name in enumerate(("ann", "bob")):
        await buy(shop, place, email=f"{name}@example.org")
    await received(mail_server, 2)
    assert await shop.front_row.tickets.mails.add("moved", event_id=shop.event_id) == 2
    await received(mail_server, 4)
    assert {mail["to"] for mail in mail_server.taken[2:]} == {"ann@example.org", "bob@example.org"}


@pytest.mark.slow
async def test_buyer_hears_of_another_date_another_seat_and_a_cancellation(shop, mail_server):
    order = await buy(shop, 0, email="zoe@example.org")
    await received(mail_server, 1)
    office = shop.front_row.office
    performance = await shop.front_row.sale.performances.find(shop.event_id)
    later = replace(performance, starts_at=performance.starts_at + timedelta(days=1))
    assert await office.programme.correct(later, "ada") == 1
    assert (await received(mail_server, 2))["subject"] == "New date: Gala"
    await office.order_changes.exchange(order["id"], [shop.seats[0]], [shop.seats[1]], "ada")
    changed = await received(mail_server, 3)
    assert (changed["subject"], "seat 2" in changed.get_body(("plain",)).get_content()) == ("Your tickets: Gala", True)
    assert await office.mails.add("tickets", booking_id=order["id"]) == 1
    assert (await received(mail_server, 4))["subject"] == "Your tickets: Gala"
    await office.programme.cancel(shop.event_id, "The tenor is ill.", "ada")
    await eventually(lambda: arrived(mail_server, "Cancelled: Gala"))
    assert any("The tenor is ill." in mail.get_body(("plain",)).get_content() for mail in mail_server.taken)


async def test_addresses_in_any_script_are_served_and_a_broken_one_stops_nothing(shop, mail_server):
    for place, address in enumerate(("x@\N{SNOWMAN}_.example", "zoe@bühne.example", "山田@example.org")):
        await buy(shop, place, name="Zoë\N{LINE SEPARATOR}Å", email=address)
    await received(mail_server, 2)
    assert set(mail_server.recipients) == {"zoe@xn--bhne-0ra.example", "山田@example.org"}


async def test_refund_of_an_order_that_never_had_seats_stops_no_other_mail(shop, mail_server):
    body = {"token": await shop.hold(0), "buyer": "ann", "method": "instant", "email": "late@example.org"}
    late = (await shop.client.post("/api/frontrow/orders", json=body)).json()
    await shop.client.delete(late["url"])
    await shop.front_row.orders.checkout.provider.authorise(late["id"], late["price"], "EUR", "instant", "ok")
    await shop.until(late, "refunded")
    await buy(shop, 1, email="bob@example.org")
    assert (await received(mail_server, 1))["to"] == "bob@example.org"


async def arrived(server, subject):
    return any(mail["subject"] == subject for mail in server.taken)
