"""With `demo = false` FrontRow only sells tickets."""

import re
from html import unescape

import httpx
import psycopg

from host.testing import running_host
from tests.admin import TOKEN
from tests.plugins.frontrow.office.app.visitor import OFFICE, PASSWORD, Visitor
from tests.plugins.frontrow.shop import Shop
from tests.plugins.frontrow.small_venue import open_house
from tests.plugins.frontrow.tickets.kit import buy

API = "/api/frontrow"


async def test_host_without_the_demo_has_no_samples_no_proofs_and_no_buttons(postgres_url, redis_url, tmp_path):
    servers = {"postgres_url": postgres_url, "redis_url": redis_url, "data_dir": tmp_path}
    async with running_host({"frontrow": {"demo": False}}, **servers) as host:
        http = host.http
        for path in ("stampede", "chaos", "comparisons", "figures/sale"):
            answer = await http.post(f"{API}/{path}", json={})
            assert (answer.status_code, "plugins.frontrow.demo" in answer.text) == (404, True), path
        for path in (f"{API}/runs", f"{API}/faults", f"{API}/chaos", "/frontrow/runs/abc"):
            assert (await http.get(path)).status_code == 404, path
        assert (await http.get(f"{API}/events")).json()["events"] == []
        for path in ("/frontrow", "/frontrow/programme"):
            page = await http.get(path)
            assert page.status_code == 200
            assert not [word for word in ("Opening night", "stampede", "data-fault") if word in page.text], path
        assert f"{API}/stampede" not in (await http.get("/openapi.json")).text
        (card,) = (await http.get("/-/overview.json")).json()["cards"]
        assert not card["proof_url"]
        assert (await http.get("/", headers={"accept": "text/html"})).headers["location"] == "/frontrow/programme"

        # A site that had the demo before keeps its samples. Staff must still find one with a real sale.
        shop = Shop(None, http, *await open_house(http))
        await buy(shop, 0, name="Ann")
        unsold, *_ = await open_house(http, name="Unsold")
        await buy(Shop(None, http, *await open_house(http, name="Real")), 0, name="Bob")
        with psycopg.connect(postgres_url) as connection:
            connection.execute(
                "UPDATE frontrow.events SET sample = 'theatre' WHERE id IN (%s, %s)", [shop.event_id, unsold]
            )
        pages = await walk(host.url)
        assert {f"{OFFICE}/setup", f"{OFFICE}/performances/new", "/frontrow/orders/ID", "/frontrow/events/ID"} < {
            *pages
        }
        words = re.compile(r".{0,40}(?:sample|\bdemo|Opening night).{0,40}", re.IGNORECASE)
        assert {path: found for path, text in pages.items() if (found := words.findall(text))} == {}
        for path in (f"{OFFICE}/", "/frontrow/door"):
            assert ("Gala" in pages[path], "Unsold" in pages[path]) == (True, False), path


async def walk(url):
    """The text of each kind of page that an organiser reaches by links."""
    organiser, pages = Visitor(httpx.AsyncHTTPTransport()), {}
    organiser.http.base_url = url
    async with organiser.http:
        await organiser.see("/")
        await organiser.send("/first-account", name="Ada", password=PASSWORD, token=TOKEN)
        links = [f"{OFFICE}/", "/frontrow", "/frontrow/programme", "/frontrow/door", "/frontrow/lost-tickets"]
        while links:
            link = links.pop(0)
            kind = re.sub(r"(?<=/)[\da-f-]+(?=/|$)|(?<==)[^&]*", "ID", re.sub(r".lang=\w+", "", link))
            if kind not in pages and "." not in kind and not re.search("lang=(?!en)", link):
                organiser.page = (await organiser.http.get(link)).raise_for_status()
                pages[kind] = organiser.text
                links += map(unescape, re.findall(r'<a [^>]*href="(/frontrow[^"#]*)', organiser.page.text))
    return pages
