"""The buyers' pages have the organiser's name, logo, colour and legal texts."""

import re
from io import BytesIO
from pathlib import Path
from types import SimpleNamespace

import httpx
import pytest
from PIL import Image

from host.api import ServiceUnavailable
from host.http.dispatcher import Dispatcher
from host.http.pages.rendering import Pages
from plugins import frontrow
from plugins.frontrow.sale.shop import read_brand
from tests.plugins.frontrow.office.app.kit import details

WEB = Path(__file__).parents[5] / "web"
TEXTS = {"terms": "# Refunds\nNone, <b>ever</b>.\n\nSecond.", "privacy": "We keep your name.", "imprint": "Odéon SA"}


def logo():
    file = BytesIO()
    Image.new("P", (2000, 500), 3).save(file, "PNG")
    return {"logo": ("logo.png", file.getvalue())}


@pytest.fixture
async def buyer(front_row):
    """A browser at the pages, as the host serves them."""
    plugin = SimpleNamespace(router=front_row.router, settings=front_row.ctx.config, front_row=front_row)
    dispatcher = Dispatcher(pages=Pages(WEB))
    dispatcher.mount("frontrow", list(frontrow.quartet_routes(front_row.ctx, plugin)))
    transport = httpx.ASGITransport(app=dispatcher)
    async with httpx.AsyncClient(transport=transport, base_url="http://localhost") as client:
        client.headers["accept"] = "text/html"
        yield client


async def test_every_page_for_buyers_is_the_organisers(organiser, shop, buyer):
    order = await shop.order(0)
    await organiser.send("/shop", logo(), name="Odéon & Co", colour="#FFEE00", **TEXTS)
    statuses = {
        "/frontrow/programme": 200,
        f"/frontrow/events/{shop.event_id}": 200,
        f"/frontrow/orders/{order['id']}": 200,
        "/frontrow/shop/imprint": 200,
        "/frontrow/shop/name": 404,
        "/frontrow/events/999": 404,
        "/frontrow/events/1/more": 404,
        "/frontrow/orders/none": 404,
        f"{order['url']}/tickets.pdf": 404,
    }
    for path, status in statuses.items():
        page = await buyer.get(path)
        assert (page.status_code, " · Odéon &amp; Co</title>" in page.text) == (status, True), path
        links = set(re.findall(r'<a [^>]*href="(/[^"?]*)', page.text))
        assert {f"/frontrow/shop/{name}" for name in TEXTS} <= links, path
        assert all(link.startswith(("/frontrow/", "/api/frontrow/")) for link in links), path
    files = [await buyer.get(url) for url in re.findall(r'"(/api/frontrow/shop/[^"]*)"', page.text)]
    icon, colours, picture = files
    assert [Image.open(BytesIO(each.content)).size for each in (icon, picture)] == [(64, 64), (600, 150)]
    assert re.search(r"--voice-ink: light-dark\(#[67]\w+, #ffee00\)", colours.text)
    assert all("immutable" in each.headers["cache-control"] for each in files)
    assert "By ordering, you accept" in (await buyer.get(f"/frontrow/events/{shop.event_id}")).text
    terms = (await buyer.get("/frontrow/shop/terms")).text
    assert 'Refunds</h2><p dir="auto">None, &lt;b&gt;ever&lt;/b&gt;.</p><p dir="auto">Second.</p>' in terms
    assert (await read_brand(shop.front_row.ctx.postgres)).logo == picture.content


async def test_shop_has_the_organisers_name_also_while_the_database_is_away(organiser, shop, buyer, monkeypatch):
    await organiser.send("/settings", name="Théâtre Royal")
    await organiser.send(f"/performances/{shop.event_id}", **details(starts_at="2031-01-15T20:00"))
    await organiser.send(f"/performances/{shop.event_id}/sale", state="closed")
    page = (await buyer.get("/frontrow/programme")).text
    assert "The online sale has ended." in page
    assert "icon.svg?colour=&amp;letter=T" in page

    async def fail(*arguments):
        raise ServiceUnavailable("Postgres does not answer")

    monkeypatch.setattr(shop.front_row.sale.page_data, "_postgres", SimpleNamespace(fetch_one=fail, fetch_all=fail))
    page = await buyer.get("/frontrow/programme?lang=de")
    assert (page.status_code, "Théâtre Royal" in page.text, "Erneut versuchen" in page.text) == (503, True, True)


async def test_wrong_colour_or_logo_saves_nothing_and_a_logo_can_be_removed(organiser, buyer):
    text = await organiser.send("/shop", {"logo": ("a.svg", b"<svg/>")}, name="Odéon", colour="red;}")
    assert "A colour, such as" in text
    assert "JPEG, PNG or WebP file" in text
    assert "Odéon" not in (await buyer.get("/frontrow/programme")).text
    await organiser.send("/shop", logo())
    await organiser.send("/shop", name="Odéon")
    assert (await buyer.get("/api/frontrow/shop/logo.png")).status_code == 200
    await organiser.send("/shop", no_logo="yes")
    assert (await buyer.get("/api/frontrow/shop/logo.png")).status_code == 404
