"""Check-in state, names and search in the office."""

import re
import uuid
from datetime import UTC, datetime
from html import unescape

from plugins.frontrow.core.ticket_code import decode
from plugins.frontrow.door.admissions import Admissions
from plugins.frontrow.office.order_search import find_orders
from tests.plugins.frontrow.office.app.visitor import OFFICE, PASSWORD
from tests.plugins.frontrow.shop import ORDERS
from tests.plugins.frontrow.tickets.kit import buy, tickets_of

PHONE = str(uuid.uuid4())


def first_button(visitor):
    """The address and the field that the first check-in button of the page sends."""
    ticket, action = re.search(r'name="ticket" value="([^"]+)" formaction="([^"]+)"', visitor.page.text).groups()
    return unescape(action).removeprefix(OFFICE), ticket


async def test_check_in_and_its_undo_reach_the_door_and_old_forms_change_nothing(organiser, shop):
    order = await buy(shop, 0, 1, name="Nora Feld")
    place = decode((await tickets_of(shop, order))[0]["code"], shop.front_row.seats.installation.secret)
    door, guests = Admissions(shop.front_row.ctx.postgres), f"/performances/{shop.event_id}/guests"
    assert "0 of 2 guests are inside" in await organiser.see(guests)
    check_in, ticket = first_button(organiser)
    assert "1 of 2 guests are inside" in await organiser.send(check_in, ticket=ticket)
    undo, _ = first_button(organiser)
    assert "already used" in await organiser.send(check_in, ticket=ticket)
    assert (await door.admit(shop.event_id, place, "West")).door == "Box office"

    assert "0 of 2 guests are inside" in await organiser.send(undo, ticket=ticket)
    assert "changed meanwhile" in await organiser.send(check_in, ticket=ticket)
    assert [each.state for each in (await door.sync(shop.event_id, PHONE, "West", 0, [])).changes] == ["withdrawn"]
    assert (await door.admit(shop.event_id, place, "West")).verdict == "admitted"
    assert "changed meanwhile" in await organiser.send(undo, ticket=ticket)
    assert re.search(r"already used: 1 of 2.*Admitted [^✓]*West", await organiser.see(f"/orders/{order['id']}"))

    await door.sync(shop.event_id, PHONE, "Garden", 0, [(place, datetime.now(UTC))])
    for path in (guests, f"/orders/{order['id']}"):
        assert "Garden · The ticket admitted a second person." in await organiser.see(path)


async def test_guest_list_gives_the_door_no_order_id(organiser, stranger, shop):
    order = await buy(shop, 0, name="Nora Feld")
    await organiser.send("/accounts", account_name="Pia", role="door", account_password=PASSWORD)
    await stranger.sign_in("Pia")
    assert "Nora Feld" in await stranger.see(f"/performances/{shop.event_id}/guests")
    assert order["id"][:8] not in stranger.page.text


async def test_new_name_is_on_one_ticket_and_told_once_and_not_in_the_audit_trail(organiser, shop):
    for order in (await buy(shop, 0, 1, name="Nora"), await buy(shop, area=shop.area, quantity=2, name="Nora")):
        before, path = await tickets_of(shop, order), f"/orders/{order['id']}"
        ticket = f"{before[1]['place_id']}-{before[1]['nth']}"
        await organiser.see(path)
        for _ in range(2):
            await organiser.send(f"{path}/rename", ticket=ticket, holder="Åsa <b>Lind")
        assert await tickets_of(shop, order) == [before[0], before[1] | {"holder": "Åsa <b>Lind"}]
        for wrong in ({"holder": "A\nB"}, {"holder": "x" * 121}, {"ticket": "0-9"}):
            await organiser.see(path)
            await organiser.send(f"{path}/rename", **{"ticket": ticket, "holder": "Bo"} | wrong)
            assert organiser.page.status_code == 422
    assert await shop.value("SELECT count(*) FROM frontrow.outbox WHERE payload ? 'renamed'") == 2
    trail = await shop.value("SELECT array_agg(detail::text) FROM frontrow.operations WHERE action = 'rename ticket'")
    assert (len(trail), "Lind" in str(trail)) == (2, False)


async def test_search_finds_names_numbers_codes_and_unpaid_orders(organiser, shop):
    seated = await buy(shop, 0, name="Jürgen Müller", holders=["Seán O’Brien"])
    standing = await buy(shop, area=shop.area, quantity=2, name="Søren Kjær")
    details = {"token": await shop.hold(1), "buyer": "ann", "name": "İpek Yıldız"}
    unpaid = (await shop.client.post(ORDERS, json=details)).json()
    expected = {"mueller  JURGEN": seated, "obrien": seated, "kjaer soren": standing, "yildiz": unpaid}
    for order in (seated, standing):
        ticket = (await tickets_of(shop, order))[-1]
        expected |= {ticket["number"]: order, ticket["code"]: order, order["id"][:8]: order}
        for words in (ticket["number"], ticket["code"]):
            assert " 1 tickets" in await organiser.see(f"/performances/{shop.event_id}/guests?words={words}")
    for words, order in expected.items():
        found, _ = await find_orders(shop.front_row.ctx.postgres, words)
        assert [each.id for each in found] == [order["id"]], words


async def test_organiser_undoes_the_check_ins_of_a_performance_that_was_moved(organiser, shop):
    postgres, page = shop.front_row.ctx.postgres, f"/performances/{shop.event_id}"
    start = "INSERT INTO frontrow.performances (event_id, starts_at) VALUES (%s, now() + interval '1 hour')"
    await postgres.execute(start, [shop.event_id])
    ticket, door = (await tickets_of(shop, await buy(shop, 0)))[0], Admissions(postgres)
    place = decode(ticket["code"], shop.front_row.seats.installation.secret)
    await door.admit(shop.event_id, place, "West")
    assert "earlier date" not in await organiser.see(page)
    await postgres.execute("UPDATE frontrow.performances SET starts_at = starts_at + interval '7 days'")
    assert "used on an earlier date: 1." in await organiser.see(page)
    assert "earlier date" not in await organiser.send(f"{page}/undo-earlier-check-ins")
    assert (await door.admit(shop.event_id, place, "West")).verdict == "admitted"
