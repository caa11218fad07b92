"""FrontRow's pages on a public site, for a visitor whose browser blocks cookies and site data."""

import uuid
from collections.abc import Iterator

import httpx
import pytest
from playwright.sync_api import Browser, Page, expect

from host.testing import host_process
from plugins.frontrow.core.demo_ids import as_demo
from tests.browser.conftest import TIMEOUT_MS
from tests.browser.frontrow_kit import ready, said
from tests.browser.tour import THEATRE, event

pytestmark = pytest.mark.browser

TOKEN = "the-token-of-this-test-0123456789abcdef"
# Chromium's headless shell ignores the preference that does this.
BLOCK_STORAGE = """for (const name of ["localStorage", "sessionStorage"]) {
  Object.defineProperty(window, name, { get() { throw new DOMException("Access is denied.", "SecurityError"); } });
}"""


@pytest.fixture(scope="module")
def host_url(
    module_postgres_url: str, redis_server_url: str, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[str]:
    token = tmp_path_factory.mktemp("secret") / "token"
    token.write_text(TOKEN)
    sets = ('server.trusted_proxies=["127.0.0.1"]', f'admin.token={{file="{token}"}}')
    servers = {"postgres_url": module_postgres_url, "redis_url": redis_server_url}
    with host_process({"frontrow": {}}, data_dir=tmp_path_factory.mktemp("host"), sets=sets, **servers) as host:
        yield host.url


@pytest.fixture(scope="module")
def page(browser: Browser, host_url: str) -> Iterator[Page]:
    context = browser.new_context(base_url=host_url, reduced_motion="reduce")
    context.add_init_script(BLOCK_STORAGE)
    context.set_default_timeout(TIMEOUT_MS)
    errors = []
    context.on("weberror", lambda error: errors.append(error.error))
    yield context.new_page()
    context.close()
    assert errors == []


def test_visitor_buys_tickets_and_the_focus_follows(page: Page, host_url: str) -> None:
    page.goto(f"/frontrow/events/{event(host_url, THEATRE)['id']}")
    ready(page)
    expect(page.get_by_text("Your browser blocks site data")).to_be_visible()
    page.locator("#best button").press("Enter")
    expect(page.locator("#pay-now")).to_be_focused()
    page.get_by_label("Your name").fill("Ada")
    page.get_by_label("Your e-mail address").fill("ada@example.org")
    page.locator("#pay-now").press("Enter")
    expect(said(page)).to_contain_text("Paid and confirmed")
    page.keyboard.press("Enter")
    expect(page.locator(".ticket").first).to_contain_text("Ada")


def test_link_to_a_deleted_demo_order_says_why_it_is_gone(page: Page) -> None:
    page.goto(f"/frontrow/orders/{as_demo(str(uuid.uuid4()))}")
    expect(page.locator(".lead")).to_contain_text("deleted after 30 minutes")
    page.goto(f"/frontrow/orders/{uuid.uuid4()}")
    expect(page.locator(".lead")).to_contain_text("confirmation e-mail")


def test_demo_page_starts_with_the_recorded_comparison_and_offers_no_staff_page(page: Page, host_url: str) -> None:
    tiny = {"buyers": 1, "seats": 1, "party": 1, "spread_ms": 0}
    started = httpx.post(f"{host_url}/api/frontrow/comparisons", json=tiny, timeout=60).raise_for_status()
    httpx.get(f"{host_url}{started.headers['location']}/events", timeout=60)
    page.goto("/frontrow")
    expect(page.locator("#compared")).to_contain_text("Recorded run")
    expect(page.locator("#strategies tbody tr").first).to_contain_text("Sells seats twice")
    expect(page.locator('a[href^="/frontrow/office"], a[href^="/frontrow/door"]')).to_have_count(0)


def test_page_of_an_administrators_run_offers_values_that_a_visitor_may_run(page: Page, host_url: str) -> None:
    large, admin = {"buyers": 3, "seats": 501}, {"authorization": f"Bearer {TOKEN}"}
    page.goto(httpx.post(f"{host_url}/api/frontrow/stampede", json=large, headers=admin, timeout=60).json()["url"])
    expect(page.locator("copy-text").last).to_contain_text('"seats": 500')
    page.get_by_role("link", name="Load these values").click()
    page.get_by_role("button", name="Start the stampede").click()
    expect(page.locator("#phase")).to_contain_text("Passed. 3 booked")


def test_office_says_that_it_needs_a_cookie(page: Page) -> None:
    page.goto("/frontrow/office/")
    for name in ("name", "password", "token"):
        page.locator(f"input[name={name}]").fill(TOKEN)
    page.context.clear_cookies()
    page.get_by_role("button", name="Create account").click()
    expect(page.get_by_role("main")).to_contain_text("Allow cookies")
