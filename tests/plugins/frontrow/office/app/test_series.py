"""An organiser chooses, starts and renames a series."""

import pytest
import trio

from tests.plugins.frontrow.office.app.forms_kit import has_acted, open_form
from tests.plugins.frontrow.office.app.kit import details, make


async def form_of(organiser, event_id):
    return await open_form(organiser, f"/performances/{event_id}", "[name=series_id]")


async def save(organiser, event_id, **typed):
    form = await form_of(organiser, event_id)
    return await form.send(**typed)


async def series_of(organiser, event_id):
    form = await form_of(organiser, event_id)
    return form.value("series_id"), form.value("series")


@pytest.fixture
async def nights(organiser):
    """Two performances of a series with a voucher, and one of another series."""
    first = await make(organiser)
    await organiser.send(f"/performances/{first}/repeat", repeat_0="2031-01-16T20:00", repeat_1="2031-01-17T20:00")
    ids = [first, first + 1, first + 2]
    for event_id, name in zip(ids, ("Autum", "Autum", "Spring"), strict=True):
        assert has_acted(await save(organiser, event_id, series=name))
    series_id, _ = await series_of(organiser, ids[0])
    await organiser.send("/vouchers", code="FRIENDS", value="10", unit="%", scope=f"series-{series_id}")
    return ids


@pytest.mark.parametrize("name", ["Autumn", "AUTUM"])
async def test_a_renamed_series_keeps_its_performances_and_vouchers(organiser, nights, name):
    series_id, _ = await series_of(organiser, nights[0])
    stale = await form_of(organiser, nights[1])
    assert has_acted(await save(organiser, nights[0], series=name))
    assert has_acted(await stale.send(text="In two acts."))
    assert [await series_of(organiser, each) for each in nights[:2]] == [(series_id, name)] * 2
    assert f"FRIENDS 10 % {name} 0" in await organiser.see("/vouchers")


async def test_an_emptied_name_leaves_the_performance_in_its_chosen_series(organiser, nights):
    before = await series_of(organiser, nights[0])
    assert has_acted(await save(organiser, nights[0], series=""))
    assert await series_of(organiser, nights[0]) == before


async def test_leaving_a_series_with_vouchers_is_reported(organiser, nights):
    spring = await series_of(organiser, nights[2])
    await save(organiser, nights[0], series_id=spring[0])
    assert "The vouchers of the former series are no longer valid" in organiser.text
    assert await series_of(organiser, nights[0]) == spring
    await save(organiser, nights[0], series_id="")
    assert "vouchers of the former" not in organiser.text
    assert await series_of(organiser, nights[0]) == ("", "")
    await save(organiser, nights[1], series_id="new", series="Late nights")
    assert (await series_of(organiser, nights[1]))[1] == "Late nights"
    assert "This series has no performance" in await organiser.see("/vouchers")


async def test_a_name_and_a_choice_that_contradict_each_other_change_nothing(organiser, nights):
    before = [await series_of(organiser, each) for each in nights]
    for typed in (
        {"series": "spring"},
        {"series": "Autumn", "name": ""},
        {"series_id": "new"},
        {"series_id": "new", "series": ""},
        {"series_id": "", "series": "Winter"},
        {"series_id": before[2][0], "series": "Winter"},
        {"series_id": "999"},
    ):
        assert (await save(organiser, nights[0], **typed)).status_code == 422, typed
    assert [await series_of(organiser, each) for each in nights] == before


async def test_the_name_of_a_series_that_nothing_uses_is_free(organiser, nights):
    await save(organiser, nights[2], series_id="")
    assert has_acted(await save(organiser, nights[0], series="Spring"))


async def test_of_two_renames_the_second_is_a_conflict(organiser, nights):
    forms = [await form_of(organiser, each) for each in nights[:2]]
    acted = []

    async def rename(form, name):
        acted.append(has_acted(await form.send(series=name)))

    async with trio.open_nursery() as nursery:
        nursery.start_soon(rename, forms[0], "Autumn")
        nursery.start_soon(rename, forms[1], "Fall")
    assert sorted(acted) == [False, True]


async def test_a_stale_page_does_not_rename_the_series_that_somebody_else_has_chosen(organiser, nights):
    spring = await series_of(organiser, nights[2])
    stale = await form_of(organiser, nights[0])
    await save(organiser, nights[0], series_id=spring[0])
    assert (await stale.send(series="Autumn")).status_code == 409
    assert await series_of(organiser, nights[2]) == spring


async def test_a_script_without_the_choice_moves_the_performance_by_name(organiser, nights):
    await organiser.send(f"/performances/{nights[0]}", **details(series="Spring"))
    assert await series_of(organiser, nights[0]) == await series_of(organiser, nights[2])
    assert (await series_of(organiser, nights[1]))[1] == "Autum"
