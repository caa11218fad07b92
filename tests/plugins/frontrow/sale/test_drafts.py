"""A draft is an administrator's: no route and no page tells anybody else of it."""

import httpx
import pytest
import trio

from host.api import Page
from host.http.pages.rendering import Pages
from plugins import frontrow
from plugins.frontrow.hooks import WEB
from tests.plugins.frontrow.sale.drafts_kit import ADMIN, set_sale
from tests.plugins.frontrow.sale.drafts_kit import front_row as front_row
from tests.plugins.frontrow.small_venue import PLAN, hold, open_house
from tests.waiting import eventually

NAME = "Not announced yet"


def client_of(app, **headers):
    return httpx.AsyncClient(
        transport=httpx.ASGITransport(app=app), base_url="http://test", timeout=30, headers=headers
    )


@pytest.fixture
async def admin(front_row):
    async with client_of(front_row.router, **ADMIN) as opened:
        yield opened


@pytest.fixture
async def stranger(front_row):
    async with client_of(front_row.router) as opened:
        yield opened


async def test_no_route_tells_a_stranger_of_a_draft(admin, stranger):
    event_id, seats, area = await open_house(admin, name=NAME)
    await admin.put(f"/api/frontrow/events/{event_id}/queue", json={"opens_at": 0, "per_s": 100.0})
    await set_sale(admin, event_id, "draft")
    base = f"/api/frontrow/events/{event_id}"
    paths = [base, *(f"{base}/{part}" for part in ("seats", "map", "state", "changes", "queue", "queue/lottery"))]
    for path in paths:
        answer = await stranger.get(path)
        assert answer.status_code == 404, path
        assert NAME not in answer.text
    for answer in (
        await hold(stranger, event_id, seats[0]),
        await hold(stranger, event_id, area=area, quantity=1),
        await stranger.post(f"{base}/best-available", json={"tier": "gold", "count": 1}),
        await stranger.post(f"{base}/queue", json={"buyer": "ann"}),
    ):
        assert answer.status_code == 404
    events = (await stranger.get("/api/frontrow/events")).json()["events"]
    assert event_id not in [event["id"] for event in events]


async def test_plan_of_a_venue_is_public_once_an_event_there_is(admin, stranger):
    event_id, _, _ = await open_house(admin, name=NAME)
    venue = (await admin.get("/api/frontrow/venues")).json()["venues"][-1]
    assert (await stranger.get(f"/api/frontrow/venues/{venue['id']}")).json()["name"] == NAME
    await set_sale(admin, event_id, "draft")
    assert (await stranger.get("/api/frontrow/venues")).json()["venues"] == []
    assert (await stranger.get(f"/api/frontrow/venues/{venue['id']}")).status_code == 404
    assert (await admin.get(f"/api/frontrow/venues/{venue['id']}")).json()["tiers"] == PLAN["tiers"]


async def test_administrator_sees_a_draft_and_everybody_once_it_is_announced(admin, stranger):
    event_id, _, _ = await open_house(admin, name=NAME)
    await set_sale(admin, event_id, "draft")
    base = f"/api/frontrow/events/{event_id}"
    assert (await admin.get(base)).json()["state"] == "draft"
    assert (await admin.get(f"{base}/map")).headers["cache-control"] == "no-store"
    assert event_id in [event["id"] for event in (await admin.get("/api/frontrow/events")).json()["events"]]
    await set_sale(admin, event_id, "open")
    assert (await stranger.get(f"{base}/map")).json()["name"] == NAME


async def test_pages_tell_an_administrator_of_a_draft_and_no_stranger(front_row, admin, nursery):
    event_id, _, _ = await open_house(admin, name=NAME)
    await set_sale(admin, event_id, "draft")
    plugin = frontrow.quartet_setup(front_row.ctx)
    await nursery.start(plugin.serve)
    routes = frontrow.quartet_routes(front_row.ctx, plugin)
    apps = Pages(WEB.parent, lambda: {"pages": [], "plugins": []}).apps(
        route for route in routes if isinstance(route, Page)
    )
    for path, status in (("/frontrow", 200), (f"/frontrow/events/{event_id}", 404)):
        app = apps[path.rsplit("/", 1)[0] if path.count("/") > 1 else path]
        async with client_of(app, accept="application/json") as visitor:
            theirs, ours = await visitor.get(path), await visitor.get(path, headers=ADMIN)
        assert (theirs.status_code, ours.status_code) == (status, 200)
        assert NAME not in theirs.text
        assert NAME in ours.text


async def test_watcher_of_a_map_is_let_go_when_the_event_becomes_a_draft(front_row, admin, stranger):
    event_id, _, _ = await open_house(admin, name=NAME)

    async def is_watched():
        await trio.lowlevel.checkpoint()
        return front_row.sale.maps.watchers

    with trio.fail_after(20):
        async with trio.open_nursery() as nursery:
            # The stream ends by itself, or this would wait for ever.
            nursery.start_soon(stranger.get, f"/api/frontrow/events/{event_id}/changes")
            await eventually(is_watched)
            await set_sale(admin, event_id, "draft")
    assert front_row.sale.maps.watchers == 0
