"""The desk in a browser: the amount before the sale, the rehearsal tick, and what a clerk sees without scrolling."""

import re
import uuid

import httpx
import pytest
from playwright.sync_api import Page, Route, expect

from host.testing import ADMIN_HEADERS
from tests.browser.axe import Axe
from tests.browser.conftest import Open
from tests.browser.frontrow_kit import press
from tests.browser.tour import OFFICE, sign_in
from tests.plugins.frontrow.small_venue import PLAN

pytestmark = pytest.mark.browser

LAPTOP = {"width": 1280, "height": 720}
PHONE = {"width": 360, "height": 740, "has_touch": True}


@pytest.fixture
def open_desk(open_page: Open, host_url: str):
    """Opens the desk of a new performance."""
    name = f"Matinée {uuid.uuid4().hex[:6]}"
    with httpx.Client(base_url=f"{host_url}/api/frontrow", headers=ADMIN_HEADERS) as api:
        venue = api.post("/venues", json=PLAN | {"name": name}).json()["id"]
        event_id = api.post("/events", json={"name": name, "venue_id": venue, "tax_rate": 0}).json()["id"]

    def open_it(**options: object) -> Page:
        page = open_page(f"{OFFICE}/sign-in", allowed=("422", "ERR_FAILED"), **options).page
        sign_in(page)
        page.goto(f"{OFFICE}/performances/{event_id}/sell")
        return page

    return open_it


def tick(page: Page, seat: str) -> None:
    page.locator(f'label.seat[title^="{seat},"]').click()


def test_desk_shows_the_amount_that_it_takes(open_desk) -> None:
    page = open_desk()
    desk = page.url
    code = uuid.uuid4().hex[:8]
    page.goto(f"{OFFICE}/vouchers")
    page.locator("[name=code]").fill(code)
    page.locator("[name=value]").fill("25")
    press(page, "Create vouchers")
    page.goto(desk)
    tick(page, "A 1")
    tick(page, "B 3")
    total = page.locator("#sell-total")
    expect(total).to_have_text("65.00 EUR")
    page.get_by_label("Voucher code").fill("unknown")
    expect(page.locator("#sell-note")).to_contain_text("not valid")
    expect(total).to_have_text("–")
    page.get_by_label("Voucher code").fill(code)
    expect(total).to_have_text("48.75 EUR")
    expect(page.locator("#sell-note")).to_have_text("The voucher takes off 16.25 EUR.")
    press(page, "Sell")
    expect(page.get_by_text("Sold. Take 48.75 EUR.")).to_be_visible()


def test_desk_refuses_a_sale_at_another_amount_than_it_shows(open_desk) -> None:
    page = open_desk()
    outdated = {"total": 4000, "text": "40.00 EUR", "note": ""}
    page.route("**/sell", lambda route: route.fulfill(json=outdated), times=1)
    tick(page, "A 1")
    expect(page.locator("#sell-total")).to_have_text("40.00 EUR")
    press(page, "Sell")
    expect(page.get_by_role("alert")).to_contain_text("Check the new sum")
    expect(page.locator("#sell-total")).to_have_text("50.00 EUR")
    press(page, "Sell")
    expect(page.get_by_text("Sold. Take 50.00 EUR.")).to_be_visible()


def test_sell_counts_before_the_amount_has_come(open_desk) -> None:
    page = open_desk()
    page.route("**/sell", lambda route: None if "quote=1" in route.request.post_data else route.continue_())
    tick(page, "A 1")
    expect(page.locator("#sell-total")).to_have_text("…")
    page.evaluate("document.querySelector('#sell-now').click()")
    expect(page.get_by_text("Sold. Take 50.00 EUR.")).to_be_visible()


def test_desk_says_when_it_gets_no_amount(open_desk) -> None:
    page = open_desk()
    page.route("**/sell", lambda route: route.abort(), times=1)
    tick(page, "A 1")
    expect(page.locator("#sell-note")).to_contain_text("cannot be worked out")


def test_rehearsal_tick_stays_in_its_tab(open_desk) -> None:
    page = open_desk()
    desk = page.url
    page.get_by_label("This sale is a rehearsal").check()
    for seat in ("A 1", "A 2"):
        tick(page, seat)
        press(page, "Sell as a rehearsal")
        expect(page.get_by_text("This order is a rehearsal")).to_be_visible()
        page.get_by_role("link", name="Next sale").click()
    other_tab = page.context.new_page()
    other_tab.goto(desk)
    expect(other_tab.get_by_role("button", name="Sell", exact=True)).to_be_visible()
    page.get_by_label("Pay later").check()
    expect(page.get_by_role("button", name="Reserve as a rehearsal")).to_be_visible()
    page.get_by_label("This sale is a rehearsal").uncheck()
    page.goto(desk)
    expect(page.get_by_role("button", name="Sell", exact=True)).to_be_visible()


@pytest.mark.parametrize("screen", [LAPTOP, PHONE], ids=["laptop", "phone"])
def test_sell_button_and_price_bands_need_no_scrolling(open_desk, screen) -> None:
    page = open_desk(**screen)
    expect(page.get_by_role("button", name="Sell", exact=True)).to_be_in_viewport(ratio=1)
    expect(page.locator(".seat-bands li")).to_have_text(["Gold 50.00 EUR", "Tin 15.00 EUR"])
    colour_of = "element => getComputedStyle(element).backgroundColor"
    samples = [each.evaluate(colour_of) for each in page.locator(".seat-bands .seat-sample").all()]
    seats = [page.locator(f'label.seat[title^="{row} 3,"] span').evaluate(colour_of) for row in "AB"]
    assert seats == samples
    assert samples[0] != samples[1]
    assert page.evaluate("document.documentElement.scrollWidth") <= screen["width"]
    assert Axe().violations(page) == []


def test_kept_tick_ends_when_payments_are_real(open_desk) -> None:
    page = open_desk()
    page.get_by_label("This sale is a rehearsal").check()

    def as_if_live(route: Route) -> None:
        answer = route.fetch()
        route.fulfill(response=answer, body=re.sub(r'<input type="checkbox" name="rehearsal"[^>]*>', "", answer.text()))

    page.route("**/sell", as_if_live, times=1)
    page.reload()
    expect(page.get_by_role("button", name="Sell", exact=True)).to_be_visible()
    page.reload()
    expect(page.get_by_label("This sale is a rehearsal")).not_to_be_checked()
