"""No page of the office starts to sell a price whose tax rate is undecided."""

from tests.plugins.frontrow.office.app.forms_kit import form_here, has_acted, open_form
from tests.plugins.frontrow.office.app.kit import FORGET_RATES, details, make

REFUSED = "would be sold without a tax rate"


async def state_of(front_row, path):
    return await front_row.ctx.postgres.fetch_value(
        "SELECT state FROM frontrow.sales WHERE event_id = %s", [int(path.rpartition("/")[2])]
    )


async def test_every_button_that_starts_a_sale_needs_the_rate(organiser, front_row):
    path = f"/performances/{await make(organiser)}"
    for before in ("draft", "paused", "closed"):
        await front_row.ctx.postgres.execute("UPDATE frontrow.events SET state = %s", [before])
        form = await open_form(organiser, path, "[name=tax]")
        assert (await form.send(state="open")).status_code == 422
        assert await state_of(front_row, path) == before
    assert has_acted(await form_here(organiser, "[name=tax]").send(state="open", tax="0"))
    await form.send(state="open", tax="19")
    assert "changed “Included tax, %” to “0”" in organiser.text
    for state in ("paused", "open"):
        assert has_acted(await (await open_form(organiser, path, "[name=state]")).send(state=state))


async def test_a_sale_does_not_come_back_through_its_times_or_the_archive(organiser, front_row):
    path = f"/performances/{await make(organiser)}"
    await organiser.send(f"{path}/sale", state="open", tax="0")
    await front_row.ctx.postgres.execute(FORGET_RATES)
    assert await state_of(front_row, path) == "open"
    assert has_acted(await form_here(organiser, "[name=starts_at]").send(text="It is on sale already."))
    for name, time in (("sale_ends_at", "2020-01-01T10:00"), ("sale_starts_at", "2030-01-01T10:00")):
        await front_row.ctx.postgres.execute("UPDATE frontrow.tiers SET has_tax_rate = true")
        await organiser.send(path, **details(**{name: time}))
        await front_row.ctx.postgres.execute(FORGET_RATES)
        await form_here(organiser, "[name=starts_at]").send(**{name: ""})
        assert f"Gold, Tin, Floor {REFUSED}" in organiser.text
        assert (await open_form(organiser, path, "[name=starts_at]")).value(name) == time
    assert has_acted(await form_here(organiser, "[name=archived]").send())
    await form_here(organiser, "[name=archived]").send()
    assert REFUSED in organiser.text
    assert await state_of(front_row, path) == "closed"


async def test_a_free_category_gets_no_price_on_sale_without_a_rate(organiser, front_row):
    path = f"/performances/{await make(organiser)}"
    await (await open_form(organiser, f"{path}/prices", "[name=price-tin]")).send(**{"price-tin": "0"})
    await (await open_form(organiser, path, "[name=tax]")).send(state="open", tax="7")
    assert has_acted(await form_here(organiser, "[name=sure]").send(sure="yes"))
    assert await state_of(front_row, path) == "open"
    await (await open_form(organiser, f"{path}/prices", "[name=price-tin]")).send(**{"price-tin": "12"})
    assert f"Tin {REFUSED}" in organiser.text
    typed = form_here(organiser, "[name=price-tin]")
    assert not has_acted(await typed.send(**{"tax-tin": "7", "tax-gold": ""}))
    assert not has_acted(await form_here(organiser, "[name=price]").send(name="Box", price="80", tax=""))
    assert has_acted(await typed.send(**{"tax-tin": "7"}))
    assert form_here(organiser, "[name=price-tin]").value("price-tin") == "12.00"


async def test_a_sample_on_sale_is_taken_over_only_with_its_rates(organiser, shop):
    await shop.front_row.ctx.postgres.execute(FORGET_RATES)
    await shop.value("UPDATE frontrow.events SET sample = 'theatre' WHERE id = %s RETURNING id", shop.event_id)
    path = f"/performances/{shop.event_id}"
    for page, selector, typed in (
        (path, "[name=starts_at]", {"name": "Our gala"}),
        (f"{path}/prices", "[name=price-gold]", {"price-gold": "60"}),
        (f"{path}/prices", "[name=price]", {"name": "Box", "price": "80", "tax": "7"}),
        (f"{path}/prices", "[name=rows]", {"tier": "tin"}),
        (f"{path}/prices", "[name=reduction]", {"reduction": "Child", "reduced-gold": "20"}),
    ):
        await (await open_form(organiser, page, selector)).send(**typed)
        assert REFUSED in organiser.text, selector
    assert await shop.value("SELECT is_sample FROM frontrow.events WHERE id = %s", shop.event_id)
    rates = {f"tax-{code}": "7" for code in ("gold", "tin", "floor")}
    assert has_acted(await form_here(organiser, "[name=price-gold]").send(**rates))
