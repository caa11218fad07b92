"""Refunded tickets stay refunded through a restore, with their money."""

import random

import pytest

from plugins.frontrow.office.money import journal
from plugins.frontrow.orders.free_bookings import FreeBookings
from plugins.frontrow.restoring.sales import MERGED_TABLES, REPLACED_TABLES
from tests.plugins.frontrow.door.kit import tickets_by_seat
from tests.plugins.frontrow.office.app.chains import NEW_VOUCHER, VOUCHERS, Party, open_evening
from tests.plugins.frontrow.office.app.import_kit import scan
from tests.plugins.frontrow.office.app.kit import address, exchange, sell
from tests.plugins.frontrow.shop import Shop
from tests.plugins.frontrow.small_venue import PLAN, open_house

pytestmark = pytest.mark.usefixtures("real_money")

CHAINS = [pytest.param(seed, marks=pytest.mark.long if seed >= 4 else pytest.mark.slow) for seed in range(120)]
TICKETS = "SELECT booking_id::text, place_id, nth, issue FROM frontrow.valid_tickets ORDER BY 1, 2, 3"
CHILDREN = """
SELECT DISTINCT conrelid::regclass::text FROM pg_constraint
 WHERE confrelid IN ('frontrow.orders'::regclass, 'frontrow.bookings'::regclass)"""
# The door's records, e-mails, and a note of an upgrade.
NOT_CARRIED = {"admissions", "offline_admissions", "mails", "uneven_at_upgrade"}
# The queues go on working, and the provider's reports arrive later.
COMPARED = (REPLACED_TABLES | MERGED_TABLES).keys() - {"outbox", "payment_events"}
_ROWS = "SELECT (to_jsonb(own) - ARRAY['try_at', 'tries'])::text FROM frontrow.{} AS own ORDER BY 1"


async def books_of(theatre, shop):
    await shop.front_row.orders.invoices.issue_due()
    books = {table: theatre.rows(_ROWS.format(table)) for table in COMPARED}
    books["events"] = theatre.rows("SELECT id FROM frontrow.outbox ORDER BY id")
    books["seats"] = theatre.rows("SELECT id, booking_id FROM frontrow.seats WHERE booking_id IS NOT NULL ORDER BY id")
    books["buyers"] = theatre.rows("SELECT * FROM frontrow.buyer_counts WHERE places > 0 ORDER BY 1, 2")
    books["areas"] = theatre.rows("SELECT id, sold FROM frontrow.areas ORDER BY id")
    rows = [row async for page in journal(shop.front_row.ctx.postgres) for row in page]
    return books | {"journal": [(row.at, row.method, row.document, row.entry) for row in rows]}


async def refund(organiser, order_id, **ticket):
    await organiser.see(f"/orders/{order_id}")
    await organiser.send(f"/orders/{order_id}/{'places' if ticket else 'refund'}", **ticket)


async def code_of(shop, order_id, place):
    return (await tickets_by_seat(shop, order_id))[place]["code"]


async def test_refunded_ticket_stays_invalid_and_its_money_stays_refunded(theatre):
    async with theatre.running() as (organiser, shop):
        whole, part, kept = [await sell(organiser, shop, *places) for places in ([0], [1, 2], [3])]
        codes = [await code_of(shop, order_id, place) for place, order_id in enumerate((whole, part, part, kept))]
        night = theatre.dump()
        await refund(organiser, whole)
        await refund(organiser, part, seat=shop.seats[1])
        before = await books_of(theatre, shop)
        await sell(organiser, shop, 0)
    theatre.restore(night)

    async with theatre.running() as (organiser, shop):
        assert await books_of(theatre, shop) == before
        assert [await scan(organiser, shop.event_id, code) for code in codes] == ["refunded"] * 2 + ["admitted"] * 2
        for order_id in (whole, part):
            assert f"the order {order_id} keeps its ended tickets and its refunds" in theatre.told
        assert not any(kept in line for line in theatre.told)
        await sell(organiser, shop, 0, 1)
        await refund(organiser, part)
        assert await shop.value("SELECT sum(amount) FROM frontrow.refunds WHERE order_id = %s", part) == 10_000
        assert await shop.value("SELECT count(DISTINCT position) = count(*) FROM frontrow.refunds")
    assert theatre.rows("TABLE quartet.facts") == []


@pytest.mark.parametrize("seed", CHAINS)
async def test_any_purchase_is_as_before_the_restore(theatre, seed):
    chance = random.Random(seed)
    async with theatre.running(most=12 if seed % 2 else None) as (organiser, shop):
        sunday = Shop(shop.front_row, shop.client, *await open_house(shop.client, name="Sunday"))
        evenings = [await open_evening(organiser, each, chance) for each in (shop, sunday)]
        code = list(VOUCHERS)[seed % len(VOUCHERS)]
        percent, amount = VOUCHERS[code]
        await shop.front_row.ctx.postgres.execute(NEW_VOUCHER, {"code": code, "percent": percent, "amount": amount})
        party = Party(organiser, evenings, chance, may_waive=True)
        method = chance.choice(["online", "cash"] if code else ["online", "cash", "free"])
        steps = [party.change_seats, party.change_date, party.refund_one] * 3 + [
            party.change_rate,
            party.correct_invoices,
        ]
        dump_at = chance.randrange(4)
        for nth in range(7):
            if nth == dump_at:
                night = theatre.dump()
            await (chance.choice(steps)() if nth else party.order(code, method))
        await party.refund_one()
        await party.entries()
        before = await books_of(theatre, shop)
    theatre.restore(night)
    async with theatre.running() as (organiser, shop):
        assert await books_of(theatre, shop) == before, party.story
        assert not (await shop.front_row.office.operators.reconcile(None)).differences, party.story


@pytest.mark.slow
async def test_exchange_for_a_date_that_the_dump_lacks_is_named_and_waits_for_a_better_dump(theatre):
    async with theatre.running() as (organiser, shop):
        first = await sell(organiser, shop, 0, 1)
        too_old = theatre.dump("too old")
        sunday = Shop(shop.front_row, shop.client, *await open_house(shop.client, name="Sunday"))
        night = theatre.dump()
        second = await exchange(organiser, address(first, [shop.seats[0]], sunday, 4))
        before = await books_of(theatre, shop)
    theatre.restore(too_old)
    async with theatre.running() as (organiser, shop):
        assert theatre.rows(TICKETS) == [(first, shop.seats[1], 0, 0)]
        lack = "the dump lacks its performance or one of its places"
        assert f"the order {second} is not carried over, because {lack}" in theatre.told
        assert "A 2" in await organiser.see(f"/orders/{first}")
    theatre.restore(night)
    async with theatre.running() as (organiser, shop):
        assert await books_of(theatre, shop) == before


@pytest.mark.slow
async def test_undoing_a_restore_sells_no_place_twice(theatre):
    async with theatre.running() as (organiser, shop):
        mover = await sell(organiser, shop, 0)
        night = theatre.dump()
        lost = await sell(organiser, shop, 1)
    theatre.restore(night)
    async with theatre.running() as (organiser, shop):
        await organiser.see(f"/orders/{mover}")
        await organiser.send(f"/orders/{mover}/places", exchange="yes", **{f"new-{shop.seats[0]}": "A 2"})
        assert await shop.owner(1) == mover
    theatre.restore(theatre.saved()[0])
    async with theatre.running() as (organiser, shop):
        assert [await shop.owner(0), await shop.owner(1)] == [mover, lost]
        assert (
            f"the order {mover} is not carried over, because one of its places is sold to somebody else" in theatre.told
        )


@pytest.mark.slow
async def test_older_database_takes_no_refund_from_a_newer_dump(theatre):
    async with theatre.running() as (organiser, shop):
        order_id = await sell(organiser, shop, 0, 1, 2)
        await refund(organiser, order_id, seat=shop.seats[0])
        older = theatre.dump("older")
        await refund(organiser, order_id, seat=shop.seats[1])
        newer = theatre.dump("newer")
        before = await books_of(theatre, shop)
    theatre.restore(older, "--moved")
    theatre.restore(newer)
    async with theatre.running() as (organiser, shop):
        assert await books_of(theatre, shop) == before
        assert not any(order_id in line for line in theatre.told)


@pytest.mark.slow
async def test_cancelled_booking_without_an_order_stays_cancelled(theatre):
    free_plan = {"tiers": [{"code": code, "name": code, "price": 0} for code in ("gold", "tin", "floor")]}
    async with theatre.running(plan=PLAN | free_plan, most=2) as (_, shop):
        for buyer, quantity in (("ann", 2), ("bob", 1)):
            body = {"token": await shop.hold(area=shop.area, quantity=quantity, buyer=buyer), "buyer": buyer}
            booked = await shop.client.post("/api/frontrow/bookings", json=body, headers={"idempotency-key": buyer})
            assert booked.status_code == 201, booked.text
        night = theatre.dump()
        booking_id = await shop.value("SELECT id::text FROM frontrow.bookings WHERE buyer = 'ann'")
        await FreeBookings(shop.front_row.ctx.postgres, shop.front_row.sale.hold_service).cancel(booking_id)
    theatre.restore(night)
    async with theatre.running():
        assert (len(theatre.rows(TICKETS)), theatre.rows("SELECT sold FROM frontrow.areas")) == (1, [(1,)])
        assert theatre.rows("SELECT buyer, places FROM frontrow.buyer_counts") == [("bob", 1)]


def test_each_table_of_a_sale_is_carried_or_left_on_purpose(theatre):
    tables = {name.removeprefix("frontrow.") for (name,) in theatre.rows(CHILDREN)}
    assert tables - REPLACED_TABLES.keys() - MERGED_TABLES.keys() == NOT_CARRIED
