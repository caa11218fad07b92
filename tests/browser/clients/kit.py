"""Steps in the browser that the tests of both sign-ins share. `site` is an address with the path prefix."""

import re

from playwright.sync_api import expect

from tests.browser.frontrow_kit import ready
from tests.plugins.frontrow.small_venue import PLAN

# The site has no payment provider, so a visitor can book only free places.
FREE_PLAN = PLAN | {"tiers": [tier | {"price": 0} for tier in PLAN["tiers"]]}


def sign_out(page):
    page.get_by_role("button", name="Sign out").click()


def put_on_sale(page, site):
    """The page's person must be an administrator. Returns the performance's id."""
    origin = {"origin": page.evaluate("location.origin")}
    venue = page.request.post(f"{site}/api/frontrow/venues", data=FREE_PLAN, headers=origin)
    assert venue.ok, venue.text()
    event = page.request.post(
        f"{site}/api/frontrow/events",
        data={"name": "Gala", "venue_id": venue.json()["id"], "tax_rate": 0},
        headers=origin,
    )
    return event.json()["id"]


def buy_ticket(page, site, event):
    """Go from the programme to the ticket. Every request must succeed, and stay on the site."""
    failed = []

    def note(answer):
        if answer.status >= 400 or not answer.url.startswith(site):
            failed.append(f"{answer.status} {answer.url}")

    page.on("response", note)
    page.goto(f"{site}/frontrow/programme")
    page.goto(f"{site}/frontrow/events/{event}")
    ready(page)
    spot = page.evaluate("document.querySelector('seat-map').spotOf(3)")
    page.locator("canvas.house").click(position=spot)
    page.get_by_role("button", name=re.compile("^Hold 1 seat")).click()
    page.get_by_label("Your name").fill("Nora Feld")
    page.get_by_label("Your e-mail address").fill("nora@example.org")
    page.get_by_role("button", name="Book", exact=True).click()
    page.get_by_role("link", name="Show ticket").click()
    expect(page.locator(".ticket")).to_contain_text("Nora Feld")
    assert failed == []
