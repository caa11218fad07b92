"""A code that has ended never admits again, whatever happens to its order."""

from datetime import UTC, datetime, timedelta

import pytest

from plugins.frontrow.core.ticket_code import TicketPlace, decode, digest_of, encode, encode_plain, number_of
from plugins.frontrow.office.desk import DeskSale
from plugins.frontrow.office.order_changes import _FREE_SEATS, _TAKE_SEATS
from plugins.frontrow.office.order_search import find_orders
from plugins.frontrow.tickets.check_in import incidents_of
from tests.plugins.frontrow.door.kit import phone_at, tickets_by_seat
from tests.plugins.frontrow.shop import ORDERS, opened
from tests.plugins.frontrow.tickets.kit import buy, tickets_of

TOMORROW = datetime.now(UTC) + timedelta(days=1)


@pytest.fixture
async def shop(front_row):
    return await opened(front_row)


async def codes(shop, order_id):
    return {seat: each["code"] for seat, each in (await tickets_by_seat(shop, order_id)).items()}


async def move(shop, order_id, pairs):
    """Exchange seats by their indexes; the order's codes afterwards."""
    old = [shop.seats[seat] for seat in pairs]
    new = [shop.seats[seat] for seat in pairs.values()]
    await shop.front_row.office.order_changes.exchange(order_id, old, new, "a test")
    return await codes(shop, order_id)


async def refund(shop, order_id, seat):
    await shop.front_row.office.order_changes.give_back(order_id, [shop.seats[seat]], 0, "ill", "a test")


def test_each_issue_has_its_own_code_and_number():
    issues = [TicketPlace(bytes(range(16)), 2**40, 3, issue) for issue in (0, 1, 2**15 - 1)]
    assert [decode(encode(each, b"secret"), b"secret") for each in issues] == issues
    assert len({number_of(each) for each in issues}) == 3


async def test_refunded_ticket_stays_invalid_when_a_friend_moves_into_its_seat(shop):
    phone, postgres = await phone_at(shop), shop.front_row.ctx.postgres
    order_id = (await buy(shop, 0, 1, 2))["id"]
    before = await tickets_by_seat(shop, order_id)
    refunded = before[1]
    await refund(shop, order_id, 1)
    await move(shop, order_id, {2: 1})
    after = await tickets_by_seat(shop, order_id)
    assert after[0] == before[0]
    assert [row[0] for row in (await phone.list())["tickets"]] == [after[0]["code"], after[1]["code"]]
    for words in ("code", "number"):
        assert await phone.search(refunded[words]) == []
        assert [each["code"] for each in await phone.search(after[1][words])] == [after[1]["code"]]
        for ticket in (refunded, after[1]):
            assert [each.id for each in (await find_orders(postgres, ticket[words]))[0]] == [order_id]

    # A phone with an old list has let the refunded ticket in. That does not use up the paid one.
    await phone.sync(refunded["code"])
    assert [each.verdict for each in await incidents_of(postgres, shop.event_id)] == ["invalid"]
    assert await phone.scan(refunded["code"], before[2]["code"], after[1]["code"]) == [
        "refunded",
        "exchanged",
        "admitted",
    ]
    assert [each["place"] for each in (await phone.sync())["changes"]] == [after[1]["code"]]


async def test_exchange_away_and_back_gives_a_new_code_each_time(shop):
    phone = await phone_at(shop)
    order_id = (await buy(shop, 0))["id"]
    issued = [(await codes(shop, order_id))[0]]
    for old, new in ((0, 1), (1, 0), (0, 1), (1, 0)):
        issued.append((await move(shop, order_id, {old: new}))[new])
    assert await phone.scan(*issued[:-1]) == ["exchanged"] * 4
    await phone.sync(issued[0])
    assert await phone.scan(issued[-1]) == ["used"]


async def test_offline_scan_of_an_exchanged_ticket_does_not_use_up_a_later_guest_of_its_new_seat(shop):
    phone = await phone_at(shop)
    order_id = (await buy(shop, 0, 1))["id"]
    first = (await codes(shop, order_id))[0]
    await move(shop, order_id, {0: 2})
    await refund(shop, order_id, 2)
    now = await move(shop, order_id, {1: 2})
    await phone.sync(first)
    assert await phone.scan(now[2]) == ["admitted"]


async def test_seat_that_stays_keeps_its_code_only_for_a_guest_with_the_same_ticket(shop):
    phone = await phone_at(shop)
    alike = (await buy(shop, 0, 1))["id"]
    before = await codes(shop, alike)
    after = await move(shop, alike, {0: 1, 1: 2})
    assert after[1] == before[1]
    await phone.sync(before[0])
    assert await phone.scan(after[2]) == ["used"]
    # The guest who is inside swaps with the other one.
    swapped = await move(shop, alike, {1: 2, 2: 1})
    assert await phone.scan(after[2], swapped[1], swapped[2]) == ["exchanged", "used", "admitted"]

    named = (await buy(shop, 3, 4, holders=["Kim", "Lou"]))["id"]
    before = await codes(shop, named)
    after = await move(shop, named, {3: 4, 4: 5})
    await phone.sync(before[4])
    assert await phone.scan(before[3], before[4], after[4], after[5]) == ["exchanged", "exchanged", "admitted", "used"]


async def test_plain_and_imported_codes_end_with_their_first_issue(shop):
    phone, postgres = await phone_at(shop), shop.front_row.ctx.postgres
    secret = shop.front_row.seats.installation.secret
    order_id = (await buy(shop, 0, 1, 2, 3))["id"]
    plain = encode_plain(decode((await codes(shop, order_id))[0], secret), secret)
    await postgres.execute("UPDATE frontrow.bookings SET has_plain_codes = true")
    imported = [digest_of("TK-1002"), shop.event_id, order_id, shop.seats[1]]
    await postgres.execute("INSERT INTO frontrow.imported_tickets VALUES (%s, %s, %s, %s, 0, '')", imported)
    for seat in (0, 1):
        await refund(shop, order_id, seat)
    now = await move(shop, order_id, {2: 0, 3: 1})
    assert [each.get("plain_digest") for each in (await phone.list())["details"].values()] == [None, None]
    assert await phone.scan(plain, "TK-1002", now[0], now[1]) == ["refunded", "refunded", "admitted", "admitted"]
    assert await shop.value("SELECT digest FROM frontrow.doubtful_codes") == digest_of("TK-1002")


async def test_exchange_that_release_0_2_0_stored_ends_the_code_too(shop):
    phone = await phone_at(shop)
    order_id = (await buy(shop, 0, 1))["id"]
    before = await codes(shop, order_id)
    await refund(shop, order_id, 0)
    noted = "INSERT INTO frontrow.exchanged_seats (booking_id, old_seat_id, seat_id) VALUES (%s, %s, %s)"
    async with shop.front_row.ctx.postgres.transaction() as connection:
        values = {"order": order_id, "booking": order_id, "old": [shop.seats[1]], "new": [shop.seats[0]]}
        await connection.execute(noted, [order_id, shop.seats[1], shop.seats[0]])
        for statement in (*_FREE_SEATS, *_TAKE_SEATS):
            await connection.execute(statement, values)
    now = await codes(shop, order_id)
    assert await phone.scan(before[0], before[1], now[0]) == ["refunded", "exchanged", "admitted"]


@pytest.mark.parametrize("stands", [False, True])
async def test_tickets_on_account_survive_the_payment_but_not_an_end(shop, stands):
    phone, desk, postgres = await phone_at(shop), shop.front_row.office.desk, shop.front_row.ctx.postgres
    places = {"area": shop.area, "quantity": 2} if stands else {"seats": tuple(shop.seats[:2])}
    order_id = await desk.reserve(DeskSale(shop.event_id, "cash", name="Class 4b", **places), TOMORROW, "", "a test")
    order = {"url": f"{ORDERS}/{order_id}"}

    async def issue():
        await desk.reservations.change(order_id, TOMORROW, "", "a test", on_account=True)
        return [each["code"] for each in await tickets_of(shop, order)]

    first = await issue()
    assert await phone.scan(first[0]) == ["admitted"]
    heard = (await phone.sync())["changes"][0]["position"]
    # A host of 0.1.4 changes the deadline like this.
    await postgres.execute("UPDATE frontrow.orders SET pay_by = %s", [TOMORROW])
    second = await issue()
    assert await phone.scan(*first, second[0]) == ["refunded", "refunded", "used"]
    (change,) = (await phone.sync())["changes"]
    assert (change["place"], change["position"] > heard) == (second[0], True)
    assert await issue() == second

    await shop.front_row.orders.checkout._expire(await shop.front_row.orders.checkout.store.find(order_id))
    await desk.pay_reservation(order_id, "cash", (await shop.see(order))["price"], "a test")
    paid = [each["code"] for each in await tickets_of(shop, order)]
    assert await phone.scan(first[1], second[1], paid[1]) == ["refunded", "refunded", "admitted"]

    places = places if stands else {"seats": tuple(shop.seats[2:4])}
    order_id = await desk.reserve(DeskSale(shop.event_id, "cash", name="Class 5", **places), TOMORROW, "", "a test")
    order = {"url": f"{ORDERS}/{order_id}"}
    printed = await issue()
    await desk.pay_reservation(order_id, "transfer", (await shop.see(order))["price"], "a test")
    assert await phone.scan(*printed) == ["admitted", "admitted"]


async def test_released_standing_place_does_not_return_with_a_late_payment(shop):
    office, checkout = shop.front_row.office, shop.front_row.orders.checkout
    sale = DeskSale(shop.event_id, "cash", area=shop.area, quantity=3, name="Class 4b")
    order_id = await office.desk.reserve(sale, TOMORROW, "", "a test")
    await office.order_changes.give_back(order_id, [], 0, "ill", "a test", nths=[1])
    expired = await checkout._expire(await checkout.store.find(order_id))
    await office.desk.pay_reservation(order_id, "cash", expired.price, "a test")
    assert [each["nth"] for each in await tickets_of(shop, {"url": f"{ORDERS}/{order_id}"})] == [2, 3]
