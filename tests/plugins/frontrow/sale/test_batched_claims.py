"""Layer 2 on public sale: many claims in one statement, and each guard taken out once."""

import uuid
from contextlib import asynccontextmanager

import psycopg
import pytest
import trio

from host.services.migrations import migrate
from host.services.postgres import Postgres
from plugins import frontrow
from plugins.frontrow.orders.statements import FREE
from plugins.frontrow.sale.venue_plan import VenuePlan
from plugins.frontrow.sale.venues import Venues
from plugins.frontrow.seats.claim_statement import CLAIM_MANY
from plugins.frontrow.seats.claims import BatchedClaims, Claim, DoubleSalePrevented, in_lock_order
from plugins.frontrow.seats.lock_order import after
from tests.plugins.frontrow.seats.kit import LoneClaims, until_blocked
from tests.plugins.frontrow.small_venue import PLAN


@pytest.fixture
async def postgres(postgres_url):
    async with Postgres(postgres_url, name="test") as opened:
        await migrate(opened, "frontrow", frontrow.quartet_info().migrations)
        yield opened


@pytest.fixture
async def desk(postgres):
    async with trio.open_nursery() as nursery:
        opened = BatchedClaims(postgres)
        await nursery.start(opened.run)
        yield opened
        nursery.cancel_scope.cancel("the test is over")


@pytest.fixture
async def event(postgres):
    return await open_event(postgres)


async def open_event(postgres, most=None):
    venues = Venues(postgres)
    plan = VenuePlan.model_validate(PLAN)
    venue_id = await venues.import_plan(plan)
    event_id = await venues.create_event(venue_id, plan, "Gala", state="open", places_per_buyer_max=most, tax_rate=0)
    return await venues.seat_map(event_id)


def claim_of(event, *positions, buyer=None, quantity=0, booking_id=None):
    booking_id = booking_id or str(uuid.uuid4())
    seats = in_lock_order([event.seat_ids[position] for position in positions])
    area = event.areas[0].id if quantity else 0
    return Claim(booking_id, event.event_id, seats, buyer or f"b{booking_id}", area, quantity)


async def rush(desk, claims):
    verdicts = [None] * len(claims)

    async def one(number):
        verdicts[number] = await desk.claim(claims[number])

    async with trio.open_nursery() as nursery:
        for number in range(len(claims)):
            nursery.start_soon(one, number)
    return verdicts


async def live_sales(postgres, event):
    return await postgres.fetch_value(
        "SELECT count(*) FROM frontrow.booking_seats AS sale JOIN frontrow.seats AS seat ON seat.id = sale.seat_id"
        " WHERE seat.event_id = %s AND sale.released_at IS NULL AND seat.booking_id = sale.booking_id",
        [event.event_id],
    )


async def test_rivals_for_one_seat_are_turned_away_together(postgres, desk, event):
    verdicts = await rush(desk, [claim_of(event, 0) for _ in range(200)])
    assert sorted(verdicts) == ["lost"] * 199 + ["won"]
    assert await live_sales(postgres, event) == 1
    assert desk.batcher.statements < 20, "and not one after the other"


async def test_claims_that_arrive_together_share_a_statement_and_all_win(postgres, desk, event):
    verdicts = await rush(desk, [claim_of(event, position) for position in range(11)])
    assert verdicts == ["won"] * 11
    assert desk.batcher.statements < 11
    assert await live_sales(postgres, event) == 11


async def test_rivals_for_one_seat_exactly_one_wins(postgres, desk, event):
    verdicts = await rush(desk, [claim_of(event, 3) for _ in range(20)])
    assert sorted(verdicts) == ["lost"] * 19 + ["won"]


async def test_rivals_at_two_desks_exactly_one_wins_each_seat_and_nothing_deadlocks(postgres, desk, event):
    async with trio.open_nursery() as nursery:
        other = BatchedClaims(postgres)
        await nursery.start(other.run)
        claims = [claim_of(event, n % 11, (n + 1) % 11, (n + 4) % 11) for n in range(60)]
        verdicts = []

        async def at(which, some):
            verdicts.extend(await rush(which, some))

        async with trio.open_nursery() as both:
            both.start_soon(at, desk, claims[::2])
            both.start_soon(at, other, claims[1::2])
        nursery.cancel_scope.cancel("done")
    assert await live_sales(postgres, event) == 3 * verdicts.count("won") > 0


async def test_blocked_seat_and_another_events_seat_are_lost(postgres, desk, event):
    foreign = Claim(str(uuid.uuid4()), 1, (event.seat_ids[0],), "ann")
    assert await rush(desk, [claim_of(event, 11), foreign, claim_of(event, 10, 11)]) == ["lost"] * 3
    assert await live_sales(postgres, event) == 0


async def test_area_is_sold_to_its_capacity_whoever_comes_at_once(postgres, desk, event):
    verdicts = await rush(desk, [claim_of(event, quantity=2) for _ in range(8)])
    assert sorted(verdicts) == ["lost"] * 6 + ["won"] * 2
    assert await desk.claim(claim_of(event, quantity=1)) == "won"
    row = await postgres.fetch_one(
        "SELECT sold, (SELECT sum(quantity) FROM frontrow.booking_areas) FROM frontrow.areas"
    )
    assert row == (5, 5)


async def while_given_back(postgres, desk, before, claim):
    """The verdict of a claim that waits for a row which the end of an earlier booking is giving back."""
    verdicts = []

    async def one():
        verdicts.append(await desk.claim(claim))

    async with trio.open_nursery() as nursery, postgres.transaction() as connection:
        await connection.execute(FREE, {"ids": [before.booking_id]})
        nursery.start_soon(one)
        await until_blocked(postgres, 1)
    return verdicts[0]


async def test_places_that_come_back_while_they_are_claimed_are_sold_once(postgres, desk, event):
    first, second = claim_of(event, quantity=5), claim_of(event, quantity=5)
    assert await desk.claim(first) == "won"
    assert await while_given_back(postgres, desk, first, second) == "won"
    live = "SELECT sum(quantity) FROM frontrow.booking_areas WHERE released_at IS NULL"
    assert await postgres.fetch_value(live) == await postgres.fetch_value("SELECT sold FROM frontrow.areas") == 5
    assert await desk.claim(claim_of(event, quantity=1)) == "lost"


async def test_update_of_an_area_could_not_repeat_the_test_for_room(postgres, desk, event):
    """Unlike a locked seat, a locked area may still be sold out in the statement's snapshot."""
    guarded = "WHERE area.id = wanted.area AND area.sold + wanted.quantity <= area.capacity\n"
    claims = LoneClaims(postgres, sql=CLAIM_MANY.replace("WHERE area.id = wanted.area\n", guarded))
    first = claim_of(event, quantity=5)
    assert await desk.claim(first) == "won"
    with pytest.RaisesGroup(psycopg.errors.SerializationFailure):
        await while_given_back(postgres, claims, first, claim_of(event, quantity=5))


@asynccontextmanager
async def waiting_at_its_first_seat(postgres, claims, claim):
    """The claim has its snapshot, and waits for a lock during the block. The list then gets its verdict."""
    verdicts = []

    async def one():
        verdicts.append(await claims.claim(claim))

    async with trio.open_nursery() as nursery, postgres.transaction() as connection:
        await connection.execute("SELECT FROM frontrow.seats WHERE id = %s FOR UPDATE", [claim.seats[0]])
        nursery.start_soon(one)
        await until_blocked(postgres, 1)
        yield verdicts


async def test_seat_that_is_sold_and_freed_while_a_claim_waits_is_sold_to_that_claim(postgres, desk, event):
    rival = claim_of(event, 1)
    async with waiting_at_its_first_seat(postgres, desk, claim_of(event, 0, 1)) as verdicts:
        assert await LoneClaims(postgres).claim(rival) == "won"
        await postgres.execute(FREE, {"ids": [rival.booking_id]})
    assert verdicts == ["won"]
    assert await live_sales(postgres, event) == 2


async def test_seat_that_is_freed_after_a_claim_began_is_lost_without_an_error(postgres, desk, event):
    """The lock and the UPDATE must agree on such a seat, which is sold in the snapshot and free in its newest row."""
    earlier = claim_of(event, 1)
    assert await desk.claim(earlier) == "won"
    async with waiting_at_its_first_seat(postgres, desk, claim_of(event, 0, 1)) as verdicts:
        await postgres.execute(FREE, {"ids": [earlier.booking_id]})
    assert verdicts == ["lost"]
    assert await desk.claim(claim_of(event, 0, 1)) == "won"


@pytest.mark.parametrize(("condition", "areas_unlocked"), [(after("locked_seats"), 1), ("true", 0)])
async def test_claim_locks_its_seats_first_even_if_postgres_begins_with_the_areas(
    postgres, event, condition, areas_unlocked
):
    areas_first = CLAIM_MANY + " WHERE EXISTS (SELECT FROM locked_areas)"
    claims = LoneClaims(postgres, sql=areas_first.replace(after("locked_seats"), condition))
    unlocked = "SELECT count(*) FROM (SELECT FROM frontrow.areas FOR UPDATE SKIP LOCKED) AS area"
    async with waiting_at_its_first_seat(postgres, claims, claim_of(event, 0, quantity=1)) as verdicts:
        assert await postgres.fetch_value(unlocked) == areas_unlocked
    assert verdicts == ["won"]


async def test_claim_that_would_be_carried_out_in_part_is_undone(postgres, event):
    late_guard = {"WHERE area.id = wanted.area\n": "WHERE area.id = wanted.area AND area.sold > 0\n"}
    error = await without(postgres, late_guard, claim_of(event, quantity=2))
    assert isinstance(error, psycopg.errors.SerializationFailure)
    assert await postgres.fetch_value("SELECT count(*) FROM frontrow.bookings") == 0


async def test_buyer_gets_no_more_than_one_may_have_whatever_comes_at_once(postgres, desk):
    event = await open_event(postgres, most=3)
    verdicts = await rush(desk, [claim_of(event, position, buyer="ann") for position in range(6)])
    assert sorted(verdicts) == ["limit"] * 3 + ["won"] * 3
    assert await desk.claim(claim_of(event, 6, 7, 8, 9, buyer="bob")) == "limit"
    assert await live_sales(postgres, event) == 3


async def test_claim_repeated_under_its_id_finds_what_it_made(desk, event):
    claim = claim_of(event, 0)
    assert await desk.claim(claim) == "won"
    assert await desk.claim(claim, is_repeated=True) == "won"
    assert await desk.claim(claim_of(event, 1, booking_id=claim.booking_id)) == "won"
    assert await desk.claim(claim_of(event, 0)) == "lost"


async def test_claim_settled_as_void_never_wins_and_spoils_nobody_elses_statement(desk, event):
    void, other = claim_of(event, 0), claim_of(event, 1)
    assert await desk.settle(void) == "void"
    assert await rush(desk, [void, other]) == ["void", "won"]


async def test_claimant_that_is_cancelled_before_its_statement_is_left_out(postgres, event):
    desk = BatchedClaims(postgres)
    with trio.move_on_after(0.01):
        await desk.claim(claim_of(event, 0))
    async with trio.open_nursery() as nursery:
        await nursery.start(desk.run)
        assert await desk.claim(claim_of(event, 0)) == "won"
        nursery.cancel_scope.cancel("done")


async def test_confirmed_claim_leaves_its_event_in_the_outbox(postgres, desk, event):
    claim = claim_of(event, 0, quantity=0)
    await desk.claim(claim)
    row = await postgres.fetch_one("SELECT booking_id::text, kind, payload->>'buyer' FROM frontrow.outbox")
    assert row == (claim.booking_id, "booking.confirmed", claim.buyer)


# Negative controls: without a guard, the line behind it speaks up.


async def without(postgres, changes, *claims):
    """The verdicts of a desk whose statement lacks something, or the first error."""
    sql = CLAIM_MANY
    for old, new in changes.items():
        assert old in sql
        sql = sql.replace(old, new)
    async with trio.open_nursery() as nursery:
        desk = BatchedClaims(postgres, sql=sql)
        await nursery.start(desk.run)
        try:
            return [await desk.claim(claim) for claim in claims]
        except Exception as error:
            return error
        finally:
            nursery.cancel_scope.cancel("done")


async def test_without_the_guard_of_the_lock_the_update_overwrites_no_owner(postgres, event):
    first, second = claim_of(event, 0), claim_of(event, 0)
    error = await without(postgres, {"WHERE seat.booking_id IS NULL AND": "WHERE"}, first, second)
    assert isinstance(error, psycopg.errors.SerializationFailure)
    owner = await postgres.fetch_value("SELECT booking_id::text FROM frontrow.seats WHERE id = %s", first.seats)
    assert owner == first.booking_id


async def test_without_the_guard_the_index_stops_the_second_sale(postgres, event):
    claims = claim_of(event, 0), claim_of(event, 0)
    assert isinstance(await without(postgres, {"seat.booking_id IS NULL": "true"}, *claims), DoubleSalePrevented)


async def test_without_the_guard_the_check_keeps_a_blocked_seat_unsold(postgres, event):
    error = await without(postgres, {"AND NOT seat.is_blocked": ""}, claim_of(event, 11))
    assert isinstance(error, psycopg.errors.CheckViolation)
    assert error.diag.constraint_name == "seats_blocked_is_unsold"


async def test_without_the_guard_the_check_keeps_an_area_within_its_capacity(postgres, event):
    error = await without(postgres, {"locked.room >= quantity": "true"}, claim_of(event, quantity=6))
    assert isinstance(error, psycopg.errors.CheckViolation)
    assert error.diag.constraint_name == "areas_within_capacity"
