"""The whole site below a path of nginx: every page of the tour works there, and asks for nothing outside of it."""

import re
import subprocess
import time
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from urllib.parse import urlsplit

import httpx
import pytest
from playwright.sync_api import Browser, BrowserContext, Page, expect

from host.testing import host_process
from host.testing_servers import fresh_database
from tests.admin import sign_in_browser
from tests.browser.conftest import TIMEOUT_MS, Visit, watch
from tests.browser.tour import ADMIN_TOKEN, STOPS, Stop, ready
from tests.host.http.server.proxies_kit import nginx_conf
from tests.host.site.articles import PUBLISHED
from tests.needs import needed
from tests.ports import free_port

pytestmark = pytest.mark.browser

PREFIX = "/quartet"
START_TIMEOUT_S = 30


@dataclass(frozen=True)
class Site:
    """A host, and where nginx serves it: `below`, with the prefix."""

    direct: str
    below: str


@pytest.fixture(scope="module")
def site(postgres_server_url: str, redis_server_url: str, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    needed("nginx", "apt install nginx-light")
    folder = tmp_path_factory.mktemp("site")
    (folder / "token").write_text(ADMIN_TOKEN)
    sets = (
        f'server.path_prefix="{PREFIX}"',
        'server.trusted_proxies=["127.0.0.1"]',
        f'admin.token={{ file = "{folder}/token" }}',
        "plugins.liveboard.crash_interval=1ms",
    )
    with (
        fresh_database(postgres_server_url) as postgres_url,
        host_process(postgres_url=postgres_url, redis_url=redis_server_url, data_dir=folder, sets=sets) as host,
    ):
        port = free_port()
        with subprocess.Popen(below(nginx_conf(folder, port, urlsplit(host.url).netloc), folder, port)) as nginx:
            try:
                wait_for(f"http://localhost:{port}{PREFIX}/livez")
                yield Site(host.url, f"http://localhost:{port}{PREFIX}")
            finally:
                nginx.terminate()


def below(command: list[str], folder: Path, port: int) -> list[str]:
    """The documented configuration with the prefix, and without TLS: no service worker takes the test certificate."""
    path = folder / "nginx.conf"
    text = path.read_text()
    assert "location / {" in text
    text = text.replace("location / {", f"location {PREFIX}/ {{").replace(
        f"127.0.0.1:{port} ssl http2", f"127.0.0.1:{port}"
    )
    path.write_text(re.sub(r"\n *ssl_certificate[^\n]*", "", text))
    return command


def wait_for(url: str) -> None:
    patience_s = time.monotonic() + START_TIMEOUT_S
    while True:
        try:
            httpx.get(url).raise_for_status()
            return
        except httpx.HTTPError:
            assert time.monotonic() < patience_s, f"{url} does not answer"
            time.sleep(0.05)


@pytest.fixture
def context(browser: Browser) -> Iterator[BrowserContext]:
    context = browser.new_context(viewport={"width": 1280, "height": 800}, reduced_motion="reduce")
    context.set_default_timeout(TIMEOUT_MS)
    sign_in_browser(context, "http://127.0.0.1", ADMIN_TOKEN)
    yield context
    context.close()


def visit_to(context: BrowserContext, url: str) -> Visit:
    visit = Visit(context.new_page())
    watch(visit)
    visit.page.goto(url)
    return visit


def assert_below(visit: Visit, site: Site) -> None:
    """Nothing that the page asked for is outside, and no link leads there."""
    asked = [request.url for request in visit.requests if not request.url.startswith(("data:", "blob:"))]
    links: list[str] = visit.page.evaluate("[...document.links].map((link) => link.href)")
    own = [url for url in asked + links if urlsplit(url).netloc == urlsplit(site.below).netloc]
    assert len(own) > len(links) / 2
    assert [url for url in own if not url.startswith(f"{site.below}/")] == []


@pytest.mark.parametrize("stop", STOPS, ids=lambda stop: stop.name)
@pytest.mark.long
def test_each_page_works_below_a_path(context: BrowserContext, site: Site, stop: Stop) -> None:
    visit = visit_to(context, site.below + stop.at(site.direct).removeprefix(PREFIX))
    ready(visit.page)
    stop.use(visit.page)
    assert_below(visit, site)
    allowed = [f"the server responded with a status of {status}" for status in stop.refusals]
    assert [fault for fault in visit.faults if not any(part in fault for part in allowed)] == []


@pytest.mark.parametrize("slug", [each.article.slug for each in PUBLISHED if each.plugin])
def test_each_figure_runs_below_a_path(context: BrowserContext, site: Site, slug: str) -> None:
    visit = visit_to(context, f"{site.below}/writing/{slug}")
    figures = visit.page.locator(".interactive").all()
    assert figures
    for figure in figures:
        figure.scroll_into_view_if_needed()
        expect(figure).to_have_attribute("data-is", "ready")
        if figure.locator(".controls [type=range]").count():
            figure.get_by_role("slider").press("Home")
        else:
            figure.get_by_role("button", disabled=False).first.click()
        expect(figure.locator("[data-source]")).to_have_text("Live run")
    assert_below(visit, site)
    assert visit.faults == []


def test_what_a_page_shows_to_copy_has_the_whole_address(context: BrowserContext, site: Site) -> None:
    page: Page = visit_to(context, f"{site.below}/frontrow").page
    expect(page.locator("#curl pre")).to_contain_text(f"curl -X POST {site.below}/api/frontrow/stampede")
    page.goto(f"{site.below}/gateway")
    expect(page.locator("[data-base]")).to_have_text(f"{site.below}/v1")
