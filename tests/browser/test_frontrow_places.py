"""An organiser changes the places of a performance that is on sale, and the open pages of buyers follow."""

import re
import uuid

import httpx
import pytest
from playwright.sync_api import expect

from host.testing import ADMIN_HEADERS
from tests.browser.conftest import Open
from tests.browser.frontrow_kit import press, ready, said
from tests.browser.tour import OFFICE, sign_in
from tests.plugins.frontrow.small_venue import PLAN

pytestmark = pytest.mark.browser


def test_open_pages_follow_more_places_and_new_seats(open_page: Open, host_url: str) -> None:
    with httpx.Client(base_url=f"{host_url}/api/frontrow", headers=ADMIN_HEADERS, timeout=30) as api:
        venue = api.post("/venues", json=PLAN | {"name": uuid.uuid4().hex}).json()["id"]
        event = api.post("/events", json={"name": "More chairs", "venue_id": venue, "tax_rate": 0}).json()["id"]
    looking = open_page(f"/frontrow/events/{event}").page
    paying = open_page(f"/frontrow/events/{event}", width=360).page
    ready(looking)
    ready(paying)
    press(paying, "Find best seats")
    paying.get_by_label("Your name").fill("Zoë")
    paying.get_by_label("Your e-mail address").fill("zoe@example.org")

    office = open_page(f"{OFFICE}/sign-in", width=360).page
    sign_in(office)
    office.goto(f"{OFFICE}/performances/{event}")
    office.get_by_role("link", name="Places", exact=True).click()
    office.get_by_label("Floor").fill("25")
    press(office, "Save")
    expect(looking.locator("#on-sale")).to_contain_text("37")
    expect(looking.locator("[data-area-free]")).to_contain_text("25")

    office.get_by_role("link", name="Edit").click()
    expect(office.get_by_label("Name of the seat plan")).not_to_have_value("")
    office.get_by_label("Seats in a row").fill("4")
    press(office, "Add in the middle")
    press(office, "Save")
    office.locator("#plan-not-reached").get_by_role("link", name="More chairs").click()
    expect(office.locator("#differences p")).to_have_text([re.compile(r"New in Gold, 50.00 EUR \(4\)")])
    press(office, "Take over the seat plan")
    expect(office.get_by_text("The seat plan has no changes to take over.")).to_be_visible()
    expect(looking.locator("#on-sale")).to_contain_text("41")

    expect(paying.locator("problem-note")).to_contain_text("The places of this performance have changed")
    paying.get_by_role("button", name=re.compile("^Pay ")).click()
    expect(said(paying)).to_have_text("Paid and confirmed. The seats are yours.")
