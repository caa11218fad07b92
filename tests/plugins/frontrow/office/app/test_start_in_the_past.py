"""A mistyped year does not move a sold performance into the past, unless the organiser confirms it."""

import pytest

from tests.plugins.frontrow.office.app.forms_kit import form_here, has_acted, open_form
from tests.plugins.frontrow.office.app.kit import details, sell

FORM = "[name=starts_at]"
PAST = "2021-01-15T20:00"
MOVES = "SELECT count(*) FROM frontrow.outbox WHERE kind = 'performance.moved'"


async def details_form(organiser, shop, *, start="2031-01-15T20:00", is_sold=True):
    path = f"/performances/{shop.event_id}"
    await organiser.send(path, **details(starts_at=start, sale_ends_at="2031-01-15T20:00"))
    if is_sold:
        await sell(organiser, shop, 0)
    return await open_form(organiser, path, FORM)


@pytest.mark.parametrize("start", ["2031-01-15T20:00", ""])
async def test_buyers_hear_of_a_start_in_the_past_only_after_the_box_is_ticked(organiser, shop, start):
    form = await details_form(organiser, shop, start=start)
    assert "into_past" not in organiser.text
    assert (await form.send(starts_at=PAST)).status_code == 422
    assert "This time has passed." in organiser.text
    assert "Move the performance into the past" in organiser.text
    assert (await form_here(organiser, FORM).send()).status_code == 422
    assert await shop.value(MOVES) == 0
    assert has_acted(await form_here(organiser, FORM).send(into_past="yes"))
    assert form_here(organiser, FORM).value("starts_at") == PAST
    assert await shop.value(MOVES) == 1


async def test_a_corrected_year_is_saved_without_the_box(organiser, shop):
    form = await details_form(organiser, shop)
    await form.send(starts_at=PAST)
    assert has_acted(await form_here(organiser, FORM).send(starts_at="2031-01-14T20:00"))
    assert await shop.value(MOVES) == 1


async def test_a_performance_without_buyers_moves_at_once(organiser, shop):
    form = await details_form(organiser, shop, is_sold=False)
    assert has_acted(await form.send(starts_at=PAST))


async def test_a_performance_that_is_over_is_corrected_at_once(organiser, shop):
    form = await details_form(organiser, shop, start=PAST)
    assert has_acted(await form.send(starts_at="2021-01-15T20:30"))


async def test_a_script_moves_a_sold_performance_at_once(organiser, shop):
    await details_form(organiser, shop)
    assert "Saved." in await organiser.send(f"/performances/{shop.event_id}", **details(starts_at=PAST))
    assert await shop.value(MOVES) == 1
