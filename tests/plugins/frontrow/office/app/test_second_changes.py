"""A change after a change: repeats of an edited plan, returned seats, postponements and stale forms."""

from copy import deepcopy
from dataclasses import replace

import trio

from plugins.frontrow.office.erasure import erase_buyer
from plugins.frontrow.outbox.relay import LOCK
from plugins.frontrow.sale.venue_plan import VenuePlan
from tests.plugins.frontrow.office.app.kit import details, sell
from tests.plugins.frontrow.small_venue import PLAN, hold
from tests.waiting import eventually

SEATS = """
SELECT json_object_agg(row_label || number, json_build_array(price, is_blocked))
  FROM frontrow.seats JOIN frontrow.places ON seat_id = id
  LEFT JOIN frontrow.tiers ON (tiers.event_id, code) = (seats.event_id, tier) WHERE seats.event_id = %s
"""
COPY_BY_POSITION = """
UPDATE frontrow.places SET tier = old_place.tier FROM frontrow.seats AS seat JOIN frontrow.seats AS old USING (position)
  JOIN frontrow.places AS old_place ON old_place.seat_id = old.id
 WHERE seat.id = places.seat_id AND old.event_id = %s AND seat.event_id = %s
"""


async def test_price_and_keeping_back_follow_their_seat(organiser, shop):
    path, office, copy_id = f"/performances/{shop.event_id}", shop.front_row.office, shop.event_id + 1
    await office.operators.set_blocked(shop.event_id, [shop.seats[8]], True, "ada")
    before = await shop.value(SEATS, shop.event_id)
    order = await sell(organiser, shop, 8)
    await organiser.send(path, **details())
    plan = deepcopy(PLAN)
    plan["sections"][0]["name"] = "Renamed"
    plan["sections"][0]["rows"][0]["line"] |= {"count": 4, "end": {"x": 3, "y": 1}}
    plan["tiers"].append({"code": "box", "name": "Box", "price": 9000})
    plan["sections"][0]["rows"][1]["seats"].append({"number": "7", "x": 6, "y": 2, "tier": "box"})
    venue_id = await shop.value("SELECT venue_id FROM frontrow.events WHERE id = %s", shop.event_id)
    assert await office.sale.venues.change_plan(venue_id, 0, VenuePlan.model_validate(plan))
    await organiser.send(f"{path}/repeat", repeat_0="2031-07-16T20:00")
    expected = {name: seat for name, seat in before.items() if name not in ("A5", "A6")} | {"B7": [9000, False]}
    assert await shop.value(SEATS, copy_id) == expected
    assert "new places (1): Renamed B-7" in await organiser.see(f"/performances/{copy_id}")

    assert await office.auditor.doubtful_repeats() == []
    await shop.front_row.ctx.postgres.execute(COPY_BY_POSITION, [shop.event_id, copy_id])
    (doubt,) = await office.auditor.doubtful_repeats()
    assert (doubt["event"], doubt["places"]) == (copy_id, ["Renamed B-1", "Renamed B-2"])

    await office.order_changes.exchange(order, [shop.seats[8]], [shop.seats[11]], "ada")
    await office.operators.refund(order, "ill", "ada")
    assert await shop.value(SEATS, shop.event_id) == before
    # The host dies between lending a seat and claiming it.
    await office.operators.lend([shop.seats[8]])
    assert (await hold(shop.client, shop.event_id, shop.seats[8])).status_code == 409
    await office.operators.set_blocked(shop.event_id, [shop.seats[8]], False, "ada")
    assert (await hold(shop.client, shop.event_id, shop.seats[8])).status_code == 201


async def test_edits_that_cross_each_other_lose_nothing_in_silence(organiser, shop):
    path, office = f"/performances/{shop.event_id}", shop.front_row.office
    order = await sell(organiser, shop, 6)
    assert "(Wheelchair place)" in await organiser.see(f"{path}/guests?words=Row B, seat 1 (wheelchair place)")
    assert "the currency stays" in await organiser.send(f"{path}/prices", currency="JPY")
    assert "has places" in await organiser.send(f"{path}/prices", remove="gold")
    first = await office.sale.performances.find(shop.event_id)
    async with trio.open_nursery() as nursery:
        for place in ("Yard", "Barn", "Tent"):
            nursery.start_soon(office.programme.correct, replace(first, place=place), "ada")
    told = await shop.value("SELECT json_agg(payload ORDER BY position) FROM frontrow.outbox WHERE payload ? 'after'")
    assert len(told) == 3
    assert [each["before"] for each in told[1:]] == [each["after"] for each in told[:-1]]

    # An erasure waits for a relay that marks events.
    postgres = shop.front_row.ctx.postgres
    await eventually(lambda: shop.value("SELECT bool_and(sent_at IS NOT NULL) FROM frontrow.outbox"))
    async with trio.open_nursery() as nursery, postgres.transaction() as relay:
        await relay.execute("SELECT pg_advisory_xact_lock(%s)", [LOCK])
        nursery.start_soon(erase_buyer, postgres, order, "ada")
        await eventually(lambda: shop.value(f"SELECT count(*) FROM pg_locks WHERE objid = {LOCK} AND NOT granted"))
