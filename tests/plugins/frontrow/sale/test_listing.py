"""The public programme, and what a crowd of visitors costs the database."""

import json
from dataclasses import replace
from datetime import UTC, datetime

import trio

from plugins.frontrow.core.sale_invariants import COUNT_ALL
from plugins.frontrow.sale.listing import upcoming
from plugins.frontrow.sale.venue_plan import VenuePlan
from tests.plugins.frontrow.shop import opened
from tests.plugins.frontrow.small_venue import PLAN, open_house


async def test_programme_is_by_date_without_drafts_and_archive(front_row):
    shop, office, ids = await opened(front_row), front_row.office, {}
    for name, year in {"Late": 2093, "Early": 2091, "Past": 2020, "Draft": 2092, "Archived": 2092}.items():
        ids[name], _, _ = await open_house(shop.client, name=name)
        found = await front_row.sale.performances.find(ids[name])
        await office.programme.correct(replace(found, starts_at=datetime(year, 1, 1, tzinfo=UTC), series="Ring"), "ada")
    await office.operators.set_sale(ids["Draft"], "draft", "ada")
    await office.programme.archive(ids["Archived"], "ada", is_archived=True)

    async def names(**which):
        listed, has_more = await upcoming(front_row.ctx.postgres, **which)
        return [each.performance.name for each in listed], has_more

    series_id = (await front_row.sale.performances.find(ids["Late"])).series_id
    assert await names(series_id=series_id) == (["Early", "Late"], False)
    assert await names(limit=1, page=1) == (["Late"], True)


async def test_thousand_visitors_share_a_few_reads_and_none_is_stale(front_row):
    shop, events = await opened(front_row), front_row.sale.page_data.events
    async with trio.open_nursery() as nursery:
        for _ in range(1000):
            nursery.start_soon(events.ask, shop.event_id)
    assert events.statements < 10
    before = await events.ask(shop.event_id)
    await shop.pay(await shop.order(0))
    assert (await events.ask(shop.event_id)).places_free == before.places_free - 1


async def test_changed_seat_plan_does_not_fail_the_audit_of_earlier_events(front_row):
    await opened(front_row)
    venues = front_row.sale.venues
    (section,) = PLAN["sections"]
    smaller = VenuePlan.model_validate_json(json.dumps(PLAN | {"sections": [section | {"rows": section["rows"][:1]}]}))
    assert await venues.change_plan(await venues.venue_named("Gala"), 0, smaller)
    assert set(await front_row.ctx.postgres.fetch_one(COUNT_ALL)) == {0}
