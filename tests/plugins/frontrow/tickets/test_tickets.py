"""Tickets: one for each place of a confirmed booking, as data, as a PDF, as a calendar file, and signed."""

from base64 import urlsafe_b64decode
from datetime import UTC, datetime

import icalendar
import pytest

from plugins.frontrow.core.ticket_code import BadCode, TicketPlace, decode, encode, encode_plain
from tests.plugins.frontrow.shop import ORDERS, opened
from tests.plugins.frontrow.tickets.kit import DATE, buy, tickets_of
from tests.released.reading import pdf_texts

SECRET = b"of the house"


@pytest.fixture
async def shop(front_row):
    shop = await opened(front_row)
    await front_row.ctx.postgres.execute(DATE, [shop.event_id])
    return shop


def test_code_is_read_again_and_no_other_is_believed():
    place = TicketPlace(bytes(range(16)), 2**40, 3)
    code = encode(place, SECRET)
    assert decode(code, SECRET) == place
    changed = code[:5] + ("A" if code[5] != "A" else "B") + code[6:]
    for wrong in (changed, code[:-4], "", "é" * 48, "=" * 48, encode(place, b"another")):
        with pytest.raises(BadCode):
            decode(wrong, SECRET)


def test_codes_of_one_booking_share_no_part_and_plain_codes_are_still_read():
    first, second = (TicketPlace(bytes(range(16)), seat) for seat in (1, 2))
    one, other = (urlsafe_b64decode(encode(place, SECRET)) for place in (first, second))
    assert not [at for at in range(33) if one[at : at + 4] in other + first.booking]
    assert decode(encode_plain(first, SECRET), SECRET) == first


async def test_files_of_a_ticket_have_its_number_and_not_the_id_of_the_order(shop):
    order = await buy(shop, 0)
    (ticket,) = await tickets_of(shop, order)
    pdf, calendar = [(await shop.client.get(f"{order['url']}/{name}")) for name in ("tickets.pdf", "calendar.ics")]
    printed = " ".join(pdf_texts(pdf.content))
    assert ticket["number"] in printed
    assert order["id"][:8] not in printed + pdf.content.decode("latin-1") + calendar.text


async def test_each_seat_has_a_ticket_for_its_holder(shop):
    order = await buy(shop, 0, 1, name="Zoë Ångström", holders=["", "山田 太郎"])
    tickets = await tickets_of(shop, order, "de")
    assert [(ticket["label"], ticket["holder"], ticket["price"]) for ticket in tickets] == [
        ("Reihe A, Platz 1", "Zoë Ångström", "50,00\N{NO-BREAK SPACE}€"),
        ("Reihe A, Platz 2", "山田 太郎", "50,00\N{NO-BREAK SPACE}€"),
    ]
    assert len({ticket["code"] for ticket in tickets}) == 2


async def test_each_place_of_an_area_has_a_ticket(shop):
    order = await buy(shop, area=shop.area, quantity=3, name="Ann")
    assert [(ticket["label"], ticket["nth"]) for ticket in await tickets_of(shop, order)] == [
        ("Floor", 1),
        ("Floor", 2),
        ("Floor", 3),
    ]


async def test_tickets_come_with_the_payment_and_go_with_the_refund(shop):
    order = await shop.order(0)
    assert await tickets_of(shop, order) == []
    assert (await shop.client.get(f"{order['url']}/tickets.pdf")).status_code == 404
    await shop.pay(order)
    assert len(await tickets_of(shop, order)) == 1
    await shop.front_row.orders.checkout.refund(order["id"], "ill")
    assert await tickets_of(shop, order) == []


async def test_pdf_has_a_page_for_each_ticket_with_names_in_many_scripts(shop):
    order = await buy(shop, 0, 1, holders=["Zoë Ångström", "Καβάφης, Чехов, נתן, سلمى"])
    answer = await shop.client.get(f"{order['url']}/tickets.pdf?lang=fr")
    assert answer.headers["content-type"] == "application/pdf"
    assert answer.content.startswith(b"%PDF-")
    assert answer.content.count(b"/Type /Page\n") == 2


async def test_calendar_file_has_its_times_in_utc(shop):
    order = await buy(shop, 0)
    answer = await shop.client.get(f"{order['url']}/calendar.ics")
    (event,) = icalendar.Calendar.from_ical(answer.content).walk("VEVENT")
    assert event["DTSTART"].dt.astimezone(UTC) == datetime(2083, 1, 15, 19, tzinfo=UTC)
    assert {"DTSTART:20830115T190000Z", "DTEND:20830115T210000Z"} <= set(answer.text.splitlines())
    assert event["LOCATION"] == "Grande salle, 1 rue du Port, 44000 Nantes"


@pytest.mark.parametrize(
    "wrong", [{"email": "ann"}, {"email": "a@b, c@d"}, {"name": "Ann\nBcc: x"}, {"name": "a" * 121}, {"language": "xx"}]
)
async def test_buyer_details_that_cannot_be_are_refused(shop, wrong):
    token = await shop.hold(0)
    assert (await shop.client.post(ORDERS, json={"token": token, "buyer": "ann", **wrong})).status_code == 422
