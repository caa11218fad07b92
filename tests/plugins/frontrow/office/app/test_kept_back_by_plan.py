"""Neither a repeat nor a changed seat plan puts a kept-back seat on sale."""

from tests.plugins.frontrow.office.app.forms_kit import has_acted
from tests.plugins.frontrow.office.app.kit import details, holds_all, sell
from tests.plugins.frontrow.office.app.places_kit import plan_copy, row, rows_of, save_plan, takeover_form
from tests.plugins.frontrow.small_venue import hold

KEPT_BACK = "SELECT array_agg(label ORDER BY label) FROM frontrow.seats WHERE event_id = %s AND is_blocked"


def plan_that_keeps_back(*positions, numbers=range(1, 7)):
    plan = plan_copy()
    rows_of(plan)[0] = row("A", 1, numbers)
    for position in positions:
        rows_of(plan)[0]["seats"][position]["blocked"] = True
    return plan


async def test_a_repeat_keeps_back_the_seats_of_its_plan_and_of_its_original(organiser, shop):
    await organiser.see(path := f"/performances/{shop.event_id}")
    await organiser.send(path, **details())
    await shop.front_row.office.operators.set_blocked(shop.event_id, [shop.seats[1]], True, "Ada")
    await save_plan(organiser, shop, plan_that_keeps_back(0))
    await organiser.send(f"{path}/repeat", repeat_0="2031-01-16T20:00")
    assert await shop.value(KEPT_BACK, shop.event_id + 1) == ["Main A-1", "Main A-2", "Main B-6"]


async def test_taking_over_a_plan_keeps_its_seats_back_also_after_a_refund(organiser, shop):
    order = await sell(organiser, shop, 1)
    await save_plan(organiser, shop, plan_that_keeps_back(0, 1))
    form = await takeover_form(organiser, shop)
    assert "Kept back from now on (2): Main A 1; Main A 2" in organiser.text
    assert has_acted(await form.send())
    assert "no changes to take over" in organiser.text
    await shop.front_row.office.operators.end(order, "ill", "Ada")
    for seat in shop.seats[:2]:
        assert (await hold(shop.client, shop.event_id, seat)).json()["type"] == "blocked"
    assert await holds_all(shop)


async def test_a_kept_back_chair_stays_so_under_another_number(organiser, shop):
    await save_plan(organiser, shop, plan_that_keeps_back(0))
    await (await takeover_form(organiser, shop)).send()
    await save_plan(organiser, shop, plan_that_keeps_back(0, numbers=range(6, 0, -1)))
    await (await takeover_form(organiser, shop, "?by=name")).send()
    assert "Main A-6" in await shop.value(KEPT_BACK, shop.event_id)


async def test_the_form_says_that_a_removed_seat_was_kept_back(organiser, shop):
    plan = plan_copy()
    rows_of(plan)[1]["seats"][5] = {"number": "6a", "x": 5.5, "y": 2}
    await save_plan(organiser, shop, plan)
    await takeover_form(organiser, shop)
    assert "Main B 6 (kept back)" in organiser.text
