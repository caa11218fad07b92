"""Buyers race against an organiser who keeps shrinking and growing the places. Nothing is oversold."""

import random
import uuid
from collections import Counter

import pytest
import trio

from plugins.frontrow.office import places
from tests.plugins.frontrow.office.app.forms_kit import has_acted
from tests.plugins.frontrow.office.app.places_kit import (
    lose_redis,
    plan_copy,
    row,
    rows_of,
    save_plan,
    seats_of,
    set_capacity,
    takeover_form,
)
from tests.plugins.frontrow.shop import ORDERS
from tests.plugins.frontrow.small_venue import hold
from tests.waiting import eventually

BUYERS = 6
ROUNDS = 16
SOLD = "SELECT sold FROM frontrow.areas"
OVERSOLD = """
SELECT (SELECT count(*) FROM frontrow.areas
         WHERE capacity < (SELECT sum(quantity) FROM frontrow.booking_areas WHERE released_at IS NULL))
     + (SELECT count(*) FROM frontrow.seats WHERE event_id IS NULL AND booking_id IS NOT NULL)
"""
IS_WAITING = (
    "SELECT EXISTS (SELECT FROM pg_stat_activity WHERE datname = current_database() AND wait_event_type = 'Lock')"
)
DROP_CHECKS = """
ALTER TABLE frontrow.areas DROP CONSTRAINT areas_within_capacity;
ALTER TABLE frontrow.seats DROP CONSTRAINT seats_blocked_is_unsold
"""


@pytest.fixture(params=["with Redis", "without Redis"])
async def nursery(request, shop, monkeypatch, tmp_path):
    """The tables' own checks are gone, so that only the locks and conditions of the code protect the places."""
    for statement in DROP_CHECKS.split(";"):
        await shop.front_row.ctx.postgres.execute(statement)
    async with trio.open_nursery() as opened:
        if request.param == "without Redis":
            await lose_redis(opened, shop.front_row, monkeypatch, tmp_path)
        yield opened
        opened.cancel_scope.cancel("the test is over")


async def purchase(shop, *seats, **area):
    """The order if it was paid, or None if a step was refused."""
    answer = await hold(shop.client, shop.event_id, *seats, **area)
    if answer.status_code == 201:
        answer = await shop.client.post(ORDERS, json={"token": answer.json()["token"], "buyer": "ann"})
    if answer.status_code == 201:
        answer = await shop.pay(answer.json())
    assert answer.status_code in (200, 409, 422), answer.text
    return answer.json() if answer.status_code == 200 else None


async def race(buy, edit):
    """Run `edit` for all rounds while buyers call `buy`. Each buyer finishes the purchase that is under way."""
    is_over = trio.Event()

    async def buyer():
        while not is_over.is_set():
            await buy()

    async with trio.open_nursery() as buyers:
        for _ in range(BUYERS):
            buyers.start_soon(buyer)
        for number in range(ROUNDS):
            await edit(number)
        is_over.set()


async def race_for_the_floor(organiser, shop):
    """Counts the purchases, the saved and refused edits, and the edits after which the floor was oversold."""
    seen = Counter()
    chance = random.Random(1)

    async def buy():
        order = await purchase(shop, area=shop.area, quantity=chance.randint(1, 3))
        seen["bought"] += bool(order)

    async def edit(number):
        spare = chance.choice([0, 0, 3, 20]) if number % 2 else 100
        answer = await set_capacity(organiser, shop, max(await shop.value(SOLD) + spare, 1))
        seen["saved" if has_acted(answer) else "refused"] += 1
        seen["oversold"] += await shop.value(OVERSOLD)

    await race(buy, edit)
    return seen


async def test_an_area_that_shrinks_and_grows_is_never_oversold(organiser, shop, nursery):
    seen = await race_for_the_floor(organiser, shop)
    assert seen["oversold"] == await shop.value(OVERSOLD) == 0
    assert min(seen["bought"], seen["saved"], seen["refused"]) > 0, seen


async def test_without_its_guard_the_same_race_oversells(organiser, shop, nursery, monkeypatch):
    async def no_shortages(*arguments):
        return []

    monkeypatch.setattr(places.PlacesEdit, "_shortages", no_shortages)
    assert (await race_for_the_floor(organiser, shop))["oversold"] > 0


async def test_seats_that_come_and_go_are_never_sold_after_they_went(organiser, shop, nursery):
    seen = Counter()
    chance = random.Random(1)
    plan = plan_copy()

    async def buy():
        seats = list((await seats_of(shop)).values())
        await trio.sleep(chance.random() / 2)
        order = await purchase(shop, seats[0])
        seen["bought"] += bool(order)

    async def edit(number):
        """Put a row in front of all others, and try to remove it in the next round."""
        rows = rows_of(plan)[1:] if number % 2 else [row(f"N{number}", -number, [1, 2]), *rows_of(plan)]
        await save_plan(organiser, shop, plan | {"sections": [plan["sections"][0] | {"rows": rows}]})
        form = await takeover_form(organiser, shop)
        if has_acted(await form.send()):
            plan["sections"][0]["rows"] = rows
        seen["oversold"] += await shop.value(OVERSOLD)

    await race(buy, edit)
    assert seen["oversold"] == await shop.value(OVERSOLD) == 0
    assert seen["bought"] > 0
    findings = (await shop.front_row.office.auditor.check("test"))["invariants"]
    assert [each["name"] for each in findings if not each["holds"]] == ["last_line_stands"]


@pytest.mark.parametrize("place", ["area", "seat"])
async def test_a_change_waits_for_a_claim_that_is_under_way_and_then_sees_it(organiser, shop, nursery, place):
    plan = plan_copy()
    plan["areas"][0]["capacity"] = 1
    del rows_of(plan)[0]
    await save_plan(organiser, shop, plan)
    form = await takeover_form(organiser, shop)
    async with trio.open_nursery() as editor, shop.front_row.ctx.postgres.transaction() as claim:
        if place == "area":
            await claim.execute("UPDATE frontrow.areas SET sold = 2")
        else:
            await claim.execute("UPDATE frontrow.seats SET booking_id = %s WHERE position = 0", [uuid.uuid4()])
        editor.start_soon(form.send)
        await eventually(lambda: shop.value(IS_WAITING))
    assert organiser.page.status_code == 422
