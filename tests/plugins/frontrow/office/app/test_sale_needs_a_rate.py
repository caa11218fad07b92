"""No path sells a price whose tax rate nobody has chosen."""

import pytest

from plugins.frontrow.sale.samples import sample_venue
from tests.plugins.frontrow.office.app.kit import FORGET_RATES, sell
from tests.plugins.frontrow.shop import ORDERS, Shop
from tests.plugins.frontrow.small_venue import PLAN

API = "/api/frontrow"


async def create(shop, **fields):
    venue = (await shop.client.post(f"{API}/venues", json=PLAN)).json()
    return await shop.client.post(f"{API}/events", json={"name": "Gala", "venue_id": venue["id"], **fields})


async def state_of(shop, event_id):
    return (await shop.client.get(f"{API}/events/{event_id}")).json()["state"]


async def test_the_api_opens_no_new_sale_without_a_rate(shop):
    refused = await create(shop)
    assert (refused.status_code, refused.json()["type"]) == (409, "no-tax-rate")
    assert "/-/manual/operating/upgrades#frontrow" in refused.json()["detail"]


@pytest.mark.parametrize("rate", [0, 5.5, 19, 7.125])
async def test_the_rate_of_a_new_sale_applies_to_all_its_categories(shop, rate):
    event_id = (await create(shop, tax_rate=rate)).json()["id"]
    tiers = await shop.front_row.office.prices.tiers(event_id)
    assert {(float(tier.tax_rate), tier.has_tax_rate) for tier in tiers} == {(rate, True)}


@pytest.mark.parametrize("state", ["open", "paused", "closed"])
async def test_a_draft_without_a_rate_stays_a_draft(shop, organiser, state):
    event_id = (await create(shop, state="draft")).json()["id"]
    refused = await shop.client.put(f"{API}/events/{event_id}/sale", json={"state": state})
    assert (refused.status_code, refused.json()["type"]) == (409, "no-tax-rate")
    await organiser.send(f"/performances/{event_id}/sale", state=state)
    assert organiser.page.status_code in (409, 422)
    assert await state_of(shop, event_id) == "draft"


async def test_a_script_gives_no_price_to_a_category_without_a_rate(shop, organiser):
    await shop.front_row.ctx.postgres.execute(f"{FORGET_RATES}, price = 0 WHERE code = 'floor'")
    fields = {"name-floor": "Floor", "price-floor": "10", "tax-floor": ""}
    assert "without a tax rate" in await organiser.send(f"/performances/{shop.event_id}/prices", **fields)


async def test_a_stored_sale_without_a_rate_takes_no_order_and_the_office_says_so(shop, organiser):
    await shop.front_row.ctx.postgres.execute(FORGET_RATES)
    body = {"token": await shop.hold(0), "buyer": "ann"}
    assert (await shop.client.post(ORDERS, json=body)).json()["type"] == "no-tax-rate"
    await sell(organiser, shop, 1)
    assert "no tax rate yet" in organiser.text
    assert "A published performance has no tax rate" in await organiser.see("/")
    await shop.front_row.ctx.postgres.execute("UPDATE frontrow.tiers SET has_tax_rate = true")
    assert (await shop.client.post(ORDERS, json=body)).status_code == 201


async def test_a_sample_takes_rehearsals_but_no_real_money(shop, organiser):
    venues = shop.front_row.sale.venues
    venue_id, plan, _ = await sample_venue(venues, "theatre")
    event_id = await venues.create_event(venue_id, plan, "Show", state="open", sample="theatre")
    sample = Shop(shop.front_row, shop.client, event_id, (await venues.require(event_id)).seat_ids, 0)
    await sell(organiser, sample, 0)
    assert "no tax rate yet" in organiser.text
    assert await sell(organiser, sample, 0, rehearsal="1") == await sample.owner(0)
    assert (await sample.order(1))["is_rehearsal"]
