"""Reduced prices, the forms that change an order, and the import of a plan, as people use them in a browser."""

import json
import re
import uuid

import httpx
import pytest
from playwright.sync_api import Page, Route, expect

from host.testing import ADMIN_HEADERS
from tests.browser.conftest import Open
from tests.browser.frontrow_kit import ready, said
from tests.browser.tour import OFFICE, sign_in
from tests.plugins.frontrow.small_venue import PLAN

pytestmark = pytest.mark.browser

PHONE = {"width": 360, "height": 740, "has_touch": True, "reduced_motion": "reduce"}


@pytest.fixture
def office(open_page: Open) -> Page:
    page = open_page(f"{OFFICE}/sign-in", allowed=("422",)).page
    sign_in(page)
    return page


@pytest.fixture
def event_id(office: Page, host_url: str) -> int:
    """A performance with a price for children in each category."""
    name = f"Matinée {uuid.uuid4().hex[:6]}"
    with httpx.Client(base_url=f"{host_url}/api/frontrow", headers=ADMIN_HEADERS) as api:
        venue = api.post("/venues", json=PLAN | {"name": name}).json()["id"]
        found = api.post("/events", json={"name": name, "venue_id": venue, "tax_rate": 0}).json()["id"]
    office.goto(f"{OFFICE}/performances/{found}/prices")
    form = office.get_by_role("form", name="Add a reduction")
    for label, text in (("New reduction", "Child"), ("Gold", "20"), ("Tin", "6"), ("Floor", "0"), ("At most", "1")):
        form.get_by_label(label).fill(text)
    office.keyboard.press("Enter")
    expect(office.get_by_role("form", name="Child")).to_be_visible()
    return int(found)


def refuse_once(page: Page, url: str, status: int, kind: str, detail: str = "") -> None:
    def refuse(route: Route) -> None:
        problem = {"type": kind, "status": status, "detail": detail}
        route.fulfill(status=status, json=problem, content_type="application/problem+json")

    page.route(url, refuse, times=1)


def test_buyer_mixes_prices_on_a_phone_and_goes_on_after_refusals(open_page: Open, event_id: int) -> None:
    page = open_page(f"/frontrow/events/{event_id}", locale="de-DE", allowed=("422", "503"), **PHONE).page
    ready(page)
    expect(page.locator(".reduced")).to_contain_text("Gold: Child 20,00")
    page.locator(".area-form input").fill("3")
    page.locator(".area-form button").click()
    page.get_by_label("Preis für Floor").nth(1).select_option("Child")
    pay = page.locator("#pay-now")
    expect(pay).to_contain_text("20,00")
    page.reload()
    expect(page.get_by_label("Preis für Floor").nth(1)).to_have_value("Child")
    taken = page.get_by_label("Preis für Floor").first.locator("option:disabled")
    expect(taken).to_contain_text("höchstens 1 je Bestellung")
    page.locator("[name=name]").fill("Zoë")
    page.locator("[name=email]").fill("zoe@example.org")
    refuse_once(page, "**/api/frontrow/orders", 422, "amount-too-small")
    refuse_once(page, "**/payment", 503, "payment-unavailable")
    for sentence in ("zu klein", "gerade nicht möglich"):
        pay.click()
        expect(said(page)).to_contain_text(sentence)
        expect(said(page)).to_be_in_viewport()
    pay.click()
    expect(page.locator("#done-list li")).to_contain_text(["10,00", "Floor, Child", "10,00", "20,00"])


def test_buyer_agrees_to_a_price_that_rose_and_hears_that_the_sale_ended(
    open_page: Open, office: Page, event_id: int, host_url: str
) -> None:
    page = open_page(f"/frontrow/events/{event_id}", allowed=("409",)).page
    ready(page)
    refuse_once(page, "**/best-available", 409, "not-on-sale", "the sale is over")
    page.get_by_role("button", name="Find best seats").click()
    expect(said(page)).to_contain_text("The online sale has ended.")
    page.get_by_role("button", name="Find best seats").click()
    expect(page.locator("#pay-now")).to_have_text("Pay €100.00")
    office.get_by_label("Price of Gold").fill("60")
    office.keyboard.press("Enter")
    office.wait_for_load_state()
    expect(office.get_by_text("Full price: 60.00 EUR").first).to_be_visible()
    page.get_by_label("Your name").fill("Zoë")
    page.get_by_label("Your e-mail address").fill("zoe@example.org")
    page.locator("#pay-now").click()
    expect(said(page)).to_contain_text("The price has changed to €120.00.")
    expect(page.locator("#held-list .figure")).to_have_text(["€60.00", "€60.00", "€120.00"])
    httpx.put(
        f"{host_url}/api/frontrow/events/{event_id}/sale", json={"state": "closed"}, headers=ADMIN_HEADERS
    ).raise_for_status()
    late = open_page(page.url).page
    ready(late)
    expect(said(late)).to_contain_text("ended")
    expect(late.get_by_role("button", name="Find best seats")).to_be_hidden()


def test_clerk_sells_a_reduced_seat_and_enter_does_what_its_field_is_for(office: Page, event_id: int) -> None:
    office.get_by_label("Name", exact=True).fill("Empty")
    office.get_by_label("Price in EUR").fill("1")
    office.get_by_label("Included tax, %").fill("7")
    office.keyboard.press("Enter")
    office.get_by_label("Price of Empty").fill("2")
    office.keyboard.press("Enter")
    expect(office.get_by_label("Price of Empty")).to_have_value("2.00")
    office.goto(f"{OFFICE}/performances/{event_id}/sell")
    for place in range(3):
        office.locator("[name=seat]").nth(place).check()
    office.locator("#sell-reductions select").nth(1).select_option("Child")
    expect(office.locator("#sell-total")).to_have_text("120.00 EUR")
    office.get_by_role("button", name="Sell", exact=True).click()
    expect(office.get_by_text("Sold. Take 120.00 EUR.")).to_be_visible()
    office.get_by_role("checkbox", name="Main A 3").check()
    office.locator("#reason").press("Enter")
    office.get_by_role("button", name="Refund 50.00 EUR").click()
    expect(office.get_by_role("checkbox", name="Main A 3")).to_have_count(0)
    office.get_by_label("New seat for Main A 2 (Child)").fill("B 3")
    office.keyboard.press("Enter")
    office.get_by_role("button", name="Exchange and refund 14.00 EUR").click()
    expect(office.get_by_role("row", name=re.compile("Main B 3 Tin, Child 6.00"))).to_be_visible()


def test_editor_opens_a_spreadsheets_file_or_names_the_row(office: Page) -> None:
    def choose(text: str) -> None:
        file = {"name": "hall.csv", "mimeType": "text/csv", "buffer": text.encode("cp1252")}
        office.set_input_files("#plan-file", file)

    office.goto(f"{OFFICE}/plans/new")
    name = f"Hall {uuid.uuid4()}"
    office.get_by_label("Name of the seat plan").fill(name)
    table = "Section;Row;Number;Kind;X;Y;Blocked\r\nCôté cour;A;1;Accessible;-0,5;4\r\nCôté cour;A;2;;{};4;WAHR\r\n"
    choose(table.format(""))
    expect(office.locator("#plan-faults")).to_contain_text("Row 3 of the file: column “X” is empty.")
    choose(table.format("0,5"))
    expect(office.locator("#plan-warnings")).to_contain_text("Côté cour")
    office.get_by_role("button", name="Save").click()
    expect(office.get_by_text("Saved.")).to_be_visible()
    plan = office.request.get(f"{office.url}/plan.json").json()
    (section,) = plan["sections"]
    assert plan["name"] == name
    assert (section["name"], section["rows"][0]["seats"]) == (
        "Côté cour",
        [{"number": "1", "x": -0.5, "y": 4, "kind": "accessible"}, {"number": "2", "x": 0.5, "y": 4, "blocked": True}],
    )


@pytest.mark.parametrize(("currency", "stored"), [("HUF", 450_000), ("JPY", 4500), ("IQD", 4_500_000)])
def test_editor_counts_a_price_with_the_hosts_decimals(office: Page, currency: str, stored: int) -> None:
    plan = PLAN | {"name": f"Hall {uuid.uuid4()}", "currency": currency}
    office.goto(f"{OFFICE}/plans/new")
    file = {"name": "hall.json", "mimeType": "application/json", "buffer": json.dumps(plan).encode()}
    office.set_input_files("#plan-file", file)
    office.get_by_text("Categories and prices").click()
    office.get_by_label("Price: Gold").fill("4500")
    office.get_by_role("button", name="Save").click()
    expect(office.get_by_text("Saved.")).to_be_visible()
    assert office.request.get(f"{office.url}/plan.json").json()["tiers"][0]["price"] == stored
