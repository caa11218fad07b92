"""An organiser sets up an empty office by its checklist, and a buyer sees the organiser's shop."""

import io
from collections.abc import Iterator
from pathlib import Path

import pytest
from PIL import Image, ImageDraw
from playwright.sync_api import Page, expect

from host.testing import host_process
from tests.browser.axe import Axe
from tests.browser.conftest import Open
from tests.browser.frontrow_kit import draw_rows
from tests.browser.tour import OFFICE, sign_in
from tests.plugins.frontrow.mail_server import MailServer, serve_mail
from tests.waiting import wait_until

pytestmark = [pytest.mark.browser, pytest.mark.timeout(400)]

SHOP = "Théâtre de l’Odéon"


@pytest.fixture
def mails(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> Iterator[MailServer]:
    yield from serve_mail(monkeypatch, tmp_path)


@pytest.fixture
def host_url(mails, postgres_url, redis_server_url, tmp_path, monkeypatch) -> Iterator[str]:
    monkeypatch.setenv("MAIL_PASSWORD", "office")
    settings = {
        "samples": False,
        "public_url": "https://tickets.example.org",
        "mail_server": mails.address,
        "mail_username": "box",
        "mail_password": {"env": "MAIL_PASSWORD"},
        "mail_from": "tickets@example.org",
    }
    with host_process(
        {"frontrow": settings}, postgres_url=postgres_url, redis_url=redis_server_url, data_dir=tmp_path
    ) as host:
        yield host.url


def press(page: Page, name: str) -> None:
    page.get_by_role("button", name=name).click()


def look(page: Page) -> None:
    """The page has no barriers in either theme, and fits a phone."""
    axe = Axe()
    for width, theme in ((360, "dark"), (1280, "light")):
        page.set_viewport_size({"width": width, "height": 800})
        page.emulate_media(color_scheme="dark" if theme == "dark" else "light")
        assert axe.violations(page) == [], page.url
        assert page.evaluate("document.documentElement.scrollWidth") <= width, page.url


def follow_step(page: Page, link: str) -> None:
    page.goto(f"{OFFICE}/")
    page.get_by_role("link", name="Open the checklist").click()
    page.get_by_role("link", name=link).click()
    page.wait_for_url(lambda url: not url.endswith("/setup"))


def describe_the_shop(page: Page) -> None:
    follow_step(page, "Edit the details")
    page.locator("#name").fill(SHOP)
    page.locator("#email").fill("billets@odeon.example")
    page.locator("#address").fill("Place de l’Odéon\n75006 Paris")
    page.locator("#organiser").get_by_role("button", name="Save").click()
    follow_step(page, "Edit the shop")
    logo = Image.new("RGBA", (400, 400))
    ImageDraw.Draw(logo).ellipse((20, 20, 380, 380), outline="black", width=70)
    logo.save(file := io.BytesIO(), "png")
    page.get_by_label("Logo").set_input_files({"name": "a.png", "mimeType": "image/png", "buffer": file.getvalue()})
    page.get_by_label("Colour").fill("#ff66cc")
    page.get_by_label("Terms and conditions").fill(
        "# Refunds\nOnly if we cancel.\n\n# Latecomers\nWait for the interval."
    )
    page.get_by_label("Privacy notice").fill("We keep your name for ten years.")
    page.get_by_label("Imprint").fill("Odéon SA\nPlace de l’Odéon")
    press(page, "Save")
    expect(page.get_by_text("Saved.")).to_be_visible()
    look(page)


def publish(page: Page) -> None:
    follow_step(page, "New seat plan")
    page.get_by_label("Name of the seat plan").fill("Grande salle")
    draw_rows(page, rows=3)
    press(page, "Save")
    expect(page.get_by_text("Saved.")).to_be_visible()
    follow_step(page, "New performance")
    page.get_by_label("Name").fill("La Mouette")
    page.get_by_label("Start").fill("2091-01-15T20:00")
    page.get_by_label("Time zone").fill("Europe/Paris")
    page.get_by_role("button", name="Create a draft").dblclick()
    page.get_by_label("End of sale").fill("2091-01-15T18:00")
    press(page, "Save")
    page.get_by_label("Start", exact=True).fill("2091-07-20T21:00")
    press(page, "Save")
    expect(page.get_by_label("End of sale")).to_have_value("2091-07-20T19:00")
    press(page, "Publish and start the sale")
    expect(page.get_by_role("heading", name="Publish free places?")).to_be_visible()
    look(page)
    page.get_by_role("link", name="Set prices").click()
    page.get_by_label("Price of Standard").fill("25")
    page.get_by_role("button", name="Save").first.click()
    page.get_by_role("link", name="Details").click()
    page.get_by_label("Included tax").fill("0")
    press(page, "Publish and start the sale")
    expect(page.get_by_text("On sale", exact=True)).to_be_visible()
    look(page)
    page.goto(f"{OFFICE}/")
    expect(page.get_by_role("link", name="La Mouette")).to_have_count(1)
    look(page)


def test_empty_office_becomes_the_organisers_shop(open_page: Open, mails: MailServer) -> None:
    office = open_page(OFFICE, allowed=("status of 422",), reduced_motion="reduce").page
    sign_in(office)
    describe_the_shop(office)
    publish(office)
    office.get_by_role("link", name="Open the checklist").click()
    press(office, "Move the samples to the archive")
    press(office, "Send a test e-mail")
    expect(office.get_by_role("status")).to_contain_text("has accepted the test e-mail")
    expect(office.get_by_text("7 of 8 steps are done")).to_be_visible()
    look(office)

    buyer = open_page(
        "/frontrow/programme", allowed=("status of 404", "status of 422", "status of 402"), reduced_motion="reduce"
    ).page
    expect(buyer).to_have_title(f"Programme · {SHOP}")
    expect(buyer.get_by_role("listitem")).to_have_count(1)
    look(buyer)
    buyer.get_by_role("link", name="La Mouette").click()
    press(buyer, "Find best seats")
    buyer.locator("[name=name]").fill("Zoë Ångström")
    address = buyer.locator("[name=email]")
    address.fill("zoe@example")
    buyer.locator("#pay-now").click()
    expect(address).to_be_focused()
    expect(buyer.locator("label", has=address)).to_contain_text("Check this address.")
    address.fill("zeo@example.org")
    buyer.get_by_text("Refused", exact=True).click(force=True)
    buyer.locator("#pay-now").click()
    expect(buyer.locator("#say")).to_contain_text("The card was refused")
    buyer.reload()
    expect(address).to_have_value("zeo@example.org")
    address.fill("zoe@example.org")
    buyer.get_by_text("Good", exact=True).click(force=True)
    expect(buyer.locator("#pay").get_by_role("link", name="Terms and conditions")).to_be_visible()
    look(buyer)
    buyer.locator("#pay-now").click()
    buyer.get_by_role("link", name="Show tickets").click()
    expect(buyer.locator(".ticket")).to_have_count(2)
    look(buyer)
    buyer.get_by_role("link", name="Terms and conditions").click()
    expect(buyer.get_by_role("heading", name="Latecomers")).to_be_visible()
    look(buyer)
    buyer.goto("/frontrow/orders/none")
    expect(buyer.get_by_role("banner")).to_contain_text(SHOP)
    look(buyer)
    wait_until(lambda: "zoe@example.org" in mails.recipients, "the first tickets")
    buyer.get_by_role("link", name="Lost tickets").click()
    for email, said in (("zoe@example", "not a complete"), ("ZOE@example.org", "If this address has tickets")):
        address.fill(email)
        press(buyer, "Send my tickets")
        expect(buyer.get_by_role("status")).to_contain_text(said)
    look(buyer)
    wait_until(lambda: sum("La Mouette" in each["subject"] for each in mails.taken) == 2, "the tickets again")
    assert next(mails.taken[-1].iter_attachments()).get_content_type() == "application/pdf"
    office.goto(f"{OFFICE}/orders?words=zoe@example.org")
    expect(office.get_by_role("link", name="Zoë Ångström")).to_be_visible()
