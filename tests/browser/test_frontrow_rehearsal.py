"""A theatre follows docs/frontrow/rehearsals.md in a browser: it rehearses, goes live, sells, and closes the month.

The host is real. Stripe is the stand-in, and no money moves.
"""

import re
from contextlib import contextmanager
from datetime import UTC, datetime
from pathlib import Path

import openpyxl
import pytest
from playwright.sync_api import expect

from host.testing import host_process
from tests.admin import sign_in_browser
from tests.browser.frontrow_kit import draw_rows, press
from tests.browser.frontrow_kit import stripe as stripe
from tests.browser.tour import OFFICE, sign_in
from tests.plugins.frontrow.stripe_mock import KEY, TEST_KEY, WEBHOOK_SECRET

pytestmark = pytest.mark.browser

MANUAL = (Path(__file__).parents[2] / "docs/frontrow/rehearsals.md").read_text(encoding="utf-8")
PUBLIC_URL = "https://tickets.example.org"
SAYS_SO = "Rehearsal: no money moves"
YEAR = datetime.now(UTC).year


@pytest.fixture
def page_with(browser, stripe, postgres_url, redis_server_url, tmp_path, monkeypatch):
    """Starts the host with a key, and gives an organiser's page."""

    @contextmanager
    def start(key):
        stripe.key = key
        monkeypatch.setenv("STRIPE_KEY", key)
        monkeypatch.setenv("STRIPE_WEBHOOK_SECRET", WEBHOOK_SECRET)
        settings = {name: {"env": name.upper()} for name in ("stripe_key", "stripe_webhook_secret")}
        settings |= {"samples": False, "stripe_url": stripe.address, "public_url": PUBLIC_URL}
        servers = {"postgres_url": postgres_url, "redis_url": redis_server_url}
        with (
            host_process({"frontrow": settings}, data_dir=tmp_path, **servers) as host,
            browser.new_context(base_url=host.url, reduced_motion="reduce", service_workers="block") as context,
        ):
            sign_in_browser(context, host.url)

            def pay_at_stripe(route):
                session = route.request.url.rpartition("/")[2]
                stripe.pay(session)
                back = stripe.sessions[session]["form"]["success_url"].replace(PUBLIC_URL, host.url)
                route.fulfill(status=303, headers={"location": back})

            page = context.new_page()
            page.route(f"{stripe.address}/c/pay/*", pay_at_stripe)
            page.goto(OFFICE)
            sign_in(page)
            yield page

    return start


def named(control):
    assert f"**{control}**" in MANUAL
    return control


def publish(page):
    page.goto(f"{OFFICE}/plans/new")
    page.get_by_label("Name of the seat plan").fill("Studio")
    draw_rows(page, rows=2)
    press(page, "Save")
    expect(page.get_by_text("Saved.")).to_be_visible()
    page.goto(f"{OFFICE}/performances/new")
    page.get_by_label("Name").fill("The Seagull")
    page.get_by_label("Start").fill("2091-01-15T20:00")
    page.get_by_label("Time zone").fill("UTC")
    press(page, "Create a draft")
    page.get_by_role("link", name="Prices").click()
    page.get_by_label("Price of Standard").fill("25")
    page.get_by_label("Tax of Standard").fill("7")
    press(page, "Save")
    expect(page.get_by_text("Saved.")).to_be_visible()
    page.get_by_role("link", name="Details").click()
    press(page, "Publish and start the sale")
    expect(page.get_by_text("On sale", exact=True)).to_be_visible()


def buy(page, name, *, is_rehearsal):
    page.goto("/frontrow/programme")
    page.get_by_role("link", name="The Seagull").click()
    page.locator("#best button").click()
    page.locator("[name=name]").fill(name)
    page.locator("[name=email]").fill("guest@example.org")
    expect(page.get_by_text(SAYS_SO)).to_have_count(2 * is_rehearsal)
    page.locator("#pay-now").click()
    expect(page.locator(".ticket")).to_have_count(2)
    expect(page.get_by_text(SAYS_SO)).to_have_count(int(is_rehearsal))
    expect(page.locator(".ticket").get_by_text("Rehearsal")).to_have_count(2 * is_rehearsal)


def sell(page, *, is_rehearsal):
    page.goto(OFFICE)
    page.get_by_role("link", name="The Seagull").click()
    page.get_by_role("link", name="Sell", exact=True).click()
    page.locator("label.seat:has(input:enabled)").first.click()
    tick = page.get_by_label(named("This sale is a rehearsal"))
    expect(tick).to_have_count(int(is_rehearsal))
    if is_rehearsal:
        tick.check()
    press(page, named("Sell as a rehearsal") if is_rehearsal else "Sell")
    expect(page.get_by_text("Sold. Take 25.00 EUR.")).to_be_visible()
    expect(page.get_by_text("This order is a rehearsal")).to_have_count(int(is_rehearsal))


def test_theatre_rehearses_goes_live_and_closes_the_month(page_with, tmp_path):
    with page_with(TEST_KEY) as page:
        publish(page)
        buy(page, "Ann Usher", is_rehearsal=True)
        sell(page, is_rehearsal=True)
        page.goto("/frontrow/door")
        press(page, "Start scanning")
        page.locator("#search").fill("Ann Usher")
        page.locator("#found button").first.click()
        expect(page.locator("#verdict")).to_contain_text(re.compile("Let in.*Rehearsal|Rehearsal.*Let in", re.DOTALL))

    with page_with(KEY) as page:
        page.goto(OFFICE)
        page.get_by_role("link", name=named("Show the rehearsals")).click()
        expect(page.locator(".total")).to_contain_text("75.00 EUR")
        page.get_by_role("checkbox").check()
        press(page, named("Remove all rehearsals"))
        expect(page.get_by_text("Rehearsals removed: 2.")).to_be_visible()

        buy(page, "Bob Guest", is_rehearsal=False)
        sell(page, is_rehearsal=False)
        page.get_by_role("navigation").get_by_role("link", name="Money").click()
        expect(page.locator(".sums .total td")).to_contain_text(["75.00", "0.00", "75.00", "4.91", "70.09"])
        with page.expect_download() as download:
            page.get_by_role("link", name="Export for Excel").click()
        download.value.save_as(tmp_path / "month.xlsx")
    book = openpyxl.load_workbook(tmp_path / "month.xlsx")
    cells = {cell for sheet in book for row in sheet.iter_rows(values_only=True) for cell in row}
    assert {f"{YEAR}-1", f"{YEAR}-2", "Bob Guest"} <= cells
    assert not {f"{YEAR}-3", f"TEST-{YEAR}-1", "Ann Usher"} & cells
