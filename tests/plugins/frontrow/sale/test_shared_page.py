"""All visitors of an event get one rendering of its page, and never a stale one."""

from dataclasses import replace
from datetime import UTC, datetime, timedelta
from types import SimpleNamespace

import httpx
import pytest
import trio

from host.http.dispatcher import Dispatcher
from host.http.pages.rendering import Pages
from plugins import frontrow
from plugins.frontrow import pages
from plugins.frontrow.hooks import WEB
from plugins.frontrow.office.desk import DeskSale
from plugins.frontrow.sale import drafts, live_seats
from tests.plugins.frontrow.sale.drafts_kit import ADMIN, front_row, set_sale  # noqa: F401
from tests.plugins.frontrow.shop import opened


@pytest.fixture
async def shop(front_row):  # noqa: F811
    shop = await opened(front_row, ADMIN)
    yield shop
    await shop.client.aclose()


@pytest.fixture
async def see(shop):
    """Asks for the event's page as a visitor."""
    parts = shop.front_row
    plugin = SimpleNamespace(router=parts.router, settings=parts.ctx.config, front_row=parts)
    dispatcher = Dispatcher(pages=Pages(WEB.parent))
    dispatcher.mount("frontrow", list(frontrow.quartet_routes(parts.ctx, plugin)))
    async with httpx.AsyncClient(transport=httpx.ASGITransport(app=dispatcher), base_url="http://localhost") as client:
        yield lambda query="", **headers: client.get(f"/frontrow/events/{shop.event_id}{query}", headers=headers)


async def test_unchanged_page_is_built_once_and_answers_its_etag_with_304(see, monkeypatch):
    built, build = [], pages.performance_document
    monkeypatch.setattr(pages, "performance_document", lambda *given: built.append(given) or build(*given))
    first, second = await see(), await see()
    again = await see(**{"if-none-match": first.headers["etag"]})
    assert (first.text, again.status_code, len(built)) == (second.text, 304, 1)
    assert first.headers["cache-control"] == "no-cache"


async def test_page_says_that_prices_include_tax_and_when_all_is_sold(see, shop):
    page = (await see()).text
    assert ("Prices include tax" in page, "Sold out" in page) == (True, False)
    for places in ({"seats": tuple(shop.seats)}, {"area": shop.area, "quantity": 5}):
        await shop.front_row.office.desk.sell(DeskSale(shop.event_id, "cash", **places), "Ada")
    page = (await see()).text
    assert (">On sale<" in page, ">Sold out<" in page) == (False, True)


async def test_each_visitor_gets_the_page_in_its_own_language(see):
    wishes = {
        "de": ("", {"accept-language": "de"}),
        "fr": ("", {"accept-language": "de", "cookie": "frontrow_language=fr"}),
        "es": ("?lang=es", {"accept-language": "de", "cookie": "frontrow_language=fr"}),
        "en": ("", {}),
    }
    for language, (query, headers) in [*wishes.items()] * 2:
        assert f'<html lang="{language}">' in (await see(query, **headers)).text


@pytest.mark.parametrize(
    "change",
    [
        "UPDATE frontrow.shop SET name = 'Odeon'",
        "UPDATE frontrow.events SET state = 'paused'",
        "UPDATE frontrow.seats SET is_blocked = true",
    ],
)
async def test_change_by_another_host_shows_in_the_next_answer(shop, see, change):
    before = await see()
    await shop.front_row.ctx.postgres.execute(change)
    after = await see(**{"if-none-match": before.headers["etag"]})
    assert (after.status_code, after.text != before.text) == (200, True)


@pytest.mark.parametrize(
    "change",
    [
        {"name": "Matinee"},
        {"currency": "JPY"},
        {"places_per_buyer_max": 3},
        {"tiers": (("gold", "Gold", 1),)},
        {"reductions": {"gold": {"Pupils": 1}}},
        {"areas": ()},
        {"is_sample": True},
    ],
    ids=lambda change: next(iter(change)),
)
async def test_corrected_seat_map_shows_in_the_next_answer(shop, see, change):
    before, seat_maps = await see(), shop.front_row.sale.venues._seat_maps
    seat_maps[shop.event_id] = replace(seat_maps[shop.event_id], **change)
    assert (await see()).text != before.text


async def test_start_of_the_sale_shows_without_a_change_in_the_database(shop, see, monkeypatch):
    await shop.front_row.ctx.postgres.execute("UPDATE frontrow.events SET sale_starts_at = now() + interval '1 hour'")
    assert 'data-state="scheduled"' in (await see(**ADMIN)).text
    monkeypatch.setattr(pages, "datetime", SimpleNamespace(now=lambda zone: datetime.now(UTC) + timedelta(hours=2)))
    assert 'data-state="open"' in (await see(**ADMIN)).text


async def test_page_sends_a_visitor_to_the_box_office_while_an_administrator_rehearses(see):
    for _ in range(2):
        theirs, ours = (await see()).text, (await see(**ADMIN)).text
        assert ("sold at the box office" in theirs, "Rehearsal" in theirs) == (True, False)
        assert ("sold at the box office" in ours, "Rehearsal" in ours) == (False, True)


async def test_rendered_page_of_a_draft_stays_the_administrators(shop, see):
    await set_sale(shop.client, shop.event_id, "draft")
    ours = await see(**ADMIN)
    theirs = await see(**{"if-none-match": ours.headers["etag"]})
    assert (ours.status_code, theirs.status_code) == (200, 404)


async def test_crowd_shares_one_read_of_the_draft_state_and_one_of_the_seats(shop, monkeypatch):
    sale, postgres = shop.front_row.sale, shop.front_row.ctx.postgres
    asked, fetch_one = [], postgres.fetch_one
    monkeypatch.setattr(postgres, "fetch_one", lambda sql, *more: asked.append(sql) or fetch_one(sql, *more))
    monkeypatch.setattr(drafts, "KNOWN_S", 600)
    sale.drafts.forget(shop.event_id)
    async with trio.open_nursery() as nursery:
        for _ in range(100):
            nursery.start_soon(sale.drafts.is_draft, shop.event_id)
            nursery.start_soon(lambda: sale.live_seats.get(shop.event_id, age_max_s=600))
    assert (asked.count(drafts._IS_DRAFT), asked.count(live_seats._STATES)) == (1, 1)


async def test_draft_state_that_was_read_before_a_change_is_not_kept(shop, monkeypatch):
    sale, postgres = shop.front_row.sale, shop.front_row.ctx.postgres
    fetch_value = postgres.fetch_value

    async def read_and_then_change(sql, *more):
        found = await fetch_value(sql, *more)
        if sql == drafts._IS_DRAFT:
            await postgres.execute("UPDATE frontrow.events SET state = 'draft'")
            sale.drafts.forget(shop.event_id)
        return found

    sale.drafts.forget(shop.event_id)
    monkeypatch.setattr(postgres, "fetch_value", read_and_then_change)
    assert [await sale.drafts.is_draft(shop.event_id) for _ in range(2)] == [False, True]
