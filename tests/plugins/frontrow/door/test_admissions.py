"""The door: every ticket lets one person in, whichever phones ask, with a network or without."""

import uuid
from datetime import UTC, datetime

import pytest
import trio

from plugins.frontrow.core.ticket_code import decode, digest_of, encode_plain
from plugins.frontrow.door.admissions import Admissions
from plugins.frontrow.tickets.check_in import incidents_of
from tests.plugins.frontrow.shop import ORDERS, opened
from tests.plugins.frontrow.tickets.kit import buy, tickets_of

FRONT, SIDE, BACK = (str(uuid.uuid4()) for _ in range(3))
AT = datetime(2027, 1, 15, 19, 42, tzinfo=UTC)
API = "/frontrow/door/api/events"


@pytest.fixture
async def shop(front_row):
    return await opened(front_row)


@pytest.fixture
def door(shop):
    return Admissions(shop.front_row.ctx.postgres)


async def places(shop, *seats, **more):
    """The tickets of a new order, as the door reads them."""
    order = await buy(shop, *seats, **more)
    secret = shop.front_row.seats.installation.secret
    return [decode(ticket["code"], secret) for ticket in await tickets_of(shop, order)]


async def verdict(shop, door, place, **more):
    return (await door.admit(shop.event_id, place, "Side", **more)).verdict


async def incidents(shop):
    return [each.verdict for each in await incidents_of(shop.front_row.ctx.postgres, shop.event_id)]


async def exchange(shop, place, seat):
    """Exchange a ticket's seat for the seat with this index; the new ticket."""
    order_id = str(uuid.UUID(bytes=place.booking))
    await shop.front_row.office.order_changes.exchange(order_id, [place.place_id], [shop.seats[seat]], "a test")
    tickets = await tickets_of(shop, {"url": f"{ORDERS}/{order_id}"})
    (code,) = (each["code"] for each in tickets if each["place_id"] == shop.seats[seat])
    return decode(code, shop.front_row.seats.installation.secret)


async def test_ticket_lets_one_person_in(shop, door):
    first, second = await places(shop, 0, 1)
    assert (await door.admit(shop.event_id, first, "Front")).verdict == "admitted"
    again = await door.admit(shop.event_id, first, "Front")
    assert (again.verdict, again.door, again.at is not None) == ("used", "Front", True)
    assert (await door.admit(shop.event_id, second, "Front")).verdict == "admitted"


async def test_every_place_of_an_area_lets_one_person_in(shop, door):
    verdicts = [
        (await door.admit(shop.event_id, place, "Front")).verdict
        for place in 2 * await places(shop, area=shop.area, quantity=2)
    ]
    assert verdicts == ["admitted", "admitted", "used", "used"]


async def test_refunded_ticket_and_one_of_another_event_are_invalid(shop, door):
    order = await buy(shop, 0)
    secret = shop.front_row.seats.installation.secret
    (ticket,) = await tickets_of(shop, order)
    place = decode(ticket["code"], secret)
    other = await opened(shop.front_row, name="Another night")
    assert (await door.admit(other.event_id, place, "Front")).verdict == "invalid"
    await shop.front_row.orders.checkout.refund(order["id"], "ill")
    assert (await door.admit(shop.event_id, place, "Front")).verdict == "invalid"


async def test_many_doors_at_once_let_a_ticket_in_at_one_of_them(shop, door):
    (place,) = await places(shop, 0)
    verdicts = []

    async def ask(name):
        verdicts.append((await door.admit(shop.event_id, place, name)).verdict)

    async with trio.open_nursery() as doors:
        for name in ("Side", "Back") * 3:
            doors.start_soon(ask, name)
    assert sorted(verdicts) == ["admitted", *["used"] * 5]


async def test_no_door_waits_for_an_offline_keeper_and_its_second_admission_is_listed(shop, door):
    both, front_only = await places(shop, 0, 1)
    assert (await door.sync(shop.event_id, FRONT, "Front", 0, [])).is_keeper
    assert await verdict(shop, door, both) == "admitted"
    for _ in range(2):
        await door.sync(shop.event_id, FRONT, "Front", 0, [(both, AT), (front_only, AT)])
    used = await door.admit(shop.event_id, front_only, "Side")
    assert (used.verdict, used.door, used.at) == ("used", "Front", AT)
    assert await incidents(shop) == ["used"]


async def test_scan_whose_answer_got_lost_counts_once(shop, door):
    (place,) = await places(shop, 0)
    scan = uuid.uuid4()
    assert [await verdict(shop, door, place, scan=scan) for _ in range(2)] == ["admitted"] * 2
    assert await verdict(shop, door, place, scan=uuid.uuid4()) == "used"
    await door.sync(shop.event_id, SIDE, "Side", 0, [(place, AT)], scans={(place, AT): scan})
    assert await incidents(shop) == []


async def test_admission_follows_its_place_through_exchanges(shop, door):
    first, other = await places(shop, 0, 1)
    assert await verdict(shop, door, first) == "admitted"
    second = await exchange(shop, first, 2)
    assert [await verdict(shop, door, each) for each in (first, second)] == ["invalid", "used"]
    assert await verdict(shop, door, await exchange(shop, await exchange(shop, second, 3), 2)) == "used"
    # The guest who is still outside moves to the seat that the first one had.
    moved = await exchange(shop, other, 0)
    assert [await verdict(shop, door, moved) for _ in range(2)] == ["admitted", "used"]


async def test_old_ticket_admitted_offline_uses_up_the_seat_that_it_became(shop, door):
    (old,) = await places(shop, 0)
    new = await exchange(shop, await exchange(shop, old, 1), 2)
    await door.sync(shop.event_id, FRONT, "Front", 0, [(old, AT)])
    assert (await verdict(shop, door, new), await incidents(shop)) == ("used", [])


async def test_scan_during_an_exchange_admits_one_person(shop, door):
    (place,) = await places(shop, 0)
    verdicts = []

    async def scan(place, delay_s):
        await trio.sleep(delay_s)
        verdicts.append(await verdict(shop, door, place))

    for seat in range(1, 5):
        await shop.front_row.ctx.postgres.execute("DELETE FROM frontrow.admissions")
        async with trio.open_nursery() as nursery:
            nursery.start_soon(scan, place, seat * 0.004)
            place = await exchange(shop, place, seat)
        await scan(place, 0)
    assert verdicts.count("admitted") == 4


async def test_refund_of_a_standing_place_leaves_one_admission_per_place(shop, door):
    standing = await places(shop, area=shop.area, quantity=3)
    assert await verdict(shop, door, standing[2]) == "admitted"
    order_id = str(uuid.UUID(bytes=standing[0].booking))
    await shop.front_row.office.order_changes.give_back(order_id, [], 1, "ill", "a test")
    assert [await verdict(shop, door, each) for each in standing] == ["admitted", "invalid", "used"]
    await door.sync(shop.event_id, FRONT, "Front", 0, [(standing[1], AT)])
    assert await incidents(shop) == ["invalid"]


async def test_cancelled_performance_admits_nobody_before_its_orders_are_refunded(shop, door):
    (place,) = await places(shop, 0)
    await shop.front_row.ctx.postgres.execute(
        """INSERT INTO frontrow.performances (event_id, cancelled_at) VALUES (%s, now())
           ON CONFLICT (event_id) DO UPDATE SET cancelled_at = now()""",
        [shop.event_id],
    )
    decision = await door.admit(shop.event_id, place, "Side")
    assert (decision.verdict, decision.reason) == ("invalid", "cancelled")


async def test_next_phone_keeps_the_list_when_the_keeper_leaves(shop, door):
    await door.sync(shop.event_id, FRONT, "Front", 0, [])
    assert (await door.sync(shop.event_id, SIDE, "Side", 0, [], leaves=True)).keeper_door == "Front"
    assert not (await door.sync(shop.event_id, FRONT, "Front", 0, [], leaves=True)).is_keeper
    assert (await door.sync(shop.event_id, SIDE, "Side", 0, [])).is_keeper


async def test_another_phone_takes_the_list_over(shop, door):
    await door.sync(shop.event_id, FRONT, "Front", 0, [])
    assert not (await door.sync(shop.event_id, SIDE, "Side", 0, [])).is_keeper
    assert (await door.sync(shop.event_id, SIDE, "Side", 0, [], takes_over=True)).is_keeper
    news = await door.sync(shop.event_id, FRONT, "Front", 0, [])
    assert (news.is_keeper, news.keeper_door) == (False, "Side")


async def test_account_signs_in_with_both_spellings_of_its_accents(shop):
    accounts = shop.front_row.office.accounts
    scope = {"client": ("127.0.0.1", 1), "headers": []}
    await accounts.add("J\u00fcrgen", "eine gr\u00fcne Wiese", "door")
    assert await accounts.sign_in(scope, "J\u00fcrgen", "eine gru\u0308ne Wiese")
    assert await accounts.sign_in(scope, "Ju\u0308rgen", "eine gr\u00fcne Wiese")
    assert not await accounts.sign_in(scope, "Ju\u0308rgen", "eine grune Wiese")


async def test_door_is_for_accounts_that_may_be_there(shop):
    accounts = shop.front_row.office.accounts
    await accounts.add("Dora", "a long password", "door")
    (ticket,) = await tickets_of(shop, await buy(shop, 0))
    url = f"{API}/{shop.event_id}"
    scan = {"device": FRONT, "door": "Front", "code": ticket["code"]}
    assert (await shop.client.post(f"{url}/admissions", json=scan)).status_code == 403
    assert (await shop.client.get(f"{url}/tickets")).status_code == 403
    cookie = await accounts.sign_in({"client": ("127.0.0.1", 1), "headers": []}, "Dora", "a long password")
    signed_in = {"cookie": f"frontrow_session={cookie}"}
    listed = (await shop.client.get(f"{url}/tickets", headers=signed_in)).json()["tickets"]
    assert listed == [[ticket["code"], ticket["label"], "", ticket["tier"]]]
    answers = [await shop.client.post(f"{url}/admissions", json=scan, headers=signed_in) for _ in range(2)]
    assert [answer.json()["verdict"] for answer in answers] == ["admitted", "used"]
    forged = scan | {"code": "A" * 48}
    answer = await shop.client.post(f"{url}/admissions", json=forged, headers=signed_in)
    assert answer.json()["verdict"] == "invalid"
    told = {"device": FRONT, "door": "Front", "after": 0}
    news = (await shop.client.post(f"{url}/sync", json=told, headers=signed_in)).json()
    assert [(change["place"], change["state"]) for change in news["changes"]] == [(ticket["code"], "admitted")]
    assert news["is_keeper"]


async def test_door_learns_no_order_id_and_knows_plain_codes_by_their_digest(shop):
    accounts, secret = shop.front_row.office.accounts, shop.front_row.seats.installation.secret
    await accounts.add("Dora", "a long password", "door")
    cookie = await accounts.sign_in({"client": ("127.0.0.1", 1), "headers": []}, "Dora", "a long password")
    shop.client.headers["cookie"] = f"frontrow_session={cookie}"
    (place,) = await places(shop, 0)
    await shop.front_row.ctx.postgres.execute("UPDATE frontrow.bookings SET has_plain_codes = true")
    plain, url, phone = encode_plain(place, secret), f"{API}/{shop.event_id}", {"device": FRONT, "door": "Front"}
    scanned = await shop.client.post(f"{url}/admissions", json=phone | {"code": plain})
    listed = await shop.client.get(f"{url}/tickets")
    news = await shop.client.post(f"{url}/sync", json=phone | {"after": 0})
    assert scanned.json()["verdict"] == "admitted"
    assert [each["plain_digest"] for each in listed.json()["details"].values()] == [digest_of(plain)]
    for answer in (scanned, listed, news):
        assert place.booking.hex()[:8] not in answer.text.lower()
        assert plain[:12] not in answer.text
